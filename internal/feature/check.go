package feature

import (
	"bytes"
	"fmt"
	"math"
	"time"

	"parley/internal/linalg"
	"parley/internal/table"
)

// columnBinding is a featureConfig together with the positions of its columns in a batch; -1 is
// absent.
type columnBinding struct {
	*featureConfig
	label, weight, exposure int
	offset                  int
	text                    textColumns
	ranges                  []int
	features                []int        // column of each feature
	parts                   [][]int      // columns of its parts
	clocks                  [][]timePart // parts of times that they are
	auto                    []int
	width                   int                // columns of a batch
	names                   []string           // of these
	readings                []Reading          // of these, as far as they are settled
	prepared                [][]float64        // by feature: numbers after scale and logarithms; NaN is missing
	preparedValues          [][]float64        // the same for the values of a dictionary-encoded column, or empty
	zones                   [][]*time.Location // of the columns, in the training data
	binary                  map[string]bool    // the columns of Binary features
	codes                   []float64          // numbers that mark a missing value
}

// bind finds the columns of a recipe among names.
func (r *featureConfig) bind(names []string) columnBinding {
	index := table.NewIndex(names)
	at := func(name string) int {
		if name == "" {
			return -1
		}
		return index.Of(name)
	}
	b := columnBinding{featureConfig: r, label: -1, weight: at(r.Weight), exposure: at(r.Exposure), offset: at(r.Offset), text: bindDocuments(r.Text, names), width: len(names), names: names}
	if r.Label != nil {
		b.label = at(r.Label.Column)
	}
	for _, rule := range r.Ranges {
		b.ranges = append(b.ranges, at(rule.Column))
	}
	for i := range r.Features {
		var parts []int
		var clocks []timePart
		for _, p := range r.Features[i].Parts {
			parts, clocks = append(parts, at(p.Column)), append(clocks, timeParts[p.Time])
		}
		b.clocks = append(b.clocks, clocks)
		if r.Features[i].Binary {
			b.binary = with(b.binary, r.Features[i].Column, true)
		}
		b.features, b.parts = append(b.features, at(r.Features[i].Column)), append(b.parts, parts)
	}
	for _, name := range r.Auto {
		b.auto = append(b.auto, at(name))
	}
	for _, name := range names {
		b.readings = append(b.readings, r.Read[name])
		b.zones = append(b.zones, loadZones(r.Zones[name]))
	}
	b.codes = r.missingNumbers()
	b.prepared, b.preparedValues = make([][]float64, len(r.Features)), make([][]float64, len(r.Features))
	return b
}

// check marks the rows of a batch that cannot be used, except by their label, and
// prepares the numbers of the others. Fits and appliers both call it, so that
// the same rows are bad for the same reason in either.
func (b *columnBinding) check(in *batchParser) {
	if b.weight >= 0 {
		b.factor(in, b.weight, b.Weight, "weight", false)
	}
	if b.exposure >= 0 {
		b.factor(in, b.exposure, b.Exposure, "exposure", true)
	}
	if b.offset >= 0 {
		b.checkOffset(in)
	}
	for i, column := range b.ranges {
		if column >= 0 {
			b.Ranges[i].check(in, column)
		}
	}
	for i := range b.Features {
		f := &b.Features[i]
		if f.Kind != category {
			b.prepare(in, i)
			continue
		}
		for j := range f.Parts {
			if f.Parts[j].Time != "" {
				f.Parts[j].check(in, b.parts[i][j])
			}
		}
	}
}

// prepare sets the prepared numbers of a feature.
func (b *columnBinding) prepare(in *batchParser, i int) {
	f, column := &b.Features[i], b.features[i]
	if b.preparedValues[i] = f.prepareValues(in, column, b.preparedValues[i]); len(b.preparedValues[i]) > 0 {
		b.prepared[i] = table.Gather(b.prepared[i], b.preparedValues[i], in.coded[column].codes)
		return
	}
	b.prepared[i] = f.prepare(in, column, resized(b.prepared[i], in.b.Rows))
}

// factor marks the rows whose weight or exposure is missing, no number, negative
// or, if it must be positive, 0.
func (b *columnBinding) factor(in *batchParser, column int, name, code string, positive bool) {
	n := in.number(column)
	for row, state := range n.states {
		if in.bad[row] {
			continue
		}
		switch x := n.values[row]; {
		case state == absent:
			in.mark(row, code, fmt.Sprintf("%s %s is missing", code, name))
		case state == wrong:
			in.mark(row, code, in.notNumber(name, column, row))
		case x < 0 || positive && float32(x) == 0:
			need := "at least 0"
			if positive {
				need = "above 0"
			}
			in.mark(row, code, fmt.Sprintf("%s %s is %s: it must be %s", code, name, in.cell(column, row), need))
		case x > math.MaxFloat32:
			in.mark(row, code, fmt.Sprintf("%s %s is beyond the range of 32-bit floats", name, in.cell(column, row)))
		}
	}
}

func (r *rangeRule) check(in *batchParser, column int) {
	n := in.number(column)
	for row, state := range n.states {
		if in.bad[row] || state == absent {
			continue
		}
		if state == wrong {
			in.mark(row, "number", in.notNumber(r.Column, column, row))
			continue
		}
		if x := n.values[row]; x < r.Least || x > r.Most {
			in.mark(row, "range", fmt.Sprintf("%s %s is not between %v and %v, as data.quality.range requires", r.Column, in.cell(column, row), r.Least, r.Most))
		}
	}
}

// prepare fills out with the numbers of a column after scale and logarithms, NaN
// where they are missing, and marks the rows where it cannot.
func (f *featureSpec) prepare(in *batchParser, column int, out []float64) []float64 {
	var n *numericCells
	if f.Trend {
		(&categorySource{Column: f.Column}).check(in, column)
		n = in.timeNumbers(&in.trend, column)
	} else {
		n = in.number(column)
	}
	if len(f.Logs) == 0 && !f.Refuse && n.scaled(out, f.Scale) {
		return out
	}
	for row, state := range n.states {
		if in.bad[row] {
			continue
		}
		if state == present {
			x := float64(n.values[row] * f.Scale)
			for _, step := range f.Logs {
				x = logarithm(step, x)
			}
			if math.Abs(x) <= math.MaxFloat32 {
				out[row] = x
				continue
			}
		}
		out[row] = math.NaN()
		f.reject(in, column, row, state)
	}
	return out
}

// scaled sets out to the numbers times a factor, and to NaN where there are none. It reports whether
// no cell is wrong and all results fit a float32. Missing cells cost it no branch.
func (n *numericCells) scaled(out []float64, factor float64) bool {
	values, states, nan := n.values[:len(out)], n.states[:len(out)], math.Float64bits(math.NaN())
	var largest uint64
	for row, x := range values {
		known := -uint64(bit(states[row] == present))
		b := math.Float64bits(float64(x*factor)) & known
		out[row], largest = math.Float64frombits(b|nan&^known), max(largest, b<<1)
	}
	return largest>>1 <= math.Float64bits(math.MaxFloat32) && bytes.IndexByte(states, wrong) < 0
}

// logarithm returns NaN or -Inf where there is none.
func logarithm(step string, x float64) float64 {
	if step == "log" {
		return linalg.Log(x)
	}
	return linalg.Log1p(x)
}

// reject marks a row whose number is missing or unusable, if it is bad.
func (f *featureSpec) reject(in *batchParser, column, row int, state cellState) {
	switch {
	case state == absent && f.Refuse:
		in.mark(row, "missing", fmt.Sprintf("%s is missing: fill it in, or set missing: mean for the feature", f.Column))
	case state == absent:
	case state == wrong:
		in.mark(row, "number", in.notNumber(f.Column, column, row))
	default:
		in.mark(row, "number", f.unusable(in, column, row))
	}
}

// unusable says why a number cannot go through scale and logarithms.
func (f *featureSpec) unusable(in *batchParser, column, row int) string {
	cell, x := in.cell(column, row), float64(in.number(column).values[row]*f.Scale)
	for _, step := range f.Logs {
		least := 0
		if step == "log1p" {
			least = -1
		}
		if !(x > float64(least)) {
			return fmt.Sprintf("%s %s is outside the domain of %s: it must be above %d", f.Column, cell, step, least)
		}
		x = logarithm(step, x)
	}
	return fmt.Sprintf("%s %s is beyond the range of 32-bit floats", f.Column, cell)
}

// check marks the rows whose cell should be a time and is none.
func (p *categorySource) check(in *batchParser, column int) {
	for row, state := range in.time(column).states {
		if state == wrong && !in.bad[row] {
			in.mark(row, "time", in.notTime(p.Column, column, row))
		}
	}
}

// notTime says what is wrong with a cell that should be a time.
func (in *batchParser) notTime(name string, column, row int) string {
	return fmt.Sprintf("%s %s is not a time: write it as 2001-01-31 07:05 or 2001-01-31T07:05:09Z, or as 10 digits of seconds since 1970", name, table.Quote(in.cell(column, row)))
}
