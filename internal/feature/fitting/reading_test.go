package fitting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/batch"
)

// inferred fits d twice, as training does when the first pass has found the types of the columns.
func (d *data) inferred(t *testing.T, s Spec) (*Fit, *feature.Transform) {
	t.Helper()
	s.Read = d.fit(t, s).Readings()
	f := d.fit(t, s)
	tr, err := f.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return f, saved(t, tr)
}

// generated returns a table with n rows.
func generated(header string, n int, row func(i int) string) *data {
	lines := []string{header}
	for i := range n {
		lines = append(lines, row(i))
	}
	return parse(lines...)
}

// modelRows returns the model rows of d as text. It fails if some are bad.
func (d *data) modelRows(t *testing.T, tr *feature.Transform) []string {
	t.Helper()
	rows, bad := d.apply(t, tr)
	if len(bad) > 0 {
		t.Fatal(reasons(bad))
	}
	return show(rows, tr)
}

func TestInfinities(t *testing.T) {
	train := parse("x", "1", "3", "inf", "Infinity", "")
	rows := parse("x", "3", "+Inf", "-inf", "")
	_, linear := train.inferred(t, Spec{Rules: feature.Rules})
	same(t, rows.modelRows(t, linear), []string{"x:1", "x inf:1", "x:-1", "x missing:1"})
	_, trees := train.inferred(t, Spec{Rules: feature.Rules, Trees: true})
	same(t, rows.modelRows(t, trees), []string{"x:3", "x:3.000003e+06", "x:-1.999999e+06", "x:2 x missing:1"})
	_, bins := train.inferred(t, Spec{Rules: feature.Rules, Features: []job.Feature{{Numeric: "x", Bins: 2}}})
	if got := rows.modelRows(t, bins); got[1] != got[0] || got[2] == got[0] {
		t.Errorf("infinities are not in the outer bins: %q", got)
	}
	_, old := parse("x", "1", "3").inferred(t, Spec{Rules: 5})
	if _, bad := rows.apply(t, old); len(bad) != 2 {
		t.Errorf("a model with older rules rejects %q", reasons(bad))
	}
}

func TestTimesWithoutDates(t *testing.T) {
	train := generated("at", 48, func(i int) string { return fmt.Sprintf("%02d:%02d:07", i/2, i) })
	for _, s := range []Spec{{}, {Read: map[string]cell.Reading{"at": cell.AsTime}},
		{Features: []job.Feature{{Time: "at", Parts: []string{"hour", "trend"}}}}} {
		s.Rules = feature.Rules
		_, tr := train.inferred(t, s)
		got := parse("at", "18:34", "18:34:00.25", "6:34 PM").modelRows(t, tr)
		if !strings.HasPrefix(got[0], "at.hour=18:1 at.trend:") || len(slices.Compact(got)) != 1 {
			t.Errorf("the rows are %q", got)
		}
		if _, bad := parse("at", "2024-01-31 18:34", "18:60").apply(t, tr); len(bad) != 2 {
			t.Errorf("the bad rows are %q", reasons(bad))
		}
	}
}

func TestDayOfMonthIsInferredWhereItMatters(t *testing.T) {
	for payday, want := range map[float64]bool{0: false, 30: true} {
		r := rand.New(rand.NewPCG(1, 2))
		d := generated("date,y", 400, func(i int) string {
			date, y := time.Date(2021, 1, 1+i, 0, 0, 0, 0, time.UTC), 100+5*r.NormFloat64()+float64(i%7)*10
			if date.Day() == 15 {
				y += payday
			}
			return fmt.Sprintf("%s,%.1f", date.Format(time.DateOnly), y)
		})
		_, tr := d.inferred(t, Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}})
		if got := slices.Contains(tr.Layout().Names(), "date.day=15"); got != want {
			t.Errorf("with a payday effect of %v, the features are %q", payday, tr.Layout().Names())
		}
	}
}

func TestSpellingsOfLabels(t *testing.T) {
	labelsOf := func(d *data, l job.Label) ([]string, []float32) {
		l.Column = "y"
		_, tr := d.inferred(t, Spec{Rules: feature.Rules, Label: &l})
		rows, bad := d.apply(t, tr)
		same(t, reasons(bad), []string(nil))
		return tr.Classes(), rows.Labels
	}
	d := parse("x,y", "1,Yes", "2,Yes", "3,YES", "4, yes", "5,No", "6,No", "7,no")
	classes, labels := labelsOf(d, job.Label{})
	same(t, classes, []string{"No", "Yes"})
	same(t, labels, []float32{1, 1, 1, 1, 0, 0, 0})
	_, labels = labelsOf(d, job.Label{Map: map[string]float64{"yes": 1, "*": 0}})
	same(t, labels, []float32{1, 1, 1, 1, 0, 0, 0})
	_, labels = labelsOf(parse("x,y", "1,1", "2,1.0", "3,2"), job.Label{Map: map[string]float64{"1": 1, "*": 0}})
	same(t, labels, []float32{1, 1, 0})

	letters := parse("x,y", "1,A", "2,a", "3,B", "4,C")
	f, tr := letters.inferred(t, Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}})
	if len(tr.Classes()) != 4 || len(f.Warnings()) != 1 {
		t.Errorf("letters give the classes %q, and the warnings %v", tr.Classes(), f.Warnings())
	}
}

func TestSpellingsOfIDs(t *testing.T) {
	d := parse("u,i", "17.0,5", "17,5.00", "007,1.50", "7,1.5")
	_, tr := d.inferred(t, Spec{Rules: feature.Rules, User: "u", Item: "i"})
	e := tr.Events()
	same(t, e.Users.Strings(), []string{"007", "17", "7"})
	same(t, e.Items.Strings(), []string{"1.5", "1.50", "5"})
	same(t, string(e.ID([]byte("17.0"))), "17")
	_, old := d.inferred(t, Spec{Rules: 5, User: "u", Item: "i"})
	same(t, old.Events().Users.Len(), 4)
}

func TestWeightMap(t *testing.T) {
	s := Spec{Rules: feature.Rules, Weight: &job.Column{Column: "event"}, WeightMap: map[string]float64{"view": 1, "buy": 5, "hide": 0}}
	_, tr := parse("x,event", "1,view", "2,buy", "3,hide").inferred(t, s)
	a, err := tr.Bind([]string{"x", "event"})
	if err != nil {
		t.Fatal(err)
	}
	d, rows := parse("x,event", "1,Buy", "2,hide", "3,cart"), new(batch.CSR)
	b := d.batch(a.Want(), d.all())
	a.Apply(rows, b)
	same(t, rows.Weights, []float32{5, 0, 1})
	if got := reasons(b.Bad); len(got) != 1 || !strings.Contains(got[0], `event "cart" is not in data.weight.map`) {
		t.Errorf("the bad rows are %q", got)
	}
}

func TestMinCountOfAllCategories(t *testing.T) {
	d := parse("c", "a", "a", "b")
	for _, features := range [][]job.Feature{nil, {{Category: "c", MinCount: 2}}} {
		_, tr := d.inferred(t, Spec{Rules: feature.Rules, MinCount: 1, Features: features})
		same(t, tr.Layout().Names(), []string{"c=a", "c=b"})
	}
}

func TestAmbiguousNumbersAreReported(t *testing.T) {
	for locale, want := range map[coltype.Locale]int{coltype.Semicolons: 1, coltype.DecimalComma: 0, coltype.DecimalPoint: 0, "": 0} {
		f, _ := parse("price", "184.572", "1.042").inferred(t, Spec{Rules: feature.Rules, Locale: locale})
		if got := f.AmbiguousNumbers(nil); len(got) != want {
			t.Errorf("locale %q: the warnings are %v", locale, got)
		}
	}
}

// A comma-separated file without any decimal comma is unlikely to have the notation of a file with them.
func TestCommasBetweenCellsSpeakForDecimalPoints(t *testing.T) {
	s := Spec{Rules: feature.Rules, Read: map[string]cell.Reading{"x": cell.CommaNumber}}
	tr := (&data{columns: []string{"x"}, rows: [][]string{{"1,5"}, {"1.042"}}}).transform(t, s)
	fresh := &data{columns: []string{"x"}, rows: [][]string{{"2.125"}}}
	for commas, want := range map[bool]cell.Reading{true: cell.PointNumber, false: cell.CommaNumber} {
		restyled, notes := tr.Restyled(fresh.batch([]int{0}, fresh.all()), []string{"x"}, commas)
		if got := restyled.Definition().Config.Read["x"]; got != want || (notes != nil) != commas {
			t.Errorf("commas %v: read as %s, with the notes %q", commas, got, notes)
		}
	}
}

func TestInfinitiesAreNotCountedAsFar(t *testing.T) {
	d := &data{columns: []string{"x"}, rows: [][]string{{"1"}, {"2"}, {"inf"}}}
	tr := d.transform(t, Spec{Rules: feature.Rules, Trees: true, Features: []job.Feature{{Numeric: "x"}}})
	d.rows = append(d.rows, []string{"50"})
	rows, _ := d.apply(t, tr)
	unseen := tr.NewUnseen()
	for row := range rows.Rows() {
		unseen.Add(rows, row)
	}
	same(t, unseen.List(true), "1 of x")
}
