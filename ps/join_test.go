package ps

import (
	"slices"
	"testing"

	"parley/internal/param"
)

// A replica fences workers by the terms of a joined push, so each must keep its own.
func TestJoinKeepsTerms(t *testing.T) {
	for _, change := range [][]float32{nil, {1}} {
		left := &Push{Worker: 0, Term: 7, Others: []param.Term{5}, Change: change}
		right := &Push{Worker: 2, Term: 2, Others: []param.Term{3}}
		sum := new(roundCollector).join(left, right)
		if sum.Worker != 0 || sum.Term != 7 || !slices.Equal(sum.Others, []param.Term{5, 2, 3}) {
			t.Errorf("the joined push is %+v", sum)
		}
	}
}
