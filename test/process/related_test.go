package process

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestJobsWarnOfRelatedRows: the warnings follow from the rows, and outlast a refit.
func TestJobsWarnOfRelatedRows(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	write := func(name string, from, to, distinct int) {
		lines := []string{"a,b,c,y"}
		for i := from; i < to; i++ {
			r := rand.New(rand.NewPCG(uint64(i%distinct), 1))
			lines = append(lines, fmt.Sprintf("%.3f,%.3f,c%d,%.2f",
				r.Float64(), r.Float64(), r.IntN(5+i%distinct/100), r.Float64()))
		}
		p.write(name, strings.Join(lines, "\n"))
	}
	write("copied.csv", 0, 900, 300)
	write("old.csv", 0, 500, 1e6)
	write("grown.csv", 100, 700, 1e6)
	write("new.csv", 500, 540, 1e6)
	p.write("j.yaml", "data: {train: old.csv, label: y, holdout: 0.2, refit: true}\n"+
		"model: {kind: gbdt, trees: 3}\noutput: old\n")
	p.ok("train", "j.yaml")
	for i, c := range [][2]string{
		{"data.train.path=copied.csv", "related_rows"},
		{"data.train.path=copied.csv data.holdout=null --folds=2", "related_rows"},
		{"data.train.path=copied.csv data.split.copies=[b,a]", ""},
		{"data.train.path=grown.csv model.init=old data.holdout=null data.refit=false", "repeated_rows"},
		{"data.train.path=new.csv model.init=old", ""},
	} {
		report := p.ok(strings.Fields(fmt.Sprintf("train j.yaml --json output=o%d %s", i, c[0]))...)
		for _, code := range []string{"related_rows", "repeated_rows"} {
			if n := strings.Count(report, code); n > 1 || n == 1 != (code == c[1]) {
				t.Errorf("%s: %s is given %d times", c[0], code, n)
			}
		}
	}
}

// TestDraftsWarnOfWhatNoSplitPrevents: the report has the warning, since the notes of a draft scroll by.
func TestDraftsWarnOfWhatNoSplitPrevents(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	of := func(i int) *rand.Rand { return rand.New(rand.NewPCG(uint64(i), 2)) }
	for _, c := range []struct {
		code, header string
		row          func(i int) string
	}{
		{"related_rows", "id,x,y", func(i int) string { // the labels of a child agree by 0.2
			return fmt.Sprint(i/4, ",", i%4, ",", of(-1-i/4).NormFloat64()+2*of(i).NormFloat64())
		}},
		{"drifting_rows", "week,x,y", func(i int) string {
			return fmt.Sprint(i/100, ",", i%4, ",", float64(i)/500+of(i).NormFloat64())
		}},
		{"oversampled_class", "a,b,y", func(i int) string {
			r := of(min(i, 1000+i%100))
			return fmt.Sprint(r.Float64(), ",", r.Float64(), ",", i/1000)
		}},
		{"", "id,x,y", func(i int) string { return fmt.Sprint(i/4, ",", i%4, ",", of(i).NormFloat64()) }},
	} {
		lines := []string{c.header}
		for i := range 1600 {
			lines = append(lines, c.row(i))
		}
		p.write("t.csv", strings.Join(lines, "\n"))
		report := p.ok("train", "t.csv", "--label=y", "--model=linear", "--force", "--json")
		for _, code := range []string{"related_rows", "drifting_rows", "oversampled_class"} {
			if strings.Contains(report, code) != (code == c.code) {
				t.Errorf("%s, in which the warning should be %q: %s", c.header, c.code, report)
			}
		}
	}
}

// TestJobFilesWarnOfGroupsAndDrift: they get the measurement of a draft, and the warning names the column to split by.
func TestJobFilesWarnOfGroupsAndDrift(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	noise := func(i int) float64 { return rand.New(rand.NewPCG(uint64(i), 3)).NormFloat64() }
	p.write("j.yaml", "{data: {train: t.csv, label: y, holdout: 0.1}, model: linear, output: o}")
	for override, row := range map[string]func(i int) string{
		"data.split.group=v1": func(i int) string {
			return fmt.Sprint("k", i%300, ",", i%7, ",", noise(-1-i%300)+noise(i)/2)
		},
		"data.split.copies=[v1, v2]": func(i int) string { return fmt.Sprint("k", i%20, ",", i/20%16, ",", noise(i%320)) },
		"data.split.time=v1":         func(i int) string { return fmt.Sprint(i/100, ",", i%7, ",", float64(i)/250+noise(i)) },
	} {
		lines := []string{"v1,v2,y"}
		for i := range 1600 {
			lines = append(lines, row(i))
		}
		p.write("t.csv", strings.Join(lines, "\n"))
		if report := p.ok("train", "j.yaml", "--force", "--json"); !strings.Contains(report, override) {
			t.Errorf("no warning advises %s: %s", override, report)
		}
	}
}
