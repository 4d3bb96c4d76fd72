package survey

import "slices"

// SuitsTrees reports whether boosted trees are likely to predict the label better than an additive model: on a large
// table without text or very many classes.
func (s *Survey) SuitsTrees() bool {
	const leastRows, mostColumns = 100_000, 1000
	if s.Sparse != nil || s.Label == nil || s.Rows < leastRows || len(s.Columns) > mostColumns {
		return false
	}
	if label := s.Label.Values; !label.isNumeric() && label.Distinct > 2*fewClasses {
		return false
	}
	return !slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Type == Text })
}

// treeModel writes the model section of boosted trees.
func (d *jobDraft) treeModel() {
	loss := d.goal.kind
	switch m := &d.given.Model; {
	case m.Quantile > 0:
		loss = "quantile"
	case m.Power > 0:
		loss = "tweedie"
	case loss == "linear":
		loss = "mse"
	}
	d.line("# Gradient-boosted trees. Validation chooses their number.")
	d.line("model: {kind: gbdt, loss: %s}   # %s", loss, d.goal.why)
}

// lossKey is the key that says whether the model predicts classes or numbers.
func (d *jobDraft) lossKey() string {
	if d.trees || d.ratings != nil {
		return "model.loss"
	}
	return "model.kind"
}
