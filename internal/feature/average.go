package feature

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"parley/internal/rows/batch"
)

const (
	// AnyValue stands for an unseen value, and PartSeparator between values. Both are ASCII control characters.
	AnyValue, PartSeparator = "\x1e", "\x1f"
	// maxPatterns bounds the combinations of a cross times the subsets of its parts. A larger cross has no
	// Averages. It needs a penalty, under which its effects average nearly 0 anyway.
	maxPatterns = 1 << 17
	// maxAveraged bounds the nonzeros that a row gets for one combination.
	maxAveraged = 1024
)

// Averages say what stands for a combination with unseen values, in a crossed feature or one with slopes: the mean
// over the known values in their place. Centering the weights cannot do that, since the part that
// belongs to a known value may have no column to move to.
type Averages struct {
	Known []map[string]bool // the values of each part
	// Cells has the positions of the combinations that stand for a pattern: values or AnyValue, joined by PartSeparator.
	Cells map[string][]uint32
}

// prepareAverages gives categorical feature i its Averages, if it has any.
func (t *Transform) prepareAverages(i int) {
	b, f := &t.fitted[i], &t.config.Features[i]
	if f.isCross() && !b.Other && b.categories(f) <= maxPatterns>>len(f.Parts) {
		b.averages = sync.OnceValue(func() *Averages { return newAverages(b, f) })
		t.averaged = append(t.averaged, i)
	}
}

func newAverages(b *fittedFeature, f *featureSpec) *Averages {
	v := &Averages{Cells: map[string][]uint32{}}
	parts := len(f.Parts)
	for range parts {
		v.Known = append(v.Known, map[string]bool{})
	}
	subsets := 1<<parts - int(bit(f.Slope == "")) // without slopes, the mean of all combinations is in the bias: see OneHot
	for cell := range len(b.Values) / parts {
		for unseen := 1; unseen < subsets; unseen++ {
			pattern := slices.Clone(b.Values[cell*parts:][:parts])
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
func (a *Applier) appendAverages(dst *batch.CSR, in *batchParser, row int) bool {
	before := len(dst.Columns)
	for _, i := range a.t.averaged {
		columns, values := a.slots.slot(a.slots.first[i])
		if columns[row] != noColumn || values[row] == 0 {
			continue
		}
		b := &a.t.fitted[i]
		a.key = a.key[:0]
		for j, known := range b.averages().Known {
			value := a.valueOf(in, i, j, row)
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
