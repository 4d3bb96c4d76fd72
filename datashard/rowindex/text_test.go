package rowindex

import (
	"strings"
	"testing"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/fileheader"
	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/plan"
)

// The rows after the change are longer or shorter, so the next chunk begins behind the last one's end, or before it.
func TestFileThatChangesBetweenChunks(t *testing.T) {
	const size = 3600
	rows := func(length int) string {
		return strings.Repeat(`{"a":"`+strings.Repeat("x", length-9)+"\"}\n", size/length)
	}
	for _, after := range []int{10, 30, 90} {
		file := &rawfile.File{Path: "a.jsonl", Size: size, Memory: []byte(rows(30))}
		chunks := 0
		scanner := TextScanner{Policy: &columnuse.Policy{Request: new(columnuse.Request)}, Stored: format.Named("jsonl"), Files: 1,
			Sizes: &rawfile.Limits{Chunk: 1000, Line: 1000}}
		scanner.Progress = func() {
			if chunks++; chunks == 2 {
				copy(file.Memory, rows(after))
			}
		}
		s, err := scanner.Scan(t.Context(), plan.SplitID{Parts: 1}, &OpenSplit{Header: new(fileheader.Header), Data: file})
		switch {
		case after == 30 && (err != nil || s.Scan.Rows != size/30):
			t.Errorf("an unchanged file: %v", err)
		case after != 30 && (param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "a.jsonl: has changed")):
			t.Errorf("rows of %d bytes: %v", after, err)
		}
	}
}
