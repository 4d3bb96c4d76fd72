package datafile

import "testing"

// TestGuess tells formats by first bytes.
func TestGuess(t *testing.T) {
	for head, want := range map[string]string{
		"PAR1\x15\x04": "parquet", "ARROW1\x00\x00": "arrow", "\xFF\xFF\xFF\xFF\x78\x00\x00\x00": "arrow", "\x74\x00\x00\x00\x10\x00\x00\x00": "arrow",
		`{"a": 1}`: "jsonl", "\xEF\xBB\xBF { \"a\"": "jsonl", "{}": "jsonl",
		"y,x\n1,2\n0,3\n": "csv", "y\tx\n1\t2\n0\t3\n": "csv", "2001-01-31 07:05,20,MIA\n2001-02-01 07:05,3,STL\n2001-02-01 17:05,3,STL\n": "csv",
		"t,y\n\"A, The\",1\nB,2\n\"two\nlines \"\"a,b\"\"\",3\n\"cut, off\nhere\n": "csv", "t\ty\n5\" disk\t1\n\"B\t2\n": "csv",
		"1\t3:0.5\n0\t3:1\n1\t7:1\n": "", "1 | a:2\n0 | b:3\n1 | c\n": "", "Well, well\nthen, if so, go\nnow, go\n": "", "1\n0\n1\n": "",
		"": "", "{a}": "", "PAR1,PAR2\n": "", "1 1:2\n": "", "y,x\n": "", "[1]": "", "\x00\x00\x08\x03\x00\x00\xea\x60": "", "\xFF\xFEa\x00": "", "a\x00,\x00b\x00\n\x00": "",
	} {
		if got := Guess([]byte(head)); got != want {
			t.Errorf("%q: %q, not %q", head, got, want)
		}
	}
}

// TestCheck lets a format that was asked for stand, unless the file cannot be of it.
func TestCheck(t *testing.T) {
	for _, c := range []struct{ head, format, want string }{
		{"PAR1\x15", "parquet", ""},
		{"y,x\n", "csv", ""},
		{"<html>", "text", ""},
		{"<HTML>", "csv", "x: is a web page, which cannot be read: open it in a browser: it may be a login page, or link to the data"},
		{"PAR1\x15", "csv", "x: is a Parquet file, not csv: use the format parquet"},
		{"\x1F\x8B\x08", "csv", "x: is a gzip file inside a compressed file: decompress it"},
		{"ORC\x03", "parquet", "x: is an ORC file, which cannot be read: convert it to Parquet, for example with Spark or pyarrow"},
	} {
		got := ""
		if err := TypeOf([]byte(c.head)).Check("x", c.format); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q as %s:\n got %s\nwant %s", c.head, c.format, got, c.want)
		}
	}
}
