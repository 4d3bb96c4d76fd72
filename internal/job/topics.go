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
