package datashard

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
)

// openWithShortRows opens a compressed file whose rows may have 2 MiB, which is above fileheader.HeadBytes, as the real limit is.
func openWithShortRows(t *testing.T, name, format, content string) error {
	source := Source{Path: job.Location(filepath.Join(write(t, name, content), name)), Format: format}
	sc, err := Start(t.Context(), source, Options{MemoryLimit: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer sc.Close()
	sc.listing.sizes.Line = 2 << 20
	s, err := sc.decoder.OpenSplit(context.Background(), plan.SplitID{Parts: 1})
	if err == nil {
		err = s.Data.Close()
	}
	return err
}

// wide returns ASCII text in UTF-16.
func wide(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }

// repeated returns a gzip file with head, followed by about 12 MiB of part.
func repeated(head, part string) string {
	return gzipped(head) + strings.Repeat(gzipped(strings.Repeat(part, 1<<20/len(part))), 12)
}

func TestDecompressionStopsAtALongRow(t *testing.T) {
	const line, row = "the line is longer than 2097152", "the row that begins here is longer than 2097152"
	for name, c := range map[string]struct{ format, head, part, want string }{
		"csv":           {"csv", "a,y\n1,0\n", "1", ":3: " + line},
		"quoted":        {"csv", "a,y\n1,0\n1,\"", "x\"\"\n", ":3: " + row},
		"returns":       {"tsv", "a\ty\r1\t0\r", "1", ":3: " + line},
		"UTF-16":        {"csv", "\xFF\xFE" + wide("a,y\n1,0\n"), wide("1"), ":3: " + line},
		"jsonl":         {"jsonl", "{\"a\":1}\n", `{"a":1}`, ":2: " + line},
		"JSON array":    {"jsonl", "[{\"a\":1},\n{\"a\":[", "{\"b\":1},\n", ":2: " + line},
		"libsvm":        {"libsvm", "1 1:1\n1", " 1:1", ":2: " + line},
		"libffm":        {"libsvm", "1 1:1:1\n1", " 1:1:1", ":2: " + line},
		"vw":            {"vw", "1 | a\n1 |", " a", ":2: " + line},
		"text":          {"text", "a\n", "a ", ":2: " + line},
		"Matrix Market": {"matrix-market", "%%MatrixMarket\n", "1", ":2: " + line},
	} {
		// Whoever reads to the end gets another error.
		err := openWithShortRows(t, "x.gz", c.format, repeated(c.head, c.part)+"damaged")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want %s", name, err, c.want)
		}
	}
}

func TestDecompressionPassesRowsThatOnlyLookLong(t *testing.T) {
	for name, c := range map[string]struct{ format, head, part string }{
		"JSON on one line": {"jsonl", `[{"a":1},`, `{"a":1},`},
		"brace in text":    {"jsonl", `[{"a":1},`, `{"a":"{{"},`},
		"returns":          {"csv", "a,y\r", "1,0\r"},
		"quote in a cell":  {"csv", "a,y\n5\" disk,1\n", "1,0\n"},
	} {
		if err := openWithShortRows(t, "x.gz", c.format, repeated(c.head, c.part)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
