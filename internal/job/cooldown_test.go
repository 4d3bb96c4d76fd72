package job

import (
	"strings"
	"testing"
)

func TestDefaultSchedule(t *testing.T) {
	for keys, want := range map[string]string{
		"":                                      "cooldown",
		"model.kind=fm optimizer.kind=adam":     "cooldown",
		"model.kind=fm":                         "",
		"model.kind=linear optimizer.kind=adam": "",
		"optimizer.kind=adam":                   "",
		"optimizer.kind=sgd":                    "",
		"optimizer.rate=0.01":                   "",
		"optimizer.schedule=constant":           "constant",
		"run.until=now":                         "",
	} {
		j, err := Parse("a.yaml", []byte("{data: a.svm, model: wide_deep, optimizer: adagrad, output: out}"), strings.Fields(keys))
		if err != nil {
			t.Fatalf("%q: %v", keys, err)
		}
		if j.Optimizer.Schedule != want {
			t.Errorf("%q: the schedule is %q, want %q", keys, j.Optimizer.Schedule, want)
		}
	}
}
