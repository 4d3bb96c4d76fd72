package scaling

import (
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// generate returns 400 rows of the columns that row gives. Zeros are left out.
func generate(row func(r *rand.Rand, i int) []float64) *Sample {
	r, s := rand.New(rand.NewPCG(1, 1)), &Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Raw: true}
	for i := range 400 {
		values := row(r, i)
		for c, x := range values {
			if x != 0 {
				s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, uint32(c)), append(s.Rows.Values, float32(x))
			}
		}
		s.Columns, s.Rows.Labels = int64(len(values)), append(s.Rows.Labels, float32(100+i%2*4))
		s.Rows.Offsets = append(s.Rows.Offsets, uint32(len(s.Rows.Values)))
	}
	return s
}

func when(holds bool, x float64) float64 {
	if holds {
		return x
	}
	return 0
}

func TestColumns(t *testing.T) {
	stats := Measure(generate(func(_ *rand.Rand, i int) []float64 {
		sign := float64(1 - 2*(i/4%2))
		return []float64{2000 + 8*sign, when(i%4 == 0, 1e-6*sign), when(i%4 == 1, 1), when(i%4 == 2, 1), when(i%20 > 0, 1),
			7, 0.3 + when(sign > 0, 3e-8), 1e9 + 10*sign, 1.6e7 + sign, when(i == 0, 1e-3)}
	}))
	for column, want := range map[uint32]Column{0: {Center: 2000, Scale: 8}, 1: {Scale: 1e-6}, 2: {Scale: 1}, 4: {Scale: 1}, 5: {Center: 7, Scale: 7},
		6: {Center: 0.3, Scale: 0.3}, 8: {Center: 1.6e7, Scale: 1}, 9: {Scale: 1}} {
		if got := find(stats.Columns, stats.Rest, column); math.Abs(got.Center-want.Center) > 1e-6*want.Center || math.Abs(got.Scale/want.Scale-1) > 1e-6 {
			t.Errorf("column %d: %+v, want %+v", column, got, want)
		}
	}
	if !slices.Equal(stats.Imprecise, []uint32{6, 7}) || stats.LabelMean != 102 || stats.LabelDeviation != 2 {
		t.Errorf("imprecise %v, label %g ± %g", stats.Imprecise, stats.LabelMean, stats.LabelDeviation)
	}
}

// TestDocuments: normalized documents keep the proportions of their terms. Other rows of equal norm
// are not taken for documents.
func TestDocuments(t *testing.T) {
	sparse := func(r *rand.Rand, value func() float64) []float64 {
		row := make([]float64, 200)
		for _, c := range r.Perm(199)[:6] {
			row[1+c] = value()
		}
		return row
	}
	stats := Measure(generate(func(r *rand.Rand, _ int) []float64 {
		row, squares := sparse(r, r.ExpFloat64), 0.0
		for _, x := range row {
			squares += x * x
		}
		for c := range row {
			row[c] *= 1000 / math.Sqrt(squares)
		}
		return row
	}))
	if !stats.Documents || stats.Columns != nil || math.Abs(stats.Rest-1000) > 0.01 {
		t.Errorf("documents: %d columns, rest %g", len(stats.Columns), stats.Rest)
	}
	for _, unit := range []float64{1e-6, 1e9} {
		stats := Measure(generate(func(r *rand.Rand, _ int) []float64 {
			row := sparse(r, func() float64 { return 1 })
			row[0] = unit * (1000 + r.NormFloat64())
			return row
		}))
		if stats.Documents || len(stats.Columns) != 1 || stats.Rest != 1 {
			t.Errorf("one-hot rows with a number of %g: %+v, rest %g", unit, stats.Columns, stats.Rest)
		}
	}
}

// TestExplicitPenalty: under version 2 of the rules, nothing is standardized that would change the objective of a job's penalty.
func TestExplicitPenalty(t *testing.T) {
	stats := Measure(generate(func(r *rand.Rand, _ int) []float64 { return []float64{50 + 5*r.NormFloat64()} }))
	for model, want := range map[string][4]bool{ // columns centered and scaled, label centered and scaled
		"linear":                {true, true, true, true},
		"{kind: linear, l2: 1}": {true, false, true, true},
		"{kind: linear, l2: 1, penalize_bias: true}": {false, false, false, true},
		"{kind: fm, loss: squared, l2: 1}":           {false, false, true, false},
	} {
		j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: "+model+", output: out}"), nil)
		if err != nil {
			t.Fatal(err)
		}
		j.Run.Rules = 2
		s := New(j, stats, Shape{Pairs: j.Model.Rank > 0}, nil)
		c := find(s.Columns, s.Rest, 0)
		if got := [4]bool{c.Center != 0, c.Scale != 1, s.LabelCenter != 0, s.LabelScale != 1}; got != want {
			t.Errorf("%s: %v, want %v", model, got, want)
		}
	}
}

// TestCenteringFillsZeros: a centered column has a value also in the rows that lack it.
func TestCenteringFillsZeros(t *testing.T) {
	rows := &batch.CSR{Labels: []float32{0, 0}, Offsets: []uint32{0, 2, 3}, Columns: []uint32{0, 5, 2}, Values: []float32{1, 2, 13}}
	got := Centering([]Center{{2, 10}}).Apply(rows)
	if !slices.Equal(got.Offsets, []uint32{0, 3, 4}) || !slices.Equal(got.Columns, []uint32{0, 2, 5, 2}) || !slices.Equal(got.Values, []float32{1, -10, 2, 3}) {
		t.Errorf("%+v", got)
	}
}

func TestMomentsOfConstantAndVaryingColumns(t *testing.T) {
	s := generate(func(r *rand.Rand, i int) []float64 {
		return []float64{3, float64(i % 2), float64(1 + i/399), float64(1 + min(i, 1)), r.NormFloat64(), float64(r.IntN(3))}
	})
	want := make([]stats.Moments, 6)
	for i := range s.Rows.Rows() {
		s.Rows.Weights = append(s.Rows.Weights, float32(1+i%7)/3)
		for j := s.Rows.Offsets[i]; j < s.Rows.Offsets[i+1]; j++ {
			want[s.Rows.Columns[j]].Add(float64(s.Rows.Values[j]), float64(s.Rows.Weights[i]))
		}
	}
	var got []stats.Moments
	all, _ := columnMoments(s.Rows, s.Rows.Columns, len(want))
	for _, m := range all {
		got = append(got, *m)
	}
	if !slices.Equal(got, want) {
		t.Errorf("moments %v, want %v", got, want)
	}
}

// TestMeasureBytes: an estimate that is too low lets a node run out of memory, and one that is too high refuses jobs that fit.
func TestMeasureBytes(t *testing.T) {
	const columns = 70000
	for _, values := range [][]float32{{1}, {1, -1}} {
		s := &Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: columns, Raw: true}
		for _, x := range values {
			for c := range uint32(columns) {
				s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, c), append(s.Rows.Values, x)
			}
			s.Rows.Labels, s.Rows.Offsets = append(s.Rows.Labels, x), append(s.Rows.Offsets, uint32(len(s.Rows.Values)))
		}
		s.Rows.Labels, s.Rows.Offsets = append(s.Rows.Labels, 0), append(s.Rows.Offsets, uint32(len(s.Rows.Values))) // no column is dense
		s.Places()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Measure(s)
		runtime.ReadMemStats(&after)
		if got, estimate := float64(after.TotalAlloc-before.TotalAlloc), float64(s.MeasureBytes()); math.Abs(got/estimate-1) > 0.1 {
			t.Errorf("columns with the values %v take %.0f bytes, but the estimate is %.0f", values, got, estimate)
		}
	}
}

// A row with all columns takes a faster way, which must give the bits of one with a further column.
func TestCenteringFullRows(t *testing.T) {
	s := &Scaling{Rest: 3, LabelScale: 1, Weight: 1,
		Columns: []Column{{Column: 1, Center: 0.3, Scale: 0.7}, {Column: 2, Scale: 11}, {Column: 3, Center: -9, Scale: 1.3}}}
	values := []float32{0.1, 0.2, 5.5, -7.7, 1}
	rows := &batch.CSR{Labels: []float32{0, 0}, Offsets: []uint32{0, 4, 9}, Columns: []uint32{0, 1, 2, 3, 0, 1, 2, 3, 8},
		Values: slices.Concat(values[:4], values)}
	got := s.Rows().Apply(rows)
	if !slices.Equal(got.Values[:4], got.Values[4:8]) || !slices.Equal(got.Columns, rows.Columns) {
		t.Errorf("got %+v", got)
	}
}
