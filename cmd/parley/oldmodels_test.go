package main

import (
	"path/filepath"
	"testing"
)

// The models in testdata/3337e27 and their predictions are those of release 0.3.0, with transform 5. It read the rent
// 1.042 as about 1, took inf and 9:30 for categories, and gave trees the mean for a missing number. Newer rules do not,
// but a stored model must keep its own.
func TestModelsOfTransform5PredictAsBefore(t *testing.T) {
	t.Parallel()
	dir, err := filepath.Abs("testdata/3337e27")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"trees", "linear"} {
		model := filepath.Join(dir, name)
		if got, want := newPlace(t).ok("predict", model, filepath.Join(dir, "new.csv")), readFile(t, model+".txt"); got != want {
			t.Errorf("%s predicts\n%s\nwant\n%s", name, got, want)
		}
	}
}
