package process

import (
	"fmt"
	"strings"
	"testing"
)

// TestClassesAreNamed trains on a rare class, which the draft makes the positive one although its name sorts first.
func TestClassesAreNamed(t *testing.T) {
	t.Parallel()
	p, rows := newPlace(t), "x,kind,status\n"
	for i := range 200 {
		status := "denied"
		if i%20 == 0 {
			status = "allowed"
		}
		rows += fmt.Sprintf("%d,%c,%s\n", i%20+i%7, 'a'+i%3, status)
	}
	p.write("rows.csv", rows)
	p.write("new.csv", "x,kind\n25,a\n")
	expect := func(got string, wanted ...string) {
		t.Helper()
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%q is not in:\n%s", want, got)
			}
		}
	}
	expect(p.ok("train", "rows.csv", "--label", "status", "--model", "logistic", "data.holdout=null", "output=out"),
		"\nThe positive class is allowed.\n", "5% of the training rows", "the accuracy 0.9500", "PR AUC", "model.threshold=f1")
	expect(p.read("out/report.json"), `"positive_class": "allowed"`, `"pr_auc": 0.`)
	expect(p.ok("model", "show", "out"), "negative 0, positive 1\n", "The positive class is allowed.")
	expect(p.ok("predict", "out", "new.csv", "--threshold", "0.3"), "0\n")
	expect(p.ok("predict", "out", "new.csv", "--threshold", "0.3", "--json"), `"class":"0","class_name":"denied"`)
	expect(p.onTerminal("predict out new.csv --threshold 0.3"), "denied\n")
	expect(p.onTerminal("evaluate out rows.csv --by kind"), "with allowed as the positive class", "predicted  denied  allowed")
}
