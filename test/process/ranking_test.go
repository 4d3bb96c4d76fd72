package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/predict/trees"
)

// rankingPlace has a job on t.csv, whose rows have the given queries. x raises the grade within a query, and the
// category site is the same for all rows of a query.
func rankingPlace(t *testing.T, rows int, query func(row int) int) *place {
	p := newPlace(t)
	p.writeGenerated("t.csv", "query,site,x,label", rows, func(i int, r *rand.Rand) string {
		q, x := query(i), r.IntN(20)
		return fmt.Sprintf("%d,s%d,%d,%d", q, q, x-q%3*5, (x+r.IntN(10))/10+q%3)
	})
	p.write("job.yaml", "{data: {train: t.csv, group: query}, model: {kind: gbdt, trees: 3, leaves: 8, row_fraction: 0.7}, output: out}")
	return p
}

func TestRankingWithGroupsOfAllSizes(t *testing.T) {
	t.Parallel()
	p := rankingPlace(t, 70_000, func(i int) int { // one group exceeds a block, and many have one row
		if i%20 > 0 {
			return 0
		}
		return i * i >> 22
	})
	p.ok("train", "job.yaml", "run.workers=1")
	p.ok("train", "job.yaml", "run.workers=5", "--trainers=2", "output=five")
	p.sameModel("five", "out")
	got := p.evaluate("out", "t.csv").Metrics["ndcg_at_5"]
	if reported := p.report("five").Metrics.Train["ndcg_at_5"]; got < 0.9 || math.Abs(got-reported) > 1e-12 {
		t.Errorf("ndcg_at_5 is %v, and %v in the report", got, reported)
	}
}

func TestRankingHoldsOutWholeQueries(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.writeGenerated("t.svm", "1 qid:7 bad", 300, func(i int, r *rand.Rand) string {
		return fmt.Sprintf("%d qid:%d 0:%d", i/100, i%20, i/10+r.IntN(20))
	})
	p.ok("train", "t.svm", "model.loss=lambdarank", "run.stop.patience=2", "output=out", "--folds=2")
	folds := map[int]int{}
	for _, line := range strings.Fields(p.read("out/folds.csv"))[1:] {
		var row, fold int
		_, err := fmt.Sscanf(line, "%d,%d", &row, &fold)
		succeed(t, err)
		if earlier, ok := folds[row%20]; ok && earlier != fold {
			t.Fatalf("the query of row %d is in two folds", row)
		}
		folds[row%20] = fold
	}
	if r := p.report("out"); len(folds) != 20 || r.Metrics.Holdout["ndcg_at_10"] < 0.8 {
		t.Errorf("%d queries, with the metrics %v", len(folds), r.Metrics)
	}
	p.write("new.svm", "qid:3 0:40\n0:40\n2 qid:4 0:40\n")
	if scores := strings.Fields(p.ok("predict", "out", "new.svm")); scores[0] != scores[1] || scores[0] != scores[2] {
		t.Errorf("qid changes the scores: %v", scores)
	}
}

// TestRankingStatisticsIgnoreTheLevelOfAGroup: site predicts the grades, but not their order within a query.
func TestRankingStatisticsIgnoreTheLevelOfAGroup(t *testing.T) {
	t.Parallel()
	p := rankingPlace(t, 0, nil)
	p.writeGenerated("t.csv", "query,site,label", 2400, func(i int, _ *rand.Rand) string {
		return fmt.Sprintf("%d,s%d,%d", i%600, i%30, i%3*5+i/600)
	})
	p.ok("train", "job.yaml")
	stored, err := artifact.Open(p.path("out"))
	succeed(t, err)
	model, err := trees.Read(stored)
	succeed(t, err)
	for category, mean := range model.Statistics[1].Values {
		if math.Abs(float64(mean)) > 0.01 {
			t.Errorf("category %d has the mean residual %v", category, mean)
		}
	}
}

func TestRankingOfUnsuitableData(t *testing.T) {
	t.Parallel()
	p := rankingPlace(t, 200, func(i int) int { return i % 10 })
	p.ok("train", "job.yaml", "output=first")
	for _, c := range []struct{ rows, keys, want string }{
		{"1,a,1,0 ,b,2,1", "data.train=u.csv", "u.csv:3: query is missing"},
		{"1,a,1,0 NA,b,2,1", "data.test=u.csv", "u.csv:3: query is missing"},
		{"1,a,1,31 2,b,2,1", "data.train=u.csv", "u.csv:2: the label is no relevance grade"},
		{"1,a,1,2 2,b,2,2", "data.train=u.csv", "all rows have the grade 2"},
		{"1,a,1,0 1,b,5,1", "data.train=u.csv model.trees=auto", "none can validate"},
		{"1,a,1,0 1,b,5,1", "data.train=u.csv data.holdout=0.5", "too few distinct values to hold out whole groups"},
		{"1,a,1,0 2,b,5,1", "data.train=u.csv", "every order is equally good"},
		{"1,a,19,0 1,a,0,1", "data.test=u.csv", "of a random order"},
		{"", "model.loss=mse", "is only for ranking"},
		{"", "data.group=null model.init=first", "is required for model.loss lambdarank"},
		{"", `data.features=[{"category":"query"}]`, "cannot be a feature"},
	} {
		p.write("u.csv", "query,site,x,label\n"+strings.ReplaceAll(c.rows, " ", "\n"))
		o := p.run(strings.Split("train job.yaml --force "+c.keys, " ")...)
		if text := o.stdout + o.stderr; !strings.Contains(text, c.want) {
			t.Errorf("%s with %s lacks %q:\n%s", c.rows, c.keys, c.want, text)
		}
	}
	p.says(t, exitUsage, "need whole groups", "evaluate first t.csv --by=site")
}

func TestRankingWarnsOfFewGroups(t *testing.T) {
	t.Parallel()
	p := rankingPlace(t, 200, func(i int) int { return i % 4 })
	p.ok("train", "job.yaml")
	if warnings := fmt.Sprint(p.report("out").Warnings); !strings.Contains(warnings, "only 4 of the training groups") {
		t.Errorf("the warnings are %s", warnings)
	}
}
