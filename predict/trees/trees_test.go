package trees

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/method/gbdt"
)

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

// The test models have a standardized number that may be missing, two categorical features and a vector.
const transform = `{"version":7,"recipe":{"features":[{"kind":"numeric","column":"x","scale":1,"standardize":true},
	{"kind":"category","parts":[{"name":"city","column":"city"}],"min_count":1},
	{"kind":"category","parts":[{"name":"shop","column":"shop"}],"min_count":1},
	{"kind":"numeric","column":"v.0","scale":1},{"kind":"numeric","column":"v.1","scale":1}],
	"scale":1,"vectors":{"v":{"length":2,"whole":true}}},
	"blocks":[{"mean":10,"deviation":2,"indicator":true},{"values":["a","b","c"]},{"values":["a","b","c"]},
	{"deviation":1},{"deviation":1}],"columns":10}`

var (
	features = []gbdt.Feature{{First: 0, End: 2, Numeric: true}, {First: 2, End: 5}, {First: 5, End: 8},
		{First: 8, End: 9, Numeric: true}, {First: 9, End: 10, Numeric: true}}
	names = []string{"x", "city", "shop", "v.0", "v.1"}
)

// noCategory follows the categories a, b and c.
const noCategory = 3

// number has few values, so that thresholds, statistics and rows often tie.
func number(r *rand.Rand) float32 { return float32(r.IntN(9)-4) / 2 }

func randomForest(r *rand.Rand, outputs int) *gbdt.Forest {
	f := &gbdt.Forest{Outputs: outputs, Features: features}
	for _, feature := range []int32{1, 1, 2} {
		values := []float32{number(r), number(r), number(r), number(r)}
		f.Statistics = append(f.Statistics, gbdt.Statistic{Feature: feature, Values: values})
	}
	for range outputs * (1 + r.IntN(4)) {
		var t gbdt.Tree
		grow(r, f, &t, r.IntN(6))
		f.Trees = append(f.Trees, t)
	}
	return f
}

// grow appends a random subtree, and returns the position of its root.
func grow(r *rand.Rand, f *gbdt.Forest, t *gbdt.Tree, depth int) int32 {
	at := int32(len(*t))
	*t = append(*t, gbdt.Node{Value: float32(r.NormFloat64()), Rows: 1 + r.Uint32N(50)})
	if depth == 0 || r.IntN(5) == 0 {
		return at
	}
	n := gbdt.Node{Feature: r.Int32N(int32(len(features))), Gain: r.Float32()}
	switch statistic := r.IntN(len(f.Statistics)); {
	case features[n.Feature].Numeric:
		n.Threshold, n.MissingLeft = number(r), r.IntN(2) == 0
	case r.IntN(3) > 0:
		n.Feature, n.Statistic, n.Threshold = f.Statistics[statistic].Feature, int32(statistic+1), number(r)
	default:
		n.Categories = [][]uint32{{0}, {1}, {0, 2}}[r.IntN(3)]
	}
	n.Left, n.Right = grow(r, f, t, depth-1), grow(r, f, t, depth-1)
	n.Rows = (*t)[n.Left].Rows + (*t)[n.Right].Rows
	(*t)[at] = n
	return at
}

// save writes a model whose output i has the bias i+1. Without a transform, it takes sparse rows.
func save(t *testing.T, f *gbdt.Forest, transform string) *artifact.Model {
	m := &artifact.Model{Kind: "gbdt", Columns: int64(f.Features[len(f.Features)-1].End), LabelOffset: 100}
	loss := "mse"
	if f.Outputs > 1 {
		loss, m.LabelOffset, m.Labels = "softmax", 0, []float32{0, 1, 2}
	}
	spec := "{data: {train: a.csv, label: y}, model: {kind: gbdt, loss: " + loss + "}, output: out}"
	m.Job = must(job.Parse("job.yaml", []byte(spec), nil)).Canonical()
	words, files := f.Words(), map[string][]byte{}
	m.Tensors = []artifact.Tensor{{Name: "bias", DType: artifact.Float32, Shape: []int64{int64(f.Outputs)}},
		{Name: "trees", DType: artifact.Float32, Shape: []int64{int64(len(words))}}}
	if transform != "" {
		files[artifact.TransformFile] = []byte(transform)
	}
	fill := func(w *artifact.Writer) error { return w.Float32(append([]float32{1, 2, 3}[:f.Outputs], words...)) }
	return must(artifact.Save(t.TempDir(), m, files, fill, false))
}

// tally is what a recursive walk finds in a forest.
type tally struct {
	leaves, depth int
	gain          float64
	gains         map[string]float64
	splits        map[string]int
	hasStatistic  map[string]bool
}

// walk returns the mean leaf below a node.
func (s *tally) walk(t gbdt.Tree, at int32, depth int) float64 {
	n := t[at]
	if n.IsLeaf() {
		s.leaves, s.depth = s.leaves+1, max(s.depth, depth)
		return float64(n.Value)
	}
	name, _, _ := strings.Cut(names[n.Feature], ".")
	s.gain += float64(n.Gain)
	s.gains[name] += float64(n.Gain)
	s.splits[name]++
	s.hasStatistic[name] = s.hasStatistic[name] || n.Statistic > 0
	left := float64(t[n.Left].Rows) / float64(n.Rows)
	return left*s.walk(t, n.Left, depth+1) + (1-left)*s.walk(t, n.Right, depth+1)
}

func near(a, b float64) bool { return math.Abs(a-b) < 1e-5 }

func TestSummaryAgreesWithAWalk(t *testing.T) {
	for seed := range uint64(16) {
		f := randomForest(rand.New(rand.NewPCG(seed, 1)), []int{1, 3}[seed%2])
		got := must(Read(save(t, f, transform))).Summarize()
		want := tally{gains: map[string]float64{}, splits: map[string]int{}, hasStatistic: map[string]bool{}}
		expected := [][]float64{{101}, {1, 2, 3}}[seed%2]
		for i, tree := range f.Trees {
			expected[i%f.Outputs] += want.walk(tree, 0, 0)
		}
		unused := slices.DeleteFunc([]string{"city", "shop"}, func(f string) bool { return want.hasStatistic[f] })
		if got.Trees != len(f.Trees) || got.Leaves != want.leaves || got.Depth != want.depth ||
			!slices.EqualFunc(got.Expected, expected, near) || !slices.Equal(got.UnusedStatistics, unused) {
			t.Errorf("seed %d: got %+v, want %+v with the margins %v", seed, got, want, expected)
		}
		var ranked []Importance
		for _, name := range []string{"x", "city", "shop", "v"} {
			ranked = append(ranked, Importance{name, want.gains[name] / cmp.Or(want.gain, 1), want.splits[name]})
		}
		slices.SortStableFunc(ranked, func(a, b Importance) int { return cmp.Compare(b.Share, a.Share) })
		same := func(a, b Importance) bool {
			return a.Feature == b.Feature && a.Splits == b.Splits && near(a.Share, b.Share)
		}
		if !slices.EqualFunc(got.Importances, ranked, same) {
			t.Errorf("seed %d: got the importances %v, want %v", seed, got.Importances, ranked)
		}
	}
}

func TestSparseModelWithoutGain(t *testing.T) {
	f := &gbdt.Forest{Outputs: 1,
		Features: []gbdt.Feature{{First: 0, End: 1, Numeric: true}, {First: 1, End: 2, Numeric: true}},
		Trees:    []gbdt.Tree{{{Left: 1, Right: 2, Feature: 1}, {Rows: 1}, {Rows: 1}}}}
	m := must(Read(save(t, f, "")))
	if got := m.Summarize().Importances; !m.IsSparse() || !slices.Equal(got, []Importance{{"1", 0, 0}, {"2", 0, 1}}) {
		t.Errorf("sparse: %t, importances: %v", m.IsSparse(), got)
	}
}

func TestReadRejectsOtherFeatures(t *testing.T) {
	f := &gbdt.Forest{Outputs: 1, Features: slices.Clone(features), Trees: []gbdt.Tree{{{Rows: 1}}}}
	f.Features[0].Numeric = false
	_, err := Read(save(t, f, transform))
	if param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "do not match the model's features") {
		t.Errorf("got %v", err)
	}
}

func TestPageShowsTheMostImportantFeatures(t *testing.T) {
	s := Summary{UnusedStatistics: []string{"city", "shop"}}
	for i := range maxRanked + 3 {
		s.Importances = append(s.Importances, Importance{Feature: fmt.Sprintf("<f%d>", i), Share: 0.125})
	}
	page := fmt.Sprint(s.Parts())
	for text, want := range map[string]bool{"f99&gt;": true, "f100&gt;": false, "<f0>": false, "12.5%": true,
		"The 3 least important": true, "city, shop.": true} {
		if strings.Contains(page, text) != want {
			t.Errorf("the page has %q: %t", text, !want)
		}
	}
}
