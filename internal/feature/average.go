package feature

import (
	"maps"
	"strings"
	"sync"

	"parley/internal/rows/batch"
)

const (
	// AnyValue stands for an unseen value, and PartSeparator between values. Both are ASCII control characters.
	AnyValue, PartSeparator = "\x1e", "\x1f"
	// maxPatterns bounds the size of Averages: the number of combinations of a cross times the number of subsets of its
	// parts. A larger cross gets no Averages. It needs regularization, which keeps the mean of its weights near 0
	// anyway.
	maxPatterns = 1 << 17
	// maxAveraged bounds the nonzeros that a row gets for one combination.
	maxAveraged = 1024
)

// Averages describe how a crossed feature, or one with slopes, encodes a combination with a value that training has not
// seen: as the mean over the known values of that part. For example, (Oslo, unseen) gets the mean weight of all
// combinations (Oslo, x). Centering the weights cannot replace this, since Oslo alone may have no column that could
// take up that mean.
type Averages struct {
	Known []map[string]bool // the values of each part
	// Cells maps a pattern to the positions of the known combinations that match it. A pattern has a value or AnyValue
	// for each part, joined by PartSeparator.
	Cells map[string][]uint32
}

// prepareAverages gives categorical feature i its Averages, if it has any.
func (l *Layout) prepareAverages(i int) {
	b, f := &l.def.States[i], &l.def.Config.Features[i]
	if f.IsCross() && !b.Other && b.categories(f) <= maxPatterns>>len(f.Parts) {
		b.averages = sync.OnceValue(func() *Averages { return newAverages(b, f) })
		l.averaged = append(l.averaged, i)
	}
}

func newAverages(b *State, f *Feature) *Averages {
	v := &Averages{Cells: map[string][]uint32{}}
	parts := len(f.Parts)
	for range parts {
		v.Known = append(v.Known, map[string]bool{})
	}
	// Each bit mask below subsets marks some parts as unseen. Without slopes, the mask of all parts is left out,
	// because the bias already holds the mean of all combinations (see OneHot).
	subsets := 1<<parts - int(bit(f.Slope == ""))
	for cell := range b.Values.len() / parts {
		for unseen := 1; unseen < subsets; unseen++ {
			pattern := b.Values.combination(cell, parts)
			for j, value := range pattern {
				v.Known[j][value] = true
				if unseen>>j&1 == 1 {
					pattern[j] = AnyValue
				}
			}
			key := strings.Join(pattern, PartSeparator)
			v.Cells[key] = append(v.Cells[key], uint32(cell))
		}
	}
	maps.DeleteFunc(v.Cells, func(_ string, cells []uint32) bool { return len(cells) > maxAveraged })
	return v
}

// Patterns returns the keys of Cells, sorted.
func (v *Averages) Patterns() []string { return sortedKeys(v.Cells) }

// Share returns the weight of each of a pattern's Cells in their mean. Combinations that the training data lacks count
// too, with the effect 0.
func (v *Averages) Share(pattern string) float32 {
	n := 1.0
	for j, value := range strings.SplitN(pattern, PartSeparator, len(v.Known)) {
		if value == AnyValue {
			n *= float64(len(v.Known[j]))
		}
	}
	return float32(1 / n)
}

// appendAverages appends the nonzeros of a row's combinations that have unseen values, and reports whether it has any.
func (a *Applier) appendAverages(dst *batch.CSR, in *Parser, row int) bool {
	before := len(dst.Columns)
	for _, i := range a.t.layout.averaged {
		columns, values := a.slots.slot(a.slots.first[i])
		if columns[row] != noColumn || values[row] == 0 {
			continue
		}
		b := &a.t.def.States[i]
		a.key = a.key[:0]
		for j, known := range b.averages().Known {
			value := b.index().inKnownCase(j, a.valueOf(in, i, j, row))
			if !known[string(value)] {
				value = []byte(AnyValue)
			}
			a.key = append(append(a.key, PartSeparator...), value...)
		}
		share := b.averages().Share(string(a.key[1:]))
		for _, cell := range b.averages().Cells[string(a.key[1:])] {
			dst.Columns = append(dst.Columns, b.base+cell)
			dst.Values = append(dst.Values, values[row]*share)
		}
	}
	return len(dst.Columns) > before
}
