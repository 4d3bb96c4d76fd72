package survey

import (
	"slices"
	"strings"
)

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
	setsTrees := func(setting string) bool { return strings.HasPrefix(setting, "model.trees=") }
	if d.variant != nil && slices.ContainsFunc(d.variant.Settings, setsTrees) {
		d.line("# Gradient-boosted trees. Validation has chosen their number: if you change the job or the data, set it to auto.")
	} else {
		d.line("# Gradient-boosted trees. Validation chooses their number.")
	}
	d.line("model: {kind: gbdt, loss: %s}   # %s", loss, d.goal.why)
}

// lossKey is the key that says whether the model predicts classes or numbers.
func (d *jobDraft) lossKey() string {
	if d.trees || d.ratings != nil {
		return "model.loss"
	}
	return "model.kind"
}
