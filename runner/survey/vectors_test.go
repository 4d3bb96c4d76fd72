package survey

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/linalg/buffer"
)

func TestProfileHasVectorsAndTheirElements(t *testing.T) {
	s := take(t, "csv", rowsOf("e", 50, func(i int) string { return fmt.Sprintf("[%d.5, 0.%d]", i, i%7) }))
	names := buffer.Map(s.WithVectorsAndElements().Columns, func(c Column) string { return c.Name })
	if got := strings.Join(names, " "); got != "e other e.0 e.1" {
		t.Errorf("the columns are %s", got)
	}
	if _, text := jobOf(t, s); !strings.Contains(text, "{numeric: e,") {
		t.Errorf("the draft lacks the vector:\n%s", text)
	}
}

func TestArraysOfStringsInJSONLAreText(t *testing.T) {
	var lines strings.Builder
	for i := range 50 {
		fmt.Fprintf(&lines, `{"y": %d, "tags": ["a%d", "b%d"], "parts": [{"a": "b"}]}`+"\n", i%2, i%5, i%7)
	}
	s := take(t, "jsonl", lines.String())
	if _, text := jobOf(t, s); s.BadRows > 0 || len(s.Columns) != 2 || !strings.Contains(text, "field: tags, analyzer: tags") {
		t.Errorf("%d bad rows, %d columns:\n%s", s.BadRows, len(s.Columns), text)
	}
}
