package feature

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// Binding is a Config with the positions of its columns in a batch. Each field that ends in At has such positions, and
// -1 for a column that the Config or the batch lacks. A Binding also holds the prepared numbers of the current batch,
// so it belongs to one Parser.
type Binding struct {
	*Config
	Options *cell.Options // those of the Config

	LabelAt    int
	WeightAt   int
	ExposureAt int
	OffsetAt   int
	userAt     int
	itemAt     int
	RangesAt   []int       // by rule of Config.Ranges
	FeatureAt  []int       // by feature; -1 for a categorical one
	PartsAt    [][]int     // by feature and part; -1 for a binned part
	AutoAt     []int       // by column of Config.Auto
	Documents  TextColumns // the columns of Config.Text

	TimeParts [][]cell.TimePart  // by feature and part: its datetime component, or 0
	Names     []string           // by column of a batch
	Readings  []cell.Reading     // by column: its type and notation; Undecided before type inference
	zones     [][]*time.Location // by column: its time zones in the training data
	binary    map[string]bool    // the columns of Binary features
	codes     []float64          // the numbers of data.missing
	codesAt   [][]float64        // by column: these, and its own Config.MissingCodes

	LabelKeys  *coltype.Spellings // finds the keys of data.label.map; nil where only exact keys match
	weightKeys *coltype.Spellings // the same for data.weight.map

	// Check sets the following for each numeric or binned feature. They are valid until the next batch.

	Prepared       [][]float64    // by feature and row: the number after scale and logarithms; NaN is missing
	preparedValues [][]float64    // the same for the values of a dictionary-encoded column, or empty
	Dense          []*stats.Dense // by feature: nil unless its Prepared numbers are those of the batch itself
}

// Bind finds the columns of r among the column names of a batch.
func (r *Config) Bind(names []string) Binding {
	index := table.NewIndex(names)
	at := func(name string) int {
		if name == "" {
			return -1
		}
		return index.Of(name)
	}
	b := Binding{Config: r, Options: r.ParseOptions(), Names: names, Documents: bindDocuments(r.Text, names),
		LabelAt: at(r.LabelColumn()), WeightAt: at(r.Weight), ExposureAt: at(r.Exposure), OffsetAt: at(r.Offset),
		userAt: at(r.User), itemAt: at(r.Item)}
	b.RangesAt = buffer.Map(r.Ranges, func(rule RangeRule) int { return at(rule.Column) })
	for i := range r.Features {
		var parts []int
		var clocks []cell.TimePart
		for _, p := range r.Features[i].Parts {
			parts, clocks = append(parts, at(p.Column)), append(clocks, cell.TimeParts[p.Time])
		}
		b.TimeParts = append(b.TimeParts, clocks)
		if r.Features[i].Binary {
			b.binary = with(b.binary, r.Features[i].Column, true)
		}
		b.FeatureAt, b.PartsAt = append(b.FeatureAt, at(r.Features[i].Column)), append(b.PartsAt, parts)
	}
	b.AutoAt = buffer.Map(r.Auto, at)
	for _, name := range names {
		b.Readings = append(b.Readings, r.Read[name])
		b.zones = append(b.zones, LoadZones(r.Zones[name]))
	}
	if !b.Options.ExactLabels && r.Label != nil && r.Label.Map != nil {
		b.LabelKeys = r.Label.spellings(sortedKeys(r.Label.Map))
	}
	if r.WeightMap != nil {
		b.weightKeys = coltype.NewSpellings(sortedKeys(r.WeightMap))
	}
	b.codes = b.Options.MissingNumbers(r.Missing)
	b.codesAt = buffer.Map(names, func(name string) []float64 { return slices.Concat(b.codes, r.MissingCodes[name]) })
	b.Dense = make([]*stats.Dense, len(r.Features))
	b.Prepared, b.preparedValues = make([][]float64, len(r.Features)), make([][]float64, len(r.Features))
	return b
}

// Check validates all cells but the label, marks unusable rows as bad, and fills b.Prepared. Fit and Applier both call
// it, so that they reject the same rows for the same reasons.
func (b *Binding) Check(in *Parser) {
	if b.HasEvents() {
		in.readIDs(&in.Users, b.userAt, "user")
		in.readIDs(&in.Items, b.itemAt, "item")
	}
	if b.WeightMap != nil {
		in.checkMappedWeights()
	} else {
		in.checkRequired(b.WeightAt, "weight", nonNegative)
	}
	in.checkRequired(b.ExposureAt, "exposure", positive)
	in.checkRequired(b.OffsetAt, "offset", anySign)
	for i, column := range b.RangesAt {
		if column >= 0 {
			b.Ranges[i].check(in, column)
		}
	}
	for i := range b.Features {
		f := &b.Features[i]
		if f.Kind != CategoryKind {
			b.prepare(in, i)
			continue
		}
		for j := range f.Parts {
			if f.Parts[j].Time != "" {
				in.CheckTimes(b.PartsAt[i][j])
			}
		}
	}
}

// prepare sets the prepared numbers of a feature.
func (b *Binding) prepare(in *Parser, i int) {
	f, column := &b.Features[i], b.FeatureAt[i]
	if b.Dense[i] != nil {
		b.Prepared[i] = nil // it is the memory of an earlier batch
	}
	if b.Dense[i] = f.denseInput(in, column); b.Dense[i] != nil {
		b.Prepared[i], b.preparedValues[i] = b.Dense[i].Values, b.preparedValues[i][:0]
		return
	}
	b.preparedValues[i] = f.prepareValues(in, column, b.preparedValues[i])
	if len(b.preparedValues[i]) > 0 {
		b.Prepared[i] = buffer.Gather(b.Prepared[i], b.preparedValues[i], in.coded[column].codes)
		return
	}
	b.Prepared[i] = f.prepare(in, column, buffer.Resize(b.Prepared[i], in.Batch.Rows))
}

// signRule restricts the sign of a number, in the words of error messages.
type signRule string

const anySign, nonNegative, positive signRule = "", "at least 0", "above 0"

// checkRequired marks rows as bad that lack a valid number in the column of a role. The column may be -1.
func (in *Parser) checkRequired(column int, role string, sign signRule) {
	if column < 0 {
		return
	}
	n, name := in.Numbers(column), in.Binding.Names[column]
	for row, state := range n.States {
		switch x := n.Values[row]; {
		case in.Bad[row]:
		case state == CellAbsent:
			in.mark(row, role, fmt.Sprintf("%s %s is missing", role, name))
		case state == CellWrong:
			in.mark(row, role, in.notNumber(name, column, row))
		case sign == nonNegative && x < 0:
			in.mark(row, role, fmt.Sprintf("%s %s is %s: it must be %s: to leave such rows out, filter with %s or --where",
				role, name, in.Cell(column, row), sign, nonNegativeFilter(name)))
		case sign != anySign && x < 0 || sign == positive && float32(x) == 0:
			in.mark(row, role, fmt.Sprintf("%s %s is %s: it must be %s", role, name, in.Cell(column, row), sign))
		case cell.TooLarge(x):
			in.mark(row, role, fmt.Sprintf("%s %s is beyond the range of 32-bit floats", name, in.Cell(column, row)))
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

func (r *RangeRule) check(in *Parser, column int) {
	n := in.Numbers(column)
	for row, state := range n.States {
		switch x := n.Values[row]; {
		case in.Bad[row] || state == CellAbsent:
		case state == CellWrong:
			in.mark(row, "number", in.notNumber(r.Column, column, row))
		case x < r.Least || x > r.Most:
			in.mark(row, "range", fmt.Sprintf("%s %s is not between %v and %v, as data.quality.range requires", r.Column, in.Cell(column, row), r.Least, r.Most))
		}
	}
}

// prepare fills out with the numbers of a column after scale and logarithms, and with NaN for missing ones. They
// may be infinite. It marks rows with an invalid number as bad.
func (f *Feature) prepare(in *Parser, column int, out []float64) []float64 {
	if f.Infinite != 0 {
		return f.markInfinite(in, column, out)
	}
	if f.Marker != "" {
		return f.flagMarker(in, column, out)
	}
	var n *NumericCells
	if f.Trend {
		in.CheckTimes(column)
		n = in.timeNumbers(&in.trend, column)
	} else {
		n = in.Numbers(column)
	}
	if len(f.Logs) == 0 && !f.Refuse && n.scaled(out, f.Scale) {
		return out
	}
	for row, state := range n.States {
		if in.Bad[row] {
			continue
		}
		if state == CellPresent {
			x := f.Logarithms(float64(n.Values[row] * f.Scale))
			if math.Abs(x) <= math.MaxFloat32 {
				out[row] = x
				continue
			}
		}
		if sign := f.Infinity(in, column, row); sign != 0 {
			out[row] = math.Inf(sign) * f.Scale
			continue
		}
		out[row] = math.NaN()
		f.Reject(in, column, row, state)
	}
	return out
}

// scaled sets out to the numbers times a factor, and to NaN where there are none. It reports whether
// no cell is wrong and all results fit a float32. Missing cells cost it no branch.
func (n *NumericCells) scaled(out []float64, factor float64) bool {
	values := n.Values[:len(out)]
	states := n.States[:len(out)]
	nan := math.Float64bits(math.NaN())
	var largest uint64
	for row, x := range values {
		known := -uint64(bit(states[row] == CellPresent))
		b := math.Float64bits(float64(x*factor)) & known
		out[row] = math.Float64frombits(b | nan&^known)
		largest = max(largest, b<<1)
	}
	return largest>>1 <= math.Float64bits(math.MaxFloat32) && bytes.IndexByte(states, CellWrong) < 0
}

// logarithm applies log or log1p. The result is NaN or -Inf outside their domain.
func logarithm(step string, x float64) float64 {
	if step == "log" {
		return linalg.Log(x)
	}
	return linalg.Log1p(x)
}

// Reject marks a row without a usable number as bad, unless the number is missing and may be imputed.
func (f *Feature) Reject(in *Parser, column, row int, state CellState) {
	switch {
	case state == CellAbsent && f.Refuse:
		in.mark(row, "missing", fmt.Sprintf("%s is missing: fill it in, or set missing: mean for the feature", f.Column))
	case state == CellAbsent, state == CellWrong && !f.Refuse && in.tolerates(column, row):
	case state == CellWrong:
		in.mark(row, "number", in.notNumber(f.Column, column, row))
	default:
		in.mark(row, "number", f.unusable(in, column, row))
	}
}

// unusable says why a number cannot go through scale and logarithms.
func (f *Feature) unusable(in *Parser, column, row int) string {
	cell, x := in.Cell(column, row), float64(in.Numbers(column).Values[row]*f.Scale)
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

// CheckTimes marks rows as bad whose cell is neither missing nor a datetime.
func (in *Parser) CheckTimes(column int) {
	for row, state := range in.Times(column).States {
		if state == CellWrong && !in.Bad[row] && !in.tolerates(column, row) {
			code := "time"
			if in.hasOtherOrder(column, row) {
				code = DateOrderCode
			}
			in.mark(row, code, in.notTime(in.Binding.Names[column], column, row))
		}
	}
}

// DateOrderCode is the code of a bad row whose date is valid only with its day and its month swapped.
const DateOrderCode = "date_order"

// hasOtherOrder reports whether a cell that is no date in the order of its column is one in the other order.
func (in *Parser) hasOtherOrder(column, row int) bool {
	other := in.Binding.Readings[column].OtherOrder()
	_, ok := other.Time(in.Cell(column, row))
	return ok && other != cell.Undecided
}

// notTime says what is wrong with a cell that should be a time.
func (in *Parser) notTime(name string, column, row int) string {
	if in.Binding.Readings[column] == cell.TimeOfDay {
		return fmt.Sprintf("%s %s is not a time of day: write it without a date, as 18:34, 18:34:07 or 6:34 PM", name, table.Quote(in.Cell(column, row)))
	}
	if r := in.Binding.Readings[column]; in.hasOtherOrder(column, row) {
		return fmt.Sprintf("%s %s has the order %s, but the training data has %s: write all its dates as %s or as 2024-01-31",
			name, table.Quote(in.Cell(column, row)), r.OtherOrder(), r, r.Example())
	}
	if in.Binding.Readings[column] == cell.Period {
		return fmt.Sprintf("%s %s is not a month, quarter or week: write it as 2001-01, 2001-Q1 or 2001-W05",
			name, table.Quote(in.Cell(column, row)))
	}
	return fmt.Sprintf("%s %s is not a time: write it as 2001-01-31 07:05 or 2001-01-31T07:05:09Z, or as 10 digits of seconds since 1970",
		name, table.Quote(in.Cell(column, row)))
}
