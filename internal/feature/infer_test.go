package feature

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
)

// TestCountOfRows: a column that counts the rows is told, and one that only rises is not.
func TestCountOfRows(t *testing.T) {
	d := &data{columns: []string{"id", "year", "y"}}
	for i := range 40 {
		d.rows = append(d.rows, []string{fmt.Sprint(i + 1), fmt.Sprint(i + 1980), fmt.Sprint(i % 2)})
	}
	all := d.fit(t, Spec{Rules: Rules, Label: &job.Label{Column: "y"}}).Decisions()
	if len(all) != 1 || !strings.HasPrefix(all[0].String(), "id: number: it is a row number") {
		t.Errorf("%v", all)
	}
}

// TestRulesOfBefore: jobs without a version read columns as they always did.
func TestRulesOfBefore(t *testing.T) {
	d := parse("x,code,y", "1,02,1", "NA,2,0", "3,02,1", "3,2,0")
	s := Spec{Label: &job.Label{Column: "y"}}
	same(t, d.transform(t, s).Names(), []string{"x=3", "x=(other)", "code"})
	s.Rules = 1
	same(t, d.transform(t, s).Names(), []string{"x=3", "x=(other)", "code"})
	s.Rules = Rules
	s.Read = d.fit(t, s).Readings()
	same(t, d.transform(t, s).Names(), []string{"x", "x missing", "code=02", "code=2"})
}
