package survey

import (
	"fmt"
	"strings"
	"testing"
)

func TestDraftExcludesIDs(t *testing.T) {
	for _, c := range []struct{ units, suffix string }{{"", ".0"}, {",kg,1\n", ""}, {"-,kg,1\n", ""}, {"no.,kg,1\n", ""}} {
		rows := "id,x,y\n" + c.units
		for i := range 200 {
			rows += fmt.Sprintf("%d%s,%d,%d\n", i+1, c.suffix, i%7, i%2)
		}
		text, err := take(t, "csv", rows).Draft()
		if err != nil || !strings.Contains(string(text), "# id is excluded") {
			t.Errorf("%q: %v\n%s", c, err, text)
		}
	}
}
