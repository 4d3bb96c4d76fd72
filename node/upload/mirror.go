package upload

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/diskspace"
)

// pinFile names the checkpoint that a Mirror is copying. On a slow link it would otherwise be pruned before it arrives.
const pinFile = "pin"

// Pinned returns the directory of the checkpoint that must not be pruned, or "".
func (s *Checkpoints) Pinned(ctx context.Context) string {
	var dir strings.Builder
	_ = checkpoint.ReadFile(ctx, &dir, s, pinFile) // most jobs have none
	return dir.String()
}

// Mirror copies the checkpoints of a job from the nodes to its run.checkpoint.to on this machine. The job never waits
// for it: checkpoints that are written during a transfer are skipped, except for the last one.
type Mirror struct {
	remote *Checkpoints
	local  checkpoint.Store
	id     param.JobID
	owner  checkpoint.Owner
	keep   int
	wake   chan struct{} // holds one signal, which stands for any number of new checkpoints

	mu    sync.Mutex
	state MirrorState
}

// MirrorState says how far a Mirror is.
type MirrorState struct {
	Last        *checkpoint.Manifest // of the last checkpoint that has arrived, or nil
	Next        *checkpoint.Manifest // of the one that is on its way, or nil
	Done, Total Size                 // of Next
	Err         error                // why the last attempt has failed
}

// NewMirror returns the mirror of a submitted job. sent is the checkpoint that this machine has already, or nil.
func NewMirror(c *Client, j *job.Job, id param.JobID, sent *checkpoint.Manifest) *Mirror {
	m := &Mirror{remote: c.Checkpoints(j.Uploads.Checkpoints), local: checkpoint.Folder(j.Run.Checkpoint.To), id: id,
		owner: checkpoint.OwnerOf(j.Public().Canonical()), keep: j.Run.Checkpoint.Keep, wake: make(chan struct{}, 1),
		state: MirrorState{Last: sent}}
	m.remote.progress = func(bytes Size) { m.update(func(s *MirrorState) { s.Done = min(s.Done+bytes, s.Total) }) }
	return m
}

// State returns the current state.
func (m *Mirror) State() (state MirrorState) {
	m.update(func(s *MirrorState) { state = *s })
	return state
}

func (m *Mirror) update(change func(*MirrorState)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.state)
}

// Notify tells Run that the job has a new checkpoint. It does not block.
func (m *Mirror) Notify() { clock.Wake(m.wake) }

// Run copies checkpoints until ctx ends. It outlasts any outage of the network, and then continues with the files that
// are missing. After other errors it waits for the next checkpoint.
func (m *Mirror) Run(ctx context.Context) {
	// Show other commands that the job is running, as servers do. If the directory is unusable, copying will say so.
	_ = checkpoint.Announce(ctx, m.local, m.id, m.owner)
	defer checkpoint.Hold(m.local, m.id)()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		}
		for param.IsUnavailable(m.attempt(ctx)) && ctx.Err() == nil {
			clock.Sleep(ctx, retryInterval)
		}
	}
}

// FetchLast copies the last checkpoint of a job that has ended. It is called after Run.
func (m *Mirror) FetchLast(ctx context.Context) {
	m.update(func(s *MirrorState) { s.Next = nil })
	_ = m.remote.client.retry(ctx, func(string) error { return m.attempt(ctx) }) // the state has the error
}

// Sweep removes the files of transfers that were cut. It must not be called during a transfer.
func (m *Mirror) Sweep(ctx context.Context) {
	_ = checkpoint.Sweep(context.WithoutCancel(ctx), m.local, m.id, m.owner) // leftovers only take space
	m.update(func(s *MirrorState) { s.Next = nil })
}

// attempt tries to copy one checkpoint, and records the outcome.
func (m *Mirror) attempt(ctx context.Context) error {
	err := m.fetch(ctx)
	if diskspace.IsFull(err) { // older copies give way, but never the last one
		_, _ = checkpoint.Prune(ctx, m.local, m.id, 1)
		err = m.fetch(ctx)
	}
	if diskspace.IsFull(err) {
		err = param.Errorf(param.Full, "%v", err)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !param.IsUnavailable(err) {
		m.Sweep(ctx)
	}
	m.update(func(s *MirrorState) { s.Err = err })
	return err
}

// fetch copies the checkpoint whose transfer was cut, if the nodes still have it, or else the newest one.
func (m *Mirror) fetch(ctx context.Context) error {
	found, _, err := checkpoint.Complete(ctx, m.remote)
	found = slices.DeleteFunc(found, func(e checkpoint.Entry) bool { return e.Manifest.Job != m.id })
	state := m.State()
	if len(found) == 0 || found[len(found)-1].Is(state.Last) {
		return err
	}
	e := found[len(found)-1]
	if i := slices.IndexFunc(found, func(e checkpoint.Entry) bool { return e.Is(state.Next) }); i >= 0 {
		e = found[i]
	}
	// If the hosts' disks are too full for the pin, the transfer may still finish in time.
	_ = m.remote.Write(ctx, pinFile, checkpoint.Text(e.Dir))
	err = checkpoint.Transfer(ctx, m.local, m.remote, e, func(missing int64) {
		m.update(func(s *MirrorState) { *s = MirrorState{Last: s.Last, Next: e.Manifest, Total: Size(missing)} })
	})
	if err != nil {
		return err
	}
	m.update(func(s *MirrorState) { s.Last, s.Next = e.Manifest, nil })
	ctx = context.WithoutCancel(ctx)
	if last := state.Last; last != nil && last.Job == m.id && last.PlanHash != e.Manifest.PlanHash {
		_ = checkpoint.MarkDone(ctx, m.local, m.owner, last.PlanHash) // a refit has begun, so a later job may prune these
	}
	_, err = checkpoint.Prune(ctx, m.local, m.id, m.keep, e.Dir)
	return err
}

// Age returns how long ago Last was written, by the coordinator's clock.
func (s MirrorState) Age() time.Duration { return max(0, time.Since(s.Last.Created)) }
