package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"parley/internal/checkpoint"
	"parley/internal/job"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/rpc"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// probeWithin bounds the look at the location of checkpoints.
const probeWithin = 10 * time.Second

// checkpointState is this node's state for the checkpoints of a job.
type checkpointState struct {
	mu    sync.Mutex
	store checkpoint.Store // nil before it was opened
	to    string
	owner checkpoint.Owner
	made  []string // directories that were not there before the job, the deepest first
	wrote map[param.RangeID]lastWrittenPart
}

// lastWrittenPart is the checkpoint part that this node last wrote for a range, the base of an incremental
// checkpoint.
type lastWrittenPart struct {
	in    string              // directory of the checkpoint
	whole checkpoint.BasePart // the part itself, or the one that it stands on
	at    param.Version       // of that
}

// openStore returns the place of a job's checkpoints.
func (w *jobRunner) openStore(spec []byte) (checkpoint.Store, error) {
	w.checkpoints.mu.Lock()
	defer w.checkpoints.mu.Unlock()
	if w.checkpoints.store != nil {
		return w.checkpoints.store, nil
	}
	j, err := job.Decode(spec)
	if err != nil {
		return nil, err
	}
	if err := w.agent.config.Permit.Write(j.Run.Checkpoint.To); err != nil {
		return nil, fmt.Errorf("run.checkpoint.to: %w", err)
	}
	for _, folder := range []string{j.Run.Checkpoint.To, j.Output} {
		if _, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist) && !strings.Contains(folder, "://") {
			w.checkpoints.made = append(w.checkpoints.made, folder)
		}
	}
	store, err := w.agent.config.Checkpoints(j.Run.Checkpoint.To)
	if err != nil {
		return nil, fmt.Errorf("run.checkpoint.to: %w", err)
	}
	w.checkpoints.store, w.checkpoints.to, w.checkpoints.owner = store, j.Run.Checkpoint.To, checkpoint.OwnerOf(j.Public().Canonical())
	return store, nil
}

// checkCheckpointPermission rejects a job that names a place of checkpoints in which jobs may not write here. One that
// names none goes on without checkpoints.
func (w *jobRunner) checkCheckpointPermission(spec []byte) error {
	j, err := job.Decode(spec)
	if err != nil || j.Run.Checkpoint.To == job.DefaultCheckpoints(j.Output) {
		return err
	}
	if err := w.agent.config.Permit.Write(j.Run.Checkpoint.To); err != nil {
		return fmt.Errorf("run.checkpoint.to: %w", err)
	}
	return nil
}

// opened returns the place of checkpoints that was opened before.
func (w *jobRunner) opened() (checkpoint.Store, error) {
	w.checkpoints.mu.Lock()
	defer w.checkpoints.mu.Unlock()
	if w.checkpoints.store == nil {
		return nil, param.Errorf(param.Invalid, "the checkpoint location was not probed on this node")
	}
	return w.checkpoints.store, nil
}

// probe tells whether this node sees the location of checkpoints.
func (w *jobRunner) probe(m *parleyv1.Probe) {
	w.group.Go(func() {
		ctx, cancel := context.WithTimeout(w.ctx, probeWithin)
		defer cancel()
		answer, err := w.probeStorage(ctx, m)
		if err != nil {
			answer = &parleyv1.Probed{Fault: rpc.Fault(err)}
		}
		answer.Job = string(w.id)
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Probed{Probed: answer}})
	})
}

func (w *jobRunner) probeStorage(ctx context.Context, m *parleyv1.Probe) (*parleyv1.Probed, error) {
	store, err := w.openStore(m.GetSpec())
	if err != nil {
		return nil, err
	}
	if err := checkpoint.Probe(ctx, store, string(w.id), m.GetWrite()); err != nil {
		return nil, fmt.Errorf("checkpoints in %s: %w", w.checkpoints.to, err)
	}
	context.AfterFunc(w.ctx, checkpoint.Hold(store, w.id))
	if m.GetWrite() {
		if err := checkpoint.Announce(ctx, store, w.id, w.checkpoints.owner); err != nil {
			return nil, fmt.Errorf("checkpoints in %s: %w", w.checkpoints.to, err)
		}
	}
	answer := &parleyv1.Probed{}
	if !m.GetFind() {
		return answer, nil
	}
	found, damaged, err := checkpoint.Resumable(ctx, store, w.id, w.checkpoints.owner)
	if err != nil {
		return nil, err
	}
	if j, err := job.Decode(m.GetSpec()); err == nil && j.IsStream() { // openStore has decoded it
		if found, answer.Versions, err = w.findStream(ctx, store, j, m.GetRestart()); err != nil {
			return nil, err
		}
	}
	for _, f := range found {
		answer.Found = append(answer.Found, &parleyv1.Found{PlanHash: f.Manifest.PlanHash, Extra: f.Manifest.Extra, Optional: f.Optional, Name: &parleyv1.CheckpointName{Dir: f.Dir, Version: uint64(f.Manifest.Version)}})
	}
	for _, d := range damaged {
		answer.Damaged = append(answer.Damaged, d.Error())
	}
	return answer, nil
}

// cleanUpProbe removes the probe file of a job that is over here, and the directories that were made for it
// and have nothing else. With donePlan it marks the job's checkpoints as those of a finished job.
func (w *jobRunner) cleanUpProbe(donePlan string) {
	if store, err := w.opened(); err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), probeWithin)
		defer cancel()
		if donePlan != "" {
			if err := checkpoint.MarkDone(ctx, store, w.checkpoints.owner, donePlan); err != nil {
				w.agent.config.Logger.Warn("later jobs will not prune the checkpoints of this one", "job", w.id, "error", err)
			}
		}
		checkpoint.EndProbe(ctx, store, string(w.id)) // a file too many does no harm
		for _, folder := range w.checkpoints.made {
			os.Remove(folder) // fails where there is anything
		}
	}
}

// snapshot has the parts of this node's ranges written when they are at the
// version. The copies are taken between two rounds and written while the next ones
// go on.
func (w *jobRunner) snapshot(m *parleyv1.Snapshot) {
	c := &snapshotWriter{runner: w, name: m.GetName(), on: w.writtenIn(m.GetLast()), parts: map[uint32][]byte{}, copies: semaphore.NewWeighted(maxSnapshotBytes)}
	store, err := w.opened()
	if err != nil {
		c.finish(err, false)
		return
	}
	c.left = len(m.GetRanges())
	passed, err := w.agent.config.Ranges.Snapshot(w.id, c.since(m.GetRanges()), param.Version(m.GetName().GetVersion()), func(id param.RangeID, f *ps.FrozenRange) {
		if !w.enter() { // the job has ended during the round
			f.Drop()
			return
		}
		defer w.group.Done()
		w.group.Go(func() { c.write(store, id, f) })
	})
	if err != nil || passed {
		c.finish(err, passed)
	}
}

// writtenIn returns what this node has written of ranges, and last for the checkpoint in
// the given directory.
func (w *jobRunner) writtenIn(dir string) map[param.RangeID]lastWrittenPart {
	w.checkpoints.mu.Lock()
	defer w.checkpoints.mu.Unlock()
	found := map[param.RangeID]lastWrittenPart{}
	for id, x := range w.checkpoints.wrote {
		if x.in == dir {
			found[id] = x
		}
	}
	return found
}

// since returns the versions at which the last complete checkpoint has the ranges as a
// whole, 0 where that is not known.
func (c *snapshotWriter) since(ranges []uint32) map[param.RangeID]param.Version {
	versions := map[param.RangeID]param.Version{}
	for _, n := range ranges {
		versions[param.RangeID(n)] = c.on[param.RangeID(n)].at
	}
	return versions
}

// snapshotWriter writes one server's parts of a checkpoint.
type snapshotWriter struct {
	runner *jobRunner
	name   *parleyv1.CheckpointName
	on     map[param.RangeID]lastWrittenPart // of the last complete checkpoint
	copies *semaphore.Weighted
	mu     sync.Mutex
	left   int
	over   bool // told
	// JSON of checkpoint.Part, by range.
	parts map[uint32][]byte
}

// write writes the part of a range.
func (c *snapshotWriter) write(store checkpoint.Store, id param.RangeID, f *ps.FrozenRange) {
	text, err := c.part(store, id, f)
	c.wrote(id, text, err)
}

// wrote notes what came of a range.
func (c *snapshotWriter) wrote(id param.RangeID, text []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over { // another range has failed, and the answer with these parts may be on its way
		return
	}
	c.parts[uint32(id)] = text
	c.left--
	if err != nil || c.left == 0 {
		c.finishLocked(err, false)
	}
}

// maxSnapshotBytes bounds the copies of large ranges that are written at a time.
const maxSnapshotBytes = 32 << 20

// part writes the part of a range, and returns the JSON of checkpoint.Part.
func (c *snapshotWriter) part(store checkpoint.Store, id param.RangeID, f *ps.FrozenRange) ([]byte, error) {
	defer f.Drop()
	size := min(f.Bytes(), maxSnapshotBytes)
	if err := c.copies.Acquire(c.runner.ctx, size); err != nil {
		return nil, context.Cause(c.runner.ctx)
	}
	defer c.copies.Release(size)
	release, err := c.runner.agent.config.Ranges.Reserve(c.runner.ctx, c.runner.id, f.Bytes())
	if err != nil {
		return nil, err
	}
	defer release()
	s := f.Snapshot()
	header, sections := s.Encode()
	part, err := checkpoint.WritePart(c.runner.ctx, store, c.name.GetDir(), id, json.RawMessage(header), sectionsOf(sections))
	if err != nil {
		return nil, err
	}
	return json.Marshal(c.note(part, s))
}

// note returns a part with the one that it stands on, if it does not hold all.
func (c *snapshotWriter) note(part checkpoint.Part, s *ps.Snapshot) checkpoint.Part {
	now := lastWrittenPart{in: c.name.GetDir(), whole: checkpoint.BasePart{Dir: c.name.GetDir(), Part: part}, at: s.Version}
	if s.Since > 0 {
		now.whole, now.at = c.on[part.Range].whole, s.Since
		part.On = &now.whole
	}
	b := &c.runner.checkpoints
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wrote == nil {
		b.wrote = map[param.RangeID]lastWrittenPart{}
	}
	b.wrote[part.Range] = now
	return part
}

func sectionsOf(list []ps.Section) (out []checkpoint.Section) {
	for _, s := range list {
		out = append(out, checkpoint.Section{Name: s.Name, Data: s.Data})
	}
	return out
}

func (c *snapshotWriter) finish(err error, passed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishLocked(err, passed)
}

// finishLocked tells the coordinator, once.
func (c *snapshotWriter) finishLocked(err error, passed bool) {
	if c.over || c.runner.ctx.Err() != nil {
		return
	}
	c.over = true
	c.runner.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Snapped{Snapped: &parleyv1.Snapped{
		Job: string(c.runner.id), Name: c.name, Parts: c.parts, Passed: passed, Fault: rpc.Fault(err)}}})
}

// commit completes a checkpoint and removes those that are older than the ones to
// be kept.
func (w *jobRunner) commit(m *parleyv1.Commit) {
	w.group.Go(func() {
		kept, err := w.complete(m)
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Committed{Committed: &parleyv1.Committed{
			Job: string(w.id), Name: m.GetName(), Kept: kept, Fault: rpc.Fault(err)}}})
	})
}

// complete returns the directories of the checkpoints that are left, none if they all are.
func (w *jobRunner) complete(m *parleyv1.Commit) (kept []string, err error) {
	store, err := w.opened()
	if err != nil {
		return nil, err
	}
	manifest := &checkpoint.Manifest{}
	if err := json.Unmarshal(m.GetManifest(), manifest); err != nil {
		return nil, param.Errorf(param.Invalid, "manifest of a checkpoint: %w", err)
	}
	if err := checkpoint.Commit(w.ctx, store, m.GetName().GetDir(), manifest); err != nil {
		return nil, err
	}
	left, err := checkpoint.Prune(w.ctx, store, w.id, int(m.GetKeep()), m.GetName().GetDir())
	if err != nil {
		w.agent.config.Logger.Warn("cannot remove old checkpoints", "job", w.id, "error", err)
	}
	for _, e := range left {
		kept = append(kept, e.Dir)
	}
	return kept, nil
}

// restore makes ranges of their parts of a checkpoint.
func (w *jobRunner) restore(store checkpoint.Store, from *parleyv1.CheckpointName, specs []ps.Spec) ([]*ps.Range, error) {
	found, _, err := checkpoint.Complete(w.ctx, store)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(found, func(e checkpoint.Entry) bool { return e.Dir == from.GetDir() })
	if at < 0 {
		return nil, param.Errorf(param.Corrupt, "the checkpoint %s is missing from %s", from.GetDir(), w.checkpoints.to)
	}
	parts := found[at].Manifest.Parts
	bytes := int64(0)
	for _, spec := range specs {
		if int(spec.ID) >= len(parts) {
			return nil, param.Errorf(param.Corrupt, "the checkpoint %s has %d ranges", from.GetDir(), len(parts))
		}
		bytes += restoredBytes(spec, parts[spec.ID])
	}
	if err := w.ensureMemory(bytes); err != nil {
		return nil, err
	}
	ranges := make([]*ps.Range, len(specs))
	group, ctx := panics.WithContext(w.ctx)
	group.SetLimit(restoreConcurrency)
	for i, spec := range specs {
		group.Go(func() (err error) {
			ranges[i], err = w.restoreRange(ctx, store, from.GetDir(), parts[spec.ID], spec)
			return err
		})
	}
	return ranges, group.Wait()
}

// restoreConcurrency is how many parts are read at once: what takes time is the store.
const restoreConcurrency = 4

func readRange(ctx context.Context, store checkpoint.Store, dir string, part checkpoint.Part, spec ps.Spec) (*ps.Range, error) {
	if part.On == nil {
		s, err := readSnapshot(ctx, store, dir, part)
		if err != nil {
			return nil, err
		}
		r, err := ps.Restore(spec, s)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", part.File, err)
		}
		return r, nil
	}
	r, err := readRange(ctx, store, part.On.Dir, part.On.Part, spec)
	if err != nil {
		return nil, err
	}
	changes, err := readSnapshot(ctx, store, dir, part)
	if err != nil {
		return nil, err
	}
	if err := r.ApplyDelta(changes); err != nil {
		return nil, fmt.Errorf("%s: %w", part.File, err)
	}
	return r, nil
}

func readSnapshot(ctx context.Context, store checkpoint.Store, dir string, part checkpoint.Part) (*ps.Snapshot, error) {
	var header json.RawMessage
	sections, err := checkpoint.ReadPart(ctx, store, dir, part, &header)
	if err != nil {
		return nil, err
	}
	list := make([]ps.Section, len(sections))
	for i, s := range sections {
		list[i] = ps.Section{Name: s.Name, Data: s.Data}
	}
	s, err := ps.DecodeSnapshot(header, list...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", part.File, err)
	}
	return s, nil
}
