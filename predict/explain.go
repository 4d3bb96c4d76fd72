package predict

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/method/models"
)

// Explanation attributes the prediction for one row to its features.
type Explanation struct {
	// Of says in words which number is explained, and Value is that number.
	Of       string          `json:"of"`
	Value    float32         `json:"value"`
	Features []FeatureEffect `json:"features"`
	// Expected is the model's mean output, which is set if the effects are SHAP values. Expected and the effects of all
	// features add up to Value.
	Expected *float32 `json:"expected,omitempty"`
}

// FeatureEffect is how much one feature changes a prediction.
type FeatureEffect struct {
	Feature string  `json:"feature"`
	Value   float32 `json:"value"`  // as the model sees it, after the transform; 0 for a vector
	Effect  float32 `json:"effect"` // the explained number minus its value without the feature
	// Contribution is the feature's value from [Model.Contributions], which parley predict --explain writes.
	Contribution float32 `json:"contribution"`
	// Category is the row's category in a categorical feature. It is set only if the effects are SHAP values.
	Category string `json:"category,omitempty"`
}

// maxExplainedFeatures limits the features of an explained row, since the work grows with the square of their number.
const maxExplainedFeatures = 4096

// Explain measures the effect of each feature of a row of the last batch, by predicting without it, unless the
// model has SHAP values. It returns the top features, the largest effect first.
func (m *Model) Explain(r *RowEncoder, row, top int) (Explanation, error) {
	one := m.rowOf(&r.encoded, row)
	if explainer, ok := m.model.(models.SHAPExplainer); ok {
		return m.explainSHAP(explainer, one, top), nil
	}
	of, value, effects, err := m.effects(one)
	if err != nil {
		return Explanation{}, err
	}
	contributions, err := m.contributions(nil, one, effects)
	if err != nil {
		return Explanation{}, err
	}
	name := func(column uint32) string {
		return m.FeatureName(column, func() string {
			if r.applier == nil {
				return ""
			}
			return r.applier.FeatureOf(row, column)
		})
	}
	e := Explanation{Of: of, Value: value, Features: []FeatureEffect{}}
	for i, column := range one.Columns {
		e.Features = append(e.Features, FeatureEffect{Feature: name(column), Value: one.Values[i], Effect: effects[i]})
	}
	for _, c := range contributions {
		if i := slices.Index(one.Columns, c.Column); i >= 0 {
			e.Features[i].Contribution = c.Value
		} else { // a curve or a centered feature contributes at the value 0 too
			e.Features = append(e.Features, FeatureEffect{Feature: name(c.Column), Contribution: c.Value})
		}
	}
	vectorOf := func(f FeatureEffect) string { return m.transform.WholeVector(table.Element(f.Feature, 0)) }
	e.Features = table.FoldVectors(e.Features, vectorOf, func(sum *FeatureEffect, f FeatureEffect, vector string) {
		*sum = FeatureEffect{Feature: vector, Effect: sum.Effect + f.Effect, Contribution: sum.Contribution + f.Contribution}
	})
	slices.SortStableFunc(e.Features, func(a, b FeatureEffect) int { return cmp.Compare(max(b.Effect, -b.Effect), max(a.Effect, -a.Effect)) })
	e.Features = e.Features[:min(top, len(e.Features))]
	return e, nil
}

// rowOf returns a batch of one of the rows, limited to the columns that the model knows. It shares the memory of rows.
func (m *Model) rowOf(rows *batch.CSR, row int) *batch.CSR {
	columns, values, _ := rows.Known(row, m.columns)
	one := &batch.CSR{FirstRow: rows.FirstRow + int64(row), Labels: []float32{0}, Offsets: []uint32{0, uint32(len(columns))}, Columns: columns, Values: values}
	if rows.Exposure != nil {
		one.Exposure = rows.Exposure[row : row+1]
	}
	return one
}

// effects returns the number that is explained for a single row, and by how much it falls without each of its features.
// The columns of a vector are removed together, and the first has the effect of all.
func (m *Model) effects(row *batch.CSR) (of string, value float32, effects []float32, err error) {
	columns, values := row.Columns, row.Values
	if len(columns) > maxExplainedFeatures {
		return "", 0, nil, rowError(int(row.FirstRow), fmt.Sprintf("it has %d features, but at most %d can be explained: send a shorter row",
			len(columns), maxExplainedFeatures))
	}
	var scores Scores
	if err := m.Score(&scores, row, true); err != nil {
		return "", 0, nil, err
	}
	of, read := m.explained(&scores)
	value = read()
	rest := batch.CSR{Labels: row.Labels, Exposure: row.Exposure, Offsets: []uint32{0, 0}}
	effects = make([]float32, len(columns))
	for i, end := 0, 1; i < len(columns); i, end = end, end+1 {
		for vector := m.vectors[columns[i]]; vector != "" && end < len(columns) && m.vectors[columns[end]] == vector; {
			end++
		}
		rest.Columns = append(append(rest.Columns[:0], columns[:i]...), columns[end:]...)
		rest.Values = append(append(rest.Values[:0], values[:i]...), values[end:]...)
		rest.Offsets[1] = uint32(len(rest.Columns))
		if err := m.Score(&scores, &rest, true); err != nil {
			return "", 0, nil, err
		}
		effects[i] = value - read()
	}
	return of, value, effects, nil
}

// explained chooses which number of the prediction in s is explained, and describes it in of. read returns that same
// number after s has been filled again by another prediction.
func (m *Model) explained(s *Scores) (of string, read func() float32) {
	switch {
	case m.Output == Vector:
		k := slices.Index(s.Vectors, slices.MaxFunc(s.Vectors, func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) }))
		return fmt.Sprintf("the strongest %s, number %d", m.Component, k), func() float32 { return float32(s.Vectors[k]) }
	case m.HasProbabilities() && m.Output == Class:
		k := s.Classes[0]
		return "the probability of the class " + m.quoted[k], func() float32 { return s.Probabilities[k] }
	case m.Output == Class:
		return "the margin for the class " + m.quoted[1], func() float32 { return s.Numbers[0] }
	}
	return m.describeNumber(), func() float32 { return s.Numbers[0] }
}

// FeatureName returns the name of a contribution's column. A hashed column has no name, so it calls hashed, which
// returns the feature of the current row that was hashed to the column, or "" if that is unknown.
func (m *Model) FeatureName(column uint32, hashed func() string) string {
	if vector := m.vectors[column]; vector != "" {
		return vector
	}
	if span := m.spans[column]; span != nil {
		return span.Name
	}
	if m.names != nil || m.Sparse && !m.vw && m.hashBits == 0 {
		return m.Stored.FeatureName(m.names, int64(column))
	}
	if name := hashed(); name != "" {
		return name
	}
	return fmt.Sprintf("hashed column %d", column)
}
