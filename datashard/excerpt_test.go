package datashard

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/datashard/excerpt"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

// numberedFiles writes rows that have their number n, counted from 100,000, and a text.
func numberedFiles(t *testing.T, suffix, text string, rows, files int) (dir string) {
	type row struct {
		N    int64  `parquet:"n"`
		Text string `parquet:"text,dict"`
	}
	dir = t.TempDir()
	for file := range files {
		var typed []row
		var out bytes.Buffer
		lines, format := []byte("n,text\n"), "%d,%s\n"
		if suffix == "jsonl" {
			lines, format = nil, "{\"n\": %d, \"text\": %q}\n"
		}
		for n := file * rows / files; n < (file+1)*rows/files; n++ {
			typed, lines = append(typed, row{int64(100_000 + n), text}), fmt.Appendf(lines, format, 100_000+n, text)
		}
		var err error
		switch suffix {
		case "parquet":
			err = parquet.Write(&out, typed, parquet.PageBufferSize(4<<10), parquet.MaxRowsPerRowGroup(70_000))
		case "csv.gz":
			z := gzip.NewWriter(&out)
			panics.Must(z.Write(lines))
			err = z.Close()
		default:
			out.Write(lines)
		}
		path := filepath.Join(dir, fmt.Sprintf("%04d.%s", file, suffix))
		if err := errors.Join(err, os.WriteFile(path, out.Bytes(), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// excerptRows returns the numbers of the rows in an excerpt of numberedFiles, counted from 0.
func excerptRows(t *testing.T, dir, where string, most int64) (rows []int, scale float64, err error) {
	sc, err := OpenExcerpt(t.Context(), Source{Path: job.Location(dir), Where: where, Fitted: new(FittedInput)}, Options{},
		excerpt.Limit{Rows: most, Cells: math.MaxInt32, Bytes: math.MaxInt32}, func(float64) {})
	if err != nil {
		return nil, 0, err
	}
	defer sc.Close()
	l := panics.Must(sc.Loader(t.Context(), panics.Must(sc.Scan(t.Context())).Manifest, nil))
	err = l.Cells(t.Context(), []int{0}, func(b *table.Batch, _ int64) error {
		for row := range b.Rows {
			n, err := strconv.Atoi(string(b.Columns[0].Cell(row)))
			if err != nil {
				return err
			}
			rows = append(rows, n-100_000)
		}
		return nil
	})
	return rows, sc.Scale(), err
}

func TestExcerptSpansTheData(t *testing.T) {
	const total, most, multiline = 200_000, 80_000, "\"a\nb,c\nd,e,f\n\""
	for _, c := range []struct {
		suffix, text string
		files        int
	}{
		{"csv", "a", 1}, {"csv", "a", 500}, {"csv", multiline, 2}, {"jsonl", "a", 3}, {"parquet", "a", 3},
		{"parquet", "a", 1250}, {"csv.gz", multiline, 1}, {"csv.gz", "a", 10},
	} {
		t.Run(fmt.Sprint(c.files, " ", c.suffix), func(t *testing.T) {
			dir := numberedFiles(t, c.suffix, c.text, total, c.files)
			rows, scale, err := excerptRows(t, dir, "", most)
			if err != nil {
				t.Fatal(err)
			}
			n := len(rows)
			if rows[0] != 0 || rows[n-1] != total-1 || n < most/5 || n > most/2 ||
				math.Abs(float64(n)*scale/total-1) > 0.1 {
				t.Errorf("%d rows from %d to %d, with the scale %v", n, rows[0], rows[n-1], scale)
			}
			for i := 1; i < n; i++ {
				if gap := rows[i] - rows[i-1]; gap <= 0 || gap > 3*total/excerpt.Runs {
					t.Fatalf("row %d follows row %d", rows[i], rows[i-1])
				}
			}
			filtered, _, err := excerptRows(t, dir, "n >= 200000", most)
			if want := slices.DeleteFunc(rows, func(n int) bool { return n < 100_000 }); !slices.Equal(filtered, want) {
				t.Errorf("the filter leaves %d rows, want %d (%v)", len(filtered), len(want), err)
			}
			if _, _, err := excerptRows(t, dir, "", total*5/4); !errors.Is(err, excerpt.ErrNoExcerpt) {
				t.Errorf("data within the limit gives %v", err)
			}
		})
	}
}

func TestExcerptOfParquetIgnoresTheFiles(t *testing.T) {
	one, _, _ := excerptRows(t, numberedFiles(t, "parquet", "a", 20_000, 1), "", 6400)
	many, _, err := excerptRows(t, numberedFiles(t, "parquet", "a", 20_000, 77), "", 6400)
	if len(one) != 1600 || !slices.Equal(one, many) {
		t.Errorf("one file gives %d rows, and many give %d or other ones (%v)", len(one), len(many), err)
	}
}
