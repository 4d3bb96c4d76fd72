package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/ps/optim"
)

// This file reads and sets the weights of a Range in time and memory proportional to the columns in use, which a model
// with billions of possible columns needs. Package psserver reads them for evaluation and for saving the model, and
// node/agent sets them for a warm start. A column is named by its offset in the range.
//
// A column is the Width neighbouring parameters (keys) of one feature. Beside its weight, a key has further floats
// (slots) for the optimizer. Under an update rule these are in a rowStore, where a row is the floats of one column. A
// full-batch method has its own state, which is a SparseState if it holds only the keys in the data. A Wide range has
// too many keys to allocate them all, and Spec.Initial, unless nil, draws the random initial weights.

// Stored returns the ascending offsets of the columns for which the range stores values. If the range is Wide or its
// weights start at 0, Values returns 0 for all other columns.
func (r *Range) Stored() []uint32 {
	if state, ok := stateOf(r.parameters).(SparseState); ok {
		if keys := state.Stored(); keys != nil {
			return slices.Clone(keys)
		}
	}
	return storedColumns(rowsOf(r.parameters), r.spec.Columns())
}

// storedColumns returns the offsets of the columns that have rows, or all of them if the store does not list them.
func storedColumns(rows rowStore, columns int) []uint32 {
	if listed, ok := rows.(listedRows); ok {
		return listColumns(listed)
	}
	return buffer.Consecutive(nil, 0, columns)
}

// Values returns the current weights of some columns, given by ascending offsets. In a Wide range, columns that still
// have their random initial values are returned as 0. The error is Invalid.
func (r *Range) Values(offsets []uint32) ([]float32, error) {
	if !ascending(offsets, r.spec.Columns()) {
		return nil, r.spec.errorf(param.Invalid, "columns are not ascending, or beyond the %d of %v", r.spec.Columns(),
			r.spec.Span)
	}
	w := r.spec.Width
	values := make([]float32, len(offsets)*w)
	if state, ok := stateOf(r.parameters).(SparseState); ok {
		state.ReadWeights(values, offsets)
		return values, nil
	}
	r.parameters.read(values, offsets)
	// A column counts as untrained if drawing its initial weights again gives the same bits. A Dense range, all of
	// whose keys are updated in each round, is returned as it is.
	if r.spec.Wide && r.spec.Initial != nil && !r.spec.Dense {
		drawn := make([]float32, w)
		for i, o := range offsets {
			r.spec.draw(drawn, o*uint32(w))
			if sameBits(drawn, values[i*w:(i+1)*w]) {
				clear(values[i*w : (i+1)*w])
			}
		}
	}
	return values, nil
}

// SetColumns sets the initial weights of some columns, by their ascending offsets. It is called once, before the first
// contribution. The error is Invalid.
func (r *Range) SetColumns(offsets []uint32, weights []float32) error {
	if err := r.checkInitial(weights, len(offsets)*r.spec.Width); err != nil {
		return err
	}
	state, sparse := stateOf(r.parameters).(SparseState)
	rows := rowsOf(r.parameters)
	switch {
	case !ascending(offsets, r.spec.Columns()) || !sparse && rows == nil:
		return r.spec.errorf(param.Invalid, "the initial weights of single columns do not fit it")
	case sparse:
		state.SetKeys(offsets, weights)
		return nil
	}
	slots := r.spec.Slots()
	// In the asynchronous modes, each key also has counters of its recent updates.
	if r.async != nil {
		slots += recentSlots
	}
	var all []float32
	// The columns are written readKeys at a time. all has slot 0 of all their keys first, then slot 1, and so on.
	for some := range slices.Chunk(offsets, readKeys) {
		m := len(some) * r.spec.Width
		all = resize(all, m*slots)
		clear(all[copy(all, weights[:m]):]) // the weights, and zeros in the other slots
		rows.write(some, all)
		weights = weights[m:]
	}
	return nil
}

// checkInitial checks that n initial weights can be set.
func (r *Range) checkInitial(w []float32, n int) error {
	_, anyValue := r.spec.Method.(optim.MeanChange) // this rule is for values such as masks, which may be infinite
	switch {
	// applied counts the updates so far, and Missing lists the workers that have not contributed to the current round.
	case r.applied > 0 || len(r.Missing()) < r.spec.Workers:
		return r.spec.errorf(param.Invalid,
			"cannot set initial weights at version %d, after contributions have arrived", r.version)
	case len(w) != n:
		return r.spec.errorf(param.Invalid, "%d initial weights for parameters %v", len(w), r.spec.Span)
	case !anyValue && !linalg.Finite(w):
		return r.spec.errorf(param.Invalid, "NaN or Inf in the initial weights")
	}
	return nil
}

// rowsOf returns the rows behind the parameters of an update rule, and nil for others.
func rowsOf(p parameterStore) rowStore {
	switch t := p.(type) {
	case *sparseParameters:
		return t.rowStore
	case *asyncParameters:
		return t.rowStore
	case *denseParameters:
		return &t.flatStore
	}
	return nil
}

// listColumns returns the offsets of the columns that have rows. It is never nil.
func listColumns(rows listedRows) []uint32 {
	all := []uint32{}
	rows.eachColumn(func(offsets []uint32) { all = append(all, offsets...) })
	return all
}

// appendWeights implements parameterStore.weights for a store by reading all its columns, a batch at a time.
func appendWeights(dst []float32, p parameterStore, l columnLayout) []float32 {
	n := len(dst)
	dst = slices.Grow(dst, l.n)[:n+l.n]
	var offsets []uint32
	for lo := 0; lo < l.columns(); lo += readKeys {
		offsets = buffer.Consecutive(offsets, lo, min(lo+readKeys, l.columns()))
		p.read(dst[n+lo*l.width:][:len(offsets)*l.width], offsets)
	}
	return dst
}
