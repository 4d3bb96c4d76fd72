package job

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/job/kind"
)

// faultsOf returns the error of the minimal job with a model kind and overrides, or "".
func faultsOf(modelKind string, overrides ...string) string {
	if _, err := Parse("j.yaml", []byte(minimal), append(withKind(modelKind), overrides...)); err != nil {
		return err.Error()
	}
	return ""
}

func TestKeysOfOtherTools(t *testing.T) {
	for _, c := range []struct{ kind, name, want string }{
		{"logistic", "lr", "did you mean optimizer.rate?"},
		{"logistic", "learning_rate", "did you mean optimizer.rate?"},
		{"logistic", "learning-rate", "did you mean optimizer.rate?"},
		{"logistic", "eta", "did you mean optimizer.rate?"},
		{"logistic", "C", "did you mean model.l2? (C is an inverse strength: l2 = 1/(C·n) for n training rows)"},
		{"linear", "alpha", "did you mean model.l2? (l2 = alpha of SGDClassifier"},
		{"linear", "reg_lambda", "did you mean model.l2? (l2 is relative to the mean loss"},
		{"linear", "regParam", "did you mean model.l2? (l2 = regParam·(1 - elasticNetParam)"},
		{"lsi", "n_components", "did you mean model.topics?"},
		{"fm", "n_components", "did you mean model.rank?"},
		{"hinge", "n_components", "did you mean model.topics? (it does not apply to model.kind hinge)"},
		{"lsi", "lr", "did you mean optimizer.rate? (it does not apply to model.kind lsi)"},
		{"softmax", "maxIter", "did you mean run.epochs?"},
		{"lsi", "max_iter", "did you mean model.passes?"},
		{"poisson", "tol", "did you mean run.tolerance?"},
		{"lsi", "tol", "did you mean model.tolerance?"},
		{"mlp", "hidden_layer_sizes", "did you mean model.hidden?"},
		{"wide_deep", "hidden_layer_sizes", "did you mean model.layers?"},
		{"mlp", "objective", "did you mean model.loss?"},
		{"linear", "objective", "did you mean model.kind?"},
		{"mlp", "batch_size", "did you mean run.batch? (it counts the rows of one worker"},
		{"logistic", "scale_pos_weight", "did you mean model.class_weight? (it is balanced, or"},
		{"logistic", "random_state", "did you mean run.seed?"},
		{"logistic", "solver", "did you mean optimizer.kind?"},
		{"logistic", "target", "did you mean data.label?"},
		{"logistic", "num_leaves", "did you mean model.leaves? (it does not apply to model.kind logistic)"},
		{"gbdt", "num_boost_round", "did you mean model.trees?"},
		{"gbdt", "learning_rate", "did you mean optimizer.rate?"},
		{"gbdt", "reg_alpha", "trees are regularized by model.leaves"},
	} {
		for _, section := range []string{"", "data.", "data.train.", "model.", "optimizer.", "run."} {
			override := section + c.name + "=1"
			if got := faultsOf(c.kind, override); !strings.Contains(got, "override "+override+": unknown key; "+c.want) {
				t.Errorf("%s with %s: got %q, want %q", c.kind, override, got, c.want)
			}
		}
	}
}

func TestKeysOfOtherToolsInAFile(t *testing.T) {
	checkFaults(t, []faultCase{
		{name: "in a section", text: with("optimizer:\n  lr: 0.1\n"), want: "j.yaml:8: optimizer.lr: unknown key; did you mean optimizer.rate?"},
		{name: "dotted", text: with("optimizer.lr: 0.1\n"), want: "j.yaml:7: optimizer.lr: unknown key; did you mean optimizer.rate?"},
		{name: "before a short model", text: "tol: 1\ndata: a.svm\nmodel: lsi\noutput: a\n", want: "j.yaml:1: tol: unknown key; did you mean model.tolerance?"},
		{name: "in an unknown section", text: with("extras:\n  eta: 0.1\n  xyzzy: 1\n"),
			want: "j.yaml:7: extras: unknown key; the keys here are name, data, model, optimizer, run, output\nj.yaml:8: extras.eta: unknown key; did you mean optimizer.rate?"},
	})
}

// Every row names a key that exists, and every name in it gets that row for some model kind.
func TestForeignKeysAreReachable(t *testing.T) {
	for _, row := range slices.Concat(foreignKeys, foreignTreeKeys) {
		if row.key != "" && typeAt(row.key) == nil {
			t.Errorf("%s: there is no key %s", row.names, row.key)
		}
		for _, name := range strings.Fields(row.names) {
			if !slices.ContainsFunc(kind.Names(kind.All), func(k string) bool {
				hint := suggestKey(kind.Of(k), "", name)
				return strings.Contains(hint, row.key) && strings.Contains(hint, row.note)
			}) {
				t.Errorf("%s never suggests %s", name, row.key)
			}
		}
	}
}

func TestListedKeysApplyToTheKind(t *testing.T) {
	for _, c := range []struct{ kind, override, want string }{
		{"linear", "model.xyzzy=1", "the keys here are kind, inference, gam, interactions, l2, l1, penalize_bias, init, start_from"},
		{"fm", "model.xyzzy=1", "the keys here are kind, rank, loss, power, quantile, init_scale, class_weight, threshold, l2, penalize_bias, init, start_from"},
		{"lsi", "model.xyzzy=1", "the keys here are kind, topics, tolerance, block, center, standardize, passes, init, start_from"},
		{"lsi", "xyzzy=1", "the keys here are name, data, model, run, output"},
		{"lsi", "optimizer.xyzzy=1", "the keys here are none for model.kind lsi"},
		{"logistic", "tolerence=1", "did you mean run.tolerance?"},
		{"lsi", "tolerence=1", "did you mean model.tolerance?"},
	} {
		if got := faultsOf(c.kind, c.override); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s with %s: got %q, want %q", c.kind, c.override, got, c.want)
		}
	}
}

// The checker and applies agree on which keys a model kind takes.
func TestAppliesAgreesWithTheChecker(t *testing.T) {
	samples := map[string][]string{
		"model.l1": {"model.l1=0.1", "optimizer.kind=lbfgs"}, "model.l2": {"model.l2=0.1"}, "model.penalize_bias": {"model.penalize_bias=true"},
		"model.init": {"model.init=a"}, "model.rank": {"model.rank=2"}, "model.hidden": {"model.hidden=[2]"}, "model.topics": {"model.topics=2"},
		"optimizer.rate": {"optimizer.rate=0.1"}, "run.epochs": {"run.epochs=3"}, "run.batch": {"run.batch=3"}, "run.seed": {"run.seed=3"},
		"run.tolerance": {"run.tolerance=0.1"}, "run.stop": {"run.stop={}", "data.holdout=0.1"},
		"data.exposure": {"data.exposure=e", "data.train.format=csv"},
	}
	for path, overrides := range samples {
		if !slices.Contains(keyPaths("", reflect.TypeFor[Job]()), path) {
			t.Fatalf("there is no key %s", path)
		}
		for _, name := range kind.Names(kind.All) {
			overrides := overrides
			if kind.Of(name).Method != "" && path == "model.l1" { // it has no optimizer
				overrides = overrides[:1]
			}
			if got := faultsOf(name, overrides...); applies(kind.Of(name), path) != (got == "") {
				t.Errorf("%s for %s: applies is %t, and the checker says %q", path, name, applies(kind.Of(name), path), got)
			}
		}
	}
}
