package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// Storage is the shared file system with a job's output and checkpoints. The zero value is empty. If the job has
// Uploads.Checkpoints, each part of a checkpoint exists only as long as one of its holders does.
type Storage struct {
	parts    map[partKey]*ps.Snapshot
	held     []*heldPart
	complete []coordinator.FoundCheckpoint // oldest first
	versions []artifact.StreamVersion
	probed   bool // it has the job's probe file
}

type partKey struct {
	name string // of a file, or of the complete checkpoint that has it
	id   param.RangeID
}

// writePart returns the name of a new file.
func (w *World) writePart(by *serverNode, id param.RangeID, part *ps.Snapshot) []byte {
	s, name := w.storage, fmt.Sprint("part at ", w.Now())
	if s.parts == nil {
		s.parts = map[partKey]*ps.Snapshot{}
	}
	s.parts[partKey{name, id}] = part
	w.hold(part, by)
	return []byte(name)
}

// unmount puts an empty directory in the place of the storage for a while. What is written to it is lost.
func (w *World) unmount() {
	w.Faults.Unmounts++
	w.Tell("the output is missing")
	w.storage = new(Storage)
	w.After(w.UpTo(10*time.Second), func() {
		w.Tell("the output is back")
		w.storage = w.config.Storage
	})
}

// breakStorage makes all reads and writes fail for a while.
func (w *World) breakStorage() {
	w.Faults.StorageErrors++
	w.unreadable = w.Now() + w.UpTo(10*time.Second)
	w.Tell("the output is unreadable until %v", w.unreadable)
}

func (w *World) storageError() error {
	if w.Now() < w.unreadable {
		return param.Errorf(param.Retryable, "input/output error")
	}
	return nil
}

func (w *World) probe(o *parleyv1.Probe) (r coordinator.ProbeStorageResponse) {
	s := w.storage
	r.Err = w.storageError()
	switch {
	case r.Err != nil:
	case o.Write:
		s.probed = true
	case !s.probed:
		r.Err = param.Errorf(param.Invalid, "the probe file is missing")
	}
	if r.Err == nil && o.Find {
		r.Found, r.Versions = slices.Clone(s.complete), s.versions
	}
	return r
}

func (w *World) commit(c coordinator.Checkpoint, o *coordinator.CheckpointContents) error {
	if err := w.storageError(); err != nil {
		return err
	}
	s := w.storage
	for id, name := range o.Parts {
		if part := s.parts[partKey{string(name), param.RangeID(id)}]; part == nil || w.isLost(part) {
			return param.Errorf(param.Retryable, "part %d of %s is missing", id, c.Dir)
		}
	}
	s.complete = slices.DeleteFunc(s.complete, func(f coordinator.FoundCheckpoint) bool { return f.Dir == c.Dir })
	s.complete = append(s.complete, coordinator.FoundCheckpoint{Checkpoint: c, Stream: o.Stream, Head: w.config.Manifest})
	for id, name := range o.Parts { // a repeated round writes other files, which count only from now on
		s.parts[partKey{c.Dir, param.RangeID(id)}] = s.parts[partKey{string(name), param.RangeID(id)}]
	}
	w.repair()
	return nil
}

func (w *World) readPart(dir string, id param.RangeID) (*ps.Snapshot, error) {
	complete := slices.ContainsFunc(w.storage.complete, func(f coordinator.FoundCheckpoint) bool { return f.Dir == dir })
	switch {
	case !complete && w.Faults.Unmounts == 0:
		panic("a checkpoint that is not complete is to be read")
	case !complete:
		return nil, param.Errorf(param.Corrupt, "the checkpoint %s is missing", dir)
	case w.isLost(w.storage.parts[partKey{dir, id}]):
		return nil, param.Errorf(param.Corrupt, "no running node has part %d of %s", id, dir)
	case w.Mishap(w.config.Damage, "damaged parts of checkpoints"):
		w.Faults.Damaged++
		return nil, param.Errorf(param.Corrupt, "part %d of %s is damaged", id, dir)
	}
	return w.storage.parts[partKey{dir, id}], w.storageError()
}

// heldPart is a part of a checkpoint on the disks of servers, which are lost with them. It stands for upload.Checkpoints.
type heldPart struct {
	part    *ps.Snapshot
	holders []*serverNode
}

func (h *heldPart) alive() []*serverNode {
	return slices.DeleteFunc(slices.Clone(h.holders), func(s *serverNode) bool { return !s.alive })
}

// hold puts a new part on its server and on another one, if the job has no shared storage.
func (w *World) hold(part *ps.Snapshot, by *serverNode) {
	if w.config.Job.Uploads.Checkpoints != "" {
		h := &heldPart{part, []*serverNode{by}}
		w.storage.held = append(w.storage.held, h)
		w.addHolder(h)
	}
}

// repair gives all parts their second holder again.
func (w *World) repair() {
	for _, h := range w.storage.held {
		w.addHolder(h)
	}
}

func (w *World) addHolder(h *heldPart) {
	if left := h.alive(); len(left) == 1 {
		other := pick(w, w.hosts, w.servers, func(s *serverNode) bool { return s.alive && s != left[0] })
		if other != nil {
			h.holders = append(left, other)
		}
	}
}

// isLost reports whether all holders of a part are gone.
func (w *World) isLost(part *ps.Snapshot) bool {
	for _, h := range w.storage.held {
		if h.part == part && len(h.alive()) == 0 {
			w.Faults.LostParts++
			return true
		} else if h.part == part && len(h.alive()) < len(h.holders) {
			w.Faults.LostHolders++
		}
	}
	return false
}
