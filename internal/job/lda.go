package job

// LDAOptions holds the keys of lda.
type LDAOptions struct {
	// Alpha and Eta are 0 for auto.
	Alpha float64 `json:"alpha,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each topic in a document, for lda; auto (the default) learns it."`
	Eta   float64 `json:"eta,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each term in a topic, for lda; auto (the default) learns it."`
}

// AutoTopics says which settings of lda have their defaults. Its Defaults hook reports them, and then clears it.
type AutoTopics struct {
	Batch  bool `json:"batch,omitempty"`
	Passes bool `json:"passes,omitempty"`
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
	if j.Data.Text != nil {
		d.defaultLDAText(j, auto)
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
		m.Tolerance = ldaTolerance
	}
}

// defaultLDAText selects term counts and a pruned vocabulary, and lists the keys that it sets in auto.
func (d *decoder) defaultLDAText(j *Job, auto *AutoTopics) {
	t := j.Data.Text
	useDefault := func(key string) bool {
		if d.given(join("data.text", key)) {
			return false
		}
		auto.Text = append(auto.Text, key)
		return true
	}
	if useDefault("weight") {
		t.Weight = "count"
	}
	if j.Data.Hash != nil || j.Data.Train.Format != "text" && len(t.Field) == 0 { // the vocabulary is not built from text
		return
	}
	if t.Analyzer == "word" && useDefault("stop") {
		t.Stop = "english"
	}
	if t.Analyzer == "word" && useDefault("words_only") {
		t.WordsOnly = true
	}
	if !d.given("data.text.min_df") && !d.given("data.text.max_df") && useDefault("min_df") && useDefault("max_df") {
		t.MinDF, t.MaxDF, t.LimitsFrom = 2, 0.5, 100
	}
	if useDefault("max_terms") {
		t.MaxTerms = 100_000
	}
}
