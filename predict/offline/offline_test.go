package offline

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/objectstore"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict"
)

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestRows: unlabelled rows give the same predictions with and without a header, and unseen categories are reported.
func TestRows(t *testing.T) {
	m, err := predict.Open("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	var warnings []string
	r := Reader{Warn: func(text string) { warnings = append(warnings, text) }}
	predictions := func(in Input) (all []float64, err error) {
		err = r.Rows(t.Context(), m.Stored, in, func(rows *batch.CSR) error {
			var scores predict.Scores
			m.Score(&scores, rows, false)
			for row := range scores.Rows {
				all = append(all, scores.Number(row))
			}
			return nil
		})
		return all, err
	}
	dir := t.TempDir()
	named := Input{Path: job.Location(writeFile(t, dir, "a.csv", "size,city\n100,Oslo\n50,Atlantis\n"))}
	want, err := predictions(named)
	if err != nil || len(want) != 2 || want[0] == want[1] {
		t.Fatalf("predictions %v, error %v", want, err)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "unseen categories") {
		t.Errorf("warnings %q", warnings)
	}
	got, err := predictions(Input{Path: job.Location(writeFile(t, dir, "b.txt", "Oslo,100\nAtlantis,50\n")), Format: "csv", Columns: []string{"city", "size"}, HasColumns: true})
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("without a header: %v\n%s", err, diff)
	}
	named.Vocab = "vocab.txt"
	if _, err := predictions(named); param.KindOf(err) != param.Invalid {
		t.Errorf("a vocabulary for csv: %v", err)
	}
}

func TestVocabBeside(t *testing.T) {
	dir := t.TempDir()
	vocab := writeFile(t, dir, "vocab.kos.txt", "word\n")
	for name, want := range map[string]string{"docword.kos.txt": vocab, "docword.kos.txt.gz": vocab, "docword.nips.txt": "", "kos.txt": ""} {
		if got := vocabBeside(filepath.Join(dir, name)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// prefix is an object store with one object, a.jsonl, below every URL.
type prefix struct{ *strings.Reader }

func (p prefix) List(context.Context, string) ([]objectstore.Object, error) {
	return []objectstore.Object{p}, nil
}
func (p prefix) Name() string                         { return "s3://bucket/new/a.jsonl" }
func (p prefix) Sequential() bool                     { return false }
func (p prefix) Stream(context.Context) io.ReadCloser { return io.NopCloser(p) }
func (p prefix) Close() error                         { return nil }

// TestFormatOfPrefix: the objects below a URL may have another format than the training data, which is csv.
func TestFormatOfPrefix(t *testing.T) {
	m, err := predict.Open("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	d, err := Reader{Remote: prefix{strings.NewReader(`{"size":1,"city":"Oslo"}` + "\n")}}.Open(t.Context(), m.Stored, Input{Path: "s3://bucket/new/"})
	if err != nil || d.Rows != 1 {
		t.Fatal(err)
	}
	d.Close()
}

// TestJoinedFiles: a repeated header is reported and gets no row, and one in another order ends the command.
func TestJoinedFiles(t *testing.T) {
	m, err := predict.Open("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	var warnings []string
	r := Reader{Warn: func(text string) { warnings = append(warnings, text) }}
	read := func(second string) (rows int, err error) {
		in := Input{Path: job.Location(writeFile(t, t.TempDir(), "a.csv", "Size,City\n100,Oslo\n"+second)), Keep: []string{"SIZE"}}
		err = r.Rows(t.Context(), m.Stored, in, func(b *batch.CSR) error {
			rows += b.Rows()
			return nil
		})
		return rows, err
	}
	if rows, err := read("Size,City\n50,Oslo\n"); rows != 2 || err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "a.csv:3") {
		t.Errorf("%d rows, error %v, warnings %q", rows, err, warnings)
	}
	in := Input{Path: job.Location(writeFile(t, t.TempDir(), "a.csv", "size,city\n100,Oslo\ncity,size\nOslo,50\n"))}
	if _, err := r.Open(t.Context(), m.Stored, in); err == nil || !strings.Contains(err.Error(), "another order") {
		t.Errorf("another order: %v", err)
	}
}
