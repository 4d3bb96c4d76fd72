package feature

import (
	"fmt"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/coltype"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// Applier applies a Transform to the batches of one dataset. It reuses its buffers and is not safe for
// concurrent use.
type Applier struct {
	t         *Transform
	want      []int
	binding   Binding
	in        Parser
	slots     slotMatrix
	coded     coded.Cells   // scratch for fill
	fields    []coded.Cells // by feature, for ApplyFields; without Codes if the cells are in slots
	classes   map[string]float32
	spellings *coltype.Spellings // of classes; nil if labels must match exactly
	labels    []float32
	hidden    []float32 // labels of the rows of weight 0
	encoder   *text.Encoder
	key       []byte
	words     *WordEncoder // nil unless the model is the user's own
	sorter    batch.RowSorter
	tiles     *tileSorter         // nil if each row is sorted by itself, or not at all
	hashes    []precomputedHashes // by feature; nil without hashing

	skipped         map[int]bool // by feature; see Skip
	training        bool         // see ForTraining
	keepsWeightless bool         // see ForEvaluation
}

// prepare builds the lookup tables that all batches share.
func (a *Applier) prepare() {
	a.in.applies = true
	if a.words = NewWordEncoder(&a.binding); a.words != nil {
		a.words.useFitted(a.t)
		return
	}
	a.slots.layOut(a.t.def.States)
	if a.t.def.Terms != nil {
		a.encoder = a.t.def.Terms.NewEncoder()
	}
	if a.t.def.Classes != nil {
		a.classes = make(map[string]float32, len(a.t.def.Classes))
		for i, name := range a.t.def.Classes {
			a.classes[name] = float32(i)
		}
		if !a.binding.Options.ExactLabels && a.binding.LabelAt >= 0 {
			a.spellings = a.binding.Label.spellings(a.t.def.Classes)
		}
	}
	if a.t.def.Config.HashBits == 0 || a.t.def.Sparse {
		return
	}
	if a.encoder == nil {
		a.tiles = newTileSorter(a.slots.slots, a.t.def.Config.HashBits)
	}
	for i := range a.t.def.States {
		a.hashes = append(a.hashes, a.t.def.hashesOf(i))
	}
}

// Want returns the positions of the columns that the Applier needs, in the order
// in which batches must give them. The caller must not change it.
func (a *Applier) Want() []int { return a.want }

// Apply appends a model row with strictly ascending columns to dst for each row of b, and adds unusable rows to b.Bad.
// A bad row is empty, with label 0, weight 1 and exposure 1. A row of weight 0 is empty too.
func (a *Applier) Apply(dst *batch.CSR, b *table.Batch) {
	in := &a.in
	in.Begin(b, &a.binding)
	if a.t.def.events != nil {
		a.t.Events().appendRows(dst, in)
		return
	}
	if a.words != nil {
		a.binding.Check(in)
		a.words.Read(in)
		a.words.appendRows(dst, in, a.t.def.Dictionaries)
		return
	}
	a.checkRows(in)
	a.slots.resize(b.Rows)
	for i := range a.t.def.States {
		a.fill(in, i)
	}
	a.fillSlopes()
	a.appendFactors(dst, in)
	a.restoreWeightless(dst, in)
	a.assemble(dst, in)
}

// checkRows reads the labels, hides the rows of weight 0, and validates the cells of the others.
func (a *Applier) checkRows(in *Parser) {
	a.readLabels(in)
	a.hideWeightless(in)
	a.binding.Check(in)
}

// readLabels fills a.labels, and marks rows without a valid label as bad.
func (a *Applier) readLabels(in *Parser) {
	a.labels = buffer.Zeros(a.labels, in.Batch.Rows)
	if a.binding.LabelAt < 0 {
		return
	}
	for row, bad := range in.Bad {
		if !bad {
			a.labels[row] = a.label(in, row)
		}
	}
}

// label returns the label of a row, or marks the row as bad.
func (a *Applier) label(in *Parser, row int) float32 {
	b := &a.binding
	if a.classes != nil && !b.LabelCodes {
		return a.class(in, row)
	}
	value, isNumber := b.LabelValue(in, row)
	switch {
	case !isNumber && b.LabelCodes:
		return a.class(in, row)
	case !isNumber:
		return a.booleanLabel(in, row)
	case !in.Bad[row] && a.recodes():
		var ok bool
		if value, ok = a.recode(b.ExactLabel(in, row)); !ok {
			in.mark(row, BadLabelCode, a.noClass(in.Cell(b.LabelAt, row)))
		}
	}
	return value
}

// class returns the class of a row whose label is a string.
func (a *Applier) class(in *Parser, row int) float32 {
	if in.Column(a.binding.LabelAt).IsMissing(row) {
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is missing", a.binding.Label.Column))
		return 0
	}
	cell := in.Cell(a.binding.LabelAt, row)
	value, ok := a.classOf(a.asInTraining(cell))
	if !ok {
		in.mark(row, BadLabelCode, a.noClass(cell))
	}
	return value
}

func (a *Applier) noClass(cell []byte) string {
	return fmt.Sprintf("label %s is not one of the %d classes of the training data", table.Quote(cell), len(a.classes))
}

// appendFactors appends labels, weights and exposures.
func (a *Applier) appendFactors(dst *batch.CSR, in *Parser) {
	if a.binding.WeightAt >= 0 {
		dst.Weights = appendFactor(dst.Weights, in, in.Weights().Values)
	}
	if a.binding.ExposureAt >= 0 {
		dst.Exposure = appendFactor(dst.Exposure, in, in.Numbers(a.binding.ExposureAt).Values)
	}
	for row, bad := range in.Bad {
		if bad {
			a.labels[row] = 0
		}
	}
	dst.Labels = append(dst.Labels, a.labels...)
}

func appendFactor(dst []float32, in *Parser, values []float64) []float32 {
	for row, bad := range in.Bad {
		if bad {
			dst = append(dst, 1)
		} else {
			dst = append(dst, float32(values[row]))
		}
	}
	return dst
}
