package job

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
