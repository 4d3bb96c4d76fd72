package fitting

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// A coded block has the rows that Apply gives, and is the same however the batches were divided and encoded.
func TestFieldsHaveTheSparseRows(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 9))
	var builder coded.Builder
	applied := 0
	for n := range 400 {
		s, d := randomSpec(r), untidyData(r, 20+r.IntN(100))
		p := d.plan(t, s)
		fit := p.NewFit()
		fit.Add(d.batch(p.Want(), d.all()), BatchOrigin{})
		tr, err := fit.Finish()
		if err != nil {
			continue
		}
		a := panics.Must(tr.Bind(d.columns))
		builder.Reset()
		b := d.batch(a.Want(), d.all())
		a.ApplyFields(&builder, b)
		whole := builder.Finish()

		builder.Reset()
		cut := 1 + r.IntN(len(d.rows)-1)
		a.ApplyFields(&builder, (&data{rows: d.rows[:cut]}).encoded(r, a.Want()))
		a.ApplyFields(&builder, (&data{rows: d.rows[cut:]}).encoded(r, a.Want()))

		got := new(batch.CSR)
		new(coded.Expander).Expand(got, whole, 0, whole.Rows())
		want, wantBad := d.apply(t, tr)
		diff := cmp.Diff(want, got, cmpopts.EquateEmpty()) + cmp.Diff(wantBad, b.Bad) + cmp.Diff(whole, builder.Finish())
		if diff != "" {
			t.Fatalf("table %d with %+v:\n%s", n, s, diff)
		}
		applied++
	}
	if applied < 200 {
		t.Errorf("only %d tables had a transform", applied)
	}
}
