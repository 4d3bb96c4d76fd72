package manpage

import "testing"

func TestMarkdown(t *testing.T) {
	got := Markdown("Reads *.csv <FILE>:\n  ls *.csv\n    <more>\nand *.tsv.")
	want := "Reads \\*.csv \\<FILE>:\n\n```\nls *.csv\n  <more>\n```\n\nand \\*.tsv."
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
