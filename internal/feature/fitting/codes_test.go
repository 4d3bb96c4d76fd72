package fitting

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// encoded returns the wanted columns of all rows dictionary-encoded, with repeated and unused values.
// Some columns of numbers are typed.
func (d *data) encoded(r *rand.Rand, want []int) *table.Batch {
	b := &table.Batch{Rows: len(d.rows), Columns: make([]table.Column, len(want))}
	for i, column := range want {
		var cells []string
		for range r.IntN(3) {
			cells = append(cells, []string{"", "5", "77", "unused"}[r.IntN(4)])
		}
		c := &b.Columns[i]
		for _, row := range d.rows {
			code := slices.Index(cells, row[column])
			if code < 0 || r.IntN(20) == 0 {
				code, cells = len(cells), append(cells, row[column])
			}
			c.Codes = append(c.Codes, uint16(code))
		}
		values := new(data)
		for _, cell := range cells {
			values.rows = append(values.rows, []string{cell})
		}
		c.Values = &values.batch([]int{0}, values.all()).Columns[0]
		for _, cell := range cells {
			if x, err := strconv.ParseFloat(cell, 64); cell == "" || err == nil && string(table.AppendNumber(nil, x)) == cell {
				c.Values.Numbers = append(c.Values.Numbers, x)
			}
		}
		if len(c.Values.Numbers) == len(cells) && r.IntN(2) == 0 {
			c.Kind, c.Values.Kind = table.Number, table.Number
		}
	}
	return b
}

// untidyData has columns that each draw from a few of the cells that need special care. In some tables no row is bad.
func untidyData(r *rand.Rand, rows int) *data {
	pools := [][]string{
		{"1", "2", "0", "7", "2.5", "0.125", "", "-999", "3", "NA", "007", "1e300", "-1", "zz"},
		{"a", "b", "", "3", "3.0", "True", "u\u0308", "ü", "1,234", "3/4/2024", "n/a", "9f3a77c1"},
		{"2001-01-31 07:05", "2002-06-01T23:59:01.5Z", "", "980924700", "never"},
		{"0", "1", "1", "1", "1", ""},
		{"1", "2", "0.5", "0", "-1"},
	}
	for i, pool := range pools {
		pools[i] = pool[:2+r.IntN(len(pool)-1)]
	}
	d := &data{columns: []string{"x", "c", "when", "y", "w"}}
	for range rows {
		var row []string
		for _, pool := range pools {
			row = append(row, pool[r.IntN(len(pool))])
		}
		d.rows = append(d.rows, row)
	}
	return d
}

func randomSpec(r *rand.Rand) Spec {
	s := Spec{Rules: compat.DataRules(1 + r.IntN(4)), Label: &job.Label{Column: "y"}}
	s.Features = [][]job.Feature{
		nil,
		{{Numeric: "x"}, {Category: "c"}, {Time: "when", Parts: []string{"hour"}}},
		{{Numeric: "x", Transform: []string{"log1p", "standardize"}}, {Category: "when"}, {Category: "w"}},
		{{Numeric: "x", Bins: 3}, {Cross: []string{"c", "x"}}},
		{{Numeric: "x", Missing: "refuse"}, {Category: "x"}},
		{{Numeric: "x", Transform: []string{"standardize"}}, {Cross: []string{"c", "x"}, Slope: true}},
	}[r.IntN(6)]
	if r.IntN(5) == 0 {
		s.Offset = &job.Column{Column: "w"}
	}
	if r.IntN(2) == 0 {
		s.Hash = &job.Hash{Bits: 4 + r.IntN(24)}
	}
	if r.IntN(3) == 0 && s.Offset == nil {
		s.Weight = &job.Column{Column: "w"}
	}
	if r.IntN(3) == 0 {
		s.Missing = []string{"-999", "b"}
	}
	s.Holdout = 0.3 * float64(r.IntN(2))
	return s
}

// TestCodesChangeNothing checks that dictionary-encoded columns give the statistics, rows and bad rows of plain ones.
func TestCodesChangeNothing(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 9))
	applied := 0
	for n := range 400 {
		s, parts := randomSpec(r), []*data{untidyData(r, 60), untidyData(r, 25)}
		p := parts[0].plan(t, s)
		plain, coded := p.NewFit(), p.NewFit()
		for i, d := range parts {
			plain.Add(d.batch(p.Want(), d.all()), BatchOrigin{Row: int64(60 * i)})
			coded.Add(d.encoded(r, p.Want()), BatchOrigin{Row: int64(60 * i)})
		}
		if !bytes.Equal(fitBytes(t, coded), fitBytes(t, plain)) {
			t.Fatalf("table %d: the statistics differ with %+v", n, s)
		}
		tr, err := plain.Finish()
		if err != nil {
			continue
		}
		a, err := tr.Bind(parts[0].columns)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range parts {
			want, wantBad := d.apply(t, tr)
			got, b := new(batch.CSR), d.encoded(r, a.Want())
			a.Apply(got, b)
			if diff := cmp.Diff(want, got) + cmp.Diff(wantBad, b.Bad); diff != "" {
				t.Fatalf("table %d with %+v:\n%s", n, s, diff)
			}
			applied++
		}
	}
	if applied < 400 {
		t.Errorf("only %d tables had a transform", applied)
	}
}
