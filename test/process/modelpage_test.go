package process

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestModelPages(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", carRows(600))
	p.write("new.csv", carRows(30))
	show := func(model, want string, flags ...string) {
		t.Helper()
		p.ok(append([]string{"model", "show", model, "--html", "page.html"}, flags...)...)
		if page := p.read("page.html"); !regexp.MustCompile("(?s)"+want).MatchString(page) || strings.Contains(page, "<b>") {
			t.Errorf("the page lacks %s, or has markup from the data", want)
		}
	}
	p.ok("train", "cars.csv", "--label", "y", "--model", "gam", "output=gam")
	show("gam", `Metrics.*\(gam\).*class="thin"`)
	p.ok("train", "cars.csv", "--label", "y", "--model", "gbdt", "model.trees=10", "output=trees")
	show("trees", `Metrics.*first fit.*>holdout<.*>train<.*give some rows with --data FILE.*Share of the gain`)
	if strings.Contains(p.read("page.html"), "Dependence on") {
		t.Error("the page has the values of rows that were not asked for")
	}
	show("trees", `512 rows of cars.csv.*SHAP summary.*Dependence on town.*&lt;b&gt;3`, "--data", "cars.csv")
	show("trees", `30 rows of new.csv.*Dependence on power`, "--data", "new.csv")
	if err := os.Remove(filepath.Join(p.dir, "cars.csv")); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"show trees --data new.csv":                "add --html",
		"show trees --data new.csv --html new.csv": "is the input",
		"show trees --data cars.csv --html x":      "cars.csv",
		"show gam --data new.csv --html x":         "needs no rows",
		"export trees --to csv --out x":            "--model linear",
		"export gam --to lightgbm --out x":         "--model gbdt",
	} {
		if o := p.run(strings.Fields("model " + args)...); o.code != exitUsage || !strings.Contains(o.stderr, want) {
			t.Errorf("%s: exit code %d, %s", args, o.code, o.stderr)
		}
	}
}
