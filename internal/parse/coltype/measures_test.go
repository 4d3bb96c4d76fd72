package coltype

import (
	"bytes"
	"fmt"
	"testing"

	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

func TestUnitsAreCountedInAnyOrder(t *testing.T) {
	var texts []string
	for i := range 2 * mostUnits {
		texts = append(texts, fmt.Sprintf("5 z%c%c", 'a'+i/8, 'a'+i%8))
	}
	for i := range 1000 {
		texts = append(texts, fmt.Sprintf("%d kg", i))
	}
	encoded := func(p *Profile) []byte {
		c := stats.NewEncoder(nil)
		p.Code(c)
		return c.Encoded()
	}
	var whole, merged Profile
	for i, text := range texts {
		whole.Add([]byte(text), 1)
		var part, decoded Profile
		part.Add([]byte(texts[len(texts)-1-i]), 1)
		decoded.Code(stats.NewDecoder(encoded(&part)))
		merged.Merge(&decoded)
	}
	if got := merged.Measure(cell.AsNumber); got != "point kg" || !bytes.Equal(encoded(&whole), encoded(&merged)) {
		t.Errorf("the reading is %q, and the units are %v and %v", got, whole.measures, merged.measures)
	}
}
