package process

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"syscall"
	"testing"
)

// tuned is what parley tune --json prints.
type tuned struct {
	Metric string
	Folds  int
	Trials []struct {
		Settings map[string]string
		Value    *float64
		Error    string
	}
	Best struct {
		Settings map[string]string
		Value    float64
	}
	Job string
}

func (p *place) tune(args ...string) (t tuned) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.ok(append([]string{"tune", "job.yaml", "--json"}, args...)...)), &t); err != nil {
		p.t.Fatal(err)
	}
	return t
}

// TestTune: the value of each trial is the mean over the folds of what parley train measures, and
// the job that is written has the settings of the best trial.
func TestTune(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("job.yaml", "# mine\n"+smallJob)
	got := p.tune("optimizer.kind=newton,adagrad", "optimizer.rate=0.01,0.5", "run.epochs=3", "--folds", "2")
	if got.Metric != "logloss" || got.Folds != 2 || got.Job != "job.best.yaml" || len(got.Trials) != 4 { // newton has no rate, so it is tried once
		t.Fatalf("got %+v", got)
	}
	best := math.Inf(1)
	for _, trial := range got.Trials {
		if trial.Value == nil || trial.Error != "" {
			t.Fatalf("%v has failed: %s", trial.Settings, trial.Error)
		}
		best = min(best, *trial.Value)
		mean := 0.0
		for _, fold := range []string{"0", "1"} {
			args := []string{"train", "job.yaml", "run.epochs=3", "data.holdout=0.5", "data.fold=" + fold, "output=fold", "--force"}
			for key, value := range trial.Settings {
				args = append(args, key+"="+value)
			}
			if trial.Settings["optimizer.kind"] == "newton" {
				args = append(args, "run.batch=null") // which does nothing for it
			}
			p.ok(args...)
			mean += p.report("fold").Metrics.Holdout["logloss"] / 2
		}
		if math.Abs(mean-*trial.Value) > 1e-12 {
			t.Errorf("%v: %g, but parley train measures %g", trial.Settings, *trial.Value, mean)
		}
		if trial.Settings["optimizer.kind"] == "newton" && trial.Settings["optimizer.rate"] != "" {
			t.Errorf("newton has no rate, but the trial has %v", trial.Settings)
		}
	}
	if got.Best.Value != best {
		t.Errorf("the best trial has %g, and another one %g", got.Best.Value, best)
	}
	text := p.read("job.best.yaml")
	if !strings.HasPrefix(text, "# mine\n") || !strings.Contains(text, "epochs: 3") || !strings.Contains(text, "kind: "+got.Best.Settings["optimizer.kind"]) {
		t.Errorf("the best job is\n%s", text)
	}
	p.ok("train", "job.best.yaml", "output=best")
}

func TestTuneErrors(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("there.yaml", "")
	for want, args := range map[string][]string{
		"nothing to tune: give a job key with a range or a list of values, such as model.l2=1e-8..1e-2":  {"run.epochs=1"},
		"override model.l2=-1: must be at least 0, not -1":                                               {"model.l2=0,-1"},
		"run.epochs=1.5..3: run.epochs is an integer: write a range such as 1..10":                       {"run.epochs=1.5..3"},
		"--metric rmse: model.kind logistic supports logloss, accuracy, auc, precision, recall, f1, ece": {"model.l2=0,1", "--metric", "rmse"},
		"there.yaml already exists: overwrite it with --force, or name another file with --out":          {"model.l2=0,1", "--out", "there.yaml"},
		"--out x/best.yaml: paths in a job are relative to its directory: name a file in .":              {"model.l2=0,1", "--out", "x/best.yaml"},
		"model.l2 is given twice: list all of its values in one argument":                                {"model.l2=0,1", "model.l2=2,3"},
		"data.train: none.svm: no such file or directory: correct the path":                              {"model.l2=0,1", "data=none.svm"},
		"--trials must be between 1 and 10000":                                                           {"model.l2=0,1", "--trials", "0"},
		"model.kind lsi has no validation metric to compare trials by":                                   {"model.topics=1,2", "model.kind=lsi", "run={}"},
	} {
		p.refused(exitUsage, want, append([]string{"tune", "job.yaml"}, args...)...)
	}
	if p.exists("job.best.yaml") {
		t.Error("a search that was refused has written a job")
	}
}

// TestTuneInterrupted: the best job so far is written.
func TestTuneInterrupted(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	b := p.start("tune", "job.yaml", "model.l2=1e-8..1", "--trials", "10000")
	says(t, b, "\n    2 ")
	b.send(t, syscall.SIGINT)
	if o := p.end(b); o.code != exitInterrupted || !strings.Contains(o.stderr, "the best job so far is in job.best.yaml") {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
	p.ok("train", "job.best.yaml")
}

// TestTuneAfterTraining tunes the additive model of a draft, by its output directory and by its data.
func TestTuneAfterTraining(t *testing.T) {
	t.Parallel()
	p, rows := newPlace(t), "x,y\n"
	for i := range 60 {
		rows += fmt.Sprintf("%d.5,%d.25\n", i, i*i%17+i)
	}
	p.write("rows.csv", rows)
	p.ok("train", "rows.csv", "--label", "y", "--model", "gam")
	baseline := p.read("runs/rows/model/model.json")
	for _, c := range []struct{ args, output string }{
		{"runs/rows", "runs/rows-tuned"},
		{"rows.csv --label y --model gam", "runs/rows-tuned-2"},
	} {
		got := p.says(t, exitDone, "", "tune --trials 1 --folds 1 "+c.args).stdout
		_, next, _ := strings.Cut(got, "next: parley ")
		p.says(t, exitDone, "", next)
		if strings.Contains(got, "failed") || !p.exists(c.output+"/model") || p.read("runs/rows/model/model.json") != baseline {
			t.Errorf("%s: a trial has failed, or the model is not in %s:\n%s", c.args, c.output, got)
		}
	}
}

func TestTuneSaysThatNoTrialWon(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("job.yaml", "data: {train: rows.csv, label: y}\nmodel: {kind: linear, l2: 1}\noutput: out\n")
	p.write("rows.csv", "x,y\n"+strings.Repeat("1.5,2\n2.5,4\n3.5,6.5\n", 30))
	for args, want := range map[string]bool{"model.l2=100,1000": true, "model.l2=0.001,0.01": false} {
		got := p.says(t, exitDone, "", "tune job.yaml --force --folds 1 "+args).stdout
		if strings.Contains(got, "No trial beat trial 0") != want {
			t.Errorf("%s:\n%s", args, got)
		}
	}
}
