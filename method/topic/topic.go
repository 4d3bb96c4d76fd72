// Package topic has the hooks that lsi, lda and nmf share: their part of the report, and their warnings. It keeps no
// state.
package topic

import (
	"encoding/json"
	"errors"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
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

// Defaults reports to the user which keys of data.text got the special defaults of topic models, and why.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (_ *job.Job, chosen []choice.Decision) {
	auto, t := j.AutoTopics, j.Data.Text
	if auto == nil {
		return j, nil
	}
	j.AutoTopics = nil
	for _, key := range auto.Text {
		if p.Train.Sparse && key != "weight" || strings.HasSuffix(key, "_df") && p.TrainRows < int64(t.LimitsFrom) {
			continue
		}
		d := map[string]choice.Decision{
			"weight":     {Value: t.Weight, Why: "lda models term counts"},
			"stop":       {Value: t.Stop.Language, Why: whyStop(j, p.Train.Languages)},
			"words_only": {Value: t.WordsOnly, Why: "single characters and punctuation make topics hard to read"},
			"min_df":     {Value: t.MinDF, Why: "a term of one document says nothing about topics"},
			"max_df":     {Value: t.MaxDF, Why: "terms that are spread evenly over most documents would lead every topic"},
			"max_terms":  {Value: t.MaxTerms, Why: "bounds the size of the model"},
		}[key]
		d.Key = "data.text." + key
		chosen = append(chosen, d)
	}
	return j, chosen
}

func whyStop(j *job.Job, detected []string) string {
	switch {
	case len(detected) > 0:
		return "stop words would lead every topic; detected " + strings.Join(detected, ", ")
	case j.Model.Init != "":
		return "the stop words are those of model.init"
	}
	return "no language was detected, so English stop words are removed"
}
