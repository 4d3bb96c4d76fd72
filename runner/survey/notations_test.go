package survey

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/parse/cell"
)

// TestStringsAreReadAsInCSV also covers the dates and months that are written as integers.
func TestStringsAreReadAsInCSV(t *testing.T) {
	day := func(layout string, step int) func(int) string {
		return func(i int) string { return time.Date(2021, 1, 1+step*i, 0, 0, 0, 0, time.UTC).Format(layout) }
	}
	for _, c := range []struct {
		cells func(int) string
		want  cell.Reading
	}{
		{day("20060102", 1), cell.AsTime},
		{day("20060102.0", 1), cell.AsTime},
		{day("200601", 31), cell.Period},
		{day("Jan 2006", 31), cell.Period},
		{func(i int) string { return fmt.Sprint(20210101 + i) }, cell.AsNumber},
		{func(i int) string { return fmt.Sprint(20210101 + i%9) }, cell.AsNumber}, // too few to tell without a name
		{func(i int) string { return fmt.Sprintf("1.%03d", 7*i) }, cell.AsNumber},
		{func(i int) string { return fmt.Sprintf("%05d", 7*i) }, cell.AsCategory},
	} {
		type row struct {
			X string `parquet:"x"`
		}
		rows, path := make([]row, 100), filepath.Join(t.TempDir(), "rows.parquet")
		for i := range rows {
			rows[i].X = c.cells(i)
		}
		if err := parquet.WriteFile(path, rows); err != nil {
			t.Fatal(err)
		}
		s, err := new(Profiler).Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{})
		if err != nil {
			t.Fatal(err)
		}
		typed, text := s.Columns[0], take(t, "csv", rowsOf("x", len(rows), c.cells)).Columns[0]
		if text.reading != c.want || typed.reading != c.want || typed.Type != text.Type {
			t.Errorf("%s is %s in csv and %s in Parquet, want %s", c.cells(1), text.reading, typed.reading, c.want)
		}
	}
}

func TestDraftOfNotations(t *testing.T) {
	text := "month,level,extras,took,y\n"
	for i := range 300 {
		sign := strings.Repeat("<", 1-min(1, i%9))
		text += fmt.Sprintf("%d-%02d,%s%d.5,", 2015+i/60, 1+i/5%12, sign, i%40)
		text += fmt.Sprintf("t%d|u%d|v%d,%dh %dm,%d\n", i%5, i%7, i%3, i%2, i%29, i*i%83)
	}
	s := take(t, "csv", text)
	if err := s.SetLabel("y"); err != nil {
		t.Fatal(err)
	}
	d, err := s.DraftFor(new(job.Job), "", AnyModel)
	if err != nil {
		t.Fatal(err)
	}
	if titles := d.draft.titles(); !slices.Contains(titles, "extras") {
		t.Errorf("only the words of %q would be tried", titles)
	}
	d = d.With(job.Variant{Family: job.LinearFamily, Words: []string{"extras"}})
	for _, want := range []string{"{time: month, parts: [month, trend]}", "split: {time: month}", `level: "point+limit"`,
		"analyzer: tags"} {
		if !strings.Contains(string(d.Text), want) {
			t.Errorf("the draft lacks %s:\n%s", want, d.Text)
		}
	}
	if notes := strings.Join(d.Notes, "\n"); !strings.Contains(notes, "data.read.took=") ||
		strings.Contains(notes, "extras") {
		t.Errorf("the notes are\n%s", notes)
	}
}
