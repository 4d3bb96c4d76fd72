package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// columnOf profiles a column with room for some distinct values. scale is as in Survey.
func columnOf(cells table.Column, room int, scale float64) Column {
	names, rows := []string{"x"}, cells.Len()
	t, binding := newProfile(names, coltype.Profile{}, int64(rows)), (&feature.Config{Rules: feature.Rules}).Bind(names)
	values := &t.Details[0].Values
	values.Most, values.MostNumbers, values.RunRows = room, room, 1
	var in profile.Counter
	for some := range slices.Chunk(table.FirstColumns(rows), 100) {
		var b table.Batch
		b.Select(&table.Batch{Rows: rows, Columns: []table.Column{cells}}, some)
		in.Start(&b, &binding)
		t.Add(&in, func(row int) int64 { return int64(some[row]) })
	}
	return newCountedColumn(t, 0, &profile.TypedColumn{Column: coltype.Column{Name: "x", Scale: scale}}, int64(rows)).column()
}

func textColumn(rows int, cell func(row int) any) (c table.Column) {
	for row := range rows {
		c.AddText(fmt.Append(nil, cell(row)))
	}
	return c
}

func TestEstimates(t *testing.T) {
	const rows, values = 50_000, 20_000
	r := rand.New(rand.NewPCG(1, 2))
	cells := textColumn(rows, func(int) any { return r.IntN(values) - 500 })
	a, b := columnOf(cells, values, 1), columnOf(cells, 200, 1)
	if a.About || !b.About || a.Values != rows || b.Values != rows {
		t.Fatalf("about %v and %v, %d and %d values", a.About, b.About, a.Values, b.Values)
	}
	if e := math.Abs(float64(b.Distinct)/float64(a.Distinct) - 1); e > 0.03 {
		t.Errorf("%d different values, estimated as %d", a.Distinct, b.Distinct)
	}
	if diff := cmp.Diff(a.Numbers.Quartiles, b.Numbers.Quartiles, cmpopts.EquateApprox(0, 0.01*values)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(a.Numbers, b.Numbers, cmpopts.IgnoreFields(NumericStats{}, "Quartiles")); diff != "" {
		t.Error(diff)
	}
	binned := int64(0)
	for _, bin := range b.Histogram {
		binned += bin.Rows
	}
	if binned != rows {
		t.Errorf("the estimated histogram has %d rows", binned)
	}
}

func TestQuartilesAgainstSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		all := make([]float64, 1+r.IntN(40))
		for i := range all {
			all[i] = float64(r.IntN(30)-10) / 4
		}
		got := columnOf(textColumn(len(all), func(row int) any { return all[row] }), 100, 1).Numbers
		slices.Sort(all)
		for q := range 3 {
			if want := all[(len(all)*(q+1)+3)/4-1]; got.Quartiles[q] != want {
				t.Fatalf("quartile %d of %v is %v, not %v", q+1, all, got.Quartiles[q], want)
			}
		}
	}
}

func TestDistinctEstimateWithAFullTable(t *testing.T) {
	const rows, values = 100_000, 300_000
	r := rand.New(rand.NewPCG(1, 2))
	cells := textColumn(rows, func(int) any { return fmt.Sprint("u", r.IntN(values)) })
	if got := columnOf(cells, 40_000, 100).Distinct; math.Abs(float64(got)/values-1) > 0.15 {
		t.Errorf("got %d, want about %d", got, values)
	}
}

func TestMarkersBeyondTheCountedValues(t *testing.T) {
	got := columnOf(textColumn(400, func(row int) any {
		if row >= 300 {
			return "#VALUE!"
		}
		return float64(row) + 0.5
	}), 64, 1)
	if got.Type != Number || got.mismatches != 100 {
		t.Errorf("%s with %d unreadable cells", got.Type, got.mismatches)
	}
	if !strings.Contains(got.decision.Why, `"#VALUE!"`) {
		t.Errorf("the note lacks the marker: %s", got.decision.Why)
	}
}

func TestTypedNumbersAreProfiledLikeTheirText(t *testing.T) {
	typed := table.Column{Kind: table.Number}
	for i := range 300 {
		typed.Numbers, typed.Missing = append(typed.Numbers, float64(i*37%200)/8), append(typed.Missing, i == 150)
	}
	typed.Numbers[198], typed.Numbers[199] = -7.5, math.Inf(1)
	text := typed
	text.Rewrite(300, typed.AppendText)
	got, want := columnOf(typed, 1000, 1), columnOf(text, 1000, 1)
	if got.Type != Number || got.Missing != 1 || got.infinities() != 1 || got.Numbers.Min != -7.5 {
		t.Errorf("got %+v", got)
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Column{}, ValueCount{}),
		cmpopts.IgnoreFields(Column{}, "Characters")); diff != "" {
		t.Error(diff)
	}
	if !slices.Equal(got.sample.Texts, want.sample.Texts) {
		t.Errorf("the sample has %q", got.sample.Texts)
	}
}

// The table has three parts, and its columns show their oddities only in the last one.
func TestPartsMergeToOneProfile(t *testing.T) {
	const rows = 70_000
	text := []byte("na,stray,day,city,y\n")
	for i := range rows {
		na, stray, city := fmt.Sprint(i%97), fmt.Sprint(float64(i)/4), fmt.Sprint("c", i%5)
		if i >= rows-100 {
			na, stray, city = "NA", "oops", "late"
		}
		text = fmt.Appendf(text, "%s,%s,%d/%d/2021,%s,%d\n", na, stray, 1+i%28, 1+i/6000, city, i%2)
	}
	s := take(t, "csv", string(text))
	na, stray, day, city := &s.Columns[0], &s.Columns[1], &s.Columns[2], &s.Columns[3]
	if na.Missing != 100 || na.Distinct != 97 || stray.NotNumbers != 100 || stray.Numbers.Max != (rows-101)/4.0 {
		t.Errorf("the numbers are %+v and %+v", na, stray)
	}
	if day.Times.Last != "2021-12-28" || city.Distinct != 6 || city.Top[5].Rows != 100 {
		t.Errorf("the days are %+v, and the cities %+v", day.Times, city.Top)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	alone := take(t, "csv", string(text))
	if diff := cmp.Diff(s.Columns, alone.Columns, cmpopts.IgnoreUnexported(Column{}, ValueCount{})); diff != "" {
		t.Errorf("one core finds another profile: %s", diff)
	}
}
