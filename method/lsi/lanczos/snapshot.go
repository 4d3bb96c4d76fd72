package lanczos

import (
	"errors"
	"slices"

	"parley/internal/storage/record"
	"parley/ps"
)

// memory lists the state besides the matrices. docs/formats/range.md describes snapshots and handovers.
func (t *rangeState) memory() record.Fields {
	fields := t.position.fields()
	for i := range t.measured {
		fields = append(fields, &t.measured[i].Value, &t.measured[i].Residual)
	}
	if s := &t.solverState; t.first {
		fields = append(fields, s.h, s.r, s.t, s.progress.fields())
	}
	return fields
}

func (t *rangeState) Save(s *ps.Snapshot) {
	s.Offsets = nil
	s.State = make([]float32, t.rows*t.method.stride()*t.method.Slots())
	rest := s.State
	for _, matrix := range [][]float32{t.earlier, t.mean, t.vectors, t.basis, t.work} {
		rest = rest[copy(rest[:len(matrix)], matrix):]
	}
	s.Memory = t.memory().Append(nil)
}

func (t *rangeState) Load(s *ps.Snapshot) error {
	l := t.method
	if err := t.memory().Decode(s.Memory); err != nil {
		return err
	}
	nearFits := t.near <= t.m || t.stage != stageIterate && t.near <= l.Topics
	if t.stage < stageIterate || t.stage > stageMean || min(t.m, t.near) < 0 || t.m > l.Basis || !nearFits {
		return errors.New("its stage or the size of its basis is invalid")
	}
	state := s.State[copy(t.earlier, s.State):]
	state = state[copy(t.mean, state):]
	if t.stage == stageIterate || t.stage == stageMean {
		n := copy(t.basis, state)
		t.work = slices.Clone(state[n:][:t.rows*l.Block])
	} else {
		t.basis, t.vectors = nil, slices.Clone(state[:t.rows*l.Topics])
	}
	if t.stage == stageMeasure {
		t.work = slices.Clone(state[len(t.vectors):][:len(t.vectors)])
	}
	t.version = s.Version
	t.attachments[0] = t.attachment(nil)
	return nil
}

// Undo returns the previous version's attachment, preceded by the length of its head and panel, which all workers get.
// The rest of the attachment is for worker 0 only.
func (t *rangeState) Undo() []float32 {
	a := t.attachments[1]
	common := len(a.head) + len(a.panel)
	return slices.Concat(record.Fields{&common}.Append(nil), a.head, a.panel, a.sums)
}

func (t *rangeState) LoadUndo(undo []float32) bool {
	var common int
	values, err := record.Fields{&common}.Cut(slices.Clone(undo))
	if err != nil || common < 0 || common > len(values) {
		return false
	}
	t.attachments[1] = panelAttachment{head: values[:common], sums: values[common:]}
	return true
}
