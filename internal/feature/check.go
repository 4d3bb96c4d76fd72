package feature

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// columnBinding is a featureConfig with the positions of its columns in a batch. Absent columns have -1.
type columnBinding struct {
	*featureConfig
	label, weight, exposure int
	offset, user, item      int
	text                    textColumns
	ranges                  []int
	features                []int             // column of each feature
	parts                   [][]int           // by feature: the columns of its parts
	timeParts               [][]cell.TimePart // by feature: the datetime component of each part, or 0
	auto                    []int
	names                   []string           // by column
	readings                []cell.Reading     // by column; Undecided before type inference
	prepared                [][]float64        // by feature: numbers after scale and logarithms; NaN is missing
	preparedValues          [][]float64        // the same for the values of a dictionary-encoded column, or empty
	dense                   []*stats.Dense     // by feature: set if its prepared numbers are those of the batch itself
	zones                   [][]*time.Location // of the columns, in the training data
	binary                  map[string]bool    // the columns of Binary features
	codes                   []float64          // numbers that mark a missing value
	labelKeys, weightKeys   *coltype.Spellings // of data.label.map and data.weight.map; nil where only exact keys match
}

// bind finds the columns of r among the column names of a batch.
func (r *featureConfig) bind(names []string) columnBinding {
	index := table.NewIndex(names)
	at := func(name string) int {
		if name == "" {
			return -1
		}
		return index.Of(name)
	}
	b := columnBinding{featureConfig: r, names: names, text: bindDocuments(r.Text, names),
		label: at(r.labelColumn()), weight: at(r.Weight), exposure: at(r.Exposure), offset: at(r.Offset),
		user: at(r.User), item: at(r.Item)}
	b.ranges = buffer.Map(r.Ranges, func(rule rangeRule) int { return at(rule.Column) })
	for i := range r.Features {
		var parts []int
		var clocks []cell.TimePart
		for _, p := range r.Features[i].Parts {
			parts, clocks = append(parts, at(p.Column)), append(clocks, cell.TimeParts[p.Time])
		}
		b.timeParts = append(b.timeParts, clocks)
		if r.Features[i].Binary {
			b.binary = with(b.binary, r.Features[i].Column, true)
		}
		b.features, b.parts = append(b.features, at(r.Features[i].Column)), append(b.parts, parts)
	}
	b.auto = buffer.Map(r.Auto, at)
	for _, name := range names {
		b.readings = append(b.readings, r.Read[name])
		b.zones = append(b.zones, loadZones(r.Zones[name]))
	}
	if r.Rules.Has(compat.LabelSpellings) && r.Label != nil && r.Label.Map != nil {
		b.labelKeys = r.Label.spellings(sortedKeys(r.Label.Map))
	}
	if r.WeightMap != nil {
		b.weightKeys = coltype.NewSpellings(sortedKeys(r.WeightMap))
	}
	b.codes = cell.MissingNumbers(r.Missing, r.Rules)
	b.dense = make([]*stats.Dense, len(r.Features))
	b.prepared, b.preparedValues = make([][]float64, len(r.Features)), make([][]float64, len(r.Features))
	return b
}

// check validates all cells but the label, marks unusable rows as bad, and fills b.prepared. Fit and Applier both call
// it, so that they reject the same rows for the same reasons.
func (b *columnBinding) check(in *batchParser) {
	if b.hasEvents() {
		in.readIDs(&in.users, b.user, "user")
		in.readIDs(&in.items, b.item, "item")
	}
	if b.WeightMap != nil {
		in.checkMappedWeights()
	} else {
		in.checkRequired(b.weight, "weight", nonNegative)
	}
	in.checkRequired(b.exposure, "exposure", positive)
	in.checkRequired(b.offset, "offset", anySign)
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
				in.checkTimes(b.parts[i][j])
			}
		}
	}
}

// prepare sets the prepared numbers of a feature.
func (b *columnBinding) prepare(in *batchParser, i int) {
	f, column := &b.Features[i], b.features[i]
	if b.dense[i] != nil {
		b.prepared[i] = nil // it is the memory of an earlier batch
	}
	if b.dense[i] = f.denseInput(in, column); b.dense[i] != nil {
		b.prepared[i], b.preparedValues[i] = b.dense[i].Values, b.preparedValues[i][:0]
		return
	}
	b.preparedValues[i] = f.prepareValues(in, column, b.preparedValues[i])
	if len(b.preparedValues[i]) > 0 {
		b.prepared[i] = buffer.Gather(b.prepared[i], b.preparedValues[i], in.coded[column].codes)
		return
	}
	b.prepared[i] = f.prepare(in, column, buffer.Resize(b.prepared[i], in.b.Rows))
}

// signRule restricts the sign of a number, in the words of error messages.
type signRule string

const anySign, nonNegative, positive signRule = "", "at least 0", "above 0"

// checkRequired marks rows as bad that lack a valid number in the column of a role. The column may be -1.
func (in *batchParser) checkRequired(column int, role string, sign signRule) {
	if column < 0 {
		return
	}
	n, name := in.number(column), in.binding.names[column]
	for row, state := range n.states {
		switch x := n.values[row]; {
		case in.bad[row]:
		case state == absent:
			in.mark(row, role, fmt.Sprintf("%s %s is missing", role, name))
		case state == wrong:
			in.mark(row, role, in.notNumber(name, column, row))
		case sign == nonNegative && x < 0:
			in.mark(row, role, fmt.Sprintf("%s %s is %s: it must be %s: to leave such rows out, filter with %s or --where",
				role, name, in.cell(column, row), sign, nonNegativeFilter(name)))
		case sign != anySign && x < 0 || sign == positive && float32(x) == 0:
			in.mark(row, role, fmt.Sprintf("%s %s is %s: it must be %s", role, name, in.cell(column, row), sign))
		case cell.TooLarge(x):
			in.mark(row, role, fmt.Sprintf("%s %s is beyond the range of 32-bit floats", name, in.cell(column, row)))
		}
	}
}

// bareName matches the column names that a row filter takes without quotes.
var bareName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// nonNegativeFilter returns the override that keeps the rows in which a column is not negative, quoted for a shell.
func nonNegativeFilter(column string) string {
	if !bareName.MatchString(column) {
		column = `"` + strings.ReplaceAll(column, `"`, `""`) + `"`
	}
	return "'data.train.where=" + column + " >= 0'"
}

func (r *rangeRule) check(in *batchParser, column int) {
	n := in.number(column)
	for row, state := range n.states {
		switch x := n.values[row]; {
		case in.bad[row] || state == absent:
		case state == wrong:
			in.mark(row, "number", in.notNumber(r.Column, column, row))
		case x < r.Least || x > r.Most:
			in.mark(row, "range", fmt.Sprintf("%s %s is not between %v and %v, as data.quality.range requires", r.Column, in.cell(column, row), r.Least, r.Most))
		}
	}
}

// prepare fills out with the numbers of a column after scale and logarithms, and with NaN for missing ones. They
// may be infinite. It marks rows with an invalid number as bad.
func (f *featureSpec) prepare(in *batchParser, column int, out []float64) []float64 {
	if f.Infinite != 0 {
		return f.markInfinite(in, column, out)
	}
	if f.Marker != "" {
		return f.flagMarker(in, column, out)
	}
	var n *numericCells
	if f.Trend {
		in.checkTimes(column)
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
			x := f.Logarithms(float64(n.values[row] * f.Scale))
			if math.Abs(x) <= math.MaxFloat32 {
				out[row] = x
				continue
			}
		}
		if sign := f.infinity(in, column, row); sign != 0 {
			out[row] = math.Inf(sign) * f.Scale
			continue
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
		out[row] = math.Float64frombits(b | nan&^known)
		largest = max(largest, b<<1)
	}
	return largest>>1 <= math.Float64bits(math.MaxFloat32) && bytes.IndexByte(states, wrong) < 0
}

// logarithm applies log or log1p. The result is NaN or -Inf outside their domain.
func logarithm(step string, x float64) float64 {
	if step == "log" {
		return linalg.Log(x)
	}
	return linalg.Log1p(x)
}

// reject marks a row without a usable number as bad, unless the number is missing and may be imputed.
func (f *featureSpec) reject(in *batchParser, column, row int, state cellState) {
	switch {
	case state == absent && f.Refuse:
		in.mark(row, "missing", fmt.Sprintf("%s is missing: fill it in, or set missing: mean for the feature", f.Column))
	case state == absent, state == wrong && !f.Refuse && in.tolerates(column, row):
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

// checkTimes marks rows as bad whose cell is neither missing nor a datetime.
func (in *batchParser) checkTimes(column int) {
	for row, state := range in.time(column).states {
		if state == wrong && !in.bad[row] && !in.tolerates(column, row) {
			code := "time"
			if in.hasOtherOrder(column, row) {
				code = DateOrderCode
			}
			in.mark(row, code, in.notTime(in.binding.names[column], column, row))
		}
	}
}

// DateOrderCode is the code of a bad row whose date is valid only with its day and its month swapped.
const DateOrderCode = "date_order"

// hasOtherOrder reports whether a cell that is no date in the order of its column is one in the other order.
func (in *batchParser) hasOtherOrder(column, row int) bool {
	other := in.binding.readings[column].OtherOrder()
	_, ok := other.Time(in.cell(column, row))
	return ok && other != cell.Undecided
}

// notTime says what is wrong with a cell that should be a time.
func (in *batchParser) notTime(name string, column, row int) string {
	if in.binding.readings[column] == cell.TimeOfDay {
		return fmt.Sprintf("%s %s is not a time of day: write it without a date, as 18:34, 18:34:07 or 6:34 PM", name, table.Quote(in.cell(column, row)))
	}
	if r := in.binding.readings[column]; in.hasOtherOrder(column, row) {
		return fmt.Sprintf("%s %s has the order %s, but the training data has %s: write all its dates as %s or as 2024-01-31",
			name, table.Quote(in.cell(column, row)), r.OtherOrder(), r, r.Example())
	}
	if in.binding.readings[column] == cell.Period {
		return fmt.Sprintf("%s %s is not a month, quarter or week: write it as 2001-01, 2001-Q1 or 2001-W05",
			name, table.Quote(in.cell(column, row)))
	}
	return fmt.Sprintf("%s %s is not a time: write it as 2001-01-31 07:05 or 2001-01-31T07:05:09Z, or as 10 digits of seconds since 1970",
		name, table.Quote(in.cell(column, row)))
}
