package als

import (
	"cmp"
	"encoding/json"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
)

// denseSolve minimizes a user's loss as one least-squares problem, with an equation for each item and each factor.
func denseSolve(t *testing.T, l2 float64, factors []float32, rank int, confidences map[int]float64) []float64 {
	items := len(factors) / rank
	a, b := mat.NewDense(items+rank, rank, nil), mat.NewVecDense(items+rank, nil)
	for i := range items {
		root := 1.0
		if c, seen := confidences[i]; seen {
			root = math.Sqrt(c)
			b.SetVec(i, root)
		}
		for j := range rank {
			a.Set(i, j, root*float64(factors[i*rank+j]))
		}
	}
	for j := range rank {
		a.Set(items+j, j, math.Sqrt(l2))
	}
	var x mat.VecDense
	if err := x.SolveVec(a, b); err != nil {
		t.Fatal(err)
	}
	return x.RawVector().Data
}

func TestSolveEqualsADenseSolve(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, g := range map[string]func(float64) float64{
		Linear: func(w float64) float64 { return w }, Log: math.Log1p, Binary: func(float64) float64 { return 1 },
	} {
		for _, c := range []struct{ items, rank, seen int }{{1, 1, 1}, {5, 9, 2}, {40, 3, 0}, {200, 7, solveBlock}, {300, 20, 2*solveBlock + 5}} {
			o := Objective{L2: math.Exp(2 * r.NormFloat64()), Alpha: math.Exp(2 * r.NormFloat64()), Confidence: name}
			factors, confidences := randomFactors(r, c.items, c.rank, 5), map[int]float64{}
			var items []uint32
			var weights []float32
			for _, item := range r.Perm(c.items)[:c.seen] {
				weight := float32(0.5 / r.Float64())
				items, weights, confidences[item] = append(items, uint32(item)), append(weights, weight), 1+o.Alpha*g(float64(weight))
			}
			got, want := make([]float32, c.rank), denseSolve(t, o.L2, factors, c.rank, confidences)
			NewSolver(o, factors, c.rank).Solve(got, items, weights)
			if !slices.EqualFunc(linalg.Doubles(got), want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-6*math.Abs(b)+1e-9 }) {
				t.Errorf("%+v, %+v: got %g, want %g", o, c, got, want)
			}
		}
	}
}

func saveAndOpen(t *testing.T, m *Model, limit int64) (*Model, error) {
	files := map[string][]byte{}
	users, err := AddFiles(files, m.Objective, m.Users(), len(m.UserFactors)/max(1, m.Users()), len(m.Seen), len(m.Weights))
	if err != nil {
		t.Fatal(err)
	}
	if m.LacksWeights {
		users.Tensors = users.Tensors[:3]
	}
	users.Fill = func(w *artifact.Writer) error {
		return cmp.Or(w.Float32(m.UserFactors), w.Uint32(m.Offsets), w.Uint32(m.Seen), w.Float32(m.Weights))
	}
	shape := []int64{int64(len(m.ItemFactors) / m.Rank), int64(m.Rank)}
	stored := &artifact.Model{Kind: "als", Job: json.RawMessage("{}"), Columns: shape[0],
		Tensors: []artifact.Tensor{{Name: "factors", DType: artifact.Float32, Shape: shape}}}
	stored, err = artifact.Save(t.TempDir(), stored, files, func(w *artifact.Writer) error { return w.Float32(m.ItemFactors) }, false, users)
	if err != nil {
		t.Fatal(err)
	}
	return Open(stored, limit)
}

func TestSavedModelOpens(t *testing.T) {
	want := &Model{Rank: 2, ItemFactors: []float32{1, 2, 3, 4, 5, 6}, Popularity: []float32{0.5, 0.25, 0.75}, Data: Data{
		Objective: Objective{L2: 3, Alpha: 0.5, Confidence: Log}, UserFactors: []float32{7, 8, 0, 0, 9, 10, 11, 12},
		Offsets: []uint32{0, 1, 1, 3, 6}, Seen: []uint32{2, 0, 2, 0, 1, 2}, Weights: []float32{1, 2, 3, 4, 5, 6}}}
	got, err := saveAndOpen(t, want, 0)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, %v", got, err)
	}
	if q, unknown := got.User(2), got.User(-1); !reflect.DeepEqual(q, Query{[]float32{9, 10}, []uint32{0, 2}}) || !unknown.IsCold() {
		t.Errorf("the queries are %v and %v", q, unknown)
	}
	onDisk, err := saveAndOpen(t, want, 1)
	if err != nil || onDisk.copies == nil || !reflect.DeepEqual(onDisk.Data, want.Data) {
		t.Fatalf("without memory: got %+v, %v", onDisk, err)
	}
	index, queries := onDisk.Index(nil, onDisk.Item), []Query{got.User(0)}
	runtime.GC() // the index must outlive the model
	if top := index.Top(queries, 3)[0]; !slices.Equal(top, []Scored{{Item: 1, Score: 53}, {Item: 0, Score: 23}}) {
		t.Errorf("without memory, the top items are %v", top)
	}
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	if _, err := saveAndOpen(t, want, 1); param.KindOf(err) != param.Full && runtime.GOOS != "windows" {
		t.Errorf("without memory and disk, the error is %v", err)
	}
	want.Seen[5] = 3
	if _, err := saveAndOpen(t, want, 0); param.KindOf(err) != param.Corrupt {
		t.Errorf("a model with an item out of range opens with the error %v", err)
	}
}

func TestIndexOfRunsInAnyOrder(t *testing.T) {
	const items, rank, run = 1000, 3, 200
	r := rand.New(rand.NewPCG(1, 2))
	factors, b := randomFactors(r, items, rank, 1), IndexBuilder{Rank: rank, Keep: slices.Clone[[]byte]}
	for _, i := range r.Perm(items / run) {
		b.Add(uint32(i*run), make([]float32, run), nil, func(item uint32) []float32 { return factors[(i*run+int(item))*rank:][:rank] })
	}
	x, all := b.Finish(), randomItems(r, items, 1)
	for range 10 {
		q := Query{Vector: []float32{r.Float32(), 1, -r.Float32()}}
		if got, want := x.Top([]Query{q}, 10)[0], sortAll(factors, nil, all, q, 10); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

// The sum of the squared gains over popularity gives the standard error of the mean gain.
func TestEvaluateSumsSquaredGains(t *testing.T) {
	var sum metric.Ranking
	x := NewIndex([]float32{3, 2, 1}, 1, []float32{1, 2, 3}, nil)
	x.Evaluate(&sum, []Case{{Query{Vector: []float32{1}}, []uint32{0}}, {Query{Vector: []float32{1}}, []uint32{2}}})
	if want := 2 * 0.5 * 0.5; math.Abs(sum.SquaredGains-want) > 1e-12 || sum.Users != 2 {
		t.Errorf("%d users have the squared gains %g, want %g", sum.Users, sum.SquaredGains, want)
	}
}
