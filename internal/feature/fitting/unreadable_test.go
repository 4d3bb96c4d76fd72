package fitting

import (
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
)

func TestUnreadableCellsAreMissing(t *testing.T) {
	train := parse("x,z,at", "1,1,2024-01-01", "3,2,2024-01-02", "T,3,2024-01-09", "2,4,soon")
	s := Spec{Rules: feature.Rules, Tolerant: true, Features: []job.Feature{{Numeric: "x"}, {Numeric: "z"},
		{Time: "at", Parts: []string{"weekday", "trend"}}}}
	f, tr := train.inferred(t, s)
	same(t, f.Unreadable(), feature.UnreadableCells{"at": 1, "x": 1})
	same(t, len(f.Summary().Bad), 0)
	same(t, parse("x,z,at", "trace,1,never").modelRows(t, tr), parse("x,z,at", ",1,").modelRows(t, tr))
	if _, bad := parse("x,z,at", "1,T,2024-01-01").apply(t, tr); len(bad) != 1 {
		t.Error("a column that was clean in training takes an unreadable cell without a warning")
	}
	decoded, err := f.plan.DecodeFit(fitBytes(t, f))
	if err != nil {
		t.Fatal(err)
	}
	same(t, decoded.Unreadable(), f.Unreadable())
	s.Tolerant = false
	same(t, len(train.fit(t, s).Summary().Bad), 2)
}

func TestFrequentUnreadableCells(t *testing.T) {
	u := feature.UnreadableCells{"x": 11}
	if u.Check(100, nil) == nil || u.Check(110, nil) != nil || u.Check(100, []string{"x"}) != nil {
		t.Error("only a column that was clean in training may fail, with over a tenth of its cells")
	}
}
