package predict

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/method/models"
	"parley/predict/trees"
)

// explainSHAP implements Explain for a model that computes SHAP values, such as boosted trees.
func (m *Model) explainSHAP(explainer models.SHAPExplainer, one *batch.CSR, top int) Explanation {
	all, output, expected := explainer.SHAP(nil, one, m.parameters.all, -1)
	margin := expected
	for _, c := range all {
		margin += float64(c.Value)
	}
	e := Explanation{Of: m.describeMargin(output), Value: float32(margin), Expected: new(float32(expected))}
	for _, c := range largest(m.foldVectors(all), top) {
		f := FeatureEffect{Feature: m.FeatureName(c.Column, func() string { return "" }), Effect: c.Value, Contribution: c.Value}
		if m.vectors[c.Column] == "" {
			f.Value, f.Category = m.valueOf(one, c.Column)
		}
		e.Features = append(e.Features, f)
	}
	return e
}

func (m *Model) describeMargin(output int) string {
	switch link := m.Job.Model.RowLoss().Link; {
	case link == objective.MultinomialLogit:
		return "the margin for the class " + m.quoted[output]
	case link == objective.Logit:
		return "the log-odds of the prediction"
	case link == objective.Log:
		return "the logarithm of the prediction"
	}
	return m.describeNumber()
}

func (m *Model) describeNumber() string {
	if offset := m.Stored.LabelOffset; offset != 0 {
		return fmt.Sprintf("the prediction minus the label offset %v", offset)
	}
	return "the prediction"
}

// valueOf returns a single row's value or category in the feature whose first column is first.
func (m *Model) valueOf(one *batch.CSR, first uint32) (value float32, category string) {
	span := cmp.Or(m.spans[first], &feature.Span{First: first, End: first + 1, Numeric: true}) // a sparse feature, or the offset
	return trees.ValueOf(m.Stored, m.names, span, one.Columns, one.Values)
}

// SHAPNames names the numbers of [Model.SHAPRow]: shap_FEATURE for each feature, and then expected. With several
// outputs, each class has such a block, named shap_CLASS_FEATURE and expected_CLASS. That is the layout of LightGBM's
// pred_contrib. The result is nil for a model without SHAP values.
func (m *Model) SHAPNames() (names []string) {
	explainer, ok := m.model.(models.SHAPExplainer)
	if !ok {
		return nil
	}
	empty := &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 0}}
	features, _, _ := explainer.SHAP(nil, empty, m.parameters.all, 0) // every row gets the same features
	for output := range explainer.Outputs() {
		class := ""
		if explainer.Outputs() > 1 {
			class = "_" + m.Classes[output]
		}
		for _, c := range m.foldVectors(slices.Clone(features)) {
			names = append(names, "shap"+class+"_"+m.FeatureName(c.Column, func() string { return "" }))
		}
		names = append(names, "expected"+class)
	}
	return names
}

// SHAPRow returns a number for each of [Model.SHAPNames], which must not be nil. Each block adds up to the row's margin
// for its class.
func (m *Model) SHAPRow(rows *batch.CSR, row int) (values []float64) {
	explainer, one := m.model.(models.SHAPExplainer), m.rowOf(rows, row)
	for output := range explainer.Outputs() {
		all, _, expected := explainer.SHAP(nil, one, m.parameters.all, output)
		for _, c := range m.foldVectors(all) {
			values = append(values, float64(c.Value))
		}
		values = append(values, expected+m.Stored.LabelOffset)
	}
	return values
}
