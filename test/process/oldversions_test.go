package process

import (
	"os"
	"testing"
)

// placeStoredVersions unpacks the output of a batch job that release 0.7.0 has published to. Versions 1 and 2 have
// learned two days each, version 3 is a rollback to version 1, and the model of the fourth day was rejected.
func placeStoredVersions(t *testing.T) dailyLake {
	return dailyLake{placeArchive(t, "testdata/0.7.0/versions.zip")}
}

// predictsAs checks that a model has the predictions that the release has stored under a name.
func (l dailyLake) predictsAs(model, name string) {
	l.t.Helper()
	if got, want := l.ok("predict", model, "new.csv"), l.read(name+".txt"); got != want {
		l.t.Errorf("%s predicts\n%s\nwant\n%s", model, got, want)
	}
}

func TestStoredVersionsPredictAsBefore(t *testing.T) {
	t.Parallel()
	l := placeStoredVersions(t)
	l.wantVersions(1, 2, 3)
	for model, name := range map[string]string{"m": "3", "m/versions/1": "1", "m/versions/2": "2", "m/rejected": "rejected"} {
		l.predictsAs(model, name)
	}
}

func TestStoredVersionsRollBackAndPromote(t *testing.T) {
	t.Parallel()
	l := placeStoredVersions(t)
	l.ok("model", "rollback", "m", "--to", "2")
	l.predictsAs("m", "2")
	l.ok("model", "promote", "m/rejected", "m")
	l.predictsAs("m", "rejected")
	l.wantVersions(1, 2, 3, 4, 5)
}

// TestStoredVersionsContinue: the job's next day is compared with the stored version, and follows it.
func TestStoredVersionsContinue(t *testing.T) {
	t.Parallel()
	l := placeStoredVersions(t)
	succeed(t, os.RemoveAll(l.path("lake/dt=2026-03-04")))
	l.write("lake/dt=2026-03-05/part.csv", l.read("lake/dt=2026-03-01/part.csv")+"0.5,a,1\n")
	l.train(exitDone, "")
	if last := l.wantVersions(1, 2, 3, 4)[3]; last.Against != 3 {
		t.Errorf("the new version is %+v", last)
	}
	l.predictsAs("m/versions/3", "3")
}
