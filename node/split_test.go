package node

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
)

// visits writes 400 unsorted rows of 10 days and 40 users, as all.csv, and those of the last two days and
// the others as late.csv and early.csv. The label depends on x and on the user.
func visits(t *testing.T) (dir string) {
	const header = "day,user,x,y\n"
	files, random := map[string]string{"all.csv": header, "early.csv": header, "late.csv": header}, rand.New(rand.NewPCG(1, 1))
	for _, i := range random.Perm(400) {
		day, user := 10+i/40, i%40
		x, y := random.NormFloat64()+float64(day)/5, 0
		if x-3+float64(user%2*4-2)+random.NormFloat64() > 0 {
			y = 1
		}
		row := fmt.Sprintf("2024-01-%d,u%d,%.3f,%d\n", day, user, x, y)
		files["all.csv"] += row
		files[map[bool]string{false: "early.csv", true: "late.csv"}[day >= 18]] += row
	}
	dir = t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// trainVisits trains a job with default settings on files of a directory.
func trainVisits(c *testCluster, dir string, overrides ...string) *artifact.Report {
	c.t.Helper()
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte("data: "+filepath.Join(dir, "all.csv")+"\nmodel: logistic\nrun: {checkpoint: off}\noutput: "+c.t.TempDir()), overrides)
	if err != nil {
		c.t.Fatal(err)
	}
	r, _ := c.report(j, nil)
	return r
}

func TestSplitByTimeEqualsSplitByHand(t *testing.T) {
	t.Parallel()
	dir := visits(t)
	onEmbedded(t, 1, 2, func(c *testCluster) {
		fixed := []string{"model.l2=0.01", "model.class_weight=balanced", "model.threshold=f1"}
		got := trainVisits(c, dir, append(fixed, "data.holdout=0.21", "data.split.time=day")...)
		want := trainVisits(c, dir, append(fixed, "data.train="+filepath.Join(dir, "early.csv"), "data.test="+filepath.Join(dir, "late.csv"))...)
		if diff := cmp.Diff(want.Metrics.Test, got.Metrics.Holdout, cmpopts.EquateApprox(0, 1e-6)); diff != "" || *got.Threshold != *want.Threshold {
			t.Errorf("thresholds %v and %v, metrics -by hand +by time:\n%s", *want.Threshold, *got.Threshold, diff)
		}
		split := &plan.SplitSummary{By: "time", Column: "day", TrainRows: 320, HoldoutRows: 80,
			TrainTo: "2024-01-17T00:00:00Z", HoldoutFrom: "2024-01-18T00:00:00Z", HoldoutTo: "2024-01-19T00:00:00Z"}
		if diff := cmp.Diff(split, got.Split); diff != "" {
			t.Error(diff)
		}
		where := trainVisits(c, dir, append(fixed, "data.train.where=day < '2024-01-18'")...)
		if where.ModelSHA256 != want.ModelSHA256 || where.FilteredRows[plan.SetTrain] != 80 {
			t.Errorf("where excludes %v rows, and gives the model %s, not %s", where.FilteredRows, where.ModelSHA256, want.ModelSHA256)
		}
	})
}

// The users predict the label, but only for users that were trained on. So validation by group, also that
// of the penalty search, must find them useless.
func TestSplitByGroupDoesNotLeak(t *testing.T) {
	t.Parallel()
	dir, users := visits(t), []string{"data.holdout=0.25", "data.features=[{category: user}]"}
	onEmbedded(t, 1, 1, func(c *testCluster) {
		random, grouped := trainVisits(c, dir, users...), trainVisits(c, dir, append(users, "data.split.group=user")...)
		if random.Metrics.Holdout["auc"] < 0.8 || grouped.Metrics.Holdout["auc"] != 0.5 || grouped.Split.HoldoutRows != 100 {
			t.Errorf("holdout at random %v, by group %v, %+v", random.Metrics.Holdout, grouped.Metrics.Holdout, grouped.Split)
		}
		if random.Metrics.Train["logloss"] > 0.4 || grouped.Metrics.Train["logloss"] < 0.6 {
			t.Errorf("training rows at random %v, by group %v", random.Metrics.Train, grouped.Metrics.Train)
		}
	})
}

func TestSplitOnAnyCluster(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir, hashes := visits(t), map[string]bool{}
	for _, nodes := range []int{1, 3} {
		onEmbedded(t, nodes, nodes, func(c *testCluster) {
			hashes[trainVisits(c, dir, "data.holdout=0.2", "data.fold=1", "data.split.time=day", "model.kind=mlp", "model.hidden=[2]", "model.l2=0.01").ModelSHA256] = true
		})
	}
	if len(hashes) != 1 {
		t.Error(hashes)
	}
}

func TestNegativeRate(t *testing.T) {
	t.Parallel()
	dir := visits(t)
	onEmbedded(t, 1, 1, func(c *testCluster) {
		for _, model := range []string{"{kind: logistic}", "{kind: fm, loss: logistic, rank: 2}", "{kind: wide_deep, layers: [2]}"} {
			keys := []string{"model=" + model, "run.epochs=2", "data.test=" + filepath.Join(dir, "all.csv")}
			plain := trainVisits(c, dir, append(keys, "model.threshold=0.8")...)
			sampled := trainVisits(c, dir, append(keys, "data.negative_rate=0.25")...) // which turns 0.8 into 0.5
			if a, b := plain.Evaluation.Test.Confusion, sampled.Evaluation.Test.Confusion; !cmp.Equal(a, b) || plain.ModelSHA256 == sampled.ModelSHA256 {
				t.Errorf("%s: confusion %v at 0.8, but %v with the correction", model, a, b)
			}
			if a, b := plain.Metrics.Train["logloss"], sampled.Metrics.Train["logloss"]; a != b || !strings.Contains(fmt.Sprint(sampled.Warnings), "downsampled") {
				t.Errorf("%s: training loss %v and %v, warnings %v", model, a, b, sampled.Warnings)
			}
		}
	})
}

func TestTestRowsOfWeightZeroDoNotCount(t *testing.T) {
	t.Parallel()
	dir, rows := t.TempDir(), "x,w,y\n"+strings.Repeat("1,1,0\n2,1,0\n8,1,1\n9,2,1\n", 10)
	for name, text := range map[string]string{"all.csv": rows + "5,0,1\n", "test.csv": rows + "9,0,1\n1,0,0\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	onEmbedded(t, 1, 1, func(c *testCluster) {
		if m := trainVisits(c, dir, "data.weight=w", "data.test="+filepath.Join(dir, "test.csv")).Metrics.Test; m["auc"] != 1 || m["accuracy"] != 1 {
			t.Errorf("test metrics %v of separable rows", m)
		}
	})
}
