package leakage

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const (
	// A feature leaks the label if it alone leaves less than this share of the null model's error.
	leakError = 0.01
	// presenceError is that share for ByPresence. It allows for the texts that have no term of the vocabulary.
	presenceError = 0.05
	// leakRows is the least number of minority rows (see Target.Minority) that is evidence enough.
	leakRows = 20
	// maxClasses is the most classes with which leakage is checked.
	maxClasses = 256
	// Features are first screened on a subsample of one row in up to maxStride, with about screenRows minority rows.
	maxStride, screenRows = 16, 200
)

func targetOf(s *scaling.Sample, labels objective.LabelType) *Target {
	values := linalg.Doubles(s.Rows.Labels)
	if !labels.AreClasses() || len(s.Labels) == 0 {
		return newTarget(values, s.Rows.Weights, 0)
	}
	for i, label := range s.Rows.Labels {
		k, _ := slices.BinarySearch(s.Labels, label)
		values[i] = float64(min(k, len(s.Labels)-1))
	}
	return newTarget(values, s.Rows.Weights, len(s.Labels))
}

// Features returns one column of each feature that alone predicts the label almost perfectly. A model's only feature is
// never reported.
func Features(s *scaling.Sample, labels objective.LabelType) (leaks []uint32) {
	if len(s.Rows.Values) <= s.Rows.Rows() {
		return nil
	}
	t := targetOf(s, labels)
	if t.others < leakRows || t.classes > maxClasses {
		return nil
	}
	bound := leakError * t.NullError()
	if stride := min(maxStride, t.others/screenRows); stride > 1 && !mayLeak(subsample(s, stride), labels, bound) {
		return nil
	}
	return t.predictors(s, bound)
}

// ByPresence reports whether the label can be predicted almost perfectly from whether a row has any of the columns that
// among selects. An example is a text column that is filled in only for one class.
func ByPresence(s *scaling.Sample, labels objective.LabelType, among func(column uint32) bool) bool {
	t := targetOf(s, labels)
	if t.others < leakRows || t.classes > maxClasses {
		return false
	}
	sides := [2]labelSums{t.newSums(), t.newSums()}
	for i := range s.Rows.Rows() {
		side := sides[0]
		if slices.ContainsFunc(s.Rows.Columns[s.Rows.Offsets[i]:s.Rows.Offsets[i+1]], among) {
			side = sides[1]
		}
		t.add(side, uint32(i), 1)
	}
	return t.error(sides[0])+t.error(sides[1]) <= presenceError*t.NullError()
}

// subsample returns about one in stride rows. They are chosen by a hash, since the data may be periodic.
func subsample(s *scaling.Sample, stride int) *scaling.Sample {
	all, room := s.Rows, len(s.Rows.Values)/stride*9/8
	rows := &batch.CSR{Offsets: []uint32{0}, Columns: make([]uint32, 0, room), Values: make([]float32, 0, room)}
	for i := range all.Labels {
		if lo, hi := all.Offsets[i], all.Offsets[i+1]; linalg.Mix(uint64(i))%uint64(stride) == 0 {
			rows.AddRow(all, i, all.Columns[lo:hi], all.Values[lo:hi])
		}
	}
	return &scaling.Sample{Rows: rows, Columns: s.Columns, Labels: s.Labels, Categories: s.Categories}
}

// mayLeak is a cheap screening on a subsample: if it is false, no feature has an error within bound on the whole
// sample. That holds because errors are sums over rows, so the best error on a part is a lower bound.
func mayLeak(part *scaling.Sample, labels objective.LabelType, bound float64) bool {
	t := targetOf(part, labels)
	t.screening = true
	return t.NullError() <= bound || len(t.predictors(part, bound)) > 0
}

// predictors returns a column of each feature that alone leaves an error within bound.
func (t *Target) predictors(s *scaling.Sample, bound float64) (leaks []uint32) {
	used, rows := suspects(s, min(t.others, len(t.values)-t.others)/2)
	offsets, index, values := rows.Transposed(len(used))
	categories := s.Categories
	for at := 0; at < len(used); at++ {
		for len(categories) > 0 && categories[0].End <= used[at] {
			categories = categories[1:]
		}
		first := at
		var left float64
		if lo, hi := offsets[at], offsets[at+1]; len(categories) > 0 && categories[0].First <= used[at] {
			end, _ := slices.BinarySearch(used, categories[0].End)
			left, at = t.byCategory(offsets[at:end+1], index), end-1
		} else {
			left = t.byNumber(index[lo:hi], values[lo:hi])
		}
		if left <= bound {
			leaks = append(leaks, used[first])
		}
	}
	return leaks
}

// suspects returns the columns that could leak the label: categories, and columns with at least least nonzeros, since a
// rarer one cannot predict the label alone. rows is the sample reduced to these columns, renumbered from 0.
func suspects(s *scaling.Sample, least int) (columns []uint32, rows *batch.CSR) {
	used, places := s.Used(), s.Places()
	numbers := make([]uint32, len(used)+1) // first the counts, then 1 + the suspect's number, or 0
	for _, at := range places {
		numbers[at]++
	}
	categories, nonzeros := s.Categories, 0
	for at, column := range used {
		for len(categories) > 0 && categories[0].End <= column {
			categories = categories[1:]
		}
		count := int(numbers[at])
		numbers[at] = 0
		if count >= least || len(categories) > 0 && categories[0].First <= column {
			columns = append(columns, column)
			nonzeros += count
			numbers[at] = uint32(len(columns))
		}
	}
	numbers[len(used)] = 0 // columns beyond the model's
	return columns, renumbered(s.Rows, places, numbers, nonzeros)
}

// renumbered returns the rows with nonzero j in column numbers[places[j]] - 1, and without those whose number
// is 0. So many nonzeros are left.
func renumbered(rows *batch.CSR, places, numbers []uint32, nonzeros int) *batch.CSR {
	offsets := make([]uint32, len(rows.Offsets))
	columns := make([]uint32, nonzeros+1)
	values := make([]float32, nonzeros+1)
	n := uint32(0)
	for i := range rows.Rows() {
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			number := numbers[places[j]]
			columns[n], values[n] = number-1, rows.Values[j]
			n += min(number, 1)
		}
		offsets[i+1] = n
	}
	return &batch.CSR{Labels: rows.Labels, Offsets: offsets, Columns: columns[:n], Values: values[:n]}
}
