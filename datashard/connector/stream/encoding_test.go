package stream

import (
	"slices"
	"testing"
	"time"
)

func TestFilesInOtherEncodings(t *testing.T) {
	want := []string{"Zürich", "Köln"}
	for name, c := range map[string]struct {
		config        Config
		first, second string
	}{
		"a.csv":    {Config{Encoding: "windows-1252"}, "Stra\xDFe\nZ\xFCrich\n", "K\xF6ln\n"},
		"b.csv":    {Config{Encoding: "latin1", Columns: []string{"Straße"}}, "Stra\xDFe\nZ\xFCrich\n", "K\xF6ln\n"},
		"a.jsonl":  {Config{Encoding: "latin1"}, "{\"Stra\xDFe\":\"Z\xFCrich\"}\n", "{\"Stra\xDFe\":\"K\xF6ln\"}\n"},
		"bom.json": {Config{Encoding: "latin1"}, "\uFEFF{\"Straße\":\"Zürich\"}\n", "{\"Straße\":\"Köln\"}\n"},
	} {
		d := newTestDir(t)
		r := d.reader(c.config)
		r.column = "Straße"
		d.append(name, c.first)
		rows := r.drain(nil)
		d.append(name, c.second)
		if got := cells(append(rows, r.drain(nil)...)); !slices.Equal(got, want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// TestFileWithoutASCIILineEnds reads EBCDIC, whose lines cannot be found before it is decoded.
func TestFileWithoutASCIILineEnds(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{Encoding: "ibm037"})
	d.append("a.csv", "\x89\x84\x25\x81\x25\x82\x25")
	d.now = d.now.Add(time.Hour)
	if got := cells(r.drain(nil)); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("%q", got)
	}
}
