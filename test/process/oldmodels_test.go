package process

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
)

// The models in testdata/0.3.0 and their predictions are those of that release, with transform 5. It read the rent
// 1.042 as about 1, took inf and 9:30 for categories, and gave trees the mean for a missing number. Newer rules do not,
// but a stored model must keep its own.
func TestModelsOfTransform5PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "0.3.0", "trees", "linear")
}

// The models in testdata/0.4.0 have transform 6. They read infinities, times without a
// date and missing numbers. The trees have format 7, with splits on the statistics of a feature with many categories.
func TestModelsOfTransform6PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "0.4.0", "trees", "linear", "additive")
}

// The models in testdata/0.5.0 have transform 7: see generate.py there. They read months,
// durations, limits, and codes that have lost their zeros. The PCA has indicators of missing cells.
func TestModelsOfTransform7PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "0.5.0", "trees", "linear", "additive", "fm", "network")
	checkStoredOutputs(t, "transform", "0.5.0", "lsi", "pca", "lda", "nmf")
}

// The models in testdata/0.6.0 have transform 8: see generate.py there. The topic models
// read a table with missing numbers, booleans, an outlier and an infinity.
func TestModelsOfTransform8PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "0.6.0", "trees", "linear", "poisson", "additive", "fm", "network")
	checkStoredOutputs(t, "transform", "0.6.0", "lsi", "pca", "lda", "nmf")
}

// The models in testdata/0.7.0 have transform 9: see generate.py there. They read a marker among numbers.
func TestModelsOfTransform9PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "0.7.0", "trees", "linear", "poisson", "additive", "fm", "network")
	checkStoredOutputs(t, "transform", "0.7.0", "lsi", "pca", "lda", "nmf")
}

// TestBackupOfEarlierRelease restores a backup of each release from 0.5.0 on, and fetches its job with the model and the
// typed events.
func TestBackupOfEarlierRelease(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0.5.0", "0.6.0", "0.7.0"} {
		t.Run(release, func(t *testing.T) { checkStoredBackup(t, "testdata/"+release+"/") })
	}
}

// checkStoredBackup checks backup.tar in the directory of a release against the other files of its job.
func checkStoredBackup(t *testing.T, stored string) {
	p := newPlace(t)
	p.write("backup.tar", readFile(t, stored+"backup.tar"))
	p.write("new.csv", readFile(t, stored+"new.csv"))
	p.ok("restore", "backup.tar", "--data-dir", "restored")
	jobs, _ := filepath.Glob(p.path("restored/coordinator/linear-*"))
	if len(jobs) != 1 {
		t.Fatalf("the backup has the jobs %v", jobs)
	}
	p.ok("job", "fetch", filepath.Base(jobs[0]), "out", "--cluster", startNode(t, "--data-dir", p.path("restored")).Bind)
	if got, want := p.ok("predict", "out", "new.csv"), readFile(t, stored+"linear.txt"); got != want {
		t.Errorf("the model predicts\n%s\nwant\n%s", got, want)
	}
	want := map[string]string{"month": "time", "saved": p.report("out").ModelSHA256, "end": "done"}
	for _, output := range []string{stored, p.path("out")} {
		got := map[string]string{}
		err := artifact.EachEvent(output, func(e artifact.Event) {
			switch {
			case e.Code == artifact.CodeColumn && strings.Contains(e.Decision.Subject, "month"):
				got["month"] = e.Decision.Value
			case e.Kind == artifact.EventSaved:
				got["saved"] = e.ModelSHA256
			case e.Kind == artifact.EventEnd:
				got["end"] = string(e.Code)
			}
		})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("the events of %s: %v\n%s", output, err, diff)
		}
	}
}

// checkStoredPredictions compares today's predictions for new.csv with those of the release that trained the models.
func checkStoredPredictions(t *testing.T, release string, models ...string) {
	t.Helper()
	checkStoredOutputs(t, "predict", release, models...)
}

// checkStoredOutputs does the same for any command that takes a model and rows.
func checkStoredOutputs(t *testing.T, command, release string, models ...string) {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join("testdata", release))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range models {
		model := filepath.Join(dir, name)
		if got, want := newPlace(t).ok(command, model, filepath.Join(dir, "new.csv")), readFile(t, model+".txt"); got != want {
			t.Errorf("%s predicts\n%s\nwant\n%s", name, got, want)
		}
	}
}
