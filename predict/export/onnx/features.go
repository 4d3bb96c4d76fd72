package onnx

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/predict/trees"
)

// featureGraph builds the nodes from the raw columns to the features. All values have the shape [rows, 1], and missing
// numbers are NaN.
type featureGraph struct {
	*graph
	all     []feature.Fitted
	rules   feature.CellRules
	types   map[string]inputType // by column
	invalid []string             // conditions under which predict rejects a row
}

// inputType describes an input, in the words of its doc_string.
type inputType string

const (
	numberInput   inputType = "a number"
	timeInput     inputType = "a datetime in seconds since 1970"
	categoryInput inputType = "a category"
)

// addFeatures adds the inputs and the features of a transform of named columns.
func (g *featureGraph) addFeatures(t *feature.Transform) (slots []slot, err error) {
	g.all, g.rules = t.Fitted(), t.CellRules()
	if err := g.checkSupported(); err != nil {
		return nil, err
	}
	if err := g.addInputs(t); err != nil {
		return nil, err
	}
	for _, f := range g.all {
		first, columns := f.Span()
		s := slot{first: first, columns: columns, value: g.slope(f)}
		switch {
		case f.IsNumeric():
			s.columns, s.value = 1, g.value(f)
		case f.IsBinned(): // missing values have the position after the bins, which may be the indicator's
			s.position = g.op("Where", g.isMissing(f), max(1, len(f.Edges)-1), g.bin(f))
		case len(f.Parts) > 0:
			s.averages = *f.Averages()
			if s.position, err = g.category(f); err != nil {
				return nil, err
			}
		}
		slots = append(slots, s)
		if f.IsNumeric() && f.Indicator {
			slots = append(slots, slot{first: first + 1, columns: 1, value: g.cast(g.isMissing(f), doubleType)})
		}
	}
	if name := g.rules.Offset; name != "" {
		slots = append(slots, slot{first: int(t.Columns()) - 1, columns: 1, value: g.required(g.round(g.number(name)))})
	}
	return slots, nil
}

func (g *featureGraph) checkSupported() error {
	if text := g.rules.Text; len(text) > 0 {
		return param.Errorf(param.Invalid, "onnx cannot compute the text features of %s (data.text): train without that key and with --model gam or --model gbdt, which take short texts as categories, or score with parley predict or parley serve", strings.Join(text, ", "))
	}
	if g.rules.HashBits == 0 {
		return nil
	}
	names := buffer.Map(g.all, func(f feature.Fitted) string { return f.Name() })
	return param.Errorf(param.Invalid, "onnx cannot hash the features %.400s: %s", strings.Join(names, ", "), withoutHashing)
}

const withoutHashing = "train without data.hash, which streams have by default, or score with parley predict or parley serve"

// addInputs adds an input for each column that is used. One that is both a number and a category is a number.
func (g *featureGraph) addInputs(t *feature.Transform) error {
	uses := map[string][]inputType{g.rules.Offset: {numberInput}, g.rules.Exposure: {numberInput}}
	use := func(column string, as inputType, isTime bool) {
		if isTime {
			as = timeInput
		}
		uses[column] = append(uses[column], as)
	}
	for _, f := range g.all {
		use(f.Column, numberInput, f.Trend || g.rules.Read[f.Column].IsTime())
		for _, p := range f.Parts {
			if p.Bins == nil {
				use(p.Column, categoryInput, p.Time != "")
			}
		}
	}
	g.types = map[string]inputType{}
	for _, in := range t.Inputs() {
		all, dataType, clock := slices.Compact(uses[in.Name]), int64(doubleType), ""
		switch {
		case len(all) == 0: // only data.quality reads it
			continue
		case len(all) > 1 && slices.Contains(all, timeInput):
			return param.Errorf(param.Invalid, "onnx cannot read the column %s both as a datetime and as a category or number: train with a copy of the column for one of them", in.Name)
		case len(all) > 1:
			all[0] = numberInput
		case all[0] == categoryInput:
			dataType = stringType
		case all[0] == timeInput && g.rules.Read[in.Name] == cell.TimeOfDay:
			clock = "; for this time of day, the seconds since midnight"
		case g.rules.Read[in.Name] == cell.Duration:
			clock = "; for this duration, its seconds"
		case all[0] == timeInput && len(g.rules.Zones[in.Name]) == 0:
			clock = ", on the local clock"
		}
		g.types[in.Name] = all[0]
		if vector := t.WholeVector(in.Name); vector != "" {
			g.addElement(in.Name, vector, t.VectorLength(vector))
		} else {
			g.addInput(in.Name, dataType, 1, string(all[0])+clock)
		}
	}
	return nil
}

// addElement adds a value with the name of a column, which it takes from the input of its vector.
func (g *featureGraph) addElement(column, input string, length int) {
	if !g.inputNames[input] {
		g.addInput(input, doubleType, int64(length), "a vector")
	}
	i, _ := strconv.ParseInt(column[len(input)+1:], 10, 64) // the name of an element ends in its position
	g.node("Gather", column, intAttribute("axis", 1), input, g.nameOf(vector([]int64{i})))
}

// reject makes the outputs NaN where a condition is true.
func (g *featureGraph) reject(condition string) {
	if !slices.Contains(g.invalid, condition) {
		g.invalid = append(g.invalid, condition)
	}
}

// required returns x, and rejects the rows where it is NaN or beyond the range of float32.
func (g *featureGraph) required(x string) string {
	g.reject(g.op("Not", g.op("LessOrEqual", g.op("Abs", x), math.MaxFloat32)))
	return x
}

// number returns a numeric input, with NaN for the codes of data.missing and those of its column.
func (g *featureGraph) number(column string) string {
	x := column
	for _, code := range slices.Concat(cell.MissingNumbers(g.rules.Markers), g.rules.ColumnCodes[column]) {
		x = g.op("Where", g.op("Equal", x, code), math.NaN(), x)
	}
	return x
}

// scaled returns the number of a numeric or binned feature before its logarithms.
func (g *featureGraph) scaled(f feature.Fitted) string {
	x := g.number(f.Column)
	if f.Infinite != 0 {
		return g.cast(g.isInfinity(f, f.Infinite), doubleType)
	}
	if f.Marker != "" { // a number cannot be a marker, and nothing equals NaN
		return g.cast(g.op("Equal", x, math.NaN()), doubleType)
	}
	if g.types[f.Column] == timeInput {
		x = g.op("Div", g.localSeconds(f.Column), float64(cell.SecondsPerDay))
	}
	if f.Scale != 1 {
		x = g.op("Mul", x, f.Scale)
	}
	x = g.withStandIns(f, x, func(standIn float64) float64 {
		if f.IsBinned() {
			return standIn
		}
		return 1 // any number that has a logarithm will do, since value replaces the result
	})
	if f.Refuse {
		g.reject(g.op("IsNaN", x))
	}
	g.reject(g.op("Less", x, threshold(f, func(y float64) bool { return y >= -math.MaxFloat32 })))
	g.reject(g.op("GreaterOrEqual", x, threshold(f, func(y float64) bool { return y > math.MaxFloat32 })))
	return x
}

func (g *featureGraph) isInfinity(f feature.Fitted, sign int) string {
	return g.op("Equal", g.number(f.Column), math.Inf(sign))
}

// withStandIns returns x, except in rows whose input is an infinity for which the feature has a substitute value
// (feature.Fitted.StandIn). These get of(substitute).
func (g *featureGraph) withStandIns(f feature.Fitted, x string, of func(standIn float64) float64) string {
	for _, sign := range []int{-1, 1} {
		if standIn, ok := f.StandIn(sign, &g.rules); ok && f.Infinite == 0 && f.Marker == "" {
			x = g.op("Where", g.isInfinity(f, sign), of(standIn), x)
		}
	}
	return x
}

func (g *featureGraph) isMissing(f feature.Fitted) string { return g.op("IsNaN", g.scaled(f)) }

// threshold returns, by bisection, the least scaled number for which reaches is true after the feature's logarithms.
// The graph compares with it before taking logarithms: an outlier bound is exactly a value of the data, so the
// comparison must not depend on the last bit of the ONNX runtime's logarithm.
func threshold(f feature.Fitted, reaches func(y float64) bool) float64 {
	_, first := trees.Bisect(math.Inf(-1), math.Inf(1), func(x float64) bool { return reaches(f.Logarithms(x)) })
	return first
}

// value returns a numeric feature after logarithms, standardization and imputation.
func (g *featureGraph) value(f feature.Fitted) string {
	x, mean := g.scaled(f), f.Mean
	for _, step := range f.Logs {
		if step == "log" {
			x = g.op("Log", x)
		} else { // log1p, corrected for the rounding of 1 + x
			sum := g.op("Add", x, 1.0)
			lost := g.op("Sub", x, g.op("Sub", sum, 1.0))
			x = g.op("Add", g.op("Log", sum), g.op("Div", lost, sum))
		}
	}
	if f.Standardize {
		if f.Limits != nil {
			x = g.op("Clip", x, f.Limits[0], f.Limits[1])
		}
		x, mean = g.op("Div", g.op("Sub", x, f.Mean), f.Deviation), 0
	}
	if f.Constant {
		x = g.nameOf(mean)
	}
	return g.required(g.round(g.withStandIns(f, g.op("Where", g.isImputed(f), mean, x), f.ValueOf)))
}

// isImputed returns whether a row's number is missing or an outlier.
func (g *featureGraph) isImputed(f feature.Fitted) string {
	if f.Far == 0 {
		return g.isMissing(f)
	}
	x, center := g.scaled(f), f.OutlierCenter()
	below := g.op("Less", x, threshold(f, func(y float64) bool { return y-center > -f.Far }))
	above := g.op("GreaterOrEqual", x, threshold(f, func(y float64) bool { return y-center >= f.Far }))
	return g.fold("Or", []string{g.isMissing(f), below, above})
}

// bin returns the bin of a binned feature, from 0. Such a feature has no logarithms.
func (g *featureGraph) bin(f feature.Fitted) string {
	var inner []float64
	if len(f.Edges) > 2 {
		inner = f.Edges[1 : len(f.Edges)-1]
	}
	return g.search(g.scaled(f), inner)
}

// slope returns the product of the numbers of a feature with slopes, and "" for other features.
func (g *featureGraph) slope(f feature.Fitted) (product string) {
	for k, column := range f.Numbers() {
		x := g.value(feature.NumericOf(g.all, column))
		if k > 0 {
			x = g.op("Mul", g.op("Sub", x, f.Centers[k]), product)
		} else if f.Centers != nil {
			x = g.op("Div", g.op("Sub", x, f.Centers[0]), f.Deviation)
		}
		product = g.round(g.op("Clip", x, -math.MaxFloat32, math.MaxFloat32))
	}
	return product
}
