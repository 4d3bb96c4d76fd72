package datashard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
)

// forModel opens a csv text for the predictions of a model that was trained on another one.
func forModel(t *testing.T, trained, text string) *Scanner {
	t.Helper()
	m := manifestOf(t, openAs(t, labeledByY(write(t, "train.csv", trained), "csv"), Options{}))
	d := openAs(t, Source{Path: job.Location(write(t, "new.csv", text)), Format: "csv", Unlabeled: true, Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}, Options{})
	manifestOf(t, d)
	return d
}

func labeledByY(path, format string) Source {
	return Source{Path: job.Location(path), Format: format, Spec: fitting.Spec{Rules: job.Rules, Label: &job.Label{Column: "y"}}}
}

// sizeTable returns a table with the cells in its column size.
func sizeTable(cells string) string {
	text := "size;y\n"
	for i, cell := range strings.Fields(cells) {
		text += fmt.Sprintf("%s;%d\n", cell, i%2)
	}
	return text
}

func TestNotationOfNewRows(t *testing.T) {
	const points, commas = "1.5 2.25 1200.5 7", "1,5 2,25 1.200,5 7"
	for _, c := range []struct {
		trained, cells, same string // same are the cells in the notation of training
		remarks              int
	}{
		{points, "40,5 1.234 3", "40.5 1234 3", 1},
		{commas, "40.5 1.234 3", "40,5 1,234 3", 1},
		{commas, "1.234 2.500 3", "1234 2500 3", 0}, // nothing speaks against the notation of training
		{commas, "1,234 2,500 3", "1,2340 2,5 3", 0},
		{points, "1.234 2.500 3", "1.2340 2.5 3", 0},
		{"1,200.5 2.25 3,000", "40,5 1,234 3", "40.5 1.234 3", 1},
		{"1.5% 2.25% 3%", "40,5% 3%", "40.5% 3%", 1},
	} {
		d := forModel(t, sizeTable(c.trained), sizeTable(c.cells))
		got, want := all(t, d), all(t, forModel(t, sizeTable(c.trained), sizeTable(c.same)))
		if diff := cmp.Diff(want.Values, got.Values); diff != "" || len(d.last.Manifest().Warnings) != c.remarks {
			t.Errorf("%s after %s: remarks %q\n%s", c.cells, c.trained, d.last.Manifest().Warnings, diff)
		}
	}
	for _, cells := range []string{"40,5 40.5 3", "40,5% 3%"} {
		d := forModel(t, sizeTable(points), sizeTable(cells))
		if _, err := d.last.Load(t.Context(), 0, nil); err == nil || !strings.Contains(err.Error(), "new.csv:2: size") {
			t.Errorf("%s: %v", cells, err)
		}
	}
}

func TestRowsWithoutValuesAreCounted(t *testing.T) {
	d := forModel(t, "city,size,age,y\nOslo,1,2,0\nNone,3,4,1\n", "city,size,age,y\n,-,-,\nOslo,1,2,\nNone,NA,,\n,,3,\n-,,,1\n")
	r, err := d.last.NewBatchReader()
	if err != nil {
		t.Fatal(err)
	}
	b, err := r.Read(t.Context(), 0, 5)
	if err != nil {
		t.Fatal(err)
	}
	if first := b.FirstBlank; b.Features.Rows() != 5 || b.Blank != 2 || !strings.HasSuffix(first.File, "new.csv") || first.Line != 2 || first.Excerpt != ",-,-," {
		t.Errorf("%d rows, %d of them blank, the first %+v", b.Features.Rows(), b.Blank, first)
	}
}

func TestSerialDatesAreTold(t *testing.T) {
	text := "when,order_date,salary,days,y\n"
	for i := range 30 {
		text += fmt.Sprintf("%d,%d.5,%d,%d,%d\n", 45292+i, 30000+i, 30000+700*i, i%7, i%2)
	}
	_, found, err := openAs(t, labeledByY(write(t, "a.csv", text), "csv"), Options{}).Findings(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, d := range found.Decisions() {
		told = append(told, strings.Split(d.String(), ": if so")[0])
	}
	want := []string{"when: number: its numbers may be Excel's serial dates, from 2024-01-01 to 2024-01-30",
		"order_date: number: its numbers may be Excel's serial dates, from 1982-02-18 to 1982-03-19"}
	if diff := cmp.Diff(want, told); diff != "" {
		t.Error(diff)
	}
}
