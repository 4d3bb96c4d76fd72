// Package effects shows what each feature and each pair adds to the margin of a linear or additive model.
// parley model show calls Read, and prints the ranking or writes the page, which package chart draws.
//
// It has no state. A Model is immutable.
package effects

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/param"
	"parley/internal/report/explain"
	"parley/internal/rows/table"
)

// Model has the effects of a saved model.
type Model struct {
	// Effects are ranked by their importance.
	Effects []Effect
	stored  *artifact.Model
	basis   *basis.Locator
	keys    []float32
	outputs int
	names   *artifact.Names
	spans   []feature.Span
	drift   *drift.Baseline
	// heaviest are the largest weights of a linear model that has columns without an Effect, such as terms.
	heaviest []explain.OutputWeights
}

// Effect is a feature, or a pair of features.
type Effect struct {
	Name string `json:"name"`
	// Type is curve, categories, pair or vector.
	Type string `json:"type"`
	// Importance is the mean absolute contribution to the margin of a training row, over the classes.
	Importance float64 `json:"importance"`

	span *feature.Span // nil for a pair or a vector
	axis *basis.Axis   // of a curve
	term int           // of the basis, or -1
}

// maxKeys bounds the parameters of a model that is read.
const maxKeys = 1 << 24

// Read returns the effects of a model. The error is param.Invalid for one that has none.
func Read(stored *artifact.Model) (*Model, error) {
	j, err := stored.MadeBy()
	if err != nil {
		return nil, err
	}
	t, err := stored.Transform()
	if err != nil {
		return nil, err
	}
	m := &Model{stored: stored, basis: basis.NewLocator(cmp.Or(j.Model.Basis, new(basis.Basis))), outputs: stored.Layout().Width, spans: t.Layout().Spans()}
	switch large := stored.Layout().Keys() > maxKeys; {
	case !stored.IsLinear() && !stored.IsAdditive():
		return nil, param.Errorf(param.Invalid, "only linear and additive models have effects to draw, and this is a %s model: see parley evaluate --importance", stored.Kind)
	case large && stored.IsAdditive():
		return nil, param.Errorf(param.Invalid, "the model has too many parameters to draw its effects: see parley evaluate --importance")
	case stored.IsLinear() && (large || m.spans == nil || len(t.CellRules().Text) > 0):
		m.heaviest, err = explain.Heaviest(stored, maxCategories/2)
		if err != nil || large {
			return m, err
		}
	}
	return m, m.readEffects(t)
}

func (m *Model) readEffects(t *feature.Transform) (err error) {
	if m.keys, err = m.stored.Keys(); err != nil {
		return err
	}
	if m.names, err = m.stored.ColumnNames(); err != nil {
		return err
	}
	if m.drift, err = explain.Baseline(m.stored); err != nil {
		return err
	}
	if t.HashesNames() {
		m.unhash(t)
	}
	m.list(t)
	return nil
}

// unhash replaces the hashed columns by those of the known features.
func (m *Model) unhash(t *feature.Transform) {
	hashed := m.keys
	weights := func(column uint32) []float32 { return hashed[int(column)*m.outputs:][:m.outputs] }
	plain, columns := t.Unhashed(m.drift.Categories(), func(column uint32) bool {
		return !linalg.IsZero(weights(column))
	})
	m.spans, m.keys = plain.Layout().Spans(), nil
	m.names = artifact.NamesIn(artifact.Vocabulary(plain.Layout().Names()))
	for _, column := range columns[:m.names.Len()] {
		m.keys = append(m.keys, weights(column)...)
	}
}

// list sets Effects.
func (m *Model) list(t *feature.Transform) {
	for _, a := range m.basis.Axes {
		if m.spanAt(a.First) == nil { // of sparse rows
			m.spans = append(m.spans, feature.Span{Name: m.stored.FeatureName(m.names, int64(a.First)), First: a.First, End: a.End, Numeric: true})
		}
	}
	for i := range m.spans {
		if s := &m.spans[i]; s.Numeric {
			m.Effects = append(m.Effects, m.curve(s))
		} else {
			m.Effects = append(m.Effects, m.categories(s))
		}
	}
	// A model does not store how the elements of a vector are correlated, so their effects add up as independent ones.
	m.Effects = table.FoldVectors(m.Effects, func(e Effect) string { return t.WholeVector(e.span.Column) },
		func(sum *Effect, e Effect, name string) {
			*sum = Effect{Name: name, Type: "vector", Importance: math.Hypot(sum.Importance, e.Importance)}
		})
	for i, t := range m.basis.Terms {
		if len(t.Axes) == 2 {
			name := m.spanAt(m.basis.Axes[t.Axes[0]].First).Name + " × " + m.spanAt(m.basis.Axes[t.Axes[1]].First).Name
			m.Effects = append(m.Effects, Effect{Name: name, Type: "pair", Importance: float64(t.Importance), term: i})
		}
	}
	slices.SortStableFunc(m.Effects, func(a, b Effect) int { return cmp.Compare(b.Importance, a.Importance) })
}

func (m *Model) spanAt(column uint32) *feature.Span {
	return find(m.spans, func(s feature.Span) bool { return s.First == column })
}

// axisAt returns the first axis of a feature, or nil.
func (m *Model) axisAt(column uint32) *basis.Axis {
	return find(m.basis.Axes, func(a basis.Axis) bool { return a.First == column })
}

func (m *Model) histogram(name, kind string) *drift.Column {
	column := find(m.drift.Columns, func(c drift.Column) bool { return c.Name == name && c.Type == kind })
	return cmp.Or(column, &drift.Column{})
}

func (m *Model) weight(column uint32, k int) float64 {
	return float64(m.keys[int(column)*m.outputs+k])
}

// effect returns the parameter of a basis term at one of its nodes, for output k.
func (m *Model) effect(term, node, k int) float64 {
	return m.weight(m.basis.Columns+uint32(m.basis.First(term)+node), k)
}

func (m *Model) curve(s *feature.Span) Effect {
	e := Effect{Name: s.Name, Type: "curve", span: s, axis: m.axisAt(s.First)}
	if e.term = slices.IndexFunc(m.basis.Terms, func(t basis.Term) bool { return &m.basis.Axes[t.Axes[0]] == e.axis && len(t.Axes) == 1 }); e.term >= 0 {
		e.Importance = float64(m.basis.Terms[e.term].Importance)
		return e
	}
	if e.axis == nil {
		e.axis = m.decileAxis(s)
	}
	for k := range m.outputs {
		e.Importance += meanSize(m.curveValues(&e, k), e.axis.Shares) / float64(m.outputs)
	}
	return e
}

// decileAxis returns an axis for a feature of a linear model, with the deciles of the training data as knots.
func (m *Model) decileAxis(s *feature.Span) *basis.Axis {
	a, h := &basis.Axis{First: s.First, End: s.End}, m.histogram(s.Name, "number")
	total := float32(h.Missing)
	for i, count := range h.Counts {
		if len(h.Edges) > 0 {
			a.Knots, a.Shares, total = append(a.Knots, s.Value(h.Edges[min(i, len(h.Edges)-1)])), append(a.Shares, float32(count)), total+float32(count)
		}
	}
	if a.Knots == nil { // a trend, which is standardized
		a.Knots, a.Shares, total = []float32{-1.7, 0, 1.7}, []float32{1, 2, 1}, total+4
	}
	if s.End-s.First == 2 {
		a.Shares = append(a.Shares, float32(h.Missing))
	}
	for i := range a.Shares {
		a.Shares[i] /= total
	}
	return a
}

// curveValues returns what a numeric feature adds to the margin of output k at each node of its axis, centered on its
// mean over the training rows.
func (m *Model) curveValues(e *Effect, k int) []float64 {
	a, values := e.axis, make([]float64, e.axis.Nodes())
	for j := range values {
		if j < len(a.Knots) {
			values[j] = m.weight(a.First, k) * float64(a.Knots[j])
		} else {
			values[j] = m.weight(a.First, k)*float64(e.span.Imputed()) + m.weight(a.First+1, k)
		}
		if e.term >= 0 {
			values[j] += m.effect(e.term, j, k)
		}
	}
	return centered(values, a.Shares)
}

func (m *Model) categories(s *feature.Span) Effect {
	e := Effect{Name: s.Name, Type: "categories", span: s, term: -1}
	if i := slices.IndexFunc(m.basis.Groups, func(g basis.Group) bool { return g.First == s.First }); i >= 0 {
		e.Importance = float64(m.basis.Groups[i].Importance)
		return e
	}
	shares := m.categoryShares(s)
	if slices.Max(shares) == 0 {
		shares = slices.Repeat([]float32{1 / float32(len(shares))}, len(shares))
	}
	for k := range m.outputs {
		e.Importance += meanSize(centered(m.weights(s, k), shares), shares) / float64(m.outputs)
	}
	return e
}

func (m *Model) weights(s *feature.Span, k int) (weights []float64) {
	for c := s.First; c < s.End; c++ {
		weights = append(weights, m.weight(c, k))
	}
	return weights
}

// categoryShares returns each category's share of the training rows, or 0 if it was not counted.
func (m *Model) categoryShares(s *feature.Span) []float32 {
	shares := make([]float32, s.End-s.First)
	if a := m.axisAt(s.First); a != nil && !a.Numeric() {
		for node, level := range a.Levels {
			shares[level] = a.Shares[node]
		}
		return shares
	}
	h, counts := m.histogram(s.Name, "category"), map[string]int64{}
	total := h.Missing
	for i, count := range h.Counts {
		if total += count; i < len(h.Values) {
			counts[h.Values[i]] = count
		}
	}
	for level := range shares {
		shares[level] = float32(counts[m.category(s, uint32(level))]) / float32(max(1, total))
	}
	return shares
}

// category returns the name of a column of a feature, without that of the feature.
func (m *Model) category(s *feature.Span, level uint32) string {
	name := strings.TrimPrefix(m.stored.FeatureName(m.names, int64(s.First+level)), s.Name)
	if len(name) > 1 {
		return name[1:] // which is = or a space
	}
	return `""`
}

func centered(values []float64, shares []float32) []float64 {
	var sum, total float64
	for i, share := range shares {
		sum, total = sum+float64(float64(share)*values[i]), total+float64(share)
	}
	for i := range values {
		values[i] -= sum / max(total, 1e-30)
	}
	return values
}

func meanSize(values []float64, shares []float32) (mean float64) {
	for i, share := range shares {
		mean += float64(float64(share) * math.Abs(values[i]))
	}
	return mean
}

// find returns the first element that matches, or nil.
func find[T any](list []T, matches func(T) bool) *T {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return &list[i]
	}
	return nil
}
