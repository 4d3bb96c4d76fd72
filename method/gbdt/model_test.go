package gbdt

import (
	"math"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// stump splits the first feature at 0. Three of its four training rows have gone left.
func stump(left, right float32) Tree {
	return Tree{{Left: 1, Right: 2, Rows: 4}, {Value: left, Rows: 3}, {Value: right, Rows: 1}}
}

// compile returns a model of one numeric feature, and its weights. The second column is for an offset.
func compile(t *testing.T, m Model, loss string, biases []float32, trees ...Tree) (*Model, []float32) {
	f := &Forest{Outputs: len(biases), Features: []Feature{{0, 1, true}}, Trees: trees}
	m.Loss, m.Columns = objective.Of(loss).New(objective.Settings{}), 2
	weights := append(f.Words(), biases...)
	compiled, err := m.Compile(weights)
	if err != nil {
		t.Fatal(err)
	}
	return compiled.(*Model), weights
}

func checkClose(t *testing.T, name string, got []float32, want ...float64) {
	t.Helper()
	if !slices.EqualFunc(linalg.Doubles(got), want, func(a, b float64) bool { return math.Abs(a-b) < 1e-5 }) {
		t.Errorf("%s: got %g, want %g", name, got, want)
	}
}

func TestOffsetAndExposure(t *testing.T) {
	m, weights := compile(t, Model{Offset: true}, "poisson", []float32{0.5}, stump(-1, 1))
	row := &batch.CSR{Labels: []float32{0}, Exposure: []float32{3}, Offsets: []uint32{0, 2}, Columns: []uint32{0, 1}, Values: []float32{7, -0.25}}
	checkClose(t, "the prediction", m.Predict(nil, row, weights), 3*math.Exp(0.5+1-0.25))
	parts, _, expected := m.SHAP(nil, row, weights, -1)
	checkClose(t, "the contributions and the expected margin", []float32{parts[0].Value, parts[1].Value, float32(expected)}, 1.5, -0.25, math.Log(3))
}

func TestSeveralClasses(t *testing.T) {
	m, weights := compile(t, Model{Labels: []float32{2, 5, 7}}, "softmax", []float32{0, 1, 0}, stump(2, 0), stump(0, 0), stump(-1, 3))
	// The margins are 2, 1 and -1 for the first row, and 0, 1 and 3 for the others.
	rows := &batch.CSR{Labels: []float32{2, 5, 7}, Offsets: []uint32{0, 0, 1, 2}, Columns: []uint32{0, 0}, Values: []float32{1, 1}}
	e := math.E
	left, right := e*e+e+1/e, 1+e+e*e*e
	checkClose(t, "the probabilities", m.Probabilities(nil, rows, weights)[:6], e*e/left, e/left, 1/e/left, 1/right, e/right, e*e*e/right)
	if got := m.PredictClasses(nil, rows, weights); !slices.Equal(got, []int{0, 2, 2}) {
		t.Errorf("the classes are %v", got)
	}
	sum := metric.NewSummary(3)
	m.Evaluate(rows, func(i int) bool { return i < 2 }, weights, sum)
	checkClose(t, "logloss and accuracy", linalg.Singles([]float64{sum.Metrics()["logloss"], sum.Metrics()["accuracy"]}),
		(math.Log(left)-2+math.Log(right)-1)/2, 0.5)
	row := &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 1}, Columns: []uint32{0}, Values: []float32{1}}
	if parts, output, expected := m.SHAP(nil, row, weights, -1); output != 2 || math.Abs(float64(parts[0].Value)-3)+math.Abs(expected) > 1e-6 {
		t.Errorf("class %d is explained by %v and the expected margin %g", output, parts, expected)
	}
}

func TestSizesOfAForest(t *testing.T) {
	deep := Tree{{Left: 1, Right: 2, Rows: 8}, {Value: 2, Rows: 4}, {Left: 3, Right: 4, Rows: 4}, {Value: 8, Rows: 1}, {Value: 0, Rows: 3}}
	f, splits := &Forest{Outputs: 2, Trees: []Tree{stump(4, 0), deep, stump(0, 2)}}, 0
	for range f.Splits {
		splits++
	}
	if splits != 4 || f.Leaves() != 7 || f.Depth() != 2 || !slices.Equal(f.Means(), []float64{3.5, 2}) {
		t.Errorf("%d splits, %d leaves, the depth %d and the means %g", splits, f.Leaves(), f.Depth(), f.Means())
	}
}
