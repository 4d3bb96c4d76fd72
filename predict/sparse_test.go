package predict

import (
	"strings"
	"testing"
)

func TestVectorsAsSparseRows(t *testing.T) {
	for text, want := range map[string]string{
		"(5,[0,3],[0.5,2.0])":     "1:0.5 4:2 ",
		"[0.5, 0, 0, 2, 0]":       "1:0.5 4:2 ",
		"SparseVector(5, {4: 1})": "5:1 ",
		"(6,[0],[1.0])":           "length 6 instead of 5",
		"(5,[5],[1.0])":           "index 5 is out of range",
	} {
		r := &RowEncoder{maxRowBytes: maxSparseBytes, schema: &Schema{columns: 5, firstID: 1}}
		r.line(Cell{Text: []byte(text)})
		if got := strings.TrimSuffix(string(appendLine(nil, r.sparse.features)), "\n"); r.fault == "" && got != want || r.fault != "" && !strings.Contains(r.fault, want) {
			t.Errorf("%s: %q, %s, want %q", text, got, r.fault, want)
		}
	}
}
