package job

import "slices"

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
