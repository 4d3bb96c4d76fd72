package job

import (
	"strings"
	"testing"
)

// TestClassesFaults: what is for models of classes, and for several of them.
func TestClassesFaults(t *testing.T) {
	softmax := strings.Replace(minimal, "kind: logistic", "kind: softmax", 1)
	fm := strings.Replace(minimal, "kind: logistic", "kind: fm\n  loss: squared", 1)
	for _, c := range []struct{ text, override, want string }{
		{minimal, "model.multi_class=ovr", "does nothing for model.kind logistic, only for softmax"},
		{softmax, "model.multi_class=ova", `unknown value "ova"; did you mean ovr?`},
		{softmax, "model.class_weight=balance", `unknown value "balance"; did you mean balanced?`},
		{fm, "model.class_weight=balanced", "does nothing for model.loss squared, which has no classes"},
		{strings.Replace(minimal, "kind: logistic", "kind: linear", 1), "model.class_weight=balanced", "does nothing for model.kind linear, only for"},
	} {
		if _, err := Parse("j.yaml", []byte(c.text), []string{c.override}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.override, err, c.want)
		}
	}
	j, err := Parse("j.yaml", []byte(softmax), []string{"model.multi_class=ovr", "model.class_weight=balanced", "data.train.path=a.csv"})
	if err != nil || !j.Model.OneAgainstRest() || j.Data.Quality == nil {
		t.Errorf("%+v, %v", j, err)
	}
}
