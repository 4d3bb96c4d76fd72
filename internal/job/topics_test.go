package job

import "testing"

const nmfOfText = "{data: {train: {path: /d/a.txt, format: text}}, model: nmf, output: /out}"

func TestToleranceOfNMF(t *testing.T) {
	for override, want := range map[string]float64{
		"model.topics=5":           3e-5,
		"model.tolerance=1e-5":     1e-5,
		"data.train.format=libsvm": 1e-5,
		"model=lsi":                1e-6,
	} {
		if got := parsed(t, nmfOfText, override).Model.Tolerance; got != want {
			t.Errorf("%s: the tolerance is %v, want %v", override, got, want)
		}
	}
}

// An interrupted job of an earlier release must still be the same job, and keeps the tolerance that it began with.
func TestEarlierToleranceMakesNoOtherJob(t *testing.T) {
	earlier := parsed(t, nmfOfText, "model.tolerance=1e-5")
	earlier.Run.Rules = 11
	if !parsed(t, nmfOfText).WithDefaultsOf(earlier).SameSettings(earlier) {
		t.Error("the same job file gives another job")
	}
	if parsed(t, nmfOfText, "model.tolerance=1e-3").WithDefaultsOf(earlier).SameSettings(earlier) {
		t.Error("another tolerance gives the same job")
	}
}
