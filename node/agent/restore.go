package agent

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// restoredBytes estimates the memory of a range that is restored from its part of a checkpoint.
func restoredBytes(spec ps.Spec, part checkpoint.Part) int64 {
	return max(spec.Bytes(), largestFile(part))
}

func largestFile(part checkpoint.Part) int64 {
	if part.On == nil {
		return part.Bytes
	}
	return max(part.Bytes, part.On.Bytes)
}

// restoreRange reads a range when there is memory for it and its file.
func (w *jobRanges) restoreRange(ctx context.Context, dir string, part checkpoint.Part, spec ps.Spec, read partReader) (*ps.Range, error) {
	release, err := w.agent.config.Ranges.Reserve(ctx, w.id, restoredBytes(spec, part)+largestFile(part))
	if err != nil {
		return nil, err
	}
	defer release()
	return readRange(read, dir, part, spec)
}

// holderWait is how long a server looks for a checkpoint that the nodes hold, since its holders may be restarting.
const holderWait = 10 * time.Second

// partsOf returns the parts of a complete checkpoint.
func (w *jobRanges) partsOf(store checkpoint.Store, dir string) ([]checkpoint.Part, error) {
	for began := time.Now(); ; clock.Sleep(w.ctx, time.Second) {
		found, _, err := checkpoint.Complete(w.ctx, store)
		at := slices.IndexFunc(found, func(e checkpoint.Entry) bool { return e.Dir == dir })
		switch {
		case err != nil:
			return nil, err
		case at >= 0:
			return found[at].Manifest.Parts, nil
		case w.storage.onNodes() == nil:
			return nil, param.Errorf(param.Corrupt, "the checkpoint %s is missing from %s", dir, w.storage.to)
		case time.Since(began) >= holderWait:
			return nil, param.Errorf(param.Corrupt, "the running nodes do not have all files of the checkpoint %s", dir)
		}
	}
}

// restore makes the ranges of an order from their parts of its checkpoint.
func (w *jobRanges) restore(store checkpoint.Store, m *parleyv1.Create, specs []ps.Spec) ([]*ps.Range, error) {
	from := m.GetFrom()
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return nil, err
	}
	parts, err := w.partsOf(store, from.GetDir())
	if err != nil {
		return nil, err
	}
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
			ranges[i], err = w.restoreRange(ctx, from.GetDir(), parts[spec.ID], spec, func(dir string, part checkpoint.Part) (*ps.Snapshot, error) {
				s, err := readSnapshot(ctx, store, dir, part)
				if err == nil {
					migrateSnapshot(s, j, spec, from.GetVersion())
				}
				return s, err
			})
			return err
		})
	}
	err = group.Wait()
	if err == nil && slices.ContainsFunc(specs, func(s ps.Spec) bool { return s.ID == 0 }) { // this server also prunes
		w.group.Go(w.storage.repair)
	}
	return ranges, err
}

// restoreConcurrency is how many checkpoint parts are read at once, to overlap the waits for the storage.
const restoreConcurrency = 4

// partReader returns the snapshot in a part of the checkpoint dir.
type partReader func(dir string, part checkpoint.Part) (*ps.Snapshot, error)

func readRange(read partReader, dir string, part checkpoint.Part, spec ps.Spec) (*ps.Range, error) {
	if part.On == nil {
		s, err := read(dir, part)
		if err != nil {
			return nil, err
		}
		r, err := ps.Restore(spec, s)
		return r, wrap(part.File, err)
	}
	r, err := readRange(read, part.On.Dir, part.On.Part, spec)
	if err != nil {
		return nil, err
	}
	changes, err := read(dir, part)
	if err != nil {
		return nil, err
	}
	return r, wrap(part.File, r.ApplyDelta(changes))
}

func readSnapshot(ctx context.Context, store checkpoint.Store, dir string, part checkpoint.Part) (*ps.Snapshot, error) {
	var header json.RawMessage
	sections, err := checkpoint.ReadPart(ctx, store, dir, part, &header)
	if err != nil {
		return nil, err
	}
	s, err := ps.DecodeSnapshot(header, sections...)
	return s, wrap(part.File, err)
}
