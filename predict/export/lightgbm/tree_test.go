package lightgbm

import (
	"math"
	"strings"
	"testing"

	"parley/method/gbdt"
)

func TestCountsFitLightGBM(t *testing.T) {
	for rows, want := range map[uint32]string{math.MaxInt32: "leaf_count=1 2147483646\n", math.MaxUint32: "leaf_count=1 2147483647\n"} {
		x := &tree{source: gbdt.Tree{{Rows: rows}}, splitRows: []uint32{rows}, leafRows: []uint32{1, rows - 1}}
		if text := x.text(0); !strings.Contains(text, want) || !strings.Contains(text, "internal_count=2147483647\n") {
			t.Errorf("%d rows give\n%s", rows, text)
		}
	}
}
