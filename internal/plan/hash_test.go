package plan

import (
	"bytes"
	"crypto/sha256"
	"runtime"
	"testing"

	"parley/internal/job"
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

// TestHashInPieces: a transform is hashed as its whole JSON string would be, wherever its characters are cut.
func TestHashInPieces(t *testing.T) {
	for _, part := range []string{"é\"<", "\u2028語x", "\x80\x80\xe2"} {
		text, h := bytes.Repeat([]byte(part), 60_000), sha256.New()
		writeString(h, text)
		if want := sha256.Sum256(mustMarshal(string(text))); !bytes.Equal(h.Sum(nil), want[:]) {
			t.Errorf("%q has another hash", part)
		}
	}
}

// TestHashOfPartitions: a checkpoint does not fit rows that have moved to another partition. Those of release 0.7.0, which
// has the rules 17, keep their hash.
func TestHashOfPartitions(t *testing.T) {
	for rules, differs := range map[int]bool{17: false, job.RunRules: true} {
		j, moved := newJob(2, 10, 0.1), manifest(100)
		j.Run.Rules = rules
		moved.PartitionsSHA256 = "abc"
		if got := New(j, moved).Hash() != New(j, manifest(100)).Hash(); got != differs {
			t.Errorf("rules %d: the hashes differ: %v", rules, got)
		}
	}
}
