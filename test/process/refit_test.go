package process

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
)

const refitSentence = "The holdout metrics are those of a first fit. The model was then trained again on all rows"

// shopTable is a place with the table t.csv, and a function that trains a job on it into the output of the same name.
func shopTable(t *testing.T) (p *place, train func(name, data, model string, overrides ...string) *artifact.Report) {
	p = newPlace(t)
	p.write("t.csv", heldOutTable("shop,region,x,gap,flag,day,text,yes,class,amount,stars", 0, 0, tableRow))
	return p, func(name, data, model string, overrides ...string) *artifact.Report {
		t.Helper()
		p.write(name+".yaml", fmt.Sprintf("{data: {train: t.csv, holdout: 0.25, %s}, model: {kind: %s}, output: %s}", data, model, name))
		p.ok(append([]string{"train", name + ".yaml"}, overrides...)...)
		return p.report(name)
	}
}

// sameHoldout fails unless two reports say the same about their held-out rows.
func sameHoldout(t *testing.T, got, want *artifact.Report) {
	t.Helper()
	of := func(r *artifact.Report) []any {
		return []any{r.Metrics.Holdout, r.Evaluation.Holdout, r.Split, r.Threshold}
	}
	if diff := cmp.Diff(of(want), of(got)); diff != "" || len(want.Metrics.Holdout) == 0 {
		t.Errorf("the holdout, -without refit +with it:\n%s", diff)
	}
}

// TestRefit: the metrics are those of the job without data.refit, and the model is that of the job without a holdout.
// For als, that job has the settings of the first fit.
func TestRefit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ data, model string }{
		{"label: yes", "logistic, threshold: f1"},
		{"label: class, split: {group: shop}", "softmax"},
		{"label: amount, split: {time: day}, fold: 1", "linear, gam: true"},
		{"label: yes", "gbdt, trees: 5"},
		{"text: {field: text}", "lda, topics: 3"},
		{"user: shop, item: stars", "als, rank: 2"},
	} {
		t.Run(c.model, func(t *testing.T) {
			p, train := shopTable(t)
			refit := train("refit", c.data, c.model, "data.refit=true")
			first := train("first", c.data, c.model, "data.refit=false")
			overrides := []string{"data.refit=true", "data.holdout=null", "data.fold=null"}
			if kept := refit.Refit.Settings; kept != nil {
				overrides = append(overrides, strings.Fields(kept.String())...)
			}
			all := train("all", c.data, c.model, overrides...)
			sameHoldout(t, refit, first)
			if refit.ModelSHA256 != all.ModelSHA256 || refit.Rows != 600 || refit.Refit.Rows != first.Rows || all.Refit != nil {
				t.Errorf("model %s of %d rows with %+v, and without a holdout %s with %+v", refit.ModelSHA256, refit.Rows, refit.Refit, all.ModelSHA256, all.Refit)
			}
			if shown := p.ok("model", "show", "refit"); !strings.Contains(shown, refitSentence) {
				t.Errorf("model show says:\n%s", shown)
			}
		})
	}
}

// TestRefitKeepsWhatValidationChose: the epochs are the same, and the trees grow with the rows.
func TestRefitKeepsWhatValidationChose(t *testing.T) {
	t.Parallel()
	const data = "label: yes, features: [{category: shop}, {numeric: amount}]"
	_, train := shopTable(t)
	stop := []string{"run.stop.patience=2", "run.epochs=50", "run.batch=16", "optimizer.kind=adagrad", "optimizer.rate=0.3"}
	first, refit := train("first", data, "logistic", stop...), train("refit", data, "logistic", append(stop, "data.refit=true")...)
	sameHoldout(t, refit, first)
	if refit.Epochs != first.Epochs || first.Epochs == 50 || refit.Rows != 600 {
		t.Errorf("%d epochs on %d rows, after %d in the first fit", refit.Epochs, refit.Rows, first.Epochs)
	}
	for label, overrides := range map[string][]string{
		"class": {"optimizer.rate=0.5", "data.split=random"}, // the rows are dated, and two numbers are chosen anew
		"yes":   {"run.stop.patience=5", "model.threshold=f1"},
	} {
		first := train("first-"+label, "label: "+label, "gbdt", overrides...)
		refit := train("refit-"+label, "label: "+label, "gbdt", append(overrides, "data.refit=true")...)
		sameHoldout(t, refit, first)
		if want := *first.Trees * 600 / int(first.Rows); want == 0 || *refit.Trees != want || refit.Epochs != want {
			t.Errorf("%v: %d trees in %d epochs, want %d", overrides, *refit.Trees, refit.Epochs, want)
		}
		if diff := cmp.Diff(first.Warnings, refit.Warnings); diff != "" {
			t.Errorf("%v: the warnings, -without refit +with it:\n%s", overrides, diff)
		}
	}
}

// TestRefitWarnsOnce: what only the holdout shows is still reported, and nothing is reported for both fits.
func TestRefitWarnsOnce(t *testing.T) {
	t.Parallel()
	p, r, rows := newPlace(t), rand.New(rand.NewPCG(1, 2)), []string{"a,b,y", "1,2"}
	for range 400 {
		rows = append(rows, fmt.Sprintf("%.3f,%.3f,%d", r.Float64(), r.Float64(), r.IntN(2)))
	}
	p.write("t.csv", strings.Join(rows, "\n"))
	p.write("job.yaml", "{data: {train: t.csv, holdout: 0.5, refit: true, quality: {max_bad_rows: 1}}, output: out, "+
		"model: {kind: gbdt, trees: 60, min_rows: 1, threshold: f1}}")
	printed := p.ok("train", "job.yaml")
	for _, want := range []string{"the holdout logloss is", refitSentence} {
		if strings.Count(printed, want) != 1 {
			t.Errorf("%q is not there once:\n%s", want, printed)
		}
	}
	if bad := p.read("out/" + artifact.QuarantineFile); strings.Count(bad, "\n") != 1 {
		t.Errorf("the quarantined rows are:\n%s", bad)
	}
}

// TestRefitSurvives: on a cluster, each fit loses nodes or its coordinator, and is interrupted and resumed.
func TestRefitSurvives(t *testing.T) {
	longTest(t)
	settings := []string{"data.test=null", "data.holdout=0.1", "data.refit=true", "run.epochs=3", "run.batch=256"}
	want := trainReport(t, settings...)
	f := startFaulty(t, settings...)
	interrupt := func() {
		t.Helper()
		if err := f.run.cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		if o := waitFor(t, f.run.background, patience); o.code != exitInterrupted {
			t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
		}
	}
	f.middle()
	f.trainers[0].kill(t)
	interrupt()
	f.run.background = startParley(t, "resume", f.run.output, "--cluster", f.address(), "--json")
	f.run.awaitMessage(t, "trained again on all rows")
	f.poll(t, "the second fit trains", reached(2))
	f.coordinator.kill(t)
	f.nodes[0] = startAgentCommand(t, parley(t, "agent", "--bind", f.coordinator.Bind, "--roles", "coordinator", "--data-dir", f.data))
	f.run.awaitMessage(t, "has taken the job over")
	f.servers[0].kill(t)
	f.run.awaitMessage(t, "the ranges are restored")
	f.poll(t, "the second fit goes on", reached(3))
	interrupt()

	// Without job.json, the job is read from the checkpoint.
	if err := syscall.Unlink(filepath.Join(f.run.output, artifact.JobFile)); err != nil {
		t.Fatal(err)
	}
	before := len(f.run.events(t))
	f.run.background = startParley(t, "resume", f.run.output, "--json")
	got := f.run.report(t)
	sameHoldout(t, &got, &want)
	if got.ModelSHA256 != want.ModelSHA256 {
		t.Errorf("model %s, undisturbed %s", got.ModelSHA256, want.ModelSHA256)
	}
	for _, e := range f.run.events(t)[before:] {
		if e.Kind == artifact.EventEpoch && int64(e.Metrics["rows"]) != got.Rows {
			t.Errorf("the first fit was repeated: %s", e.Message)
		}
	}
}
