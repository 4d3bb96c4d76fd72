package datashard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/datashard/format"
	"parley/datashard/format/fileheader"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

type listRow struct {
	Y    int32     `parquet:"y" json:"y"`
	X    int32     `parquet:"x" json:"x"`
	E    []float32 `parquet:"e,optional,list" json:"e"`
	Tags []string  `parquet:"tags,list" json:"tags"`
}

// listRows returns rows with vectors of three numbers, of which the second is missing.
func listRows(n int) (rows []listRow) {
	for i := range int32(n) {
		rows = append(rows, listRow{i % 2, i % 3, []float32{float32(i), 0.5, -float32(i % 7)}, []string{"b&b", "a b"}[:i%3]})
	}
	rows[1].E = nil
	return rows
}

// listFiles writes rows to a directory, so many to a file.
func listFiles(t *testing.T, format string, rows []listRow, each int) string {
	var files []string
	for some := range slices.Chunk(rows, each) {
		var out bytes.Buffer
		for i := 0; format == "jsonl" && i < len(some); i++ {
			_ = json.NewEncoder(&out).Encode(some[i])
		}
		if format == "parquet" {
			_ = parquet.Write(&out, some)
		}
		files = append(files, fmt.Sprintf("%04d.%s", len(files), format), out.String())
	}
	return write(t, files...)
}

func listSpec(features ...job.Feature) fitting.Spec {
	return fitting.Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}, Features: features}
}

func TestListsGiveTheRowsOfPlainColumns(t *testing.T) {
	rows, spec := listRows(30), listSpec(job.Feature{Numeric: "e"})
	spec.Text = &job.Text{Field: []string{"tags"}, Analyzer: "tags", Weight: "binary", IDF: "smooth", MinDF: 1, MaxDF: 1}
	spec.Text.Stop.Language = "none"
	plain, want := trainedOn(t, "a.csv", linesOf("y,tags,e.0,e.1,e.2\n", len(rows), func(i int) string {
		line := fmt.Sprint(rows[i].Y, ",", strings.Join(rows[i].Tags, "|"))
		if e := rows[i].E; e != nil {
			return fmt.Sprint(line, ",", e[0], ",", e[1], ",", e[2])
		}
		return line + ",,,"
	}), spec)
	for _, format := range []string{"parquet", "jsonl"} {
		for _, each := range []int{1, 30} {
			d := openAs(t, Source{Path: job.Location(listFiles(t, format, rows, each)), Spec: spec}, Options{})
			diff := cmp.Diff(namesOf(t, want), namesOf(t, manifestOf(t, d))) + cmp.Diff(all(t, plain), all(t, d))
			if diff != "" {
				t.Errorf("%s, %d rows a file: %s", format, each, diff)
			}
		}
	}
}

func TestVectorsOfAnotherLengthAreBadRows(t *testing.T) {
	rows := listRows(12)
	rows[0].E, rows[11].E = rows[0].E[:2], append(rows[11].E, 1)
	want := map[int64]string{0: table.WhyBadLength("e", 2, 3), 11: table.WhyBadLength("e", 4, 3)}
	for _, format := range []string{"parquet", "jsonl"} {
		for _, each := range []int{1, 3, 12} {
			source := Source{Path: job.Location(listFiles(t, format, rows, each)), Where: "x < 9", Spec: listSpec(job.Feature{Numeric: "e"})}
			d := openAs(t, source, Options{})
			scan, err := d.Scan(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if err := use(d, scan.Manifest); err != nil {
				t.Fatal(err)
			}
			got, element := map[int64]string{}, slices.Index(scan.Manifest.Names, "e.1")
			err = d.last.Cells(t.Context(), []int{element}, func(b *table.Batch, first int64) error {
				for _, bad := range b.Bad {
					got[first+int64(bad.Row)] = bad.Reason
				}
				return nil
			})
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Errorf("%s, %d rows a file: %v %s", format, each, err, diff)
			}
		}
	}
}

func TestListsAreVectorsUnlessIgnored(t *testing.T) {
	dir := listFiles(t, "parquet", listRows(12), 12)
	for reading, want := range map[cell.Reading]string{
		cell.Undecided: "true []", cell.AsIgnored: "false []", cell.AsNumber: "true []",
	} {
		spec := listSpec(job.Feature{Ignore: "tags"})
		if reading != cell.Undecided {
			spec.Read = map[string]cell.Reading{"e": reading}
		}
		m := manifestOf(t, openAs(t, Source{Path: job.Location(dir), Spec: spec}, Options{}))
		if got := fmt.Sprint(slices.Contains(namesOf(t, m), "e.2"), warningCodes(m)); got != want {
			t.Errorf("data.read %q: the use of the vector and the warnings are %s, want %s", reading, got, want)
		}
	}
}

func TestCellsOfCSVHoldVectors(t *testing.T) {
	spec := listSpec(job.Feature{Numeric: "e"}, job.Feature{Numeric: "x"})
	file := func(header, format string) string {
		return linesOf(header+",x\n", 30, func(i int) string { return fmt.Sprintf("%d,"+format+",%d", i%2, i, i%7, i%3) })
	}
	plain, m := trainedOn(t, "a.csv", file("y,e.0,e.1", "%d.5,%d.25"), spec)
	want := predicted(t, m, "b.csv", file("y,e.0,e.1", "%d.5,%d.25"))
	for _, format := range []string{`"[%d.5, %d.25]"`, "\"[%d.5\n %d.25]\"", `"{%d.5,%d.25}"`, "%d.5 %d.25"} {
		d, _ := trainedOn(t, "a.csv", file("y,e", format), spec)
		diff := cmp.Diff(all(t, plain), all(t, d)) + cmp.Diff(want, predicted(t, m, "b.csv", file("y,e", format)))
		if diff != "" {
			t.Errorf("%q: %s", format, diff)
		}
	}
	_, m = trainedOn(t, "a.csv", file("y,e", `"[%d.5, %d.25]"`), listSpec())
	if !slices.Contains(m.Names, "e.0") || m.Warnings != nil {
		t.Errorf("a job that does not name the vector has the columns %v and the warnings %v", m.Names, m.Warnings)
	}
}

type sparkVector struct {
	Type    int8      `parquet:"type"`
	Size    *int32    `parquet:"size,optional"`
	Indices []int32   `parquet:"indices,optional,list"`
	Values  []float64 `parquet:"values,optional,list"`
}

// sparkFile writes a file of five rows, and returns its directory.
func sparkFile[T any](t *testing.T, row func(i int32, v sparkVector) T) string {
	return write(t, "a.parquet", sparkRows(t, row))
}

// sparkRows returns a Parquet file of five rows in two row groups.
func sparkRows[T any](t *testing.T, row func(i int32, v sparkVector) T) string {
	var rows []T
	for i := range int32(5) {
		rows = append(rows, row(i, sparkVector{Size: new(int32(5000)), Indices: []int32{1000 * i}, Values: []float64{1}}))
	}
	return smallRowGroups(t, rows...)
}

// smallRowGroups returns a Parquet file that has at most three rows in a row group.
func smallRowGroups[T any](t *testing.T, rows ...T) string {
	var out bytes.Buffer
	if err := parquet.Write(&out, rows, parquet.MaxRowsPerRowGroup(3)); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWideVectorsBesideOtherColumns(t *testing.T) {
	type unlabeled struct {
		ID int32       `parquet:"id"`
		V  sparkVector `parquet:"v"`
	}
	type labeled struct {
		ID int32       `parquet:"id"`
		V  sparkVector `parquet:"v"`
		Y  int32       `parquet:"y"`
	}
	train := sparkFile(t, func(i int32, v sparkVector) labeled { return labeled{i + 10, v, i % 2} })
	for _, spec := range []fitting.Spec{{}, listSpec(), listSpec(job.Feature{Numeric: "v", Scale: 1})} {
		d := openAs(t, Source{Path: job.Location(train), Select: []string{"id", "v", "y"}, Spec: spec}, Options{})
		manifestOf(t, d)
		if rows := all(t, d); fmt.Sprint(rows.Labels, rows.Columns) != "[0 1 0 1 0] [0 1000 2000 3000 4000]" {
			t.Errorf("%+v: %+v", spec, rows)
		}
	}

	fresh := sparkFile(t, func(i int32, v sparkVector) unlabeled { return unlabeled{i + 10, v} })
	_, err := Open(t.Context(), Source{Path: job.Location(fresh), Spec: fitting.Spec{Target: fitting.ForAny}}, Options{})
	if err == nil || !strings.Contains(err.Error(), "has no label") {
		t.Errorf("a lone id as the label: %v", err)
	}
	fitted := &FittedInput{ZeroBased: true, Columns: 5000, Trained: &Source{Spec: listSpec()}}
	d := openAs(t, Source{Path: job.Location(fresh), Unlabeled: true, Keep: []string{"id"}, Fitted: fitted}, Options{})
	manifestOf(t, d)
	r, err := d.last.NewBatchReader()
	if err != nil {
		t.Fatal(err)
	}
	b, err := r.Read(t.Context(), 3, 2)
	if err != nil || string(b.Cells.Columns[0].Cell(1)) != "14" || fmt.Sprint(b.Features.Columns) != "[3000 4000]" {
		t.Errorf("%+v %v", b, err)
	}
}

// wideRow has a wide vector beside an id and a label.
type wideRow struct {
	ID int32       `parquet:"id"`
	V  sparkVector `parquet:"v"`
	Y  int32       `parquet:"y"`
}

func wideFile(t *testing.T) string {
	return sparkRows(t, func(i int32, v sparkVector) wideRow { return wideRow{i + 10, v, i % 2} })
}

func TestWideVectorsThatAreRefused(t *testing.T) {
	type aged struct {
		Age   int32       `parquet:"age"`
		V     sparkVector `parquet:"v"`
		Label string      `parquet:"label"`
	}
	type otherLabel struct {
		V   sparkVector `parquet:"v"`
		Age int32       `parquet:"age"`
	}
	type otherVector struct {
		W sparkVector `parquet:"w"`
		Y int32       `parquet:"y"`
	}
	withAge := sparkFile(t, func(i int32, v sparkVector) aged { return aged{30 + i%2, v, "spam"} })
	besideWide := func(second string) string { return write(t, "a.parquet", wideFile(t), "b.parquet", second) }
	listed := []job.Feature{{Numeric: "v"}}
	for want, source := range map[string]Source{
		"has no label beside": {Path: job.Location(withAge), Spec: fitting.Spec{Features: listed}},
		`b.parquet: has the vectors "v" and the label "age"`: {
			Path: job.Location(besideWide(sparkRows(t, func(i int32, v sparkVector) otherLabel { return otherLabel{v, i % 2} })))},
		`b.parquet: has the vectors "w" and the label "y"`: {
			Path: job.Location(besideWide(sparkRows(t, func(i int32, v sparkVector) otherVector { return otherVector{v, i % 2} })))},
		`"idd" does not exist (the columns are id, v, y)`: {
			Path: job.Location(besideWide(wideFile(t))), Select: []string{"v", "y", "idd"}},
	} {
		source.Spec.Target = fitting.ForAny
		d, err := Open(t.Context(), source, Options{})
		if err == nil {
			_ = d.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	openAs(t, Source{Path: job.Location(withAge), Spec: fitting.Spec{Features: listed, Target: fitting.NoTarget}}, Options{})
}

func TestWideVectorsAreNotDivided(t *testing.T) {
	sc, err := Start(t.Context(), Source{Path: job.Location(write(t, "a.parquet", wideFile(t))), Spec: listSpec()}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer sc.Close()
	sc.listing.sizes.Split = 100
	if err := sc.openAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if rows := manifestOf(t, sc).Rows; rows != 5 {
		t.Errorf("%d rows", rows)
	}
}

func TestVectorsInAnotherCase(t *testing.T) {
	const rows = "0,\"[1.5, 2]\"\n1,\"[3.5, 4]\"\n"
	read := func(second string) *Scanner {
		dir := write(t, "a.csv", "y,e\n"+rows, "b.csv", second+rows)
		d := openAs(t, Source{Path: job.Location(dir), Spec: listSpec(job.Feature{Numeric: "e"})}, Options{})
		manifestOf(t, d)
		return d
	}
	if diff := cmp.Diff(all(t, read("y,e\n")), all(t, read("Y,E\n"))); diff != "" {
		t.Error(diff)
	}
}

// What only a later file says about a column holds under the spelling of the first.
func TestVectorsAndPeriodsOfLaterFiles(t *testing.T) {
	header := func(u fileheader.Unpacked, names ...string) *fileheader.Header {
		u.Format, u.Schema = format.Typed.Name, names
		return &fileheader.Header{Names: names, Cells: len(names), Unpacked: u}
	}
	file := numbersFile(t, "y", []float64{0, 1}, "x", []float64{5, 6})
	d := openAs(t, Source{Path: job.Location(write(t, "a.parquet", file, "b.parquet", file))}, Options{})
	s, err := newSchema(d.listing, []*fileheader.Header{header(fileheader.Unpacked{}, "month", "e.0", "e.1"),
		header(fileheader.Unpacked{Periods: []string{"Month"}, Vectors: map[string]int{"E": 2}}, "Month", "E.0", "E.1")}, nil)
	if err != nil || s.VectorLength("e") != 2 || !slices.Equal(s.unpacked.Periods, []string{"month"}) {
		t.Errorf("%v: the vectors are %v, and the periods %v", err, s.vectors, s.unpacked.Periods)
	}
}

func TestMissingVectorsInTypedStrings(t *testing.T) {
	type row struct {
		E string `parquet:"e"`
	}
	_, m := trainedOn(t, "a.parquet", smallRowGroups(t, listRows(12)...), listSpec(job.Feature{Numeric: "e"}))
	want := predicted(t, m, "b.csv", "e\n\"[1, 2, 3]\"\nNA\n[]\n")
	got := predicted(t, m, "b.parquet", smallRowGroups(t, row{"[1, 2, 3]"}, row{"NA"}, row{"[]"}))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A draft lists its features, and has the user's --ignore in data.read.
func TestUnlistedColumnOfTypedFileIsIgnored(t *testing.T) {
	spec := listSpec(job.Feature{Numeric: "e"})
	spec.Read = map[string]cell.Reading{"x": cell.AsIgnored}
	m := manifestOf(t, openAs(t, Source{Path: job.Location(listFiles(t, "parquet", listRows(12), 12)), Spec: spec}, Options{}))
	if slices.Contains(namesOf(t, m), "x") {
		t.Errorf("the columns are %v", namesOf(t, m))
	}
}
