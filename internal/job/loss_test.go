package job

import (
	"strings"
	"testing"
)

const formulaJob = `{output: o, data: {train: a.csv, label: y}, model: {kind: linear, loss: {expression: "abs(prediction - label)"}}}`

func TestFormulaFaults(t *testing.T) {
	const set = "model.loss.expression="
	for overrides, want := range map[string]string{
		set + "(margin - label":                           "syntax error at position 16",
		set + "margin label":                              "syntax error at position 8",
		set + "(margin - label)^2":                        "position 17",
		set + "(margin - label)**2":                       "pow(x, 2)",
		set + "margin*label // 2":                         "position 14",
		set + "margin - np.log(label)":                    "position 10",
		set + "margin - y":                                `unknown name "y" at position 10`,
		set + "tanh(margin)":                              `unknown function "tanh"`,
		set + "max(margin, label, 0)":                     "takes 2 arguments, not 3",
		set + "1e999*margin":                              "not a finite decimal number",
		set + "label + 0*margin":                          "does not depend on the prediction",
		set + "margin*margin":                             "does not depend on the label",
		set + strings.Repeat("margin+", 143) + "label":    "the limit is 1000",
		set + "abs(margin - label)/label;data.offset=o":   "only on prediction - label",
		set + "abs(max(margin, 0) - label);data.offset=o": "only on prediction - label",
		set + "abs(2*margin - label);data.offset=o":       "only on prediction - label",
		"model.loss={link: log}":                          "model.loss.expression: is required",
		"model.loss.lnk=log":                              "unknown key",
		"model.loss.link=probit":                          "use identity, log or logit",
		"model.loss.link=log;model.kind=logistic":         "must be logit",
		"model.loss.link=logit;data.negative_rate=0.5":    "use data.weight",
		"model.kind=hinge":                                "not for model.kind hinge",
		"model.gam=true":                                  "cannot be used together with model.gam",
		"model.inference=true":                            "needs a likelihood",
		"model.kind=fm;optimizer.kind=gibbs":              "not for optimizer.kind gibbs",
	} {
		if _, err := Parse("job.yaml", []byte(formulaJob), strings.Split(overrides, ";")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", overrides, err, want)
		}
	}
}

func TestFormulaKindsAndLinks(t *testing.T) {
	for overrides, want := range map[string]string{
		"model.loss.link=logit": "logistic logit",
		"model.kind=poisson":    "poisson log",
		"model.loss.expression=max(3*label - 3*margin, margin - label);data.offset=o":              "linear identity",
		"model.kind=gbdt;model.loss=mse;model.loss.expression=abs(margin/label - 1);data.offset=o": "gbdt identity",
	} {
		j, err := Parse("job.yaml", []byte(formulaJob), strings.Split(overrides+";data.holdout=0.2;run.stop.patience=3", ";"))
		if err == nil {
			j, err = Decode(j.Canonical())
		}
		if err != nil || j.Model.Kind+" "+j.Model.Loss.Formula().Link != want || j.Run.Stop.Metric != "loss" {
			t.Errorf("%s: got %+v, %v", overrides, j, err)
		}
	}
}
