package evaluate_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/evaluate"
)

// timed writes rows to a file, with a column "at" that counts from first.
func (all examples) timed(t *testing.T, path string, first int) string {
	text := []byte("at,x,z,y\n")
	for i, e := range all {
		text = fmt.Appendf(text, "%d,%d,%d,%.0f\n", first+i, e.x, e.z, e.y)
	}
	must(t, os.WriteFile(path, text, 0o644))
	return path
}

// throughGate trains a model of x and z that is compared with a current version. That has only x.
func throughGate(t *testing.T, path, holdout string, current *predict.Scorer,
	version *job.CurrentVersion) (*predict.Scorer, *artifact.Comparison) {
	j := loadJob(t, path, "label: y, features: [{numeric: [x, z]}], "+holdout, "kind: logistic", "run.publish={}")
	must(t, os.CopyFS(artifact.VersionPath(j.Output, version.Version), os.DirFS(current.Stored.Dir())))
	j.Publishing = &job.Publishing{Identity: "test", Current: version}
	candidate, report := trainJob(t, j)
	return candidate, report.Publication.Comparison
}

const onlyX = "label: y, features: [{numeric: x}]"

func differenceOf(c *artifact.Comparison, metric string) evaluate.Difference {
	name := "difference." + metric
	return evaluate.Difference{Difference: c.Measures[name], Low: new(c.Measures[name+".low"]),
		High: new(c.Measures[name+".high"])}
}

// TestGateByTime holds out the last 320 of 1,600 rows. Those that are new to the current version form 16 periods.
func TestGateByTime(t *testing.T) {
	const byTime = "holdout: 0.2, split: {time: at}"
	all := generate(1, 1600, twoClasses).unweighted()
	for _, c := range []struct {
		learned, firstCompared int
		unseen                 int64
	}{
		{learned: 1000, firstCompared: 1280},
		{learned: 1440, firstCompared: 1440, unseen: 160},
	} {
		earlier := all[:c.learned].timed(t, filepath.Join(t.TempDir(), "earlier.csv"), 0)
		current, report := train(t, earlier, onlyX+", refit: true, "+byTime, "kind: logistic")
		path := all.timed(t, filepath.Join(t.TempDir(), "rows.csv"), 0)
		candidate, got := throughGate(t, path, byTime, current, report.AsCurrent(1))

		own := all.scored(t, candidate, path)
		same(t, "the loss on the whole holdout", got.Measures["logloss"], own[1280:].logloss())
		same(t, "the unseen rows", got.UnseenRows, c.unseen)
		own = own[c.firstCompared:]
		other := all.scored(t, current, path)[c.firstCompared:]
		periodOf := func(i int) int { return 16 * i / len(own) }
		same(t, "logloss", differenceOf(got, "logloss"), jackknife(own, other, periodOf, examples.logloss))
		same(t, "auc", differenceOf(got, "auc"), jackknife(own, other, periodOf, examples.auc))
	}
}

// TestGateByFiles: with a random holdout, only the held-out rows of new files are new to the current version.
func TestGateByFiles(t *testing.T) {
	const oldRows = 900
	all := generate(2, 1500, twoClasses).unweighted()
	dir := t.TempDir()
	all[:oldRows].timed(t, filepath.Join(dir, "1.csv"), 0)
	current, report := train(t, dir, onlyX, "kind: logistic")
	all[oldRows:].timed(t, filepath.Join(dir, "2.csv"), oldRows)
	candidate, got := throughGate(t, dir, "holdout: 0.2", current, report.AsCurrent(1))

	isUnseen := func(i int, _ example) bool { return i >= oldRows && plan.HeldOut(int64(i), 0.2, 0) }
	own := all.scored(t, candidate, dir).where(isUnseen)
	other := all.scored(t, current, dir).where(isUnseen)
	same(t, "the unseen rows", got.UnseenRows, int64(len(own)))
	same(t, "the difference", got.Measures["difference.logloss"], own.logloss()-other.logloss())

	current, report = train(t, dir, onlyX, "kind: logistic")
	_, got = throughGate(t, dir, "holdout: 0.2", current, report.AsCurrent(1))
	_, isCompared := got.Measures["difference.logloss"]
	same(t, "without new files: recorded, and compared", []bool{got.Recorded, isCompared}, []bool{true, false})
}
