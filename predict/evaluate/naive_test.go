package evaluate_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// example is a row of the test data. Its features have few values, so that many predictions tie.
type example struct {
	x, z  int
	city  string
	w, y  float64
	score float64 // the prediction of a model
}

type examples []example

// generate returns rows whose label is a function of a noisy signal from 0 to 14.
func generate(seed uint64, n int, label func(signal int) int) (all examples) {
	random := rand.New(rand.NewPCG(seed, 0))
	for range n {
		e := example{x: random.IntN(7), z: random.IntN(3), city: []string{"9", "10", "Oslo", ""}[random.IntN(4)]}
		e.w, e.y = float64(1+random.IntN(3)), float64(label(e.x+e.z+random.IntN(7)))
		all = append(all, e)
	}
	return all
}

func twoClasses(signal int) int { return signal / 8 }

func (all examples) text() string {
	text := []byte("x,z,city,w,y\n")
	for _, e := range all {
		text = fmt.Appendf(text, "%d,%d,%s,%v,%.0f\n", e.x, e.z, e.city, e.w, e.y)
	}
	return string(text)
}

func (all examples) csv(t *testing.T) string { return write(t, "rows.csv", all.text()) }

func (all examples) libsvm(t *testing.T) string {
	var text []byte
	for _, e := range all {
		text = fmt.Appendf(text, "%v 1:%d 2:%d\n", e.y, e.x, e.z)
	}
	return write(t, "rows.libsvm", strings.NewReplacer(" 1:0", "", " 2:0", "").Replace(string(text)))
}

func (all examples) where(keep func(i int, e example) bool) (some examples) {
	for i, e := range all {
		if keep(i, e) {
			some = append(some, e)
		}
	}
	return some
}

func (all examples) with(change func(i int, e *example)) examples {
	all = slices.Clone(all)
	for i := range all {
		change(i, &all[i])
	}
	return all
}

func (all examples) unweighted() examples { return all.with(func(_ int, e *example) { e.w = 1 }) }

// scored returns the rows with the predictions of a model for their file.
func (all examples) scored(t *testing.T, m *predict.Scorer, path string) examples {
	var scores []float64
	must(t, reader.Rows(t.Context(), m.Stored, offline.Input{Path: job.Location(path)}, func(b *batch.CSR) error {
		var s predict.Scores
		err := m.Score(&s, b, false)
		for i := range s.Rows {
			if len(m.Classes) > 2 {
				scores = append(scores, float64(s.Classes[i]))
			} else {
				scores = append(scores, float64(s.Numbers[i])+m.Stored.LabelOffset)
			}
		}
		return err
	}))
	return all.with(func(i int, e *example) { e.score = scores[i] })
}

func (all examples) sum(of func(example) float64) (sum float64) {
	for _, e := range all {
		sum += e.w * of(e)
	}
	return sum
}

func (all examples) weight() float64                       { return all.sum(func(example) float64 { return 1 }) }
func (all examples) mean(of func(example) float64) float64 { return all.sum(of) / all.weight() }
func (all examples) meanLabel() float64                    { return all.mean(func(e example) float64 { return e.y }) }
func (all examples) meanScore() float64                    { return all.mean(func(e example) float64 { return e.score }) }

func (all examples) rmse() float64 {
	return math.Sqrt(all.mean(func(e example) float64 { return (e.score - e.y) * (e.score - e.y) }))
}

func (all examples) logloss() float64 {
	return all.mean(func(e example) float64 { return -math.Log(1 - math.Abs(e.y-e.score)) })
}

// auc compares every positive row with every negative one.
func (all examples) auc() float64 {
	negatives := all.where(func(_ int, e example) bool { return e.y == 0 })
	return all.where(func(_ int, e example) bool { return e.y == 1 }).mean(func(p example) float64 {
		return negatives.mean(func(n example) float64 { return float64(1+cmp.Compare(p.score, n.score)) / 2 })
	})
}

// jackknife returns the difference in a metric, with the interval from leaving out one fold after the other.
func jackknife(own, other examples, foldOf func(i int) int, measure func(examples) float64) evaluate.Difference {
	var replicates examples
	seen := map[int]bool{}
	for first := range own {
		if fold := foldOf(first); !seen[fold] {
			seen[fold] = true
			rest := func(i int, _ example) bool { return foldOf(i) != fold }
			replicates = append(replicates, example{w: 1, y: measure(own.where(rest)) - measure(other.where(rest))})
		}
	}
	freedom, d := float64(len(replicates)-1), measure(own)-measure(other)
	half := distuv.StudentsT{Sigma: 1, Nu: freedom}.Quantile(0.975) * math.Sqrt(freedom) * replicates.deviation()
	return evaluate.Difference{Difference: d, Low: new(d - half), High: new(d + half)}
}

func rowFold(i int) int { return int(evaluate.FoldOf(int64(i))) }

// deviation returns the population standard deviation of the labels.
func (all examples) deviation() float64 {
	mean := all.meanLabel()
	return all.with(func(_ int, e *example) { e.score = mean }).rmse()
}

// wantLift checks that each group has the next rows by score, up to the next tenth of the weight.
func wantLift(t *testing.T, got []evaluate.LiftGroup, all examples) {
	t.Helper()
	all = slices.SortedFunc(slices.Values(all), func(a, b example) int { return cmp.Compare(b.score, a.score) })
	tenths := func(rows int) int { return int(10 * all[:rows].weight() / all.weight()) }
	var want []evaluate.LiftGroup
	for first, end := 0, 1; end <= len(all); end++ {
		if end == len(all) || all[end-1].score-all[end].score > 1e-6 && tenths(end) > tenths(first) {
			g, share := all[first:end], all[:end].weight()/all.weight()
			want = append(want, evaluate.LiftGroup{Rows: int64(len(g)), MeanPrediction: g.meanScore(), Share: share,
				MeanLabel: g.meanLabel(), Lift: new(g.meanLabel() / all.meanLabel()),
				Gain: new(share * all[:end].meanLabel() / all.meanLabel())})
			first = end
		}
	}
	same(t, "lift", got, want)
}

// wantImportance shuffles x and z in the file itself. names has the metric, and what these columns are called.
func wantImportance(t *testing.T, m *predict.Scorer, all examples, file func(examples, *testing.T) string,
	measure func(examples) float64, names ...string) {
	t.Helper()
	var want []evaluate.Importance
	base := measure(all.scored(t, m, file(all, t)))
	for column, name := range names[1:] {
		var rises examples
		for _, from := range evaluate.Permutations(len(all), 10) {
			shuffled := all.with(func(i int, e *example) {
				if column == 0 {
					e.x = all[from[i]].x
				} else {
					e.z = all[from[i]].z
				}
			})
			rises = append(rises, example{w: 1, y: measure(shuffled.scored(t, m, file(shuffled, t))) - base})
		}
		want = append(want, evaluate.Importance{Column: name, Metric: names[0], Importance: rises.meanLabel(),
			Std: rises.deviation() * math.Sqrt(10.0/9)})
	}
	r := run(t, m, file(all, t), options{Importance: true})
	same(t, "importance", r.Importance, want)
	wantWarnings(t, r)
}
