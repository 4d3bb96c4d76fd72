package coordserver

// This file sees to it that the results of an ended job reach its output directory, and says in the job's status
// whether they have. Server.tick calls deliverLocked, a node's response goes to deliveredLocked, and a client that
// writes the results itself calls Copying.
//
// The results are the model and the documents about the job. A job is over when it is done, has failed or was stopped.
// The output is a path as the submitting client sees it, so it may be a directory that no node can reach.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v7"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

// resultDelivery tracks who writes a job's results to its output. There are three cases. With Client, the submitting
// command does. With Stays, nobody does. Otherwise the job is detached: its client has exited, and left a claim file in
// the output. The nodes are then asked in turn, and one that finds the claim, which proves that it sees the same
// directory, writes the results. An attempt asks each node once. If none succeeds, the next begins after a backoff.
//
// The exported fields are stored in state.json.
type resultDelivery struct {
	File   string // the name of the claim file; empty if there is none, as when the client could not write it
	Force  bool   // the results may replace a finished model
	Fresh  bool   // the client has created the output directory
	Resume bool   // the job was resumed from a checkpoint, so the output's earlier events stay
	Client bool   `json:",omitempty"` // the client copies the results
	Stays  bool   `json:",omitempty"` // the results stay on the cluster
	deliveryResult

	node      *session              // the node that is being asked, or whose delivery is being persisted; else nil
	asked     map[param.NodeID]bool // the nodes that have answered in this attempt
	fault     error                 // the last error of a node that has found the claim
	waitUntil time.Time             // until when the client is waited for, or the nodes after a restart
	retryAt   time.Time             // when the next attempt begins; zero during an attempt
	pauses    backoff.BackOff       // between the attempts; nil until one has failed
}

// deliveryResult is the state of a delivery. It is zero until the first attempt has ended.
type deliveryResult struct {
	Done        bool   // the results are in the output
	Undelivered string `json:",omitempty"` // why the delivery has failed
	Failed      bool   `json:",omitempty"` // the output is there, but cannot be written
}

// clientLease is how long a client that copies results may be silent before the job shows them as undelivered. It is
// generous, since only that status waits for it.
const clientLease = 10 * time.Second

// The backoff between attempts doubles from the first of these to the second. A shared directory may be mounted late,
// or be full for a while, so the attempts never end, but they become rare.
const (
	minDeliveryBackoff = 15 * time.Second
	maxDeliveryBackoff = 10 * time.Minute
)

// deliveryOf returns the delivery that a submission asks for, or nil if there is none to track.
func deliveryOf(r *parleyv1.SubmitRequest, j *job.Job) *resultDelivery {
	c := r.GetClaim()
	switch {
	case r.GetCopies():
		return &resultDelivery{Client: true}
	case r.GetStays() && j.Task == nil && !j.IsStream(): // scoring and stream jobs write their output as they run
		return &resultDelivery{Stays: true}
	case c == nil:
		return nil
	}
	return &resultDelivery{File: c.GetFile(), Force: c.GetForce(), Fresh: c.GetFresh(), Resume: r.GetResume()}
}

// order returns the order to write the results or, with done, only to remove the claim file. Pass is the job's secret,
// which gives a node access to its parameters.
func (d *resultDelivery) order(r *jobRecord, done bool) *parleyv1.CoordinatorMessage {
	return parleyv1.ToAgent(&parleyv1.Deliver{
		Job: string(r.id), Output: r.job.Output, Claim: &parleyv1.Claim{
			File:  d.File,
			Force: d.Force,
			Fresh: d.Fresh,
		}, Resume: d.Resume, Done: done, Pass: r.pass})
}

// deliverLocked advances the delivery of a job that is over. It gives up on a silent client, or asks the next node
// whether it finds the claim. When all have been asked in vain, it ends the attempt.
func (jd *jobDriver) deliverLocked(now time.Time, r *jobRecord) {
	d := r.delivery
	if d == nil || d.Done || !r.over {
		return
	}
	if d.Client && d.pending() {
		d.waitUntil = cmp.Or(d.waitUntil, now.Add(clientLease))
		if now.After(d.waitUntil) {
			jd.undeliveredLocked(r,
				"the command that submitted the job has not confirmed that the results are in "+r.job.Output)
		}
	}
	// Without a claim file there is nothing to ask the nodes. A node that has been asked is awaited while its session
	// lasts.
	if d.File == "" || d.node != nil && jd.nodes.has(d.node) {
		return
	}
	if !d.retryAt.IsZero() {
		if now.Before(d.retryAt) {
			return
		}
		d.retryAt = time.Time{}
		d.asked = nil
	}
	if d.asked == nil {
		d.asked = map[param.NodeID]bool{}
	}
	home := jd.nodes.byNode[jd.config.Node] // is asked first, since it has the model
	for _, x := range append([]*session{home}, jd.nodes.filter(anySession)...) {
		if x != nil && !d.asked[x.member.Node] {
			d.node = x
			x.out.Put(d.order(r, false))
			return
		}
	}
	d.node = nil
	switch {
	case len(jd.nodes.byNode) == 0 || now.Before(d.waitUntil): // more nodes may register
	case d.fault != nil:
		d.Failed = true
		jd.undeliveredLocked(r, fmt.Sprintf("the results could not be written to %s: %v", r.job.Output, d.fault))
	default: // a backup may predate the delivery, which removes the claim
		d.Failed = false
		jd.undeliveredLocked(r, "no node sees the output "+r.job.Output+
			", or the job's claim file there is gone, as after a restore from backup")
	}
}

// undeliveredLocked ends an attempt that has failed, and schedules the next one.
func (jd *jobDriver) undeliveredLocked(r *jobRecord, why string) {
	d := r.delivery
	d.Undelivered = why
	d.node = nil
	if d.pauses == nil {
		d.pauses = &backoff.ExponentialBackOff{InitialInterval: minDeliveryBackoff, Multiplier: 2, MaxInterval: maxDeliveryBackoff}
	}
	d.retryAt = jd.nowLocked().Add(d.pauses.NextBackOff())
	jd.markDirtyLocked(r)
}

// Copying takes the report of a client that writes the results of its job: that it is still at it, which renews its
// lease, that it has failed, or that it is done.
func (s *Server) Copying(ctx context.Context, q *parleyv1.CopyingRequest) (*parleyv1.CopyingReply, error) {
	return &parleyv1.CopyingReply{}, s.changeJob(ctx, q.GetJob(), "deliver", func(r *jobRecord) error {
		switch d := r.delivery; {
		case d == nil || !d.Client || !r.over:
		case !q.GetEnded():
			d.waitUntil = s.nowLocked().Add(clientLease)
		case q.GetError() != "":
			s.driver.undeliveredLocked(r, fmt.Sprintf("the results could not be written to %s: %.1000s",
				r.job.Output, display.Escape(q.GetError())))
		default:
			d.deliveryResult = deliveryResult{Done: true}
		}
		return nil
	})
}

// deliveredLocked takes a node's response to the order to deliver.
func (jd *jobDriver) deliveredLocked(now time.Time, r *jobRecord, x *session, m *parleyv1.Delivered) {
	if r.delivery == nil || r.delivery.node != x {
		return
	}
	d := r.delivery
	err := m.GetFault().Err()
	d.node = nil
	d.asked[x.member.Node] = true
	switch {
	case !m.GetFound(): // the next one may
	case err != nil:
		err = fmt.Errorf("node %s: %w", x.member.Node, err)
		if d.fault == nil || d.fault.Error() != err.Error() {
			r.addNotice(coordinator.Event{
				Kind:    "output",
				Node:    x.member.Node,
				Message: fmt.Sprintf("the results could not be written to %s: %v", r.job.Output, err),
			})
		}
		d.fault = err
	default:
		d.deliveryResult = deliveryResult{Done: true}
		d.node = x // it removes the claim once this is persisted
		if r.machine.Phase() == coordinator.Done {
			r.addNotice(coordinator.Event{
				Kind:    "output",
				Node:    x.member.Node,
				Message: "the results are in " + r.job.Output,
			})
		}
		// A coordinator that stores no jobs has no write to wait for.
		if !jd.persists() {
			d.removeClaim(r)
		}
	}
	jd.markDirtyLocked(r)
	jd.deliverLocked(now, r)
}

// removeClaim ends a delivery that is persisted. Until then, the next coordinator needs the claim to find the results.
func (d *resultDelivery) removeClaim(r *jobRecord) {
	if d.node != nil {
		d.node.out.Put(d.order(r, true))
		d.node = nil
	}
}

// result returns the state of the delivery, which is zero for nil.
func (d *resultDelivery) result() deliveryResult {
	if d == nil {
		return deliveryResult{}
	}
	return d.deliveryResult
}

// pending reports whether a delivery is worth waiting for: its first attempt has not ended, or it has succeeded and the
// claim file is still to be removed. d may be nil.
func (d *resultDelivery) pending() bool {
	if d == nil || d.File == "" && !d.Client {
		return false
	}
	return !d.Done && d.Undelivered == "" || d.Done && d.node != nil
}

// describe completes the status of a job that is over. The job is shown as done only when its results are in the
// output, or when the status can say why they are not. d may be nil. Until then it appears to be in the phase saving.
// In a status, Owner is whoever the job waits for, and Why says what for.
func (d *resultDelivery) describe(m *parleyv1.JobStatus, output string) {
	m.Delivering = d.pending()
	fetch := fmt.Sprintf(": parley job fetch %s DIR copies the results", m.GetJob())
	switch {
	case d == nil || m.GetPhase() != string(coordinator.Done):
	case m.GetDelivering():
		m.Phase = string(coordinator.Saving)
		m.Owner = "cluster"
		m.Why = "writes the results to " + output
		if d.Client {
			m.Owner = "the command that submitted it"
		} else if d.node != nil {
			m.Owner = string(d.node.member.Node)
		}
	case d.Stays:
		m.Undelivered = "the model of a job that was submitted over HTTP stays on the cluster" + fetch
	case !d.Done:
		m.Undelivered = cmp.Or(d.Undelivered, "no node sees the output "+output) + fetch
		m.Warning = m.GetUndelivered()
		m.DeliveryFailed = d.Failed
	}
}

// leavesStagedRows reports whether the trainers are to delete the rows that a job has staged: it has ended, cannot be
// resumed, and has no client that follows it. A client deletes them itself, since its other jobs may read them too.
func (r *jobRecord) leavesStagedRows() bool {
	phase := r.machine.Phase()
	unattended := r.delivery != nil && !r.delivery.Client
	return unattended && (phase == coordinator.Done || phase.IsEnd() && r.machine.Newest() == nil)
}
