// Package topic has the hooks that lsi, lda and nmf share: their part of the report, and their warnings. It keeps no
// state.
package topic

import (
	"encoding/json"
	"errors"

	"parley/internal/artifact"
	"parley/internal/plan"
	"parley/internal/report/explain"
)

// Hooks are the kind.Hooks of a topic model that reports each topic's share of the data.
type Hooks struct{}

// Check rejects data without features.
func (Hooks) Check(p *plan.Plan) error {
	if p.Train.Columns == 0 {
		return errors.New("the documents have no terms: check data.text, whose vocabulary limits may leave none")
	}
	return nil
}

// Measure returns each topic's share of the data, or for lsi all singular values followed by their residuals. text has
// each topic's top terms as JSON.
func (Hooks) Measure(m *artifact.Model) (measured []float64, text []byte, err error) {
	const reportedTerms = 10
	topics, err := explain.Topics(m, reportedTerms)
	if err != nil {
		return nil, nil, err
	}
	terms, residuals := make([][]artifact.Term, len(topics)), []float64(nil)
	for i, t := range topics {
		for _, w := range t.Terms {
			terms[i] = append(terms[i], artifact.Term{Term: w.Feature, Weight: w.Weight})
		}
		if t.Triplet != nil {
			measured, residuals = append(measured, float64(t.SingularValue)), append(residuals, float64(t.Residual))
		} else {
			measured = append(measured, *t.Share)
		}
	}
	text, err = json.Marshal(terms)
	return append(measured, residuals...), text, err
}

// Report lists the topics with their shares and terms.
func (Hooks) Report(r *artifact.Report, shares []float64, text []byte) {
	var terms [][]artifact.Term
	// A node of another release may send other text.
	if err := json.Unmarshal(text, &terms); err != nil || len(terms) != len(shares) {
		terms = make([][]artifact.Term, len(shares))
	}
	for i := range shares {
		r.Topics = append(r.Topics, artifact.Topic{Share: &shares[i], Terms: terms[i]})
	}
}
