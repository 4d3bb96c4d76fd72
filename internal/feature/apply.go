package feature

import (
	"fmt"

	"github.com/twmb/murmur3"

	"parley/internal/batch"
	"parley/internal/param"
	"parley/internal/table"
	"parley/internal/text"
)

// Applier applies a Transform to the batches of one dataset. It reuses its buffers and is not safe for
// concurrent use.
type Applier struct {
	t       *Transform
	want    []int
	binding columnBinding
	in      batchParser
	slots   slotMatrix
	coded   codedSlot
	classes map[string]float32
	labels  []float32
	hidden  []float32 // labels of the rows of weight 0
	encoder *text.Encoder
	key     []byte
	sorter  batch.RowSorter
	tiles   *tileSorter // nil if each row is sorted by itself, or not at all
	masks   uint32
	fixed   []precomputedHashes

	training        bool // see ForTraining
	keepsWeightless bool // see ForEvaluation
}

// precomputedHashes holds the hashed columns of a feature that do not depend on the row (value,
// missing indicator, bins), and the prefix of its categories.
type precomputedHashes struct {
	prefix            []byte
	start             murmurPrefix
	missing           uint32 // the category of a missing cell
	number, indicator uint32
	bins              []uint32
}

// prepare builds what depends on the binding alone.
func (a *Applier) prepare() {
	a.slots.layOut(a.t.blocks)
	if a.t.terms != nil {
		a.encoder = a.t.terms.NewEncoder()
	}
	if a.t.classes != nil {
		a.classes = make(map[string]float32, len(a.t.classes))
		for i, name := range a.t.classes {
			a.classes[name] = float32(i)
		}
	}
	if a.t.recipe.HashBits == 0 || a.t.sparse {
		return
	}
	if a.encoder == nil {
		a.tiles = newTileSorter(a.slots.slots, a.t.recipe.HashBits)
	}
	a.masks = 1<<a.t.recipe.HashBits - 1
	column := func(name string) uint32 { return param.HashedColumn(murmur3.StringSum32(name) & a.masks) }
	a.fixed = make([]precomputedHashes, len(a.t.blocks))
	for i := range a.t.blocks {
		b, f := &a.t.blocks[i], &a.t.recipe.Features[i]
		h := &a.fixed[i]
		h.prefix = []byte(f.name() + "=")
		h.start, h.missing = newMurmurPrefix(h.prefix), column(f.name()+"="+missing)
		h.number = column(f.name())
		h.indicator = column(missingName(f.name()))
		if f.Kind == binned {
			for bin := range b.bins() {
				h.bins = append(h.bins, column(f.name()+" "+b.binName(bin)))
			}
		}
	}
}

// Want returns the positions of the columns that the Applier needs, in the order
// in which batches must give them. The caller must not change it.
func (a *Applier) Want() []int { return a.want }

// Apply appends a row to dst for each of b, with columns that ascend strictly. A
// row that is bad, or that it marks as bad in b.Bad, is empty and has the label
// 0 and the weight and exposure 1. A row of weight 0 is empty too.
func (a *Applier) Apply(dst *batch.CSR, b *table.Batch) {
	in := &a.in
	in.begin(b, &a.binding)
	a.readLabels(in)
	a.hideWeightless(in)
	a.binding.check(in)
	a.slots.resize(b.Rows)
	for i := range a.t.blocks {
		a.fill(in, i)
	}
	a.fillSlopes()
	a.appendFactors(dst, in)
	a.restoreWeightless(dst, in)
	a.assemble(dst, in)
}

// readLabels fills labels, and marks rows that have none.
func (a *Applier) readLabels(in *batchParser) {
	a.labels = resized(a.labels, in.b.Rows)
	clear(a.labels)
	if a.binding.label < 0 {
		return
	}
	for row, bad := range in.bad {
		if !bad {
			a.labels[row] = a.label(in, row)
		}
	}
}

// label returns the label of a row, or marks it.
func (a *Applier) label(in *batchParser, row int) float32 {
	b := &a.binding
	if a.classes != nil && !b.LabelCodes {
		return a.class(in, row)
	}
	value, isNumber := b.labelValue(in, row)
	switch {
	case !isNumber && b.LabelCodes:
		return a.class(in, row)
	case !isNumber:
		in.mark(row, badLabel, in.notNumber("label", b.label, row))
	case !in.bad[row] && a.recodes():
		var ok bool
		if value, ok = a.recode(b.exactLabel(in, row)); !ok {
			in.mark(row, badLabel, a.noClass(in.cell(b.label, row)))
		}
	}
	return value
}

// class returns the class of a row whose label is a name.
func (a *Applier) class(in *batchParser, row int) float32 {
	if in.column(a.binding.label).IsMissing(row) {
		in.mark(row, badLabel, fmt.Sprintf("label %s is missing", a.binding.Label.Column))
		return 0
	}
	cell := in.cell(a.binding.label, row)
	value, ok := a.classOf(cell)
	if !ok {
		in.mark(row, badLabel, a.noClass(cell))
	}
	return value
}

func (a *Applier) noClass(cell []byte) string {
	return fmt.Sprintf("label %s is not one of the %d classes of the training data", table.Quote(cell), len(a.classes))
}

// appendFactors appends labels, weights and exposures.
func (a *Applier) appendFactors(dst *batch.CSR, in *batchParser) {
	dst.Weights = a.appendFactor(dst.Weights, in, a.binding.weight)
	dst.Exposure = a.appendFactor(dst.Exposure, in, a.binding.exposure)
	for row, bad := range in.bad {
		if bad {
			a.labels[row] = 0
		}
	}
	dst.Labels = append(dst.Labels, a.labels...)
}

func (a *Applier) appendFactor(dst []float32, in *batchParser, column int) []float32 {
	if column < 0 {
		return dst
	}
	values := in.number(column).values
	for row, bad := range in.bad {
		if bad {
			dst = append(dst, 1)
		} else {
			dst = append(dst, float32(values[row]))
		}
	}
	return dst
}
