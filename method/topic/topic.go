// Package topic has the hooks that lsi, lda and nmf share: their part of the report, and their warnings. It keeps no
// state.
package topic

import (
	"encoding/json"
	"errors"
	"math"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/param"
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

// Warnings warns of a model that has not converged, has learned nothing, or does not suit its data.
func (Hooks) Warnings(r *selfcheck.Result) (all []param.Warning) {
	const aboveUniform = 1.01
	warn := func(code, format string, args ...any) { all = append(all, param.Warningf(code, format, args...)) }
	m, documents, terms := &r.Plan.Job.Model, r.Plan.TrainRows, r.Plan.Train.Columns
	train, test := r.Summaries[plan.SetTrain], r.Summaries[plan.SetTest]
	if r.Fixed && m.Tolerance > 0 {
		warn("not_converged", "%s has used all of its %d passes, and may not have reached model.tolerance %v: raise model.passes", m.Kind, m.Passes, m.Tolerance)
	}
	if train.Kind == metric.Projection && train.SquaredError >= train.M2 && m.L1+m.L2 > 0 {
		warn("worse_than_null", "the topics explain nothing of the training data, since regularization has made them 0: lower model.l1 and model.l2")
	} else if int64(m.Topics) > min(documents, terms) {
		warn("too_many_topics", "%d documents with %d distinct terms cannot determine %d topics, so some are arbitrary or empty: lower model.topics",
			documents, terms, m.Topics)
	}
	if test != nil && test.Metrics()["perplexity"] > aboveUniform*float64(terms) {
		warn("worse_than_null", "the test perplexity is %.0f, worse than the %d of equally likely terms: if the test data numbers its terms differently, set data.test.vocab",
			test.Metrics()["perplexity"], terms)
	}
	if t := r.Plan.Job.Data.Text; m.About().Values == kind.TermCounts && t != nil && (t.Weight == "tfidf" || t.Normalize != nil && *t.Normalize) {
		warn("weighted_terms", "lda models term counts, and weighted or normalized terms give poor topics: remove data.text.weight and data.text.normalize, or use model.kind nmf")
	} else if hasNormalizedRows(r.Plan, train) {
		warn("weighted_terms", "lda models term counts, but a document's values sum to only %.2g on average, as for tf-idf or frequencies: train on counts, or use model.kind nmf",
			2*train.Weight/float64(train.Rows))
	}
	return append(all, selfcheck.UnknownFeatures(r)...)
}

// hasNormalizedRows reports whether the documents seem to have normalized weights instead of counts. train.Weight is
// the half of all tokens that document completion predicts. It is a whole number for counts, whereas normalized rows
// sum to exactly 1, or to a small fractional number.
func hasNormalizedRows(p *plan.Plan, train *metric.Summary) bool {
	const leastRows, fewTokens = 20, 20
	tokens := 2 * train.Weight / float64(train.Rows)
	return train.Kind == metric.Completion && p.Job.Data.Weight == nil && train.Rows >= leastRows &&
		(tokens == 1 || tokens < fewTokens && train.Weight != math.Floor(train.Weight))
}
