package fitting

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
)

func TestDecompositionKeepsTheNumbers(t *testing.T) {
	svd, pca, counts := Decomposition{Standardize: new(false)}, Decomposition{Centered: true}, Decomposition{Nonnegative: true}
	listed, scaled := []job.Feature{{Numeric: "x"}}, []job.Feature{{Numeric: "x", Transform: []string{"standardize"}}}
	for _, c := range []struct {
		name          string
		model         Decomposition
		features      []job.Feature
		column, cells string
		want          []float64 // of the first rows
		note          string
	}{
		{"a missing cell", svd, nil, "x", "1,,5", []float64{1, 3, 5}, "the mean of its column"},
		{"a missing cell, listed", pca, listed, "x", "1,,5", []float64{1, 3, 5}, "the mean of its column"},
		{"standardized by default", pca, nil, "x", "1,,5", []float64{-1, 0, 1}, ""},
		{"standardized on request", Decomposition{Standardize: new(true)}, listed, "x", "1,5", []float64{-1, 1}, ""},
		{"counts", counts, nil, "x", "1,,5", []float64{1, 0, 5}, "counts as 0"},
		{"scaled counts", counts, scaled, "x", "1,5", []float64{0.5, 2.5}, ""},
		{"a term like an id", counts, nil, "user", strings.Repeat("0,2,", 20) + "1", []float64{0, 2}, ""},
		{"an outlier", svd, nil, "x", "1e9" + strings.Repeat(",1,2,3", 200), []float64{1e9, 1}, "are kept"},
		{"an infinity", svd, nil, "x", "1,inf,5", []float64{1, 5, 5}, "nearest finite"},
		{"an offset", svd, listed, "x", "1000000,1000002", []float64{1000000, 1000002}, ""},
		{"an offset, centered", pca, listed, "x", "1000000000,1000000002", []float64{-1, 1}, ""},
		{"a constant", svd, nil, "x", "7,7", []float64{7, 7}, ""},
		{"booleans", svd, nil, "x", "True,False,", []float64{1, 0, 0.5}, ""},
		{"booleans, listed", pca, listed, "x", "true,FALSE,", []float64{1, 0, 0.5}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := &data{columns: []string{c.column}, rows: slices.Collect(slices.Chunk(strings.Split(c.cells, ","), 1))}
			spec := Spec{Rules: feature.Rules, Features: c.features, Decomposition: &c.model}
			tr := d.transform(t, spec)
			rows, bad := d.apply(t, tr)
			if tr.Columns() != 1 || len(bad) > 0 {
				t.Fatalf("the columns are %v, and the bad rows %v", tr.Layout().Names(), bad)
			}
			for row, want := range c.want {
				got := 0.0
				if at := rows.Offsets[row]; at < rows.Offsets[row+1] {
					got = float64(rows.Values[at])
				}
				if math.Abs(got-want) > 1e-6 {
					t.Errorf("row %d has %v, want %v", row, got, want)
				}
			}
			if notes := fmt.Sprint(d.fit(t, spec).Revised(tr)); !strings.Contains(notes, c.note) {
				t.Errorf("%s lacks %q", notes, c.note)
			}
		})
	}
}

func TestCountsLeaveOutRowNumbers(t *testing.T) {
	d := &data{columns: []string{"document", "x"}}
	for row := range 30 {
		d.rows = append(d.rows, []string{fmt.Sprint(row), fmt.Sprint(row % 3)})
	}
	if tr := d.transform(t, Spec{Rules: feature.Rules, Decomposition: &Decomposition{Nonnegative: true}}); tr.Columns() != 1 {
		t.Errorf("the columns are %v", tr.Layout().Names())
	}
}

func TestUpdatedDecompositionKeepsItsColumnsAndCenters(t *testing.T) {
	spec := Spec{Rules: feature.Rules, Decomposition: &Decomposition{Centered: true}}
	d := &data{columns: []string{"x"}, rows: [][]string{{"7"}, {"7"}}}
	var err error
	if spec.Earlier, err = (&feature.WarmStartModel{Transform: d.transform(t, spec), Columns: 1}).Pack(); err != nil {
		t.Fatal(err)
	}
	d.rows = [][]string{{"8"}, {""}, {"10"}}
	if rows, _ := d.apply(t, d.transform(t, spec)); !slices.Equal(rows.Values, []float32{1, 3}) {
		t.Errorf("the values are %v", rows.Values)
	}
}
