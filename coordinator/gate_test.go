package coordinator

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// comparison is what a trainer measures: the model has an r2 of 0.8, and is no worse than the current version.
func (f *fixture) comparison() *artifact.Comparison {
	c := &artifact.Comparison{Set: plan.SetHoldout, Measures: artifact.MetricValues{"r2": 0.8}}
	if current := f.job.Current(); current != nil {
		c.Against, c.AgainstSHA256 = current.Version, current.ModelSHA256
		c.Measures["difference.r2"] = 0
	}
	return c
}

// publishing starts a job with run.publish, whose output has a current version with a hash unless that is empty.
func publishing(t *testing.T, current string, overrides ...string) *fixture {
	t.Helper()
	j := parse(t, append([]string{"data.holdout=0.25", "run.publish.require=r2>0.5, difference.r2>=0"}, overrides...)...)
	j.Publishing = &job.Publishing{Identity: "identity"}
	if current != "" {
		j.Publishing.Current = &job.CurrentVersion{Version: 7, ModelSHA256: current}
	}
	return start(t, j, 2, 2)
}

// comparers returns the nodes that have been asked to compare the model.
func (f *fixture) comparers() (nodes []param.NodeID) {
	for _, o := range f.sent {
		if o.Message.GetSave() != nil && o.Message.GetSave().Compare {
			nodes = append(nodes, o.To)
		}
	}
	return nodes
}

func TestVerdict(t *testing.T) {
	for _, c := range []struct {
		current, require string
		published        bool
		skipped          int
	}{
		{"a", "r2>0.5, difference.r2>=0", true, 0},
		{"a", "r2>0.5, difference.r2>0", false, 0},
		{"", "r2>0.5, difference.r2>0", true, 1},
		{"", "r2>0.9, difference.r2>0", false, 1},
	} {
		f := publishing(t, c.current, "run.publish.require="+c.require)
		f.done()
		if p := f.Result().Publication; p.Published != c.published || len(p.Skipped) != c.skipped || p.Identity != "identity" {
			t.Errorf("%+v: %+v", c, p)
		}
	}
}

// TestComparisonSurvivesItsTrainer: another trainer takes over, also one that joins only after all are lost.
func TestComparisonSurvivesItsTrainer(t *testing.T) {
	f := publishing(t, "a")
	f.to(Saving)
	f.leave("t1")
	f.leave("t2")
	f.join("t3", true, false)
	f.done()
	if got := f.comparers(); !slices.Equal(got, []param.NodeID{"t1", "t2", "t3"}) || !f.Result().Publication.Published {
		t.Errorf("%v were asked, and the verdict is %+v", got, f.Result().Publication)
	}
}

// TestComparisonFails: a model that could not be measured is neither published nor rejected.
func TestComparisonFails(t *testing.T) {
	f := publishing(t, "a")
	f.to(Saving)
	respond := func(r *parleyv1.Saved) {
		f.rules[f.model.saver.Node].inbox = nil
		f.Step(f.now, f.model.saver.Node, r)
		f.route()
	}
	respond(&parleyv1.Saved{Sha256: "of an earlier order"})
	respond(&parleyv1.Saved{Fault: parleyv1.FaultOf(param.Errorf(param.Retryable, "the store is away"))})
	f.run(Saving)
	respond(&parleyv1.Saved{Fault: parleyv1.FaultOf(param.Errorf(param.Corrupt, "a file has changed"))})
	f.failedWithCheckpoint("measure the model for run.publish", "a file has changed")
}

// TestRefitKeepsTheComparison: the verdict of the first fit outlasts a takeover and an interruption, but is not used if
// another version has become the current one.
func TestRefitKeepsTheComparison(t *testing.T) {
	refit := []string{"data.refit=true", "run.epochs=null", "run.batch=null"}
	f := publishing(t, "a", refit...)
	found := f.checkpointSecondFit()
	f.restarted(func(param.NodeID) bool { return true })
	f.done()
	if p := f.Result().Publication; !p.Published || p.Comparison.Against != 7 || len(f.comparers()) != 1 {
		t.Errorf("after %d comparisons the verdict is %+v", len(f.comparers()), p)
	}
	for current, resumes := range map[string]bool{"a": true, "b": false} {
		again := publishing(t, current, refit...)
		again.Resume()
		again.found = found
		again.settle()
		if again.Phase() != Training || (again.firstFit != nil) != resumes {
			t.Errorf("with the current version %s: phase %s, first fit %+v", current, again.Phase(), again.firstFit)
		}
	}
}

func TestDriftOfUnknownColumnFailsBeforeTraining(t *testing.T) {
	f := publishing(t, "", "run.publish.require=psi.age<0.2")
	f.settle()
	f.failed("run.publish.require", "drift is not measured")
	if !f.FailedOnInput() {
		t.Error("the job has trained")
	}
}

// TestWorseThanAConstant: the model has a log loss 0.05 above that of a constant.
func TestWorseThanAConstant(t *testing.T) {
	standing := selfcheck.Standing{Metric: "logloss", Null: 0.6, Model: 0.65}
	found := []param.Warning{{Code: selfcheck.WorseThanNull}}
	for _, c := range []struct {
		name            string
		wasGood         bool
		difference, low float64
		rejected        bool
	}{
		{"a weak model on a hard day", false, 0.01, 0.005, false},
		{"the current version beats the constant", false, 0.08, 0.03, true},
		{"it is hardly better than the constant", false, 0.055, 0.03, false},
		{"it does so by chance", false, 0.08, -0.01, false},
		{"broken labels make a good version look worse still", true, -1, -1.1, true},
	} {
		current := &job.CurrentVersion{BeatsConstant: c.wasGood}
		measures := artifact.MetricValues{"difference.logloss": c.difference, "difference.logloss.low": c.low}
		comparison := &artifact.Comparison{Measures: measures}
		if got := constantFaults(current, comparison, standing, found); (got != nil) != c.rejected {
			t.Errorf("%s: %v", c.name, got)
		}
		if got := constantFaults(current, comparison, standing, nil); got != nil {
			t.Errorf("%s, without the finding: %v", c.name, got)
		}
	}
}

func TestNoBetterThanAConstant(t *testing.T) {
	current := &job.CurrentVersion{BeatsConstant: true, Gain: 0.3}
	for rows, rejected := range map[float64]bool{50: false, 500: true} {
		comparison := &artifact.Comparison{Measures: artifact.MetricValues{"rows": rows}}
		if got := constantFaults(current, comparison, selfcheck.Standing{Null: 0.6, Model: 0.6}, nil); (got != nil) != rejected {
			t.Errorf("%v rows: %v", rows, got)
		}
	}
}

// TestPromotedChangeOfUnit: a version that was published with a changed column has accepted that change, and no other.
func TestPromotedChangeOfUnit(t *testing.T) {
	promoted := &artifact.Report{Publication: &artifact.Publication{
		Comparison: &artifact.Comparison{ChangedInputs: map[string]string{"km": "meters"}},
	}}
	next := &artifact.Comparison{ChangedInputs: map[string]string{"km": "meters", "kg": "grams"}}
	if got := inputFaults(promoted.AsCurrent(2), next); len(got) != 1 || !strings.HasSuffix(got[0], "grams") {
		t.Errorf("the faults are %q", got)
	}
}
