package agent

import (
	"context"

	"parley/internal/checkpoint"
	"parley/ps"
)

// ensureMemory returns an error unless new ranges of so many bytes fit into the server. The ranges that they
// replace are dropped first if there is no room for both. The caller holds w.creating.
func (w *jobRunner) ensureMemory(bytes int64) error {
	server := w.agent.config.Ranges
	if server.CheckMemory(w.id, bytes) == nil {
		return nil
	}
	if err := server.Create(w.id, int(w.era), nil); err != nil {
		return err
	}
	return server.CheckMemory(w.id, bytes)
}

// reserveNew sets memory aside for ranges that begin without a checkpoint. It fails too if they could not grow to
// the share of their keys that the data is known to use.
func (w *jobRunner) reserveNew(specs []ps.Spec, used float64) (release func(), err error) {
	bytes, grown := int64(0), int64(0)
	for _, spec := range specs {
		if bytes += spec.Bytes(); spec.Admission.MinCount <= 1 && spec.Admission.TTL == 0 {
			grown += int64(used * float64(spec.FullBytes()))
		}
	}
	if err := w.ensureMemory(max(bytes, grown)); err != nil {
		return nil, err
	}
	return w.agent.config.Ranges.Reserve(w.ctx, w.id, bytes)
}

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
func (w *jobRunner) restoreRange(ctx context.Context, store checkpoint.Store, dir string, part checkpoint.Part, spec ps.Spec) (*ps.Range, error) {
	release, err := w.agent.config.Ranges.Reserve(ctx, w.id, restoredBytes(spec, part)+largestFile(part))
	if err != nil {
		return nil, err
	}
	defer release()
	return readRange(ctx, store, dir, part, spec)
}
