package agent

import (
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
)

// This file is the servers' half of the migration in coordinator/migrate.go.

// migrateSnapshot adapts a snapshot that may be of an earlier release to a range that continues at the given version.
// A job keeps the rules of the release that began it, so only the size of a snapshot tells which release wrote it. One
// that this release has written stays as it is.
func migrateSnapshot(s *ps.Snapshot, j *job.Job, spec ps.Spec, version param.Version) {
	if j.MayHaveShortState() {
		completeState(s, spec, j.Method().HasTerms)
		rewind(s, spec, version)
	}
	if j.Model.About().RunsCode {
		migrateUserModel(s, j, spec)
	}
}

// migrateUserModel adapts a snapshot of a user's own model from release 0.7.0. Its servers took every step, also for a
// single worker, and its large tables had a slot for the L2 penalty of the rounds that did not use a row.
func migrateUserModel(s *ps.Snapshot, j *job.Job, spec ps.Spec) {
	keys := spec.Span.Len()
	if s.Offsets != nil {
		keys = len(s.Offsets) * spec.Width
	}
	floats := keys * spec.Slots()
	if j.Model.L2 > 0 && len(s.State) == floats+keys {
		rule, _ := optim.New(method.Settings{Job: j}.Optimizer()) // spec was made from the same settings
		optim.DeferL2(rule).(optim.DeferredL2).CatchUp(s.State, s.L2Clock[0], nil)
		s.State = s.State[:floats]
		s.L2Clock = [2]float64{}
	}
	if !j.StepsOnWorker() {
		return
	}
	if len(s.State) == keys { // buffers had no slots beside their values
		s.State = append(s.State, make([]float32, floats-keys)...)
	}
	// With one worker, run.consistency has changed nothing but these counters.
	s.Clocks = nil
	s.Recent = nil
	s.Window = 0
}

// completeState adds the state that later releases have introduced. That comes at the end of a range's slots and
// memory, and starts at 0. It covers the momentum for many workers, the clock of lazy L2, the Hessian, the prior and the
// extrapolation of nmf, the last gain of als, and the column sums of an additive model, which the next pass measures.
func completeState(s *ps.Snapshot, spec ps.Spec, additive bool) {
	pad := func(x []float32, n int) []float32 { return append(x, make([]float32, max(0, n-len(x)))...) }
	keys := spec.Span.Len()
	if s.Offsets != nil {
		keys = len(s.Offsets) * spec.Width
	}
	floats := keys * spec.Slots()
	if spec.FullBatch() == nil {
		s.State = pad(s.State, floats)
		return
	}
	initial := ps.NewRange(spec).Snapshot().Memory
	// The earlier solver of additive models has a slot less. A range without keys shows it only by its memory, whose
	// line search and history have another layout. So the solver begins anew at the accepted point, which costs a pass
	// or two, and leads to the same optimum.
	if additive && (len(s.State) == floats-keys && keys > 0 || len(s.Memory) != len(initial)) {
		s.Memory = initial
		s.State = pad(s.State, floats)
		trial, accepted := s.State[:keys], s.State[keys:2*keys]
		copy(trial, accepted)
	}
	s.Memory = pad(s.Memory, len(initial))
}

// rewind takes a snapshot back to the given version, if it is of a later one.
func rewind(s *ps.Snapshot, spec ps.Spec, version param.Version) {
	if s.Version <= version {
		return
	}
	// The range goes back to the start of the epoch, with the weights that it has, and counts that epoch's rows anew.
	s.Version, s.Since = version, min(s.Since, version)
	s.Applied, s.Total = int64(version), ps.LossTally{}
	if n := len(s.Tallies); n > 0 {
		s.Total = s.Tallies[n-1]
	}
	if s.Clocks != nil {
		s.Clocks, s.Applied = slices.Repeat([]param.Round{param.Round(version)}, spec.Workers), s.Applied*int64(spec.Workers)
	}
}

// applySeed sets new ranges to the weights in an order, to those of model.start_from, or to those of a retired solver's
// checkpoint. Each server reads all of such a checkpoint's weights, as every trainer of its job does.
func (w *jobRanges) applySeed(m *parleyv1.Create, ranges []*ps.Range) error {
	if len(m.GetSeed()) == 0 || len(ranges) == 0 {
		return nil
	}
	var seed plan.Seed
	if err := rpc.Unpack(m.GetSeed(), &seed); err != nil {
		return err
	}
	if seed.Earlier != nil {
		j, err := job.Decode(m.GetSpec())
		if err != nil {
			return err
		}
		if j.Model.About().RunsCode {
			return w.continueUserModel(m, j, &seed, ranges)
		}
		return wrap(startFromKey, w.startFromEarlier(m, j, seed.Earlier, ranges))
	}
	if seed.Dir == "" {
		for _, r := range ranges {
			offsets, weights, err := seed.Weights.Decode(r.Spec().Span)
			if err == nil {
				err = r.SetColumns(offsets, weights)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	store, err := w.storage.openStore(m.GetSpec())
	if err != nil {
		return err
	}
	parts, err := w.partsOf(store, seed.Dir)
	if err != nil {
		return err
	}
	weights := make([]float32, m.GetKeys())
	for i, r := range seed.Ranges(m.GetKeys(), len(parts)) {
		s, err := readSnapshot(w.ctx, store, seed.Dir, parts[i])
		if err != nil {
			return err
		}
		if !copyModel(weights[r.Lo:r.Hi], s, seed.Outputs) {
			return param.Errorf(param.Corrupt, "%s does not have the parameters %v", parts[i].File, r.Span)
		}
	}
	seed.Convert(weights)
	for _, r := range ranges {
		if err := r.SetWeights(weights[r.Spec().Span.Lo:r.Spec().Span.Hi]); err != nil {
			return err
		}
	}
	return nil
}

// copyAdditive is copyModel for the solver of additive models up to release 0.5.0. Its memory has seven scalars, and then
// the point as float64s, one output after the other. In the keys of a range, the outputs are interleaved.
func copyAdditive(dst []float32, s *ps.Snapshot, outputs int) bool {
	const scalars = 7
	if len(s.State) != len(dst) || len(s.Memory) < 2*(scalars+len(dst)) {
		return false
	}
	each := len(dst) / outputs
	for i, x := range linalg.FromWords(nil, s.Memory[2*scalars:][:2*len(dst)]) {
		dst[i%each*outputs+i/each] = float32(x)
	}
	return true
}

// copyModel copies the last accepted point of a full-batch optimizer, which is the second slot of its snapshot. It
// reports whether the snapshot fits dst. outputs is as in plan.Seed.
func copyModel(dst []float32, s *ps.Snapshot, outputs int) bool {
	if outputs > 0 {
		return copyAdditive(dst, s, outputs)
	}
	n := len(s.Offsets)
	if s.Offsets == nil {
		n = len(dst)
	}
	if len(s.State) < 2*n || slices.ContainsFunc(s.Offsets, func(key uint32) bool { return int(key) >= len(dst) }) {
		return false
	}
	if s.Offsets == nil {
		copy(dst, s.State[n:])
	}
	for i, key := range s.Offsets {
		dst[key] = s.State[n+i]
	}
	return true
}
