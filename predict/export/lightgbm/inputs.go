package lightgbm

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/method/gbdt"
	"parley/predict/trees"
)

// input is a column of the data that LightGBM gets.
type input struct {
	name, info string            // its entries in feature_names and feature_infos
	categories []json.RawMessage // its list in pandas_categorical, or nil
	convert    func(*gbdt.Node) condition
}

func (e *exporter) addInputs() error {
	if e.IsSparse() {
		return e.addSparseInputs()
	}
	rules, names, columns := e.Transform.CellRules(), e.inputNames(), e.Transform.Layout().Names()
	if len(rules.Codes) > 0 {
		return param.Errorf(param.Invalid, "LightGBM would take the numbers %v of data.missing for values: train on data "+
			"that has empty cells in their place, or export to onnx or sql", rules.Codes)
	}
	for i, f := range e.Fitted() {
		span, name := &e.Spans[i], names[i]
		switch {
		case span.Product || f.Far != 0 || f.IsBinned() && !e.splitsAtEdges(i, f):
			return param.Errorf(param.Invalid, "LightGBM cannot compute the feature %s: train with its values as a column of the data, "+
				"or score with parley predict", span.Name)
		case f.IsNumeric():
			e.inputs = append(e.inputs, e.numberInput(name, rawNumber(f, span)))
		case f.IsBinned():
			e.inputs = append(e.inputs, e.binInput(name, f))
		case len(f.Parts) > 1:
			e.inputs = append(e.inputs, e.crossInput(name, f, columns[span.First:span.End]))
		case f.Parts[0].Time != "":
			e.inputs = append(e.inputs, e.timePartInput(name, f, &rules))
		default:
			e.inputs = append(e.inputs, e.categoryInput(name, f, &rules))
		}
		if f.Marker != "" {
			e.note("pass %s as 1 where %s is %q, and otherwise as 0", name, f.Column, f.Marker)
		} else if rules.Read[f.Column] == cell.TimeOfDay {
			e.note("pass %s as the time since midnight in days, such as 0.75 for 18:00", name)
		} else if rules.Read[f.Column] == cell.Duration {
			e.note("pass the duration %s in seconds", name)
		} else if span.Time {
			e.note("pass %s as days since 1970, with their fraction, %s", name, clockOf(f.Column, &rules))
		}
	}
	return nil
}

func clockOf(column string, rules *feature.CellRules) string {
	if zones := rules.Zones[column]; len(zones) > 0 {
		return "on the clock of " + zones[0]
	}
	return "on the local clock"
}

// inputNames returns distinct names without what would break LightGBM's text and JSON.
func (e *exporter) inputNames() (names []string) {
	for _, span := range e.Spans {
		name := strings.Map(func(r rune) rune {
			if unicode.IsSpace(r) || unicode.IsControl(r) || r == '"' || r == '\\' {
				return '_'
			}
			return r
		}, span.Name)
		ofOther := func(s feature.Span) bool { return s.Name == name && name != span.Name }
		for slices.Contains(names, name) || slices.ContainsFunc(e.Spans, ofOther) {
			name += "_"
		}
		if name != span.Name {
			e.note("the feature %q is named %s in LightGBM", span.Name, name)
		}
		names = append(names, name)
	}
	return names
}

func (e *exporter) addSparseInputs() error {
	scale, weighted := float32(1), false
	if e.Transform != nil {
		scale, weighted = e.Transform.SparseSteps()
	}
	if weighted {
		return param.Errorf(param.Invalid, "LightGBM cannot weight the counts of terms: score with parley predict")
	}
	x := number{value: func(raw float64) float32 { return float32(raw) * scale }, descending: scale < 0}
	for column := range e.Features {
		e.inputs = append(e.inputs, e.numberInput(fmt.Sprint("Column_", column), x))
	}
	if !e.Stored.ZeroBased {
		e.note("LightGBM counts columns from 0: its column 0 is the feature id 1")
	}
	return nil
}

// number says how the trees see a numeric column.
type number struct {
	value      func(raw float64) float32 // monotone; NaN below the domain of a logarithm
	descending bool
	imputed    float32 // the value of a missing number, unless there is an indicator
	indicator  bool
	infinite   *float32 // the value of inf, if that is a number
}

func rawNumber(f feature.Fitted, span *feature.Span) number {
	x := number{value: span.Value, descending: f.Scale < 0, imputed: span.Imputed(), indicator: f.Indicator}
	if f.Infinities != nil && !x.descending {
		x.infinite = new(float32(f.ValueOf(f.Infinities[1])))
	}
	if f.Constant {
		x.value = func(float64) float32 { return span.Imputed() }
	}
	return x
}

func (e *exporter) numberInput(name string, x number) input {
	const zero = 1e-35 // LightGBM's kZeroThreshold
	known := map[float32]float64{}
	convert := func(n *gbdt.Node) condition {
		if _, ok := known[n.Threshold]; !ok {
			known[n.Threshold] = lastWhere(func(raw float64) bool { return (x.value(raw) > n.Threshold) == x.descending })
		}
		c, missingLeft := condition{threshold: known[n.Threshold], swapped: x.descending}, n.MissingLeft
		if x.infinite != nil && *x.infinite <= n.Threshold { // the split separates all numbers from missing values
			c.threshold = math.Inf(1)
		}
		if !x.indicator {
			missingLeft = x.imputed <= n.Threshold
		}
		if missingLeft != c.swapped {
			c.decision = nanGoesLeft
		}
		if math.Abs(c.threshold) < zero && math.Abs(float64(n.Threshold)) > math.SmallestNonzeroFloat32 {
			e.note("LightGBM takes numbers below %v for 0, so it predicts differently for such values of %s: train with a smaller unit", zero, name)
		}
		return c
	}
	return input{name: name, info: anyNumber, convert: convert}
}

// binInput takes the numbers of a binned feature. The category after its bins is that of missing numbers.
func (e *exporter) binInput(name string, f feature.Fitted) input {
	convert := func(n *gbdt.Node) condition {
		c := condition{threshold: maxThreshold, swapped: !e.GoesLeft(n, 0)}
		if edges, descending := e.edgesOf(n, f), f.Scale < 0; len(edges) > 0 {
			c.threshold = lastWhere(func(raw float64) bool { return (raw*f.Scale >= edges[0]) == descending })
			c.swapped = c.swapped != descending
		}
		if e.GoesLeft(n, uint32(max(1, len(f.Edges)-1))) != c.swapped {
			c.decision = nanGoesLeft
		}
		return c
	}
	return input{name: name, info: anyNumber, convert: convert}
}

// edgesOf returns the edges between neighboring bins that a split separates.
func (e *exporter) edgesOf(n *gbdt.Node, f feature.Fitted) (edges []float64) {
	for bin := uint32(1); int(bin) < len(f.Edges)-1; bin++ {
		if e.GoesLeft(n, bin) != e.GoesLeft(n, bin-1) {
			edges = append(edges, f.Edges[bin])
		}
	}
	return edges
}

// splitsAtEdges reports whether each split of a binned feature is a threshold. Thousands of bins are split like categories.
func (e *exporter) splitsAtEdges(number int, f feature.Fitted) bool {
	for n := range e.Splits {
		if int(n.Feature) == number && len(e.edgesOf(n, f)) > 1 {
			return false
		}
	}
	return true
}

// maxThreshold stands for infinity in LightGBM's files, and anyNumber is the range of a numeric input.
const maxThreshold, anyNumber = 1e300, "[-1e300:1e300]"

// lastWhere returns, by bisection, the greatest float64 for which holds is true. holds must be true for all smaller
// numbers too. Unlike inverting the feature transform, a search accounts for every rounding between the raw value and
// the float32 that the trees compare.
func lastWhere(holds func(float64) bool) float64 {
	beyond := math.Nextafter(maxThreshold, math.Inf(1))
	last, _ := trees.Bisect(-maxThreshold, beyond, func(x float64) bool { return !holds(x) })
	return last
}
