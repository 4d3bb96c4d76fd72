package datashard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/zone"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// linesOf returns a text of so many lines below a header.
func linesOf(header string, n int, line func(i int) string) string {
	var b strings.Builder
	b.WriteString(header)
	for i := range n {
		b.WriteString(line(i) + "\n")
	}
	return b.String()
}

// trainedOn opens and describes a file, under the newest rules unless the spec has others.
func trainedOn(t *testing.T, name, content string, spec fitting.Spec) (*Scanner, *plan.Manifest) {
	t.Helper()
	if spec.Rules == 0 {
		spec.Rules = feature.Rules
	}
	d := openAs(t, Source{Path: job.Location(filepath.Join(write(t, name, content), name)), Spec: spec}, Options{})
	return d, manifestOf(t, d)
}

// predicted returns the rows that a model makes of a file.
func predicted(t *testing.T, m *plan.Manifest, name, content string) *batch.CSR {
	t.Helper()
	source := Source{Path: job.Location(filepath.Join(write(t, name, content), name)), Unlabeled: true, Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}
	d := openAs(t, source, Options{})
	manifestOf(t, d)
	return all(t, d)
}

// ignored returns the columns that a manifest's decisions leave out.
func ignored(t *testing.T, m *plan.Manifest) (names []string) {
	t.Helper()
	for _, text := range m.Decisions {
		var d coltype.Decision
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatal(err)
		}
		if d.As != cell.AsNumber && d.As != cell.AsTime && d.As != cell.AsCategory {
			names = append(names, d.Column)
		}
	}
	return names
}

func warningCodes(m *plan.Manifest) (codes []string) {
	for _, w := range m.Warnings {
		codes = append(codes, w.Code)
	}
	return codes
}

func TestLateFields(t *testing.T) {
	filler := strings.Repeat(" ", 4000)
	dir := write(t, "a.jsonl", `{"x":1,"y":0}`+"\n", "b.jsonl", linesOf("", 300, func(i int) string {
		if i < 290 {
			return fmt.Sprintf(`{"x":%d,"y":%d}%s`, i%7, i%2, filler)
		}
		return fmt.Sprintf(`{"x":1,"y":1,"late":{"coupon":%d}}`, i%3)
	}))
	for rules, want := range map[compat.DataRules][]string{3: {"x"}, feature.Rules: {"x", "late.coupon", "late.coupon missing"}} {
		m := manifestOf(t, openAs(t, Source{Path: job.Location(dir), Spec: fitting.Spec{Rules: rules, JSON: true}}, Options{}))
		if diff := cmp.Diff(want, namesOf(t, m)); diff != "" {
			t.Errorf("rules %d: %s", rules, diff)
		}
		if got := predicted(t, m, "p.jsonl", `{"x":2}`).Columns; rules.Has(compat.AllJSONFields) && !slices.Equal(got, []uint32{0, 2}) {
			t.Errorf("a file without the rare field has the columns %v", got)
		}
	}
}

func TestArraysAndUnreadFields(t *testing.T) {
	d, m := trainedOn(t, "a.jsonl", linesOf("", 4, func(i int) string {
		return fmt.Sprintf(`{"e":[%d,%d],"u":{"a.b":1},"tags":["a"],"ids":[1%s],"%s":1,"y":%d}`, i%2*2, -i/2*2, strings.Repeat(",1", i), strings.Repeat("k", 1001), i%2)
	}), fitting.Spec{})
	if diff := cmp.Diff([]float32{-1, 1, 1, 1, -1, -1, 1, -1}, all(t, d).Values); diff != "" || !slices.Equal(namesOf(t, m), []string{"e.0", "e.1"}) {
		t.Errorf("%q: %s", namesOf(t, m), diff)
	}
	if diff := cmp.Diff([]string{`"` + strings.Repeat("k", 60) + `..."`, `"u.a.b"`, "ids", "tags"}, ignored(t, m)); diff != "" {
		t.Error(diff)
	}
	_, m = trainedOn(t, "a.jsonl", linesOf("", 10_001, func(i int) string { return fmt.Sprintf(`{"y":%d,"f%d":%d}`, i%2, i, i) }),
		fitting.Spec{Features: []job.Feature{{Numeric: "f0"}}})
	if len(m.Warnings) == 0 || m.Warnings[0].Code != "field_not_read" || !strings.Contains(m.Warnings[0].Message, "f9999 ") {
		t.Errorf("the warnings of too many fields are %v", m.Warnings)
	}
}

// TestZones: an instant gives the same features however it is written, and a time without a zone is
// on the clock of the training data. The rows cross the change to daylight saving time.
func TestZones(t *testing.T) {
	const rows = 96
	denver := zone.Load("America/Denver")
	at := func(i int) time.Time { return time.Date(2024, 3, 8, i, 0, 0, 0, time.UTC).In(denver) }
	text := func(l *time.Location, layout string) string {
		return linesOf("at,y\n", rows, func(i int) string { return fmt.Sprintf("%s,%d", at(i).In(l).Format(layout), i%2) })
	}
	typed := func(kind, name string) string {
		b := table.Batch{Rows: rows, Columns: []table.Column{{Kind: table.Time}, {Kind: table.Number}}}
		for i := range rows {
			_, offset := at(i).Zone()
			if kind != columnar.LocalTime {
				offset = 0
			}
			b.Columns[0].Times, b.Columns[1].Numbers = append(b.Columns[0].Times, at(i).UnixMicro()+int64(offset)*1e6), append(b.Columns[1].Numbers, float64(i%2))
		}
		var out bytes.Buffer
		w, err := columnar.NewParquetWriter(&out, columnar.Schema{Zones: map[string]string{"at": name},
			Fields: []columnar.Field{{Name: "at", Kind: table.Time, Type: kind}, {Name: "y", Kind: table.Number}}})
		return finished(&out, w, err, func() error { return w.Table(&b) })
	}
	files := map[string]string{
		"local.csv": text(denver, "2006-01-02 15:04:05-07:00"), "utc.csv": text(time.UTC, time.RFC3339), "wall.csv": text(denver, time.DateTime),
		"berlin.csv": text(zone.Load("Europe/Berlin"), time.RFC3339), "local.parquet": typed(columnar.UTCTime, "America/Denver"),
		"utc.parquet": typed(columnar.UTCTime, ""), "wall.parquet": typed(columnar.LocalTime, ""),
	}
	d, _ := trainedOn(t, "wall.csv", files["wall.csv"], fitting.Spec{})
	want := all(t, d)
	for _, train := range []string{"local.csv", "local.parquet"} {
		_, m := trainedOn(t, train, files[train], fitting.Spec{})
		for name, content := range files {
			if got := predicted(t, m, name, content); !slices.Equal(got.Columns, want.Columns) || !slices.Equal(got.Values, want.Values) {
				t.Errorf("the model of %s makes other features of %s", train, name)
			}
		}
	}
	_, m := trainedOn(t, "local.parquet", files["local.parquet"], fitting.Spec{Rules: 3})
	if got := predicted(t, m, "local.parquet", files["local.parquet"]); namesOf(t, m)[got.Columns[0]] != "at.hour=0" {
		t.Errorf("rules 3 read midnight in UTC as %s", namesOf(t, m)[got.Columns[0]])
	}
}

func TestTrend(t *testing.T) {
	day := func(i int) string { return time.Date(2020, 1, 1+i, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }
	daily := func(n int) string {
		return linesOf("date,y\n", n, func(i int) string { return fmt.Sprintf("%s,%d", day(i), i) })
	}
	for _, c := range []struct{ days, horizon int }{{74, 15}, {500, 499}} {
		_, m := trainedOn(t, "a.csv", daily(c.days), fitting.Spec{})
		rows := predicted(t, m, "p.csv", "date\n"+day(c.days-2)+"\n"+day(c.days-1)+"\n"+day(5000)+"\n")
		trend := func(row int) float64 { return float64(rows.Values[rows.Offsets[row+1]-1]) }
		if got := (trend(2) - trend(1)) / (trend(1) - trend(0)); !(math.Abs(got-float64(c.horizon)) < 1) {
			t.Errorf("the trend of %d days goes on for %v, want %d", c.days, got, c.horizon)
		}
	}
	for _, c := range []struct {
		days  int
		rules compat.DataRules
	}{{366, feature.Rules}, {8, feature.Rules}, {500, 3}} {
		if _, m := trainedOn(t, "a.csv", daily(c.days), fitting.Spec{Rules: c.rules}); slices.Contains(namesOf(t, m), "date.trend") {
			t.Errorf("%d days have a trend under rules %d", c.days, c.rules)
		}
	}
	_, m := trainedOn(t, "a.csv", daily(10), fitting.Spec{Features: []job.Feature{{Numeric: "date"}}})
	if got := predicted(t, m, "p.csv", "date\n"+day(0)+"\n"+day(1000)+" 12:00\n").Values; len(got) != 2 || got[1]-got[0] != 1000.5 {
		t.Errorf("the numbers of two times 1000.5 days apart are %v", got)
	}
}

func TestMissingByValue(t *testing.T) {
	text := written(strings.Fields("1 2 3 4 5 6 7 8 -999.0 -9.99e2")...)
	_, m := trainedOn(t, "a.csv", text, fitting.Spec{})
	if !slices.Equal(namesOf(t, m), []string{"x", "x missing"}) || m.Warnings != nil {
		t.Errorf("the columns are %v, and the warnings %v", namesOf(t, m), m.Warnings)
	}
	_, m = trainedOn(t, "a.csv", text, fitting.Spec{Trees: true})
	if !slices.Equal(warningCodes(m), []string{"missing_value_code"}) || !strings.Contains(m.Warnings[0].Message, `data.missing=["-999"]`) {
		t.Errorf("the warnings of trees are %v", m.Warnings)
	}
	for rules, want := range map[compat.DataRules][]string{3: {"x"}, feature.Rules: {"x", "x missing"}} {
		_, m := trainedOn(t, "a.csv", text, fitting.Spec{Rules: rules, Missing: []string{"-999"}})
		if !slices.Equal(namesOf(t, m), want) || rules == feature.Rules && m.Warnings != nil {
			t.Errorf("rules %d: columns %q, warnings %v", rules, namesOf(t, m), m.Warnings)
		}
	}
}

func TestLibffm(t *testing.T) {
	d, m := trainedOn(t, "a.txt", "1 1:7:0.5 2:3:1 2:3:2\n\n0 1:1:1 2:9:1 # note\r\n", fitting.Spec{})
	rows := all(t, d)
	if !slices.Equal(rows.Columns, []uint32{3, 7, 1, 9}) || !slices.Equal(rows.Values, []float32{3, 0.5, 1, 1}) || !slices.Equal(ignored(t, m), []string{"field"}) || m.Warnings != nil {
		t.Errorf("rows %+v, decisions %s, warnings %v", rows, m.Decisions, m.Warnings)
	}
	if _, m := trainedOn(t, "a.txt", "1 0:1:1 1:2:1\n0 0:2:1 1:1:1\n", fitting.Spec{}); !slices.Equal(warningCodes(m), []string{"shared_feature_ids"}) {
		t.Errorf("the warnings of ids that fields share are %v", m.Warnings)
	}
}

func TestColons(t *testing.T) {
	path := write(t, "movies.dat", "1::Heat (1995)::4\n2::Birds, \"The\"::5\n3::::3\n") + "/movies.dat"
	spec := fitting.Spec{Rules: feature.Rules, Features: []job.Feature{{Category: "title"}}}
	m := manifestOf(t, openAs(t, Source{Path: job.Location(path), Columns: []string{"item", "title", "y"}, Spec: spec}, Options{}))
	if diff := cmp.Diff([]string{"title=(missing)", `title=Birds, "The"`, "title=Heat (1995)"}, namesOf(t, m)); diff != "" {
		t.Error(diff)
	}
	if _, err := Open(t.Context(), Source{Path: job.Location(write(t, "a.dat", "1::7::4\n2::8::5\n3::9::3\n") + "/a.dat")}, Options{}); err == nil || !strings.Contains(err.Error(), `"::"`) {
		t.Errorf("without names of columns: %v", err)
	}
}
