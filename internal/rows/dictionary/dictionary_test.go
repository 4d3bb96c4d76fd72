package dictionary

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestEqualKeys has long terms whose hashes are equal by construction.
func TestEqualKeys(t *testing.T) {
	term := func(first uint64) []byte {
		last := mix(first, 0xD6E8FEB86659FD93) // what the hash is after the first word
		return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, first), last)
	}
	d := new(Dictionary)
	for i := range 100 {
		if wordOf(term(uint64(i))) != wordOf(term(0)) {
			t.Fatal("the keys are not equal: the hash has changed, and this test must")
		}
		if id := d.Add(term(uint64(i))); id != i {
			t.Fatalf("term %d is term %d", i, id)
		}
	}
	for i := range 100 {
		if id := d.Find(term(uint64(i))); id != i {
			t.Errorf("term %d is found as %d", i, id)
		}
	}
	if id := d.Find(term(100)); id != -1 {
		t.Errorf("a term that was never added is found as %d", id)
	}
}

// TestShortKeys has all terms of few letters and up to 9 bytes, which differ in
// one place or in length alone.
func TestShortKeys(t *testing.T) {
	d, known := new(Dictionary), map[string]int{}
	for n := 1; n <= 9; n++ {
		for i := range 1 << n {
			term := []byte(fmt.Sprintf("%0*b", n, i))
			known[string(term)] = len(known)
			if id := d.Add(term); id != known[string(term)] {
				t.Fatalf("%s: number %d, want %d", term, id, known[string(term)])
			}
		}
	}
	for term, want := range known {
		if id := d.Find([]byte(term)); id != want || string(d.Key(id)) != term {
			t.Errorf("%s: found as %d, want %d", term, id, want)
		}
	}
}

// TestMergeAndSort compares with a map, on keys with long common prefixes and zero bytes.
func TestMergeAndSort(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var all Dictionary
	known := map[string]bool{}
	for part := range 6 {
		var d Dictionary
		own := map[string]bool{}
		for range 1 + 600*part {
			key := []byte(strings.Repeat("x", []int{0, 0, 3, deepest + 1}[r.IntN(4)]))
			for range r.IntN(12) {
				key = append(key, "\x00a\xFF"[r.IntN(3)])
			}
			if own[string(key)] || r.IntN(100) == 0 {
				d.Add(key)
			} else {
				d.Append(key)
			}
			own[string(key)], known[string(key)] = true, true
		}
		for i, id := range all.Merge(&d) {
			if key := d.Key(i); string(all.Key(int(id))) != string(key) || d.Find(key) != i {
				t.Fatalf("%q was merged as %q, and is found as %d, not %d", key, all.Key(int(id)), d.Find(key), i)
			}
		}
	}
	var got []string
	for _, id := range all.Sorted() {
		got = append(got, string(all.Key(int(id))))
	}
	if !slices.Equal(got, slices.Sorted(maps.Keys(known))) {
		t.Errorf("%d keys are not the %d of the map in their order", len(got), len(known))
	}
	if all.Reset(); all.Add([]byte("new")) != 0 || all.Find([]byte(got[0])) >= 0 {
		t.Error("a key outlasts Reset")
	}
}

// TestRunIsSorted compares with a comparison sort, for alphabets of every size.
func TestRunIsSorted(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for letters := 1; letters <= 256; letters++ {
		alphabet := r.Perm(256)[:letters]
		var l List
		var ids []uint64
		var want []string
		for id := range 400 {
			var key []byte
			if id > 0 && r.IntN(2) == 0 {
				key = l.Key(r.IntN(id))
			}
			for range r.IntN(14) {
				key = append(key, byte(alphabet[r.IntN(letters)]))
			}
			if l.Append(key); id%5 > 0 && !slices.Contains(want, string(key)) {
				ids, want = append(ids, uint64(id)), append(want, string(key))
			}
		}
		var got []string
		for key := range l.Run(ids, make([]int64, l.Len())).All {
			got = append(got, string(key))
		}
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("keys of %d distinct bytes are out of order", letters)
		}
	}
}
