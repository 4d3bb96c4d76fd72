package job

import (
	"maps"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
)

// Target says what an output of a custom model predicts. The output then has the metrics of that kind.
type Target struct {
	Label string `json:"label" jsonschema:"required,minLength=1" jsonschema_description:"Column with the label, which the model must read."`
	Kind  string `json:"kind" jsonschema:"required,enum=logistic,enum=softmax,enum=linear,enum=poisson" jsonschema_description:"What the output is: a logit (logistic), a logit for each class (softmax), the label's mean (linear), or its logarithm (poisson)."`
}

// Loss returns the loss whose metrics the target has.
func (t Target) Loss() objective.Loss { return kind.Of(t.Kind).Loss("") }

// TargetOutputs returns the outputs of model.targets, sorted.
func (o *CustomOptions) TargetOutputs() []string { return slices.Sorted(maps.Keys(o.Targets)) }

// ForTarget returns a job of the built-in kind that is measured as an output of a job's model is.
func ForTarget(j *Job, output string) *Job {
	other := *j
	other.Model = Model{Kind: j.Model.Targets[output].Kind}
	return &other
}

// ComparesWithoutLoss reports whether run.publish compares a model with another one only by metrics that Parley
// computes from their outputs, and which thus hold for any code: those of a common target, or of retrieval. p may be nil.
func (p *Publish) ComparesWithoutLoss(own, other *Model) bool {
	compared := p.differences()
	if compared == nil || slices.Contains(compared, "loss") {
		return false
	}
	for _, t := range other.Targets {
		if slices.Contains(slices.Collect(maps.Values(own.Targets)), t) {
			return true
		}
	}
	return p.ComparesRetrieval(own) && other.Retrieval != nil
}

// targetMetrics returns the names of the metrics that of gives for each target.
func (o *CustomOptions) targetMetrics(of func(output string) []string) (names []string) {
	for _, output := range o.TargetOutputs() {
		for _, name := range of(output) {
			names = append(names, metric.TargetNames(output, name, len(o.Targets))...)
		}
	}
	return names
}

// Retrieval names the two methods of a PyTorch module whose vectors rank items by their inner product.
type Retrieval struct {
	Query string `json:"query" jsonschema:"required,minLength=1" jsonschema_description:"Method that returns the vector of a query, such as a user. Its arguments name columns."`
	Item  string `json:"item" jsonschema:"required,minLength=1" jsonschema_description:"Method that returns the vector of an item. Its arguments name columns."`
}

// Methods returns the names of both methods, or nil if r is nil.
func (r *Retrieval) Methods() []string {
	if r == nil {
		return nil
	}
	return []string{r.Query, r.Item}
}

// Metrics returns the metrics that retrieval gives a model, or nil if r is nil. They need the items of the training
// rows, or a corpus.
func (r *Retrieval) Metrics() []string {
	if r == nil {
		return nil
	}
	return []string{"recall_at_10", "ndcg_at_10"}
}

// ComparesRetrieval reports whether run.publish requires something of the difference in a metric of model.retrieval.
// p may be nil.
func (p *Publish) ComparesRetrieval(m *Model) bool {
	isOfRetrieval := func(name string) bool { return slices.Contains(m.Retrieval.Metrics(), name) }
	return slices.ContainsFunc(p.differences(), isOfRetrieval)
}

func (o *CustomOptions) checkRetrieval(c *checker) {
	if o.Retrieval == nil {
		return
	}
	if o.Torch == "" && len(o.Command) > 0 {
		c.fault("model.retrieval", "is only for model.torch, since it names methods of a module; remove it")
		return
	}
	check := func(key, name string) {
		if !c.isBad(key) && !pythonName.MatchString(name) {
			c.fault(key, "must be the name of a method of the module, such as item_vector, not %q", shorten(name))
		}
	}
	check("model.retrieval.query", o.Retrieval.Query)
	check("model.retrieval.item", o.Retrieval.Item)
}
