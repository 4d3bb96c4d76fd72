package buffer

import (
	"slices"
	"strings"
	"testing"
)

func TestGatherFillAndAscending(t *testing.T) {
	memory := make([]string, 4)
	Fill(memory, "x")
	got := Gather(memory, []string{"a", "b", "c"}, []int{2, 0, 2})
	if len(got) != 3 || !slices.Equal(memory, []string{"c", "a", "c", "x"}) {
		t.Errorf("got %q in the memory %q", got, memory)
	}
	for text, want := range map[string]bool{"": true, "a b c": true, "a b b": false, "b a c": false} {
		if Ascending(strings.Fields(text)) != want {
			t.Errorf("Ascending(%q) is not %v", text, want)
		}
	}
}
