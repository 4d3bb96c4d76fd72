package fitting

import (
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// TestNamesSpeltOtherwise: the same name counts in a file that another program has written.
func TestNamesSpeltOtherwise(t *testing.T) {
	seen := parse("c", "1", "2.5", "True", "07", "x")
	other := parse("c", "1.0", "2.50", "true", "7", "x", "1.5")
	s := Spec{Rules: feature.Rules, Features: []job.Feature{{Category: "c"}}}
	tr := seen.transform(t, s)
	rows, _ := other.apply(t, saved(t, tr))
	same(t, show(rows, tr), []string{"c=1:1", "c=2.5:1", "c=True:1", "", "c=x:1", ""})
	s.Rules = 1
	tr = seen.transform(t, s)
	rows, _ = other.apply(t, tr)
	same(t, show(rows, tr), []string{"", "", "", "", "c=x:1", ""})

	both := parse("c", "1", "1.0", "2")
	s.Rules = feature.Rules
	tr = both.transform(t, s)
	rows, _ = parse("c", "1", "1.0", "1.00", "2.0").apply(t, tr)
	same(t, show(rows, tr), []string{"c=1:1", "c=1.0:1", "", "c=2:1"})
}

// TestHashedNamesSpeltOtherwise: whole numbers have one hash, alone and in combinations.
func TestHashedNamesSpeltOtherwise(t *testing.T) {
	s := Spec{Rules: feature.Rules, Hash: &job.Hash{Bits: 20}, Features: []job.Feature{{Category: "c"}, {Cross: []string{"c", "d"}}}}
	a, b := parse("c,d", "3,-1", "3.5,x"), parse("c,d", "3.0,-1.0", "3.5,x")
	tr, err := a.plan(t, s).Unfitted()
	if err != nil {
		t.Fatal(err)
	}
	first, _ := a.apply(t, tr)
	second, _ := b.apply(t, tr)
	same(t, first, second)
}

// TestHashedLongIntegers: an id of 16 digits has one hash as text and as a number of a typed file. Earlier rules keep theirs.
func TestHashedLongIntegers(t *testing.T) {
	for rules, text := range map[compat.DataRules]string{feature.Rules: "1000000001234567", 3: "1.000000001234567e+15"} {
		a := parse("c", text)
		tr, err := a.plan(t, Spec{Rules: rules, Hash: &job.Hash{Bits: 20}, Features: []job.Feature{{Category: "c"}}}).Unfitted()
		if err != nil {
			t.Fatal(err)
		}
		want, _ := a.apply(t, tr)
		applier, err := tr.BindUnlabeled([]string{"c"})
		if err != nil {
			t.Fatal(err)
		}
		var got batch.CSR
		applier.Apply(&got, &table.Batch{Rows: 1, Columns: []table.Column{{Kind: table.Number, Numbers: []float64{1000000001234567}}}})
		if len(got.Columns) != 1 || got.Columns[0] != want.Columns[0] {
			t.Errorf("rules %d: columns %v, and %v of the text", rules, got.Columns, want.Columns)
		}
	}
}
