package job

import (
	"cmp"

	"parley/internal/job/kind"
)

// AutoMaxTerms is the default of data.text.max_terms for topic models.
const AutoMaxTerms = 100_000

// nmfTextTolerance is the default of model.tolerance for nmf on text. With the lower default of other data, the last
// passes only move a few topics. That can take half of the time, and lowers the error by at most about 0.1%
// (experiments/topics). Other data keeps the lower default, since its topics may be nearly parallel, and converge slowly.
const nmfTextTolerance = 3e-5

// factorizesText reports whether the job trains nmf on the terms of documents.
func (j *Job) factorizesText() bool { return j.Model.Kind == "nmf" && j.Data.Text != nil }

// defaultTextTolerance applies nmfTextTolerance.
func (d *decoder) defaultTextTolerance(j *Job) {
	if j.factorizesText() && !d.given("model.tolerance") {
		j.Model.Tolerance = nmfTextTolerance
	}
}

// defaultVocabulary gives a topic model of raw text a pruned vocabulary, and lists the keys that it sets in AutoTopics.
func (d *decoder) defaultVocabulary(j *Job) {
	t, k := j.Data.Text, j.Model.About()
	if t == nil || !k.HasTopics() || j.Data.Hash != nil || j.Data.Train.Format != "text" && len(t.Field) == 0 {
		return
	}
	var keys []string
	if t.Analyzer == "word" && !d.given("data.text.stop.language") {
		t.Stop.Language, keys = auto, append(keys, "stop")
		if j.IsStream() { // a stream resumes only with equal settings, and older checkpoints have english
			t.Stop.Language = "english"
		}
	}
	// An lsi or nmf job that sets any of these keys gets no automatic pruning, as with scikit-learn's vectorizers.
	selects := d.givenAny("data.text.stop", "data.text.words_only", "data.text.min_df", "data.text.max_df", "data.text.max_terms")
	if k.Values == kind.TermCounts || !selects && t.Analyzer == "word" {
		keys = append(keys, d.defaultLimits(t, !j.IsStream())...)
	} else if !d.given("data.text.stop") {
		t.Stop.Language, keys = "none", nil
	}
	if t.AutoLimits {
		t.MinTerms = j.Model.Topics
	}
	if keys != nil && !j.IsStream() {
		j.AutoTopics = cmp.Or(j.AutoTopics, new(AutoTopics))
		j.AutoTopics.Text = append(j.AutoTopics.Text, keys...)
	}
}

// defaultLimits limits the vocabulary of a topic model, and returns the keys that it sets.
func (d *decoder) defaultLimits(t *Text, adapt bool) (keys []string) {
	if t.Analyzer == "word" && !d.given("data.text.words_only") {
		t.WordsOnly, keys = true, append(keys, "words_only")
	}
	if !d.givenAny("data.text.min_df", "data.text.max_df") {
		t.MinDF, t.MaxDF, t.LimitsFrom, t.AutoLimits = 2, 0.5, 100, adapt
		keys = append(keys, "min_df", "max_df")
	}
	if !d.given("data.text.max_terms") {
		t.MaxTerms, keys = AutoMaxTerms, append(keys, "max_terms")
	}
	return keys
}

// LDAOptions holds the keys of lda.
type LDAOptions struct {
	// Alpha and Eta are 0 for auto.
	Alpha float64 `json:"alpha,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each topic in a document, for lda; confidence of an event of weight 1, for als. auto (the default) learns it."`
	Eta   float64 `json:"eta,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each term in a topic, for lda; auto (the default) learns it."`
}

// AutoTopics records which settings of a topic model were left at their defaults. The kind's Defaults hook reports them
// as decisions, and then removes this record from the job.
type AutoTopics struct {
	Batch     bool `json:"batch,omitempty"`
	Passes    bool `json:"passes,omitempty"`
	Tolerance bool `json:"tolerance,omitempty"`
	// Text lists the keys below data.text whose defaults are those of the model kind.
	Text []string `json:"text,omitempty"`
}

// ldaTolerance is the default of model.tolerance for lda: the share by which a pass must lower the perplexity.
const ldaTolerance = 0.001

// streamTopicBatch is the default of run.batch for lda on a stream.
const streamTopicBatch = 256

func (*LDAOptions) applyDefaults(d *decoder, j *Job) {
	m := &j.Model
	auto := &AutoTopics{Batch: !d.given("run.batch"), Passes: !d.given("model.passes") && j.Run.Stop == nil}
	if j.Data.Text != nil && !d.given("data.text.weight") {
		j.Data.Text.Weight, auto.Text = "count", []string{"weight"}
	}
	if j.IsStream() {
		m.Passes, m.Tolerance = 1, 0
		if auto.Batch {
			j.Run.Batch = streamTopicBatch
		}
		return
	}
	j.AutoTopics = auto
	if auto.Passes && !d.given("model.tolerance") {
		m.Tolerance, auto.Tolerance = ldaTolerance, true
	}
}
