package datashard

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
)

// TestLongerDictionary: a model takes documents that declare fewer words than their dictionary has. A job does not.
func TestLongerDictionary(t *testing.T) {
	dir := write(t, "a.mm", "%%MatrixMarket matrix coordinate real general\n1 2 2\n1 1 5\n1 2 7\n",
		"words", "9\n2\ta\t4\n1\tb\t1\n0\tc\t1\n")
	source := Source{Path: job.Location(filepath.Join(dir, "a.mm")), Vocab: job.Location(filepath.Join(dir, "words")), Unlabeled: true}
	if got := outcome(t, source); !strings.Contains(got, "id2word") {
		t.Errorf("without a model: %s", got)
	}
	source.Fitted = &FittedInput{Bags: true, Columns: 3, Words: []string{"a", "b", "c"}}
	d := openAs(t, source, Options{})
	l, err := d.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	rows, codes := all(t, d), warningCodes(l.Manifest())
	got := fmt.Sprint(rows.Columns, rows.Values)
	if got != "[1 2] [7 5]" || !slices.Contains(codes, LongerVocabularyWarning) {
		t.Errorf("%s with the warnings %s", got, codes)
	}
}
