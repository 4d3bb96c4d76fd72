package scoring

import (
	"io"
	"strings"
	"testing"
)

func TestWrote(t *testing.T) {
	const rows = "id,size,city\na,50,Oslo\nb,60,Rome\n"
	path := file(t, "homes.csv", rows)
	_, m := open(t, "homes", path)
	wrote := func(text string) bool {
		return Wrote(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), m, Options{})
	}
	all := []Options{{Format: Lines}, {Format: Lines, JSON: true}, {Format: Lines, Compression: ".gz"}, {Format: "csv", Compression: ".zst"}}
	for _, format := range TableFormats {
		all = append(all, Options{Format: format})
	}
	for _, o := range all {
		var keep []string
		if o.IsTable() {
			keep = []string{"id"}
		}
		if !wrote(mustWrite(t, "homes", path, o, keep...)) {
			t.Errorf("%+v is not recognized", o)
		}
	}
	for _, text := range []string{rows, "my notes\n", "1,2\n3,4\n", "year\n2026\n", "1 1:2\n", `{"id":1}`, "PAR1", "\x1f\x8b\x08", "\x00\x01"} {
		if wrote(text) {
			t.Errorf("%q is taken for predictions", text)
		}
	}
	m.Classes = []string{"cheap", "dear"}
	if !wrote("cheap\n\nformer\ndear\n") || wrote("cheap\nmilk\nbread\n") {
		t.Error("lines of classes are misjudged")
	}
}
