package plan

import (
	"bytes"
	"runtime"
	"testing"
)

// TestHashFor: a plan that For has made has the hash of a new one, and does not read the dictionaries again.
func TestHashFor(t *testing.T) {
	m := manifest(100)
	m.Transform = bytes.Repeat([]byte(`"a<b",`), 1<<18)
	first, j := New(newJob(2, 10, 0.1), m), newJob(3, 10, 0)
	other, want := first.Hash(), New(j, m).Hash()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got := first.For(j).Hash()
	runtime.ReadMemStats(&after)
	if got != want || got == other || first.Hash() != other {
		t.Errorf("hash %s, want %s; the first plan's is %s", got, want, other)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 1<<20 {
		t.Errorf("it allocates %d bytes", n)
	}
}
