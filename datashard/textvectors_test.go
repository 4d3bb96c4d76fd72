package datashard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

type stringVectorRow struct {
	V   string `parquet:"v" json:"v"`
	Age int32  `parquet:"age" json:"age"`
	Y   int32  `parquet:"y" json:"y"`
}

// stringVectorFiles writes a row with each of some vectors in all formats that have strings, and returns their paths.
// The last is a directory whose first part has no rows, as Spark leaves it.
func stringVectorFiles(t *testing.T, vectors ...string) (paths []string) {
	var rows []stringVectorRow
	var lines, typed bytes.Buffer
	commas, tabs := "v,age,y\n", "v\tage\ty\n"
	for i, v := range vectors {
		row := stringVectorRow{v, int32(30 + i), int32(i % 2)}
		rows = append(rows, row)
		commas += fmt.Sprintf("%q,%d,%d\n", v, row.Age, row.Y)
		tabs += fmt.Sprintf("%s\t%d\t%d\n", v, row.Age, row.Y)
		_ = json.NewEncoder(&lines).Encode(row)
	}
	_ = parquet.Write(&typed, rows)
	files := []string{"a.csv", commas, "a.tsv", tabs, "a.jsonl", lines.String(), "a.parquet", typed.String()}
	for file := range slices.Chunk(files, 2) {
		paths = append(paths, filepath.Join(write(t, file...), file[0]))
	}
	return append(paths, write(t, "0.csv", "v,age,y\n", "1.csv", commas))
}

// describedRows returns the rows of a source, and its manifest.
func describedRows(t *testing.T, source Source) (*batch.CSR, *plan.Manifest) {
	d := openAs(t, source, Options{})
	m := manifestOf(t, d)
	return all(t, d), m
}

func TestSparseVectorsInStrings(t *testing.T) {
	spec := listSpec(job.Feature{Numeric: "v"})
	dense, _ := trainedOn(t, "a.csv", "y,v.0,v.1,v.2\n0,0,0.5,0\n1,1,2,3\n0,0,0,0\n1,-20,0,4\n", spec)
	for _, path := range stringVectorFiles(t, "(3,[1],[0.5])", "[1.0,2.0,3.0]", "(3,[],[])", "(3, [0, 2], [-2.0E1, 4])") {
		got, _ := describedRows(t, Source{Path: job.Location(path), Spec: spec})
		if diff := cmp.Diff(all(t, dense), got); diff != "" {
			t.Errorf("%s: %s", path, diff)
		}
	}
}

func TestWideVectorsInStrings(t *testing.T) {
	spec := listSpec(job.Feature{Numeric: "v"})
	want, _ := describedRows(t, Source{Path: job.Location(write(t, "a.svm", "0 0:0.5 262143:2\n1\n0 7:1\n"))})
	for _, path := range stringVectorFiles(t, "(262144,[0,262143],[0.5,2.0])", "(262144,[],[])", "(262144,[7],[1.0])") {
		got, m := describedRows(t, Source{Path: job.Location(path), Spec: spec})
		if diff := cmp.Diff(want, got); diff != "" || m.Columns != 262144 {
			t.Errorf("%s: %d columns, %s", path, m.Columns, diff)
		}
	}
}

// TestWideTextIsNotDivided has files that are large enough for several splits.
func TestWideTextIsNotDivided(t *testing.T) {
	var vectors []string
	for i := range 300 {
		vectors = append(vectors, fmt.Sprintf("(262144,[%d],[1.0])", i))
	}
	for _, path := range stringVectorFiles(t, vectors...) {
		m := newTrainers(t, Source{Path: job.Location(path), Spec: listSpec(job.Feature{Numeric: "v"})}, 2, 2000).describe()
		if m.Rows != 300 || m.Columns != 262144 {
			t.Errorf("%s: %d rows of %d columns", path, m.Rows, m.Columns)
		}
	}
}

// TestUnlistedVectorsInStrings: a job that infers its features reads these vectors, unless they are too wide.
func TestUnlistedVectorsInStrings(t *testing.T) {
	for _, size := range []int{30, 262144} {
		v := fmt.Sprintf("(%d,[1],[0.5])", size)
		for _, path := range stringVectorFiles(t, v, v, v) {
			m := manifestOf(t, openAs(t, Source{Path: job.Location(path), Spec: listSpec()}, Options{}))
			warns := slices.ContainsFunc(m.Warnings, func(w param.Warning) bool { return w.Code == "unread_notation" })
			if wide := size > 30; warns != wide || slices.Contains(m.Names, "v.29") == wide {
				t.Errorf("%s of size %d: columns %s, warnings %v", path, size, m.Names, m.Warnings)
			}
		}
	}
}

func TestMalformedVectorsInStrings(t *testing.T) {
	for _, size := range []int{30, 262144} {
		good := slices.Repeat([]string{fmt.Sprintf("(%d,[1],[0.5])", size)}, 3)
		for bad, want := range map[string]string{
			fmt.Sprintf("(%d,[1,2],[0.5])", size): "value for each index",
			fmt.Sprintf("(%d,[1],[0.5])", size+1): fmt.Sprintf("instead of %d", size),
		} {
			for _, path := range stringVectorFiles(t, append(good, bad)...) {
				d, err := Open(t.Context(), Source{Path: job.Location(path), Spec: listSpec(job.Feature{Numeric: "v"})}, Options{})
				if err == nil {
					_, err = d.Describe(t.Context())
					_ = d.Close()
				}
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%s with %s: %v", path, bad, err)
				}
			}
		}
	}
}
