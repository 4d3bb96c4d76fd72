// Package trees describes a saved model of boosted trees. parley model show and the web UI print its Summary, and the
// packages below export write it in other formats. A Model is immutable.
package trees

import (
	"cmp"
	"slices"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/method/gbdt"
	"parley/method/models"
)

// Model is a forest with what its features mean.
type Model struct {
	*gbdt.Forest
	Bias      []float32 // by output
	Stored    *artifact.Model
	Job       *job.Job
	Transform *feature.Transform // nil where rows are taken as they are
	Spans     []feature.Span     // by feature; of sparse rows they have only a name

	compiled *gbdt.Model
}

// Read decodes a gbdt model. It does not compare hashes.
func Read(stored *artifact.Model) (*Model, error) {
	j, err := stored.MadeBy()
	if err != nil {
		return nil, err
	}
	opened, err := models.Open(stored, j)
	if err != nil {
		return nil, err
	}
	keys, err := stored.Keys()
	if err != nil {
		return nil, err
	}
	compiled := opened.(*gbdt.Model)
	m := &Model{Forest: compiled.Forest(), compiled: compiled, Stored: stored, Job: j}
	m.Bias = keys[len(keys)-m.Outputs:]
	if m.Transform, err = stored.Transform(); err != nil {
		return nil, err
	}
	return m, m.setSpans()
}

// IsSparse reports whether rows have feature ids instead of named columns.
func (m *Model) IsSparse() bool { return m.Transform == nil || m.Transform.TakesSparse() }

func (m *Model) setSpans() error {
	m.Spans = m.Transform.Layout().Spans()
	if m.IsSparse() {
		names, err := m.Stored.ColumnNames()
		if err != nil {
			return err
		}
		for column := range uint32(len(m.Features)) {
			name := m.Stored.FeatureName(names, int64(column))
			m.Spans = append(m.Spans, feature.Span{Name: name, First: column, End: column + 1, Numeric: true})
		}
	}
	same := func(f gbdt.Feature, s feature.Span) bool {
		return f == gbdt.Feature{First: s.First, End: s.End, Numeric: s.Numeric || s.Product}
	}
	if !slices.EqualFunc(m.Features, m.Spans, same) {
		return param.Errorf(param.Corrupt, "%s: the trees do not match the model's features: copy the model again", m.Stored.Dir())
	}
	return nil
}

// Summary is the size of a forest, and what it relies on.
type Summary struct {
	Trees  int `json:"trees"`
	Leaves int `json:"leaves"` // of all trees
	Depth  int `json:"depth"`  // of the deepest leaf
	// Expected is the expected margin of each output, to which SHAP values are relative. It includes the label offset.
	Expected    []float64    `json:"expected_margins"`
	Importances []Importance `json:"importances"` // of all features, the largest first
	// UnusedStatistics are the features whose categories have statistics that no tree splits.
	UnusedStatistics []string `json:"unused_statistics,omitempty"`
}

// Importance is a feature's importance in a forest: its share of the gain, and the number of its splits.
type Importance struct {
	Feature string  `json:"feature"`
	Share   float64 `json:"importance"` // of the gain of all splits
	Splits  int     `json:"splits"`
}

// Summarize returns the summary of the model.
func (m *Model) Summarize() *Summary {
	s := &Summary{Trees: len(m.Trees), Leaves: m.Leaves(), Depth: m.Depth(), Expected: m.Means()}
	for output, bias := range m.Bias {
		s.Expected[output] += float64(bias) + m.Stored.LabelOffset
	}
	total, unused := 0.0, make([]bool, len(m.Features))
	for _, x := range m.Statistics {
		unused[x.Feature] = true
	}
	for n := range m.Splits {
		total += float64(n.Gain)
		unused[n.Feature] = unused[n.Feature] && n.Statistic == 0
	}
	for i, span := range m.Spans {
		s.Importances = append(s.Importances, Importance{Feature: span.Name})
		if unused[i] {
			s.UnusedStatistics = append(s.UnusedStatistics, span.Name)
		}
	}
	for n := range m.Splits {
		s.Importances[n.Feature].Share += float64(n.Gain) / cmp.Or(total, 1)
		s.Importances[n.Feature].Splits++
	}
	vectorOf := func(i Importance) string { return m.Transform.WholeVector(i.Feature) }
	s.Importances = table.FoldVectors(s.Importances, vectorOf, func(sum *Importance, i Importance, name string) {
		*sum = Importance{name, sum.Share + i.Share, sum.Splits + i.Splits}
	})
	slices.SortStableFunc(s.Importances, func(a, b Importance) int { return cmp.Compare(b.Share, a.Share) })
	return s
}
