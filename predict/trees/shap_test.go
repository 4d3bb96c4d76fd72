package trees

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// expectation returns the mean leaf below a node, given the features of a row that have a bit in known.
func expectation(f *gbdt.Forest, t gbdt.Tree, at int32, row []float32, known int) float64 {
	n := &t[at]
	if n.IsLeaf() {
		return float64(n.Value)
	}
	left := float64(t[n.Left].Rows) / float64(n.Rows)
	if known>>n.Feature&1 == 1 {
		left = 0
		if goesLeft(f, n, row) {
			left = 1
		}
	}
	return left*expectation(f, t, n.Left, row, known) + (1-left)*expectation(f, t, n.Right, row, known)
}

// shapley computes a Shapley value from its definition, over all subsets of the other features.
func shapley(f *gbdt.Forest, output, feature int, row []float32) (value float64) {
	n := float64(len(features))
	for known := range 1 << len(features) {
		size := float64(bits.OnesCount(uint(known)))
		for i := output; i < len(f.Trees) && known>>feature&1 == 0; i += f.Outputs {
			gain := expectation(f, f.Trees[i], 0, row, known|1<<feature) - expectation(f, f.Trees[i], 0, row, known)
			value += gain * math.Gamma(size+1) * math.Gamma(n-size) / math.Gamma(n+1)
		}
	}
	return value
}

func randomRows(r *rand.Rand, n int) (rows [][]float32, sparse *batch.CSR) {
	sparse = &batch.CSR{Labels: make([]float32, n), Offsets: []uint32{0}}
	add := func(column uint32, value float32) {
		sparse.Columns, sparse.Values = append(sparse.Columns, column), append(sparse.Values, value)
	}
	for range n {
		row := randomRow(r)
		for i, x := range row {
			switch f := features[i]; {
			case math.IsNaN(float64(x)):
				add(f.First+1, 1)
			case f.Numeric && x != 0:
				add(f.First, x)
			case !f.Numeric && x != noCategory:
				add(f.First+uint32(x), 1)
			}
		}
		rows, sparse.Offsets = append(rows, row), append(sparse.Offsets, uint32(len(sparse.Columns)))
	}
	return rows, sparse
}

// shown returns what a plot should show of a feature: a number in the unit of the data, or NaN and a category.
func shown(i int, row []float32) string {
	switch x := float64(row[i]); {
	case math.IsNaN(x):
		return "NaN" + feature.MissingCategory
	case i == 0:
		return fmt.Sprint(10 + 2*x)
	case features[i].Numeric:
		return fmt.Sprint(x)
	default:
		return "NaN" + []string{"a", "b", "c", "(unseen)"}[int(x)]
	}
}

func TestDependencesAgreeWithShapleyValues(t *testing.T) {
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 5))
		f := randomForest(r, []int{1, 3}[seed%2])
		m, output := must(Read(save(t, f, transform))), r.IntN(f.Outputs)
		rows, sparse := randomRows(r, 12)
		totals := make([]float64, len(features))
		for i := range features {
			for _, row := range rows {
				totals[i] += math.Abs(shapley(f, output, i, row))
			}
		}
		for _, d := range m.mostImportant(sparse, output) {
			i := slices.Index(names, d.Name)
			if !near(totals[i], slices.Max(totals)) {
				t.Errorf("seed %d: %s is next, but the remaining totals are %v", seed, d.Name, totals)
			}
			totals[i] = 0
			m.readValues(&d, sparse, must(m.Stored.ColumnNames()))
			for j, row := range rows {
				got, want := fmt.Sprint(d.numbers[j])+d.categories[j], shapley(f, output, i, row)
				if got != shown(i, row) || !near(d.shap[j], want) {
					t.Errorf("seed %d: %s of %v is %s with the SHAP value %g, want %g",
						seed, d.Name, row, got, d.shap[j], want)
				}
			}
		}
		if !near(slices.Max(totals), 0) {
			t.Errorf("seed %d: features with the totals %v are left out", seed, totals)
		}
		if page := fmt.Sprint(must(m.SHAPParts(sparse))); strings.Count(page, "SHAP summary of") != 3*int(seed%2) {
			t.Errorf("seed %d: the page does not have a summary for each class", seed)
		}
	}
}

func TestColorsAreRanks(t *testing.T) {
	d := dependence{Span: new(feature.Span), shap: make([]float64, 5), numbers: []float64{1e9, 1, math.NaN(), 2, 1}}
	var colors []float64
	for _, p := range d.summary().Points {
		colors = append(colors, p.Y)
	}
	if got := fmt.Sprint(colors); got != "[1 0 NaN 0.5 0]" {
		t.Errorf("the colors are %s", got)
	}
}
