package fitting

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
)

// measurements returns numbers of which the first are usually distinct. Some of the others need special care.
func measurements(r *rand.Rand, rows int) []float64 {
	numbers, odd := make([]float64, rows), []float64{0, math.Copysign(0, -1), 1.042, 7, -999, 1e30, 1e300, math.NaN()}
	odd, share := odd[:1+r.IntN(len(odd))], []float64{0, 0.02, 1}[r.IntN(3)]
	distinct := []int{0, 12, 12}[r.IntN(3)]
	for i := range numbers {
		if numbers[i] = r.NormFloat64(); i >= distinct && r.Float64() < share {
			numbers[i] = odd[r.IntN(len(odd))]
		}
	}
	return numbers
}

// Dense columns give the statistics, rows and blocks of the general path, which takes any column with a Missing slice.
func TestDenseColumnsChangeNothing(t *testing.T) {
	r, dense := rand.New(rand.NewPCG(3, 9)), 0
	for n := range 300 {
		s, d := randomSpec(r), untidyData(r, 150)
		if n%2 == 0 {
			s.Rules, s.Trees = feature.Rules, s.Hash == nil && s.Features == nil && n%4 == 0
		}
		p, parts := d.plan(t, s), [][]float64{measurements(r, 150), measurements(r, 150), measurements(r, 150)}
		each := func(want []int, general bool, use func(b *table.Batch, first int64)) {
			for i, numbers := range parts {
				b := d.batch(want, d.all())
				x := &b.Columns[slices.Index(want, 0)]
				if *x = (table.Column{Kind: table.Number, Numbers: numbers}); general {
					x.Missing = make([]bool, b.Rows)
				}
				use(b, int64(i*b.Rows))
			}
		}
		fits := []*Fit{p.NewFit(), p.NewFit()}
		for i, f := range fits {
			each(p.Want(), i == 0, func(b *table.Batch, first int64) { f.Add(b, BatchOrigin{Row: first}) })
		}
		if !bytes.Equal(fitBytes(t, fits[0]), fitBytes(t, fits[1])) {
			t.Fatalf("table %d: the statistics differ with %+v", n, s)
		}
		tr, err := fits[0].Finish()
		if err != nil {
			continue
		}
		a := panics.Must(tr.Bind(d.columns))
		if !slices.Contains(a.Want(), 0) {
			continue
		}
		var rows [2]batch.CSR
		var blocks [2]coded.Builder
		for i := range rows {
			each(a.Want(), i == 0, func(b *table.Batch, _ int64) { a.Apply(&rows[i], b) })
			each(a.Want(), i == 0, func(b *table.Batch, _ int64) { a.ApplyFields(&blocks[i], b) })
		}
		if diff := cmp.Diff(rows[0], rows[1]) + cmp.Diff(blocks[0].Finish(), blocks[1].Finish()); diff != "" {
			t.Fatalf("table %d with %+v:\n%s", n, s, diff)
		}
		var in feature.Parser
		binding := tr.Definition().Config.Bind(a.Names())
		each(a.Want(), false, func(b *table.Batch, _ int64) {
			in.Begin(b, &binding)
			binding.Check(&in)
		})
		dense += int(bit(binding.Dense[0] != nil))
	}
	if dense < 20 {
		t.Errorf("only %d tables had a dense column", dense)
	}
}

// Dense columns of text give the statistics of the general path, which takes batches of a few rows.
func TestDenseTextChangesNothing(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 9))
	for n := range 200 {
		s, d := randomSpec(r), untidyData(r, 150)
		if n%2 == 0 {
			s.Rules = feature.Rules
		}
		p, numbers := d.plan(t, s), measurements(r, 150)
		form := []string{"%v", "%.3f", "%.0f", "%08.0f", "%.2e"}[n%5]
		fit := func(batchRows int) []byte {
			f := p.NewFit()
			for rows := range slices.Chunk(d.all(), batchRows) {
				b := d.batch(p.Want(), rows)
				var x table.Column
				for _, row := range rows {
					x.AddText(fmt.Appendf(nil, form, 500*numbers[row]))
				}
				b.Columns[slices.Index(p.Want(), 0)] = x
				f.Add(b, BatchOrigin{Row: int64(rows[0])})
			}
			return fitBytes(t, f)
		}
		if !bytes.Equal(fit(10), fit(150)) {
			t.Fatalf("table %d in %s: the statistics differ with %+v", n, form, s)
		}
	}
}
