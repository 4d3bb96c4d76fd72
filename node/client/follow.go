package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/artifact"
	"parley/internal/net/protocol"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// Watcher receives the events and statuses of a job.
type Watcher interface {
	Event(e artifact.Event)
	Status(s *parleyv1.JobStatus)
}

// Follow watches a job to its end. It reconnects without missing an event, also after a restart of the coordinator, and
// fails if the outage lasts too long.
func (c *Client) Follow(ctx context.Context, id string, w Watcher) (*parleyv1.Outcome, error) {
	f := &jobFollower{client: c, id: id, watcher: w, heard: time.Now()}
	for away := time.Duration(0); ; {
		began, heard := time.Now(), f.heard
		outcome, err := f.watch(ctx)
		if f.heard != heard || c.offline() {
			away, began = 0, time.Now()
		}
		pause := retryInterval
		switch {
		case outcome != nil:
			return outcome, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case param.KindOf(err) == param.Unauthenticated || param.KindOf(err) == param.Denied:
			return nil, fmt.Errorf("job %s continues without this command: %w", id, err)
		case param.KindOf(err) == param.Invalid:
			return nil, fmt.Errorf("the coordinator at %s no longer knows the job: continue it with parley resume: %w", c.coordinator, err)
		case away >= c.outageTimeout() && c.group.replicated():
			return nil, fmt.Errorf("the Raft group has had no leader for %v: job %s continues when a quorum of the coordinators is back. %s", c.outageTimeout(), id, c.group.waitReason())
		case away >= c.outageTimeout():
			return nil, fmt.Errorf("the coordinator at %s was lost and has not returned after %v: job %s continues when the coordinator is restarted with its data directory; otherwise use parley resume", c.coordinator, c.outageTimeout(), id)
		case c.group.replicated() || time.Since(f.heard) >= idleTimeout:
			c.reconnect(ctx)
			pause = c.retryDelay()
		}
		f.reportWaiting()
		clock.Sleep(ctx, pause)
		away += min(time.Since(began), maxAttemptTime)
	}
}

// outageTimeout is how long the coordinator of a job may be away.
func (c *Client) outageTimeout() time.Duration {
	if c.group.replicated() {
		return protocol.OrphanAge
	}
	return restartTimeout
}

// jobFollower is the state of one Follow call, across reconnections.
type jobFollower struct {
	client  *Client
	id      string
	watcher Watcher
	seen    int
	heard   time.Time
	status  *parleyv1.JobStatus // the last one
}

// reportWaiting tells the watcher that the coordinator is unreachable.
func (f *jobFollower) reportWaiting() {
	if f.status == nil {
		return
	}
	s := proto.Clone(f.status).(*parleyv1.JobStatus)
	s.Activity = nil // the last known activity is out of date, and would be shown instead of the wait
	s.Owner, s.Since = "a coordinator", time.Since(f.heard).Seconds()
	s.Why = fmt.Sprintf("the coordinator at %s is not responding; training continues meanwhile", f.client.coordinator)
	if f.client.group.replicated() {
		s.Why += ". A quorum (majority) of the coordinators must be running. " + f.client.group.waitReason()
	}
	f.watcher.Status(s)
}

// watch follows one stream until the outcome or its end.
func (f *jobFollower) watch(ctx context.Context) (*parleyv1.Outcome, error) {
	ctx, heard, end := f.client.group.watchLeader(ctx, f.client.bind)
	defer end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(idleTimeout, func() { cancel(errors.New("no response for 5 s")) })
	defer silence.Stop()
	stream, err := f.client.jobs().Watch(ctx, &parleyv1.WatchRequest{Job: f.id})
	if err != nil {
		return nil, err
	}
	at, received := 0, 0
	for {
		m, err := stream.Recv()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = errors.New("the stream ended without an outcome")
			}
			return nil, err
		}
		silence.Reset(idleTimeout)
		heard()
		f.client.group.join(m.GetGroup())
		received++
		if received > 1 { // a single message does not end an outage
			f.heard = time.Now()
		}
		for _, line := range m.GetEvents() {
			at++
			if at > f.seen {
				f.seen = at
				f.event(line)
			}
		}
		f.status = m.GetStatus()
		f.watcher.Status(f.status)
		if m.GetOutcome() != nil {
			return m.GetOutcome(), nil
		}
	}
}

func (f *jobFollower) event(line []byte) {
	var e artifact.Event
	if json.Unmarshal(line, &e) == nil {
		f.watcher.Event(e)
	}
}
