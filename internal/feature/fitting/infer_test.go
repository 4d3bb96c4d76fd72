package fitting

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
)

// TestCountOfRows: a column that counts the rows is told, and one that only rises is not.
func TestCountOfRows(t *testing.T) {
	d := &data{columns: []string{"id", "year", "y"}}
	for i := range 40 {
		d.rows = append(d.rows, []string{fmt.Sprint(i + 1), fmt.Sprint(i + 1980), fmt.Sprint(i % 2)})
	}
	all := d.fit(t, Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}}).Decisions()
	if len(all) != 1 || !strings.HasPrefix(all[0].String(), "id: ignore: it numbers the rows") {
		t.Errorf("%v", all)
	}
}

// TestRulesOfBefore: jobs without a version read columns as they always did.
func TestRulesOfBefore(t *testing.T) {
	d := parse("x,code,y", "1,02,1", "NA,2,0", "3,02,1", "3,2,0")
	s := Spec{Label: &job.Label{Column: "y"}}
	same(t, d.transform(t, s).Layout().Names(), []string{"x=3", "x=(other)", "code"})
	s.Rules = 1
	same(t, d.transform(t, s).Layout().Names(), []string{"x=3", "x=(other)", "code"})
	s.Rules = feature.Rules
	s.Read = d.fit(t, s).Readings()
	same(t, d.transform(t, s).Layout().Names(), []string{"x", "x missing", "code=02", "code=2"})
}

// TestNumbersAmongCategories: one pass gives the result of two, unless some part of the column seems to be numeric.
func TestNumbersAmongCategories(t *testing.T) {
	for _, numbersFirst := range []int{0, 100, 300} {
		d := &data{columns: []string{"hex", "x", "y"}}
		for i := range 1200 {
			code := fmt.Sprintf("%x", i*i%251)
			if i < numbersFirst {
				code = fmt.Sprint(i % 7)
			}
			d.rows = append(d.rows, []string{code, fmt.Sprint(i % 13), fmt.Sprint(i % 2)})
		}
		s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Holdout: 0.2}
		p := d.plan(t, s)
		once := p.NewFit()
		for first := 0; first < len(d.rows); first += 200 {
			part := p.NewFit()
			part.Add(d.batch(p.Want(), d.all()[first:first+200]), BatchOrigin{Row: int64(first)})
			part, err := p.DecodeFit(fitBytes(t, part))
			if err != nil || once.Merge(part) != nil {
				t.Fatal(err)
			}
		}
		s.Read = once.Readings()
		same(t, once.Settle(s.Read), numbersFirst <= numericRun)
		if !once.Settle(s.Read) {
			continue
		}
		twice := d.fit(t, s)
		same(t, once.Decisions(), twice.Decisions())
		same(t, once.features.auto[0].categoryStats(), twice.features.auto[0].categoryStats())
		same(t, once.features.auto[0].values.frequencies("", 500, 9), twice.features.auto[0].values.frequencies("", 500, 9))
	}
}
