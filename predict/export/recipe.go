package export

// The array recipe of an npz file says how raw numbers and categories become the columns of a model. It is JSON, which
// docs/formats/exports.md describes, and the code in docs/guides/models.md follows it.

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/format/npz"
	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

type recipe struct {
	MissingNumbers []float64            `json:"missing_numbers"` // of data.missing
	MissingCodes   map[string][]float64 `json:"missing_codes"`   // of single columns
	Numbers        []numberFeature      `json:"numbers"`
	Categories     []categoryFeature    `json:"categories"`      // also bins, crosses and products
	Terms          [][]axis             `json:"terms,omitempty"` // the curves and pairs of an additive model
	Exposure       string               `json:"exposure,omitempty"`
	Link           string               `json:"link,omitempty"` // of a linear or additive model
	Threshold      *float64             `json:"threshold,omitempty"`
}

// numberInput is a numeric column of the data, and the factor by which it is first multiplied.
type numberInput struct {
	Column string  `json:"column"`
	Factor float64 `json:"factor"`
}

// numberFeature is a numeric feature, before it is standardized.
type numberFeature struct {
	numberInput
	Position   int         `json:"position"`
	Logs       []string    `json:"logs,omitempty"`
	Fill       float64     `json:"fill"`                 // stands in for missing values and outliers
	Usual      *[2]float64 `json:"usual,omitempty"`      // the open interval outside which numbers are outliers
	Limits     []float64   `json:"limits,omitempty"`     // clip the number
	Infinities *[2]float64 `json:"infinities,omitempty"` // stand in for -inf and inf
	Indicator  bool        `json:"indicator,omitempty"`  // the next position is 1 for a missing value
	Marks      int         `json:"marks,omitempty"`      // the feature is 1 for the infinity of this sign, and else 0
	Marker     string      `json:"marker,omitempty"`     // the feature is 1 where the cell has this text, and else 0
}

// categoryFeature gives a row the position of its combination of values. That holds 1, or the product of Slopes.
type categoryFeature struct {
	Parts        []categoryPart `json:"parts"`
	Position     int            `json:"position"` // of the first of Combinations
	Combinations [][]string     `json:"combinations"`
	Other        *int           `json:"other,omitempty"` // the position of all other combinations
	Averages     []average      `json:"averages,omitempty"`
	Slopes       []slope        `json:"slopes,omitempty"`
}

// categoryPart is a categorical column, or the bins of a numeric one.
type categoryPart struct {
	Column    string            `json:"column,omitempty"`
	Spellings map[string]string `json:"spellings,omitempty"` // the value that other texts stand for
	Bins      *bins             `json:"bins,omitempty"`
}

type bins struct {
	numberInput
	Edges []float64 `json:"edges"` // between the bins
}

// average spreads a combination with unseen values, which are null, over the positions of known ones.
type average struct {
	Values    []*string `json:"values"`
	Positions []int     `json:"positions"`
	Share     float32   `json:"share"`
}

// slope is the factor (x - Center) / Scale, where x is the numeric feature at a position.
type slope struct {
	Position int     `json:"position"`
	Center   float64 `json:"center"`
	Scale    float64 `json:"scale"`
}

// axis is a basis.Axis: the nodes of one feature, between which a curve or a pair is interpolated.
type axis struct {
	Position int       `json:"position"`
	Nodes    int       `json:"nodes"`
	Knots    []float64 `json:"knots,omitempty"`   // of a number; a further node is that of missing values
	Bounded  bool      `json:"bounded,omitempty"` // a number beyond the knots has no node
	Levels   []int     `json:"levels,omitempty"`  // the node of each position of a category
}

// unsupported returns why no recipe can describe the features of a model, or nil.
func unsupported(t *feature.Transform) (reasons []string) {
	rules := t.CellRules()
	if _, weighted := t.SparseSteps(); weighted {
		reasons = append(reasons, "terms are counted and weighted (data.text)")
	}
	if rules.HashBits > 0 {
		reasons = append(reasons, "features are hashed (data.hash)")
	}
	for _, in := range t.Inputs() {
		switch column := "column " + strconv.Quote(in.Name); {
		case in.Optional:
		case in.Type == "time":
			reasons = append(reasons, column+" has datetimes")
		case in.Written.IsFormattedNumber():
			reasons = append(reasons, column+" has numbers with separators or units")
		}
	}
	return reasons
}

// withRecipe adds the array recipe for a model of a table, or else unsupported, with the reasons against one. Sparse
// rows that need no steps but the scale get neither. t may be nil.
func withRecipe(arrays []npz.Array, m *artifact.Model, t *feature.Transform) ([]npz.Array, error) {
	if t == nil {
		return arrays, nil
	}
	name, texts := "unsupported", buffer.Map(unsupported(t), func(reason string) []byte { return []byte(reason) })
	if len(texts) == 0 && t.TakesSparse() {
		return arrays, nil
	}
	if len(texts) == 0 {
		r, err := newRecipe(m, t)
		if err != nil {
			return nil, err
		}
		text, err := json.Marshal(r)
		if err != nil {
			return nil, err
		}
		name, texts = "recipe", [][]byte{text}
	}
	a, err := textArray(name, texts)
	return append(arrays, a), err
}

func newRecipe(m *artifact.Model, t *feature.Transform) (*recipe, error) {
	all, rules := t.Fitted(), t.CellRules()
	r := &recipe{MissingNumbers: append([]float64{}, rules.Codes...), Numbers: []numberFeature{},
		Categories: []categoryFeature{}, Exposure: rules.Exposure, Threshold: m.Threshold,
		MissingCodes: map[string][]float64{}}
	maps.Copy(r.MissingCodes, rules.ColumnCodes)
	for _, f := range all {
		switch {
		case f.IsNumeric():
			r.Numbers = append(r.Numbers, numberOf(f, &rules))
		case f.IsBinned():
			r.Categories = append(r.Categories, binsOf(f))
		default:
			r.Categories = append(r.Categories, categoryOf(f, all, &rules))
		}
	}
	if rules.Offset != "" {
		offset := numberFeature{numberInput: numberInput{rules.Offset, 1}, Position: int(t.Columns()) - 1}
		r.Numbers = append(r.Numbers, offset)
	}
	j, err := m.MadeBy()
	if err != nil {
		return nil, err
	}
	if m.IsLinear() || m.IsAdditive() {
		r.Link = linkOf(m, j.Model.RowLoss())
	}
	if b := j.Model.Basis; b.HasTerms() {
		if err := b.Check(); err != nil {
			return nil, param.Errorf(param.Corrupt, "the curves of the model: %w", err)
		}
		for _, t := range b.Terms {
			r.Terms = append(r.Terms, buffer.Map(t.Axes, func(i int) axis { return axisOf(&b.Axes[i]) }))
		}
	}
	return r, nil
}

func axisOf(a *basis.Axis) axis {
	// The knots get all their digits, since a row that lies on the last one must not seem to be beyond it.
	own := axis{Position: int(a.First), Nodes: a.Nodes(), Knots: linalg.Doubles(a.Knots), Bounded: a.Bounded}
	for level := uint32(0); !a.Numeric() && level < a.End-a.First; level++ {
		own.Levels = append(own.Levels, a.NodeOf(level))
	}
	return own
}

// linkOf names the function that turns the margins of a linear model into its predictions.
func linkOf(m *artifact.Model, loss objective.Loss) string {
	switch {
	case m.OneAgainstRest():
		return "ovr"
	case m.TellsClasses():
		return "softmax"
	case loss.Link == objective.Log:
		return "log"
	case loss.Link == objective.Logit:
		return "logit"
	}
	return "identity"
}

func numberOf(f feature.Fitted, rules *feature.CellRules) numberFeature {
	n := numberFeature{numberInput: numberInput{f.Column, f.Scale}, Logs: f.Logs, Fill: f.Mean, Indicator: f.Indicator,
		Marks: f.Infinite, Marker: f.Marker}
	n.Position, _ = f.Span()
	if f.Standardize {
		n.Limits = f.Limits
	}
	if f.Constant {
		n.Usual, n.Infinities = &[2]float64{}, &[2]float64{f.Mean, f.Mean}
		return n
	}
	if f.Far > 0 {
		// The bound is the distance of a value in the data, whose logarithm may differ in the last bit elsewhere.
		center, far := f.OutlierCenter(), float64(f.Far*(1-1e-12))
		n.Usual = &[2]float64{center - far, center + far}
	}
	// An infinity that the feature does not take makes a bad row, so its stand-in does not matter.
	sign := int(math.Copysign(1, f.Scale))
	low, _ := f.StandIn(-sign, rules)
	high, _ := f.StandIn(sign, rules)
	n.Infinities = &[2]float64{low, high}
	return n
}

func binsOf(f feature.Fitted) categoryFeature {
	first, columns := f.Span()
	c := categoryFeature{Parts: []categoryPart{binPart(f)}, Position: first}
	for bin := range columns {
		c.Combinations = append(c.Combinations, []string{strconv.Itoa(bin)})
	}
	if f.Indicator {
		c.Combinations[columns-1][0] = feature.MissingCategory
	}
	return c
}

func binPart(f feature.Fitted) categoryPart {
	inner := []float64{}
	if len(f.Edges) > 2 {
		inner = f.Edges[1 : len(f.Edges)-1]
	}
	return categoryPart{Bins: &bins{numberInput{f.Column, f.Scale}, inner}}
}

func categoryOf(f feature.Fitted, all []feature.Fitted, rules *feature.CellRules) categoryFeature {
	first, columns := f.Span()
	c := categoryFeature{Parts: []categoryPart{}, Position: first, Combinations: [][]string{}, Slopes: slopesOf(f, all)}
	if len(f.Parts) > 0 {
		c.Combinations = slices.AppendSeq(c.Combinations, slices.Chunk(f.Categories(), len(f.Parts)))
	}
	if f.Other {
		c.Other = new(first + columns - 1)
	}
	for i, p := range f.Parts {
		if p.Bins != nil {
			c.Parts = append(c.Parts, binPart(all[*p.Bins]))
			continue
		}
		known := buffer.Map(c.Combinations, func(values []string) string { return values[i] })
		c.Parts = append(c.Parts, categoryPart{Column: p.Column, Spellings: spellingsOf(f, i, known, rules)})
	}
	averages := f.Averages()
	for _, pattern := range averages.Patterns() {
		a := average{Share: averages.Share(pattern)}
		a.Positions = buffer.Map(averages.Cells[pattern], func(cell uint32) int { return first + int(cell) })
		for _, value := range strings.SplitN(pattern, feature.PartSeparator, len(f.Parts)) {
			if value == feature.AnyValue {
				a.Values = append(a.Values, nil)
			} else {
				a.Values = append(a.Values, &value)
			}
		}
		c.Averages = append(c.Averages, a)
	}
	return c
}

// spellingsOf returns the usual texts that mean another value in one part of a feature, such as 3.0 for 3.
func spellingsOf(f feature.Fitted, part int, known []string, rules *feature.CellRules) map[string]string {
	spellings := map[string]string{}
	for text, value := range f.UsualTexts(part, known, rules) {
		if text != value {
			spellings[text] = value
		}
	}
	return spellings
}

// slopesOf returns the factors of a feature with slopes. The model centers and multiplies standardized numbers, which
// is restated here for those before standardization.
func slopesOf(f feature.Fitted, all []feature.Fitted) (slopes []slope) {
	for k, column := range f.Numbers() {
		number, s := feature.NumericOf(all, column), slope{Scale: 1}
		s.Position, _ = number.Span()
		if number.Standardize {
			s.Center, s.Scale = number.Mean, number.Deviation
		}
		if f.Centers != nil {
			s.Center += float64(f.Centers[k] * s.Scale)
		}
		if f.Centers != nil && k == 0 {
			s.Scale *= f.Deviation
		}
		slopes = append(slopes, s)
	}
	return slopes
}
