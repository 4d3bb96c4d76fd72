package dictionary

import (
	"bytes"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The collector does not scan frozen strings, so they must stay whole while only the slice, or only one of them, is
// referenced and other allocations reuse what was freed.
func TestFrozenStringsSurviveCollections(t *testing.T) {
	var want []string
	for i := range 5000 {
		want = append(want, strings.Repeat(strconv.Itoa(i), i%5))
	}
	list := ListOf(want)
	all, one := list.FrozenStrings(), list.FrozenStrings()[4999]
	for range 4 {
		runtime.GC()
		for _, size := range []int{1, 5, 8, 16, 38000, 40000, 118000, 120000} {
			litter = append(litter[:0], bytes.Repeat([]byte("x"), size), bytes.Repeat([]byte("y"), size))
		}
	}
	if !slices.Equal(all, want) || one != want[4999] {
		t.Error("the strings have changed")
	}
	if got := new(List).FrozenStrings(); got != nil {
		t.Errorf("an empty list gives %q", got)
	}
}

var litter [][]byte
