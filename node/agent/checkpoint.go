package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/storage/checkpoint"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/psserver"
)

// probeWithin is the timeout for probing the checkpoint location.
const probeWithin = 10 * time.Second

// jobStorage is this node's access to the checkpoints of a job, and to the published versions of a stream.
type jobStorage struct {
	*jobScope
	mu    sync.Mutex
	store checkpoint.Store // nil before it was opened
	to    string
	owner checkpoint.Owner
	made  []string // directories that were not there before the job, the deepest first
	wrote map[param.RangeID]lastWrittenPart

	// fetchPart gets a file of the fitted data from the coordinator.
	fetchPart  func(ctx context.Context, pass string, name dictionary.PartName) (*dictionary.Part, error)
	committing sync.Mutex // guards fitted
	fitted     storedFitted

	pruning sync.Mutex // keeps a repair from copying files that are being pruned
}

// lastWrittenPart is the checkpoint part that this node last wrote for a range, the base of an incremental
// checkpoint.
type lastWrittenPart struct {
	in    string              // directory of the checkpoint
	whole checkpoint.BasePart // the range's last full part: this one, or its base if it is incremental
	at    param.Version       // the version of whole
}

// openStore returns the place of a job's checkpoints.
func (w *jobStorage) openStore(spec []byte) (checkpoint.Store, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.store != nil {
		return w.store, nil
	}
	j, err := job.Decode(spec)
	if err != nil {
		return nil, err
	}
	w.to, w.owner = j.Run.Checkpoint.To, checkpoint.OwnerOf(j.Public().Canonical())
	if name := j.Uploads.Checkpoints; name != "" {
		w.store = w.agent.config.Uploads.Checkpoints(name)
		return w.store, nil
	}
	if err := w.agent.config.Permit.Write(w.to); err != nil {
		return nil, fmt.Errorf("run.checkpoint.to: %w", err)
	}
	for _, folder := range []string{w.to, j.Output} {
		if _, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist) && !strings.Contains(folder, "://") {
			w.made = append(w.made, folder)
		}
	}
	store, err := w.agent.config.Checkpoints(w.to)
	if err != nil {
		return nil, fmt.Errorf("run.checkpoint.to: %w", err)
	}
	w.store = store
	return store, nil
}

// checkCheckpointPermission rejects a forbidden run.checkpoint.to. If the default is forbidden, the job has no checkpoints.
func (w *jobStorage) checkCheckpointPermission(spec []byte) error {
	j, err := job.Decode(spec)
	if err != nil || j.Run.Checkpoint.To == job.DefaultCheckpoints(j.Output) {
		return err
	}
	return wrap("run.checkpoint.to", w.agent.config.Permit.Write(j.Run.Checkpoint.To))
}

// opened returns the place of checkpoints that was opened before.
func (w *jobStorage) opened() (checkpoint.Store, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.store == nil {
		return nil, param.Errorf(param.Invalid, "the checkpoint location was not probed on this node")
	}
	return w.store, nil
}

// onNodes returns the opened store if the nodes hold the checkpoints themselves, and otherwise nil.
func (w *jobStorage) onNodes() *upload.Checkpoints {
	store, _ := w.opened()
	held, _ := store.(*upload.Checkpoints)
	return held
}

// probe tells whether this node sees the location of checkpoints.
func (w *jobStorage) probe(m *parleyv1.Probe) {
	w.group.Go(func() {
		ctx, cancel := context.WithTimeout(w.ctx, probeWithin)
		defer cancel()
		answer, err := w.probeStorage(ctx, m)
		if err != nil {
			answer = &parleyv1.Probed{Fault: parleyv1.FaultOf(err)}
		}
		w.send(answer)
	})
}

func (w *jobStorage) probeStorage(ctx context.Context, m *parleyv1.Probe) (*parleyv1.Probed, error) {
	store, err := w.openStore(m.GetSpec())
	if err != nil {
		return nil, err
	}
	if w.onNodes() == nil {
		if err := w.probeShared(ctx, store, m.GetWrite()); err != nil {
			return nil, fmt.Errorf("checkpoints in %s: %w", w.to, err)
		}
	}
	answer := &parleyv1.Probed{}
	if !m.GetFind() {
		return answer, nil
	}
	found, damaged, err := checkpoint.Resumable(ctx, store, w.id, w.owner)
	if err != nil {
		return nil, err
	}
	if j, err := job.Decode(m.GetSpec()); err == nil && j.IsStream() { // openStore has decoded it
		if found, answer.Versions, err = w.findStream(ctx, store, j, m.GetRestart()); err != nil {
			return nil, err
		}
	}
	answer.Found = encodeFound(found, m.GetSpec())
	answer.Damaged = buffer.Strings(damaged)
	return answer, nil
}

// encodeFound describes the checkpoints from which a job may resume.
func encodeFound(found []checkpoint.Candidate, spec []byte) []*parleyv1.Found {
	return buffer.Map(found, func(f checkpoint.Candidate) *parleyv1.Found {
		m := f.Manifest
		return &parleyv1.Found{
			Name:     &parleyv1.CheckpointName{Dir: f.Dir, Version: m.Version},
			PlanHash: m.PlanHash,
			Extra:    m.Extra,
			Optional: f.Optional || startsElsewhere(m.Spec, spec),
			Spec:     m.Spec,
			DataHash: m.DataHash,
			Keys:     m.Keys,
			Rounds:   m.Rounds,
			Ranges:   uint32(len(m.Parts)),
			Fitted:   len(m.Fitted) > 0,
		}
	})
}

// probeShared checks that this node shares a store with the others, and shows there that the job is running.
func (w *jobStorage) probeShared(ctx context.Context, store checkpoint.Store, write bool) error {
	var err error
	if write {
		err = checkpoint.Announce(ctx, store, w.id, w.owner)
	} else {
		err = checkpoint.Probe(ctx, store, w.id)
	}
	if err == nil {
		context.AfterFunc(w.ctx, checkpoint.Hold(store, w.id))
	}
	return err
}

// cleanUpProbe removes the probe file of a job that is over here, and the directories that were made for it
// and have nothing else. With donePlan it marks the job's checkpoints as those of a finished job.
func (w *jobStorage) cleanUpProbe(donePlan string) {
	if held := w.onNodes(); held != nil {
		if donePlan != "" { // users cannot reach checkpoints in the nodes' own directories
			held.RemoveAll(context.Background())
		}
	} else if store, err := w.opened(); err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), probeWithin)
		defer cancel()
		if donePlan != "" {
			w.markDone(donePlan)
		}
		checkpoint.EndProbe(ctx, store, string(w.id)) // a leftover probe file does no harm
		for _, folder := range w.made {
			os.Remove(folder) // fails unless it is empty
		}
	}
}

// markDone marks the job's checkpoints of a plan as those of a finished job.
func (w *jobStorage) markDone(plan string) {
	ctx, cancel := context.WithTimeout(context.Background(), probeWithin)
	defer cancel()
	store, err := w.opened()
	if err == nil {
		err = checkpoint.MarkDone(ctx, store, w.owner, plan)
	}
	if err != nil {
		w.agent.config.Logger.Warn("later jobs will not prune the checkpoints of this one", "job", w.id, "error", err)
	}
}

// snapshot copies this node's ranges when they reach a version, and writes the copies while rounds continue.
func (w *jobStorage) snapshot(m *parleyv1.Snapshot) {
	c := &snapshotWriter{storage: w, name: m.GetName(), on: w.writtenIn(m.GetLast()), parts: map[param.RangeID][]byte{}, copies: semaphore.NewWeighted(maxSnapshotBytes)}
	store, err := w.opened()
	if err != nil {
		c.finish(err, false)
		return
	}
	c.left = len(m.GetRanges())
	passed, err := w.agent.config.Ranges.Snapshot(w.id, c.since(m.GetRanges()), m.GetName().GetVersion(),
		func(id param.RangeID, f *ps.FrozenRange) {
			if f == nil {
				c.finish(nil, true)
				return
			}
			if !w.enter() { // the job has ended during the round
				f.Drop()
				return
			}
			defer w.group.Done()
			w.group.Go(func() {
				text, err := c.part(store, id, f)
				c.wrote(id, text, err)
			})
		})
	if param.KindOf(err) == param.Full && w.hasReached(c.name.GetVersion()) {
		w.group.Go(func() { c.writeInTurn(store, m.GetRanges(), err) })
	} else if err != nil || passed {
		c.finish(err, passed)
	}
}

// hasReached reports whether all of the job's ranges on this node are at a version.
func (w *jobStorage) hasReached(version param.Version) bool {
	elsewhere := func(r psserver.RangeStatus) bool { return r.Job == w.id && r.Version != version }
	return !slices.ContainsFunc(w.agent.config.Ranges.Status(), elsewhere)
}

// writeInTurn copies and writes one range at a time, for a node that has no memory for all copies. That works only
// while no rounds run, as after the last one. Otherwise the checkpoint fails with the error full.
func (c *snapshotWriter) writeInTurn(store checkpoint.Store, ranges []param.RangeID, full error) {
	w := c.storage
	for _, id := range ranges {
		frozen := make(chan *ps.FrozenRange, 1) // the range is at the version, so it is copied at once or never
		_, err := w.agent.config.Ranges.Snapshot(w.id, c.since([]param.RangeID{id}), c.name.GetVersion(),
			func(_ param.RangeID, f *ps.FrozenRange) { frozen <- f })
		if len(frozen) == 0 {
			c.finish(cmp.Or(err, full), false)
			return
		}
		text, err := c.part(store, id, <-frozen)
		c.wrote(id, text, err)
		if err != nil {
			return
		}
	}
}

// writtenIn returns the parts that this node last wrote, if they belong to the checkpoint in dir.
func (w *jobStorage) writtenIn(dir string) map[param.RangeID]lastWrittenPart {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := maps.Clone(w.wrote)
	maps.DeleteFunc(found, func(_ param.RangeID, x lastWrittenPart) bool { return x.in != dir })
	return found
}

// since returns the version of each range's last full snapshot, or 0 if it is unknown.
func (c *snapshotWriter) since(ranges []param.RangeID) map[param.RangeID]param.Version {
	versions := map[param.RangeID]param.Version{}
	for _, id := range ranges {
		versions[id] = c.on[id].at
	}
	return versions
}

// snapshotWriter writes one server's parts of a checkpoint.
type snapshotWriter struct {
	storage *jobStorage
	name    *parleyv1.CheckpointName
	on      map[param.RangeID]lastWrittenPart // of the last complete checkpoint
	copies  *semaphore.Weighted
	mu      sync.Mutex
	left    int
	over    bool // the response has been sent
	// JSON of checkpoint.Part, by range.
	parts map[param.RangeID][]byte
}

// wrote records the outcome of one range.
func (c *snapshotWriter) wrote(id param.RangeID, text []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over { // another range has failed, and the answer with these parts may be on its way
		return
	}
	c.parts[id] = text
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
	if err := c.copies.Acquire(c.storage.ctx, size); err != nil {
		return nil, context.Cause(c.storage.ctx)
	}
	defer c.copies.Release(size)
	release, err := c.storage.agent.config.Ranges.Reserve(c.storage.ctx, c.storage.id, f.Bytes())
	if err != nil {
		return nil, err
	}
	defer release()
	s := f.Snapshot()
	header, sections := s.Encode()
	part, err := checkpoint.WritePart(c.storage.ctx, store, c.name.GetDir(), id, json.RawMessage(header), sections)
	if err != nil {
		return nil, err
	}
	return json.Marshal(c.note(part, s))
}

// note records a written part, and adds its base if it is incremental.
func (c *snapshotWriter) note(part checkpoint.Part, s *ps.Snapshot) checkpoint.Part {
	now := lastWrittenPart{in: c.name.GetDir(), whole: checkpoint.BasePart{Dir: c.name.GetDir(), Part: part}, at: s.Version}
	if s.Since > 0 {
		now.whole, now.at = c.on[part.Range].whole, s.Since
		part.On = &now.whole
	}
	b := c.storage
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wrote[part.Range] = now
	return part
}

func (c *snapshotWriter) finish(err error, passed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishLocked(err, passed)
}

// finishLocked tells the coordinator, once.
func (c *snapshotWriter) finishLocked(err error, passed bool) {
	if c.over || c.storage.ctx.Err() != nil {
		return
	}
	c.over = true
	c.storage.send(&parleyv1.Snapped{Name: c.name, Parts: c.parts, Passed: passed, Fault: parleyv1.FaultOf(err)})
}

func (w *jobStorage) openOutput(j *job.Job) (*versions.Output, error) {
	for _, name := range []string{"", "/" + versions.Dir, "/" + versions.StateDir} {
		if err := w.agent.config.Permit.Write(j.Output + name); err != nil {
			return nil, fmt.Errorf("output: %w", err)
		}
	}
	output, err := versions.Open(j.Output, w.agent.config.Checkpoints)
	return output, wrap("output", err)
}

// findStream returns the checkpoints that a stream job may continue from, oldest first, and its versions as JSON. Unless the
// job starts from scratch, it is an error if there is no checkpoint and the output has a model, which the job would replace.
func (w *jobStorage) findStream(ctx context.Context, store checkpoint.Store, j *job.Job,
	restart bool) (found []checkpoint.Candidate, published []byte, err error) {
	output, err := w.openOutput(j)
	if err != nil {
		return nil, nil, err
	}
	all, err := checkpoint.OfStream(ctx, store, w.owner)
	if err == nil && !restart && len(all) == 0 {
		err = output.CheckUnused(ctx, j.Public().Run.Checkpoint.To)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, e := range all {
		found = append(found, checkpoint.Candidate{Entry: e})
	}
	recent, err := output.Recent(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("output: %w", err)
	}
	published, err = json.Marshal(recent)
	return found, published, err
}
