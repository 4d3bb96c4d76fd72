package boost

import (
	"reflect"
	"testing"
)

func TestRangeColumnsAreDecodedOnlyIfTheyChange(t *testing.T) {
	a, b := column{[]digit{{feature: 0, bins: 5, stride: 1}}}, column{[]digit{{feature: 1, bins: 9, stride: 1}}}
	var known rangeColumns
	for _, list := range [][]column{{a}, {a, b}, {a}, {b}} {
		sent := newRangeColumns(list)
		if err := decode(encode(sent.code), known.code); err != nil || !reflect.DeepEqual(known, sent) {
			t.Fatalf("sent %v, and decoded %v, %v", sent, known, err)
		}
		first := &known.list[0]
		if err := decode(sent.encoded, known.code); err != nil || first != &known.list[0] {
			t.Errorf("the same columns were decoded again: %v", err)
		}
	}
}
