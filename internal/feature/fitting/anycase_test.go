package fitting

import (
	"testing"

	"parley/internal/job"
	"parley/internal/job/compat"
)

func TestCategoryInAnotherCase(t *testing.T) {
	train := parse("pay,city,x", "card,Oslo,1", "cash,Oslo,2", "card,Rome,3", "cash,Rome,5")
	known := parse("pay,city,x", "card,Rome,1", "cash,Paris,2")
	respelled := parse("pay,city,x", "CARD,rome,1", "Cash ,Paris,2")
	unseen := parse("pay,city,x", "u,v,1", "w,Paris,2")
	for _, features := range [][]job.Feature{
		{{Category: "pay"}, {Category: "city"}},
		{{Cross: []string{"pay", "city"}}},
		{{Numeric: "x"}, {Cross: []string{"pay", "x"}}},
	} {
		for rules, like := range map[compat.DataRules]*data{job.Rules: known, 9: unseen} {
			tr := train.transform(t, Spec{Rules: rules, Features: features})
			got, _ := respelled.apply(t, tr)
			want, _ := like.apply(t, tr)
			same(t, got.Columns, want.Columns)
			same(t, got.Values, want.Values)
		}
	}
}
