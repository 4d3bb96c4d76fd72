package datashard

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"parley/datashard/rawfile"
	"parley/internal/job"
)

// inUTF16 returns text as programs of Windows write it.
func inUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

// TestRecoded: neither the encoding nor the line ends of a file make a difference.
func TestRecoded(t *testing.T) {
	quoted := strings.ReplaceAll("c,y\nä 🚲,1\n\"two\nlines\",2\nb,3\n", "\n", "\r")
	want := []string{"ä 🚲", "two\nlines", "b"}
	text := strings.ReplaceAll(quoted, "\r", "\n")
	for name, files := range map[string][]string{
		"UTF-16, little endian":   {"a.csv", inUTF16("\uFEFF"+text, binary.LittleEndian)},
		"UTF-16, big endian":      {"a.csv", inUTF16("\uFEFF"+text, binary.BigEndian)},
		"compressed":              {"a.csv.gz", gzipped(inUTF16("\uFEFF"+text, binary.LittleEndian))},
		"old Mac":                 {"a.csv", quoted},
		"old Mac, feeds in cells": {"a.csv", strings.Replace(quoted, "two\rlines", "two\nlines", 1)},
		"UTF-16 of an old Mac":    {"a.csv", inUTF16("\uFEFF"+quoted, binary.LittleEndian)},
		"a conversion too many":   {"a.csv", strings.ReplaceAll(text, "\n", "\r\r\n")},
		"UTF-8":                   {"a.csv", "\uFEFF" + text},
	} {
		if got := cellsOf(t, Source{Path: job.Location(write(t, files...)), Format: "csv"}, rawfile.DefaultLimits); !slices.Equal(want, got) {
			t.Errorf("%s: %q", name, got)
		}
	}
	for format, text := range map[string]string{"jsonl": `{"c":"a"}|{"c":"b"}|`, "tsv": "c\ty|a\t1|b\t2", "text": "a|b"} {
		if got := cellsOf(t, Source{Path: job.Location(write(t, "a", strings.ReplaceAll(text, "|", "\r"))), Format: format}, rawfile.DefaultLimits); !slices.Equal([]string{"a", "b"}, got) {
			t.Errorf("%s with \\r: %q", format, got)
		}
	}
	if got := cellsOf(t, Source{Path: job.Location(write(t, "a", "c,y\na\rb,1\n")), Format: "csv"}, rawfile.DefaultLimits); !slices.Equal([]string{"a\rb"}, got) {
		t.Errorf("a \\r within a line: %q", got)
	}
}
