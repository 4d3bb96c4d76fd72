package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
)

// choicePlace has the table t.csv, whose label y is a function of three numbers and of the first word of a title.
func choicePlace(t *testing.T, rows int, label func(row int, x [3]float64, word int, r *rand.Rand) float64) *place {
	p := newPlace(t)
	p.writeGenerated("t.csv", "a,b,c,title,y", rows, func(i int, r *rand.Rand) string {
		x, word := [3]float64{r.Float64(), r.Float64(), r.Float64()}, r.IntN(20)
		return fmt.Sprintf("%.3f,%.3f,%.3f,word%d other%d,%.4f", x[0], x[1], x[2], word, r.IntN(500), label(i, x, word, r))
	})
	return p
}

// corner is 1 in a corner of the cube, which no sum of pairs can express.
func corner(_ int, x [3]float64, _ int, r *rand.Rand) float64 {
	return math.Floor(2*min(x[0], x[1], x[2])) + r.NormFloat64()/10
}

func chosenName(r artifact.Report) string {
	if c := (&job.Selection{Candidates: r.Candidates}).Chosen(); c != nil {
		return c.Name
	}
	return "nothing"
}

func TestDraftChoosesWordsAndALoss(t *testing.T) {
	t.Parallel()
	p := choicePlace(t, 1200, func(_ int, x [3]float64, word int, r *rand.Rand) float64 {
		return math.Exp(3*x[0] + float64(word%3) + r.NormFloat64()/10)
	})
	r := p.trainReport("t.csv", "--label=y")
	if name := chosenName(r); !strings.Contains(name, "words of title") || strings.Contains(name, "mse") || r.Metrics.Holdout["r2"] < 0.95 {
		t.Errorf("%s is chosen, and has %v", name, r.Metrics.Holdout)
	}
	r = p.trainReport("t.csv", "--label=y", "--ignore=title", "--ignore=a", "--test=t.csv")
	if r2, tested := r.Metrics.Test["r2"]; !tested || r2 > 0.2 || len(r.Metrics.Holdout) > 0 {
		t.Errorf("without the two columns, %s has %+v", chosenName(r), r.Metrics)
	}
	p.says(t, exitUsage, `no column "titel"`, "train t.csv --label y --ignore titel --force")
	p.write("names.csv", "x,y\n1,no\n2,yes\n3,no\n")
	p.says(t, exitUsage, "--task regression needs numbers", "train names.csv --label y --task regression")
}

func TestDraftChoosesTrees(t *testing.T) {
	t.Parallel()
	p := choicePlace(t, 1500, corner)
	first := p.trainReport("t.csv", "--label=y")
	if o := p.run("train", "t.csv", "--label=y", "--resume"); o.code != exitDone || strings.Contains(o.stderr, "Choosing") {
		t.Errorf("--resume has the exit code %d:\n%s", o.code, o.stderr)
	}
	if again := p.trainReport("runs/t/job.yaml", "output=again"); first.Trees == nil || again.ModelSHA256 != first.ModelSHA256 {
		t.Fatalf("%s has the hash %s, and its job file gives %s", chosenName(first), first.ModelSHA256, again.ModelSHA256)
	}
	if warm := p.trainReport("t.csv", "--label=y", "model.init=runs/t", "model.trees=2", "data.holdout=null", "output=warm"); *warm.Trees != *first.Trees+2 {
		t.Errorf("a warm start has %d trees after %d", *warm.Trees, *first.Trees)
	}
	for override, want := range map[string]string{"model.l2=1": "gam", "model.l1=0.001": "linear", "model.leaves=4": "gbdt", "--model=gam": "nothing"} {
		if name := chosenName(p.trainReport("t.csv", "--label=y", override)); !strings.HasPrefix(name, want) {
			t.Errorf("with %s, %s is chosen", override, name)
		}
	}
	// The holdout takes no part in the choice, so other labels in it change no candidate.
	other := choicePlace(t, 1500, func(row int, x [3]float64, word int, r *rand.Rand) float64 {
		return corner(row, x, word, r) + float64(plan.HeldOutCount(int64(row), 1, 1500, 0.2, 0))*float64(word)
	})
	if diff := cmp.Diff(first.Candidates, other.trainReport("t.csv", "--label=y", "--trainers=3", "--servers=2").Candidates); diff != "" {
		t.Errorf("the candidates with other held-out labels:\n%s", diff)
	}
}

func TestDraftOfNoiseIsAConstant(t *testing.T) {
	t.Parallel()
	p := choicePlace(t, 100, func(_ int, _ [3]float64, _ int, r *rand.Rand) float64 { return 5 + r.NormFloat64() })
	if r := p.trainReport("t.csv", "--label=y"); !warnsOf(&r, "constant_model") || math.Abs(r.Metrics.Train["r2"]) > 1e-6 {
		t.Errorf("%s has %v and the warnings %v", chosenName(r), r.Metrics.Train, r.Warnings)
	}
}

func TestChoiceOnACluster(t *testing.T) {
	longTest(t)
	p, c := choicePlace(t, 1500, corner), startCluster(t, "coordinator,ps", "trainer,ps", "trainer")
	want := p.trainReport("t.csv", "--label=y")
	o := p.run("train", "t.csv", "--label=y", "output=there", "--cluster", c.address())
	if o.code != exitDone || strings.Contains(o.stderr, "in this process") {
		t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
	}
	got := p.report("there")
	if diff := cmp.Diff(want.Candidates, got.Candidates); diff != "" || got.ModelSHA256 != want.ModelSHA256 {
		t.Errorf("the model is %s, and %s in one process:\n%s", got.ModelSHA256, want.ModelSHA256, diff)
	}
}
