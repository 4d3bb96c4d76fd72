package coordinator

import (
	"slices"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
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
		if o.Save != nil && o.Save.Compare {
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
	respond := func(r SaveModelResponse) {
		f.rules[f.model.saver.Node].inbox = nil
		f.Step(f.now, f.model.saver.Node, r)
		f.route()
	}
	respond(SaveModelResponse{SHA256: "of an earlier order"})
	respond(SaveModelResponse{Err: param.Errorf(param.Retryable, "the store is away")})
	f.run(Saving)
	respond(SaveModelResponse{Err: param.Errorf(param.Corrupt, "a file has changed")})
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

// TestOverlapByTime: the times decide whether the current version has seen the holdout, whatever the trainer has found.
func TestOverlapByTime(t *testing.T) {
	for _, c := range []struct {
		column, trainedUntil string
		found, want          bool
	}{
		{"at", "4", true, false},
		{"at", "5", false, true},
		{"at", "6", true, true},
		{"other", "4", true, true},
		{"at", "2026-03-04T00:00:00Z", true, true},
	} {
		current := &job.CurrentVersion{TimeColumn: c.column, TrainedUntil: c.trainedUntil}
		f := publishing(t, "a")
		f.done()
		f.job.Publishing.Current = current
		f.data.train.Folds = &plan.Folds{SplitSummary: plan.SplitSummary{By: "time", Column: "at", HoldoutFrom: "5"}}
		comparison := new(artifact.Comparison)
		if c.found {
			comparison.Warnings = append(comparison.Warnings, artifact.WarnOfTrainingRows("version 1"))
		}
		f.flow.(*trainingWorkflow).decideOverlapByTime(comparison)
		if comparison.IsOnTrainingRows() != c.want || len(comparison.Warnings) > 1 {
			t.Errorf("%+v: the warnings are %v", c, comparison.Warnings)
		}
	}
}
