package fitting

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/feature"
	"parley/internal/job"
)

// numbersOf returns a table with one column x.
func numbersOf(numbers ...float64) *data {
	d := &data{columns: []string{"x"}}
	for _, x := range numbers {
		d.rows = append(d.rows, []string{strconv.FormatFloat(x, 'f', -1, 64)})
	}
	return d
}

func TestRowsOfWeightZeroCountForNothing(t *testing.T) {
	clean := &data{columns: []string{"x", "city", "w", "label"}}
	for i := range 40 {
		clean.rows = append(clean.rows, []string{strconv.Itoa(i * i), fmt.Sprint("c", i%3), "2", strconv.Itoa(i % 2)})
	}
	junk := [][]string{{"5000", "new", "0", "1"}, {"ERR", "new", "0.0", "1"}, {"", "", "-0", "1"}}
	mixed := &data{columns: clean.columns, rows: slices.Concat(junk, clean.rows, junk, junk)}
	for _, features := range [][]job.Feature{nil, {{Numeric: "x", Bins: 4}, {Category: "city"}, {Cross: []string{"x", "city"}}}} {
		s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "label"}, Weight: &job.Column{Column: "w"}, Features: features}
		tr := mixed.transform(t, s)
		want, _ := clean.transform(t, s).MarshalJSON()
		if got, _ := tr.MarshalJSON(); string(got) != string(want) {
			t.Errorf("with rows of weight 0:\n%s\nwithout:\n%s", got, want)
		}
		rows, bad := mixed.apply(t, tr)
		if len(bad) > 0 || rows.Offsets[3] != 0 || !slices.Equal(rows.Weights[:4], []float32{0, 0, 0, 2}) || !slices.Equal(rows.Labels[:4], []float32{1, 1, 1, 0}) {
			t.Errorf("bad rows %v, offsets %v, weights %v, labels %v", bad, rows.Offsets[:5], rows.Weights[:4], rows.Labels[:4])
		}
		if _, err := (&data{columns: clean.columns, rows: junk}).fit(t, s).Finish(); err == nil || !strings.Contains(err.Error(), "all 3 training rows have sample weight 0") {
			t.Errorf("of weights that are all 0: %v", err)
		}
	}
}

func TestConstantColumns(t *testing.T) {
	for _, test := range []struct {
		a, b     float64
		constant bool
	}{
		{0.3, 0.3, true}, {0, 0, true}, {0.3, 0.30000000000000004, true}, {-3e8, -300000000.00000006, true},
		{0.333333333333333, 0.333333333333334, true}, {0.3, float64(float32(0.3)), true}, {0.99999994, 1.0000001, true},
		{1e9 - 10, 1e9 + 10, false}, {1e9, 1e9 + 64, false}, {1e-6, 1.001e-6, false}, {1000, 1000.000001, false}, {0, 1e-20, false},
	} {
		for _, features := range [][]job.Feature{nil, {{Numeric: "x"}}} {
			tr := numbersOf(test.a, test.b, test.a).transform(t, Spec{Rules: feature.Rules, Features: features})
			rows, _ := numbersOf(test.a, test.b, test.b+1).apply(t, tr)
			var got [3]float32
			for row := range got {
				if at := rows.Offsets[row]; at < rows.Offsets[row+1] {
					got[row] = rows.Values[at]
				}
			}
			if (got[0] == got[1]) != test.constant || test.constant && got[2] != got[0] {
				t.Errorf("%v and %v with %v: the features are %v", test.a, test.b, features, got)
			}
		}
	}
}

// TestFeaturesDoNotDependOnUnits: standardized numbers and bins are the same for any unit and
// offset, also with outliers, and of whole numbers that are sorted.
func TestFeaturesDoNotDependOnUnits(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	numbers := []float64{-3e4, 9e4}
	for range 300 {
		numbers = append(numbers, math.Round(rng.NormFloat64()*1e4)/1e4)
	}
	slices.Sort(numbers)
	for _, features := range [][]job.Feature{nil, {{Numeric: "x", Bins: 8}}} {
		s := Spec{Rules: feature.Rules, Features: features}
		want, _ := numbersOf(numbers...).apply(t, numbersOf(numbers...).transform(t, s))
		if features == nil && len(want.Values) != 300 {
			t.Errorf("%d numbers count, and 300 are no outliers", len(want.Values))
		}
		for _, u := range [][2]float64{{1e-6, 0}, {1e9, 0}, {1, 1e3}, {10, 1e9}, {1e-9, 1e-6}, {1e4, -1.7e9}} {
			var moved []float64
			for _, x := range numbers {
				moved = append(moved, x*u[0]+u[1])
			}
			d := numbersOf(moved...)
			got, _ := d.apply(t, d.transform(t, s))
			if !slices.Equal(got.Columns, want.Columns) || !cmp.Equal(got.Values, want.Values, cmpopts.EquateApprox(0, 1e-5)) {
				t.Errorf("%v: unit %g and offset %g give other features", features, u[0], u[1])
			}
		}
	}
}

// TestOutliersOfRules3: jobs and models of before measure outliers from 0.
func TestOutliersOfRules3(t *testing.T) {
	d := numbersOf(1, 2, 3, -5000)
	if b := d.transform(t, Spec{Rules: 3}).Definition().States[0]; b.Mean != 2 || b.Far != 5000 || !b.UsesValue(-4999) || b.UsesValue(5000) {
		t.Errorf("the block is %+v", b)
	}
}

// TestConstantColumnVariesInWarmStart: a column that the earlier model ignored is used once it varies.
func TestConstantColumnVariesInWarmStart(t *testing.T) {
	packed, err := (&feature.WarmStartModel{Transform: numbersOf(3, 3).transform(t, Spec{Rules: feature.Rules})}).Pack()
	if err != nil {
		t.Fatal(err)
	}
	d := numbersOf(2, 6)
	rows, _ := d.apply(t, d.transform(t, Spec{Rules: feature.Rules, Earlier: packed}))
	same(t, rows.Values, []float32{-1, 1})
}
