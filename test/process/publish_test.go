package process

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
)

// dailyLake is a directory with a job that publishes to m, and with a lake to which a test adds days.
type dailyLake struct{ *place }

func newDailyLake(t *testing.T, days ...int) dailyLake {
	l := dailyLake{newPlace(t)}
	l.write("job.yaml", `data:
  train: {path: lake, last_partitions: 3}
  label: y
  features: [{numeric: x}, {category: c}]
  holdout: 0.3
  split: {time: at}
  refit: true
model: logistic
run: {publish: {require: "auc>=0.7, difference.logloss.low<=0.02", keep: 3}}
output: m
`)
	for _, day := range days {
		l.add(day, "part", 2)
	}
	return l
}

// add writes a file of 400 rows to a day. Its labels follow x with a slope.
func (l dailyLake) add(day int, file string, slope float64) {
	r := rand.New(rand.NewPCG(uint64(day), uint64(len(file))))
	text := []byte("at,x,c,y\n")
	for range 400 {
		x, label := r.NormFloat64(), 0
		if r.Float64() < 1/(1+math.Exp(-slope*x)) {
			label = 1
		}
		text = fmt.Appendf(text, "2026-03-%02d %02d:%02d:00,%.4f,%c,%d\n", day, r.IntN(24), r.IntN(60), x, 'a'+r.IntN(3), label)
	}
	l.write(fmt.Sprintf("lake/dt=2026-03-%02d/%s.csv", day, file), string(text))
}

// expect runs a command that must end with an exit code, and say something on standard error.
func (l dailyLake) expect(code int, said string, args ...string) outcome {
	l.t.Helper()
	o := l.run(args...)
	if o.code != code || !strings.Contains(o.stderr, said) {
		l.t.Fatalf("%v: exit code %d, want %d and %q:\n%s", args, o.code, code, said, o.stderr)
	}
	return o
}

func (l dailyLake) train(code int, said string, args ...string) outcome {
	l.t.Helper()
	return l.expect(code, said, append([]string{"train", "job.yaml"}, args...)...)
}

// wantVersions checks the numbers of the kept versions, and that the output's own model is the last. It returns them.
func (l dailyLake) wantVersions(numbers ...int) (all []versions.Summary) {
	l.t.Helper()
	succeed(l.t, json.Unmarshal([]byte(l.ok("model", "versions", "m", "--json")), &all))
	var got []int
	for _, v := range all {
		got = append(got, v.Version)
	}
	model, err := artifact.Verify(l.path("m"))
	succeed(l.t, err)
	if !slices.Equal(got, numbers) || all[len(all)-1].ModelSHA256 != model.SHA256() || l.report("m").ModelSHA256 != model.SHA256() {
		l.t.Fatalf("the versions are %+v and the model is %s, want the numbers %v", all, model.SHA256(), numbers)
	}
	return all
}

// unchangedBy checks that something changes no file of the output, not even its time.
func (l dailyLake) unchangedBy(do func()) {
	l.t.Helper()
	stamps := func() map[string]string {
		all := map[string]string{}
		succeed(l.t, fs.WalkDir(os.DirFS(l.path("m")), ".", func(name string, e fs.DirEntry, err error) error {
			if info, _ := e.Info(); err == nil && !e.IsDir() {
				all[name] = info.ModTime().String()
			}
			return err
		}))
		return all
	}
	before := stamps()
	do()
	if after := stamps(); !maps.Equal(before, after) {
		l.t.Errorf("the files were\n%v\nand are\n%v", before, after)
	}
}

// TestDailyVersions follows one output through good and bad days.
func TestDailyVersions(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1, 2, 3)
	l.train(exitDone, "", "run.publish=null")
	plain := l.report("m").ModelSHA256
	l.add(4, "part", 2)
	l.train(exitDone, "is kept as version 1")
	if all := l.wantVersions(1, 2); all[0].ModelSHA256 != plain || all[1].Against != 1 || len(all[1].Warnings) > 0 {
		t.Errorf("the versions are %+v", all)
	}
	l.train(exitDone, "", "run.publish=null", "output=plain")
	if l.report("plain").ModelSHA256 != l.report("m").ModelSHA256 {
		t.Error("run.publish has changed the model")
	}
	l.unchangedBy(func() {
		l.train(exitDone, "version 2 has this job and these rows")
		l.expect(exitDone, "version 2 has this job and these rows", "resume", "m")
		l.train(exitUsage, "give a backfill another output", "data.train.where=dt<'2026-03-04'", "--force")
		l.train(exitUsage, "there is no psi.z", "run.publish.require=psi.z<1", "--force")
	})

	l.add(4, "late", 2)
	l.train(exitDone, "")
	if last := l.wantVersions(1, 2, 3)[2]; last.Rows != 1600 || !l.report("m").Publication.Comparison.Recorded {
		t.Errorf("after late rows: %+v", last)
	}
	if err := os.Remove(l.path("lake/dt=2026-03-04/late.csv")); err != nil {
		t.Fatal(err)
	}
	undone := dailyLake{&place{t: t, dir: t.TempDir(), tmp: t.TempDir()}}
	succeed(t, os.CopyFS(undone.path(""), os.DirFS(l.path(""))))
	undone.train(exitDone, "version 2 has this job and these rows, but a later run has replaced it")
	if all := undone.wantVersions(2, 3, 4); all[2].ModelSHA256 != all[0].ModelSHA256 {
		t.Errorf("after the late rows were deleted: %+v", all)
	}
	l.add(4, "late", 2)
	l.ok("model", "rollback", "m", "--to", "2")
	l.unchangedBy(func() {
		l.ok("model", "rollback", "m", "--to", "2")
		if o := l.train(exitDone, "version 3 has this job and these rows"); strings.Contains(o.stderr, "model rollback") {
			t.Errorf("the advice would undo a rollback:\n%s", o.stderr)
		}
	})
	l.wantVersions(1, 2, 3, 4)

	const strict = "run.publish.require=auc>=0.98"
	l.add(5, "part", 2)
	l.train(exitUnmet, "version 4 stays the current one", strict)
	l.unchangedBy(func() { l.train(exitUnmet, "the rejected model has this job and these rows", strict) })
	l.train(exitUnmet, "auc>=0.99", "run.publish.require=auc>=0.99")
	l.wantVersions(1, 2, 3, 4)
	if o := l.train(exitDone, "is judged again", "run.publish.require=auc>=0.1"); strings.Contains(o.stderr, "epoch") {
		t.Errorf("other requirements have trained again:\n%s", o.stderr)
	}
	if last := l.wantVersions(3, 4, 5)[2]; last.ModelSHA256 != l.report("m/rejected").ModelSHA256 {
		t.Errorf("version 5 is not the rejected model: %+v", last)
	}
	l.train(exitUnmet, "", "--force", strict)
	l.ok("model", "promote", "plain", "m")
	l.wantVersions(3, 4, 5, 6)

	l.unchangedBy(func() {
		l.train(exitUsage, "a job without run.publish cannot replace", "run.publish=null", "--force", "model.l2=1")
	})
}

// TestRepeatedRowsOfACommand: rows that cannot be checked beforehand are trained on again, but add no version.
func TestRepeatedRowsOfACommand(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1)
	const repeated = "no version is added, since version 1 has this job and these rows"
	data := []string{"data.train={path: 'exec:cat " + l.path("lake/dt=2026-03-01/part.csv") + "', format: csv}"}
	if o := l.train(exitDone, "", data...); strings.Contains(o.stderr, repeated) {
		t.Error(o.stderr)
	}
	l.train(exitDone, repeated, data...)
	l.wantVersions(1)
}

// TestCurrentVersionCannotBeMeasured: a requirement on a difference fails if the current version needs a column that is
// gone, and the others do not mind.
func TestCurrentVersionCannotBeMeasured(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1, 2)
	l.train(exitDone, "there was no version to compare with")
	for _, name := range []string{"lake/dt=2026-03-01/part.csv", "lake/dt=2026-03-02/part.csv"} {
		l.write(name, strings.Replace(l.read(name), "at,x,", "at,z,", 1))
	}
	renamed := "data.features=[{numeric: z}]"
	l.train(exitUnmet, "The current version cannot be measured on these rows", renamed)
	l.train(exitDone, "is judged again", renamed, "run.publish.require=auc>=0.7")
	if last := l.wantVersions(1, 2)[1]; !slices.Contains(last.Warnings, "not_compared") {
		t.Errorf("%+v", last)
	}
}

// TestChangedInputs: a column that is rescaled or emptied in the newest day rejects the model, until that is promoted.
func TestChangedInputs(t *testing.T) {
	t.Parallel()
	column := regexp.MustCompile(`(?m)^(2026[^,]*),([^,]*),`)
	for _, changed := range []string{"$1,${2}e3,", "$1,,"} {
		l := newDailyLake(t, 1, 2, 3)
		l.train(exitDone, "")
		l.add(4, "part", 2)
		const newest = "lake/dt=2026-03-04/part.csv"
		l.write(newest, column.ReplaceAllString(l.read(newest), changed))
		l.train(exitUnmet, `"x" looks broken`, "run.publish.require=rows>0")
		l.ok("model", "promote", "m/rejected", "m")
		l.write("lake/dt=2026-03-05/part.csv", strings.ReplaceAll(l.read(newest), "2026-03-04", "2026-03-05"))
		l.train(exitDone, "", "run.publish.require=rows>0")
	}
}

// TestConstantLabels: a day whose labels have not arrived rejects the model.
func TestConstantLabels(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1, 2, 3)
	l.train(exitDone, "")
	l.add(4, "part", 2)
	const newest = "lake/dt=2026-03-04/part.csv"
	l.write(newest, strings.ReplaceAll(l.read(newest), ",1\n", ",0\n"))
	l.train(exitUnmet, "the same value in all rows", "run.publish.require=rows>0")

	// A sample of this file has no positive label.
	l.write(newest, l.read(newest)+strings.Repeat(strings.TrimPrefix(l.read(newest), "at,x,c,y\n"), 100)+"2026-03-04 23:59:00,1,a,1\n")
	if o := l.run("train", "job.yaml"); strings.Contains(o.stderr, "looks broken") {
		t.Errorf("a file that is sorted by its labels:\n%s", o.stderr)
	}
}

// TestRewrittenDay: a learned file with the same name and size, but other rows, is checked like a new one.
func TestRewrittenDay(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1, 2, 3)
	l.train(exitDone, "")
	const day = "lake/dt=2026-03-02/part.csv"
	l.write(day, strings.ReplaceAll(l.read(day), ",1\n", ",0\n"))
	l.train(exitUnmet, "in dt=2026-03-02 it has the same value in all rows", "run.publish.require=rows>0")
}

// TestLaterTimesAreNoChangedInputs: the newest day lies beyond the times of every earlier version.
func TestLaterTimesAreNoChangedInputs(t *testing.T) {
	t.Parallel()
	const features = "data.features=[{numeric: x}, {numeric: at}]"
	l := newDailyLake(t, 1, 2, 3)
	l.train(exitDone, "", features, "run.publish.require=rows>0")
	l.add(9, "part", 2)
	l.train(exitDone, "", features, "run.publish.require=rows>0")
}

// TestAgainstTrainingRows: evaluate --against recognizes the training rows of the other model in their files, where few
// distinct rows defeat its sample, and in a copy.
func TestAgainstTrainingRows(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t, 1, 2, 3)
	l.train(exitDone, "", "run.publish=null")
	l.train(exitDone, "", "run.publish=null", "output=coarse", "data.features=[{category: c}]")
	l.add(4, "part", 2)
	l.write("copy.csv", l.read("lake/dt=2026-03-02/part.csv"))
	for args, want := range map[string]bool{
		"lake/dt=2026-03-02 --against coarse": true, "lake/dt=2026-03-04 --against coarse": false,
		"copy.csv --against m": true, "lake/dt=2026-03-04 --against m": false,
	} {
		result := l.ok(append([]string{"evaluate", "m", "--json"}, strings.Fields(args)...)...)
		if strings.Contains(result, artifact.ComparedOnTrainingRows) != want {
			t.Errorf("%s: warned: %t", args, !want)
		}
	}
}

// TestRandomHoldoutOfAMovingWindow: a random holdout has the same rows while files are only added, and other ones once the
// window moves. The rows are too alike for the model's sample to tell.
func TestRandomHoldoutOfAMovingWindow(t *testing.T) {
	t.Parallel()
	l := newDailyLake(t)
	for day := 1; day <= 4; day++ {
		l.add(day, "part", 2)
		l.train(exitDone, "", "data.split=null", "data.refit=false", "data.features=[{category: c}]", "run.publish={}")
		if unseen := l.report("m").Publication.Comparison.UnseenRows; unseen > 0 != (day == 4) {
			t.Errorf("day %d: the comparison is limited to %d rows", day, unseen)
		}
	}
}

func TestStreamObeysItsRequirements(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.write("job.yaml", strings.Replace(s.read("job.yaml"), ", always: true", "", 1))
	l := dailyLake(s)
	s.add(1, 2000, 3)
	good := s.train().ModelSHA256
	s.add(2, 2000, 0)
	for range 2 {
		l.train(exitUnmet, "version 1 stays the current one")
		if s.report("out").ModelSHA256 != good || s.report("out/rejected").Rows != 4000 || s.exists("out/versions/2") {
			t.Fatal("the model is published")
		}
	}
	l.expect(exitDone, "continues from its own checkpoints", "model", "promote", "out/rejected", "out")
	if r := s.rollBack("--to", "1", "--start", "latest"); r.Version != 3 || r.OptimizerReset {
		t.Errorf("%+v", r)
	}
	s.add(3, 2000, 3)
	if r := s.train(); r.Stream.Version != 4 || r.Rows != 4000 {
		t.Errorf("version %d has %d rows", r.Stream.Version, r.Rows)
	}
}

// TestPublishEveryKind: for each kind, the gate has all the measures that a requirement may name. They agree with the
// job's own metrics, which other code has computed, and a model does not differ from itself.
func TestPublishEveryKind(t *testing.T) {
	longTest(t)
	cases, variants := readConformanceCases(t)
	maps.Copy(cases, variants)
	missing := builtInKinds()
	for _, name := range strings.Fields(`als-defaults logistic-downsampled logistic-defaults softmax linear-gam hinge poisson
		gamma-inference tweedie-local-steps quantile fm mlp wide_deep gbdt-softmax-stop gbdt-ranking lsi lda nmf`) {
		l, c := dailyLake{newPlace(t)}, cases[name]
		text, err := yaml.Marshal(c.Job)
		succeed(t, err)
		l.write("job.yaml", string(text)+"output: m\n")
		file := c.Job["data"].(map[string]any)["train"].(string)
		l.write(file, readFile(t, conformanceDir+file))
		l.train(exitDone, "", "data.holdout=0.3", "run.publish={}")
		l.train(exitDone, "", "data.holdout=0.3", "run.publish={}", "data.refit=true")
		j, err := job.Decode([]byte(l.read("m/job.json")))
		succeed(t, err)
		missing = slices.DeleteFunc(missing, func(kind string) bool { return kind == j.Model.Kind })

		model, err := artifact.Open(l.path("m"))
		succeed(t, err)
		j, err = model.MadeBy()
		succeed(t, err)
		r := l.report("m")
		measures := r.Publication.Comparison.Measures
		for _, metric := range j.EvaluatedMetrics() {
			got, measured := measures[metric]
			if want, has := r.Metrics.Holdout[metric]; !measured || has && math.Abs(got-want) > 1e-4*max(1, want) {
				t.Errorf("%s: the gate has %s %v, and the job %v", name, metric, got, want)
			}
		}
		for _, metric := range j.ComparedMetrics() {
			if d, measured := measures["difference."+metric]; !measured || d != 0 && metric != "coverage" {
				t.Errorf("%s: the difference in %s is %v, measured: %t", name, metric, d, measured)
			}
		}
		if warnings := r.Publication.Comparison.Warnings; len(warnings) > 0 {
			t.Errorf("%s: %v", name, warnings)
		}
	}
	if len(missing) > 0 {
		t.Errorf("the kinds %v have no case", missing)
	}
}
