package runner

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"parley/internal/job"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// datedRows returns 40 rows for each of some days. Their label follows from x and from the level of the day.
func datedRows(first, days int, level func(day int) float64) string {
	r := rand.New(rand.NewPCG(uint64(first), 0))
	return lines("at,day,x,y", 40*days, func(i int) string {
		day, x := first+i/40, r.NormFloat64()
		at := time.Date(2026, 3, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		return fmt.Sprintf("%s,%d,%.3f,%.3f", at, day, x, level(day)+4*x+r.NormFloat64())
	})
}

// datedTrees writes a job for 20 days of rows, and test data of the same days and of later ones.
func datedTrees(t *testing.T, level func(day int) float64) *fixture {
	f := newFixture(t)
	f.write("rows.csv", datedRows(0, 20, level))
	f.write("same.csv", datedRows(1, 19, level))
	f.write("later.csv", datedRows(20, 5, level))
	f.write("job.yaml", "{data: {train: rows.csv, label: y, read: {day: ignore}}, model: {kind: gbdt, leaves: 4}, "+
		"optimizer: {rate: 0.3}, run: {workers: 2, checkpoint: off}, output: out}")
	return f
}

func TestTreesValidateOnTheLatestRowsIfTheyAreForLaterOnes(t *testing.T) {
	f := datedTrees(t, func(day int) float64 { return float64(day) })
	const numbered = "data.read={at: ignore, day: number}"
	for _, c := range []struct {
		keys   []string
		column string
	}{
		{nil, "at"},
		{[]string{"data.test=later.csv"}, "at"},
		{[]string{"data.test=same.csv"}, ""},
		{[]string{"data.split=null"}, ""},
		{[]string{numbered, "data.test=later.csv"}, "day"},
		{[]string{numbered}, ""},
	} {
		f.train(ofJob(c.keys...).forced())
		_, column, _ := strings.Cut(read("out/events.jsonl"), "data.split.time: ")
		column, _, _ = strings.Cut(column, ":")
		f.equal(fmt.Sprint("the column for ", c.keys), column, c.column)
	}
}

func TestTreesSeePastTheLevelOfTheLatestRows(t *testing.T) {
	f := datedTrees(t, func(day int) float64 { // a campaign ends where the validation rows begin
		if 13 <= day && day < 16 {
			return 30
		}
		return 0
	})
	open := f.train(ofJob("data.test=later.csv")).Report
	if rmse := open.Metrics.Test["rmse"]; rmse > 2.5 {
		t.Errorf("%d trees have the test rmse %v", *open.Trees, rmse)
	}
	split := f.train(ofJob("data.test=later.csv", "data.split.time=at").forced()).Report
	if rmse := split.Metrics.Test["rmse"]; rmse > 2.5 {
		t.Errorf("under data.split, %d trees have the test rmse %v", *split.Trees, rmse)
	}
}

func TestTreesThatMemorizeDaysDoNotApplyToLaterRows(t *testing.T) {
	f := datedTrees(t, func(day int) float64 { return float64(day % 2 * 40) })
	errorsOf := func(keys ...string) (same, later float64) {
		f.train(ofJob(keys...).forced())
		model, err := predict.Open("out")
		f.must(err)
		rmse := func(path job.Location) float64 {
			reader, in := offline.Reader{Warn: f.Note}, offline.Input{Path: path}
			r, err := evaluate.Run(t.Context(), reader, model.Scorer, in, evaluate.Options{})
			f.must(err)
			return r.Metrics["rmse"]
		}
		return rmse("same.csv"), rmse("later.csv")
	}
	bestSame, worstLater := errorsOf("data.split=random")
	worstSame, bestLater := errorsOf("data.test=later.csv")
	same, later := errorsOf()
	if same > 1.2*bestSame || same > 0.8*worstSame || later > 1.05*bestLater || later > 0.95*worstLater {
		t.Errorf("the rmse is %v in the period, between %v and %v, and %v later, between %v and %v",
			same, bestSame, worstSame, later, bestLater, worstLater)
	}
	alone := f.hash(ofJob().forced())
	f.useCluster()
	f.equal("the hash on two trainers", f.hash(ofJob().forced()), alone)
}
