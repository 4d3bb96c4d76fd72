package topic

import (
	"math"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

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
