package irls

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

// state is the solver as a range holds it. It implements ps.ResultState.
type state struct {
	*solver
	now, old []float32 // the order of two versions, as words
}

// NewState implements ps.FullBatch.
func (m *Method) NewState(ps.Spec) ps.State {
	s := &state{solver: m.solverOf(make([]float64, m.memorySize()))}
	s.publish()
	s.old = s.now
	return s
}

func (s *state) publish() { s.now = linalg.AppendWords(nil, s.memory[:s.orderSize()]) }

func (s *state) Read(dst []float32, offsets []uint32, _ bool) {
	for i, o := range offsets {
		dst[i] = float32(s.accepted[o])
	}
}

func (s *state) Tail(_ param.Worker, previous bool) [][]float32 {
	if previous {
		return [][]float32{s.old}
	}
	return [][]float32{s.now}
}

func (s *state) Accepts(p *ps.Push) bool {
	return len(p.Offsets) == 0 && len(p.Change) == 2*s.sumsSize(s.order)
}

func (s *state) Floats(p *ps.Push) []float32 { return p.Change[:0] }

func (s *state) Apply(p *ps.Push) {
	defer p.Release()
	s.old = s.now
	s.take(s.sumsOf(linalg.FromWords(nil, p.Change)))
	s.publish()
}

func (s *state) Weights(dst []float32) []float32 { return append(dst, linalg.Singles(s.accepted)...) }

// SetWeights does nothing: a job with model.inference has no warm start.
func (s *state) SetWeights([]float32) {}

func (s *state) Result() []float32 { return linalg.AppendWords(nil, s.memory) }

func (s *state) Save(to *ps.Snapshot) {
	to.Offsets, to.State, to.Memory = nil, s.Weights(nil), s.Result()
}

func (s *state) Load(from *ps.Snapshot) {
	s.solver = s.solverOf(linalg.FromWords(nil, from.Memory))
	s.publish()
}

func (s *state) Undo() []float32                   { return slices.Clone(s.old) }
func (s *state) AcceptsUndo(values []float32) bool { return len(values) == len(s.now) }
func (s *state) LoadUndo(values []float32)         { s.old = slices.Clone(values) }
func (s *state) Close()                            {}
