package fitting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/process/panics"
)

// openTable has 400 rows of a column, of a number z, and of the label y. label gets the row and its z.
func openTable(name string, cellOf func(row int) any, label func(row int, z float64) float64) *data {
	r, d := rand.New(rand.NewPCG(1, 2)), &data{columns: []string{name, "z", "y"}}
	for row := range 400 {
		z := r.NormFloat64()
		d.rows = append(d.rows, []string{fmt.Sprint(cellOf(row)), fmt.Sprint(z), fmt.Sprint(label(row, z))})
	}
	return d
}

// twoPasses fits as a job does.
func (d *data) twoPasses(t *testing.T, s Spec) (*Fit, *feature.Transform) {
	s.Given = s.Read
	first := d.fit(t, s)
	s.Read, s.Findings = first.Readings(), first.Findings()
	s.Marked, _ = first.NextPass()
	return d.fit(t, s), d.transform(t, s)
}

func TestTypesOfOpenColumns(t *testing.T) {
	ofZ := func(_ int, z float64) float64 { return z }
	rising := func(row int, z float64) float64 { return float64(row)/50 + z }
	sorted := func(row int, _ float64) float64 { return float64(row / 200) }
	counter := func(row int) any { return row + 1 }
	format := func(f string, n int) func(int) any { return func(row int) any { return fmt.Sprintf(f, 10+row*7%n) } }
	for _, c := range []struct {
		name  string
		kind  cell.Reading
		cell  func(row int) any
		label func(row int, z float64) float64
		want  cell.Reading
	}{
		{"user_id", cell.AsNumber, format("10%d", 30), ofZ, cell.AsCategory},
		{"rooms", cell.AsCategory, format("%d", 30), ofZ, cell.AsNumber},
		{"rooms", cell.OfLevels, format("%d", 30), ofZ, cell.AsCategory},
		{"size", "", format("%dcm", 50), ofZ, "point cm"},
		{"born", "", func(row int) any { return 20210101 + row%28 + row%12*100 }, ofZ, cell.AsTime},
		{"created_at", "", func(row int) any { return 1700000000 + row*row }, ofZ, cell.AsTime},
		{"revenue", "", func(row int) any { return 1700000000 + row*row }, ofZ, cell.AsNumber},
		{"author", cell.AsCategory, format("12345678901234567%d", 30), ofZ, cell.AsCategory},
		{"author", "", func(row int) any { return int64(row%30) * 0x61c8864680b583eb }, ofZ, cell.AsCategory},
		{"post", "", format("1234567890123456%03d", 401), ofZ, cell.AsIgnored},
		{"seen_at", "", format("1700000000%03d000001", 401), ofZ, cell.AsNumber},
		{"mass", "", format("1.%de17", 30), ofZ, cell.AsNumber},
		{"limit", "", func(row int) any { return []int{row % 30, 1<<63 - 1}[row%2] }, ofZ, cell.AsNumber},
		{"token", "", format("k%dx", 401), ofZ, cell.AsIgnored},
		{"order_id", cell.AsNumber, format("9000%d", 401), ofZ, cell.AsIgnored},
		{"Unnamed: 0", "", func(row int) any { return row * 37 % 1009 }, ofZ, cell.AsIgnored},
		{"country", "", func(int) any { return "NZ" }, ofZ, cell.AsIgnored},
		{"seq", "", counter, ofZ, cell.AsIgnored},
		{"seq", "", counter, sorted, cell.AsIgnored},
		{"dose", "", counter, rising, cell.AsNumber},
		{"day_of_year", "", func(row int) any { return row * 37 % 499 }, ofZ, cell.AsNumber},
		{"id", "", counter, rising, cell.AsIgnored},
	} {
		d := openTable(c.name, c.cell, c.label)
		for _, holdout := range []float64{0, 0.2} {
			s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Kinds: map[string]cell.Reading{c.name: c.kind},
				Holdout: holdout, FitsTrainingRows: true}
			if got := d.fit(t, s).Readings()[c.name]; got != c.want {
				t.Errorf("%s (%s), holdout %v: the type is %q, want %q", c.name, c.cell(0), holdout, got, c.want)
			}
		}
	}
}

func TestJobsOfEarlierReleasesKeepTheirTypes(t *testing.T) {
	d := openTable("id", func(row int) any { return row }, func(_ int, z float64) float64 { return z })
	same(t, d.transform(t, Spec{Rules: 9, Label: &job.Label{Column: "y"}}).Layout().Names(), []string{"id", "z"})
}

func TestUnusedPartitionKeys(t *testing.T) {
	d := &data{columns: []string{"shop", "y", "dt", "store", "tier"}}
	for row := range 200 {
		d.rows = append(d.rows, []string{fmt.Sprint("s", row%5), fmt.Sprint(row % 2), fmt.Sprint("2026-03-0", 1+row/50),
			fmt.Sprint("n", row%5), fmt.Sprint("t", row%3)})
	}
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, PartitionKeys: d.columns[2:]}
	inputs := func() (names []string) {
		_, tr := d.twoPasses(t, s)
		for _, in := range tr.Inputs() {
			names = append(names, in.Name)
		}
		return slices.Sorted(slices.Values(names))
	}
	same(t, inputs(), []string{"shop", "tier"})
	s.Read = map[string]cell.Reading{"store": cell.AsCategory}
	same(t, inputs(), []string{"shop", "store", "tier"})
}

func TestUsualCodesAreMissingValues(t *testing.T) {
	km := func(row int) any {
		if row%20 == 0 {
			return -999
		}
		return 30.5 + float64(row%17)
	}
	d := openTable("km", km, func(_ int, z float64) float64 { return z })
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}}
	for _, s.Features = range [][]job.Feature{nil, {{Numeric: "km"}, {Numeric: "z"}}} {
		s.Read = nil
		f, tr := d.twoPasses(t, s)
		same(t, tr.Layout().Names(), []string{"km", "km missing", "z"})
		coded, _ := parse("km,z,y", "-999.0,-999,0").apply(t, tr)
		empty, _ := parse("km,z,y", ",-999,0").apply(t, tr)
		same(t, coded.Values, empty.Values)
		if !strings.Contains(fmt.Sprint(f.Decisions()), "(-999)") || f.MissingCodes() != nil {
			t.Errorf("the decisions are %v, and the warnings %v", f.Decisions(), f.MissingCodes())
		}
		s.Read = map[string]cell.Reading{"km": cell.AsNumber}
		_, tr = d.twoPasses(t, s)
		same(t, tr.Layout().Names(), []string{"km", "z"})
	}
	s = Spec{Rules: feature.Rules, Label: &job.Label{Column: "km"}, Target: ForNumbers}
	if err := d.fit(t, s).CheckLabelCodes(); err == nil || !strings.Contains(err.Error(), `"-999" in 20 of 400 rows`) {
		t.Errorf("a label with codes gives %v", err)
	}
	s.Given = map[string]cell.Reading{"km": cell.AsNumber}
	if err := d.fit(t, s).CheckLabelCodes(); err != nil {
		t.Error(err)
	}
}

// The label test needs the same sample, whichever trainers have read the rows.
func TestOpenTypesOfMergedFits(t *testing.T) {
	d := openTable("dose", func(row int) any { return row }, func(row int, z float64) float64 { return float64(row)/50 + z })
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Rows: 10_000}
	whole := d.fit(t, s)
	merged := whole.plan.NewFit()
	for _, first := range []int{300, 0, 200, 100} {
		part := whole.plan.NewFit()
		part.Add(d.batch(whole.plan.Want(), d.all()[first:][:100]), BatchOrigin{Row: int64(first)})
		sent, err := whole.plan.DecodeFit(fitBytes(t, part))
		if err != nil {
			t.Fatal(err)
		}
		if err := merged.Merge(sent); err != nil {
			t.Fatal(err)
		}
	}
	same(t, merged.columns.Sample.Positions(), whole.columns.Sample.Positions())
	same(t, merged.Findings(), whole.Findings())
	if n := len(whole.columns.Sample.Positions()); n < 150 || n > 250 || merged.Readings()["dose"] != cell.AsNumber {
		t.Errorf("%d rows are sampled, and the types are %v", n, merged.Readings())
	}
}

func TestDocumentsBecomeWords(t *testing.T) {
	review := func(row int) any { return fmt.Sprintf("it was %s on day %d", []string{"good", "bad"}[row%2], row) }
	d := openTable("review", review, func(row int, _ float64) float64 { return float64(row % 2) })
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Target: ForAny}
	if _, tr := d.twoPasses(t, s); !slices.Contains(tr.Layout().Names(), "good") || tr.Layout().Names()[0] != "z" {
		t.Errorf("the columns are %.200v", tr.Layout().Names())
	}
	s.Read = map[string]cell.Reading{"review": cell.AsCategory}
	if _, tr := d.twoPasses(t, s); slices.Contains(tr.Layout().Names(), "good") {
		t.Error("data.read does not keep the category")
	}
}

func TestWarmStartLeavesOutTheSameIDs(t *testing.T) {
	d := openTable("id", func(row int) any { return row + 1 }, func(_ int, z float64) float64 { return z })
	s := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}}
	_, tr := d.twoPasses(t, s)
	d.rows = d.rows[100:110]
	for range 2 {
		s.Earlier = panics.Must((&feature.WarmStartModel{Transform: tr}).Pack())
		_, tr = d.twoPasses(t, s)
		same(t, tr.Layout().Names(), []string{"z"})
	}
}
