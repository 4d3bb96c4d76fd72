package process

import (
	"path/filepath"
	"testing"
)

// The models in testdata/3337e27 and their predictions are those of release 0.3.0, with transform 5. It read the rent
// 1.042 as about 1, took inf and 9:30 for categories, and gave trees the mean for a missing number. Newer rules do not,
// but a stored model must keep its own.
func TestModelsOfTransform5PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "3337e27", "trees", "linear")
}

// The models in testdata/607495f are those of release 0.4.0, with transform 6. They read infinities, times without a
// date and missing numbers. The trees have format 7, with splits on the statistics of a feature with many categories.
func TestModelsOfTransform6PredictAsBefore(t *testing.T) {
	t.Parallel()
	checkStoredPredictions(t, "607495f", "trees", "linear", "additive")
}

// checkStoredPredictions compares today's predictions for new.csv with those of the release that trained the models.
func checkStoredPredictions(t *testing.T, release string, models ...string) {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join("testdata", release))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range models {
		model := filepath.Join(dir, name)
		if got, want := newPlace(t).ok("predict", model, filepath.Join(dir, "new.csv")), readFile(t, model+".txt"); got != want {
			t.Errorf("%s predicts\n%s\nwant\n%s", name, got, want)
		}
	}
}
