package agent

import (
	"reflect"
	"testing"

	core "parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact/warmstart"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/plan/choice"
	"parley/method"
	"parley/method/pilot"
)

// allHooks has every hook that some package calls.
type allHooks interface {
	warmstart.Offerer
	choice.Shaper
	preparer
	pilot.Reducer
	tuner
	workerModeler
	core.Checker
	core.EpochChooser
	core.EndEstimator
	choice.Defaulter
	choice.RangeLimiter
	choice.CostEstimator
	choice.Searcher
	initializer
	priorReader
	selfStarter
	learnerMaker
	converter
	columnEmbedder
	report.Describer
	assembler
	finisher
	measurer
	report.Reporter
	selfcheck.Warner
	selfcheck.Adviser
}

// Hooks are optional, so one with a wrong name or signature would compile and never be called.
func TestEveryHookHasACaller(t *testing.T) {
	models := append(kind.Names(kind.All), "{kind: linear, gam: true}", "{kind: linear, inference: true}")
	for _, model := range models {
		data := "a.csv"
		if kind.Of(model).IDsOnly {
			data = "{train: a.csv, user: u, item: i}"
		}
		if kind.Of(model).RunsCode {
			model = "{kind: " + model + ", torch: model.py:Net}"
		}
		j, err := job.Parse("job.yaml", []byte("{data: "+data+", model: "+model+", output: out}"), nil)
		if err != nil {
			t.Fatal(err)
		}
		hooks := reflect.ValueOf(method.HooksOf(j))
		for i := 0; hooks.IsValid() && i < hooks.NumMethod(); i++ {
			name := hooks.Type().Method(i).Name
			if want, _ := reflect.TypeFor[allHooks]().MethodByName(name); hooks.Method(i).Type() != want.Type {
				t.Errorf("%s: %v.%s is a %v, want %v", model, hooks.Type(), name, hooks.Method(i).Type(), want.Type)
			}
		}
	}
}
