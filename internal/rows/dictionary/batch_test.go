package dictionary

import (
	"math/rand/v2"
	"testing"
)

// AddAll and FindAll agree with a map, for keys of all lengths that differ in few bits.
func TestAllAgreeWithMap(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 1))
	var d Dictionary
	want := map[string]int32{}
	for round := range 200 {
		var keys Keys
		for range g.IntN(300) {
			keys.Start = append(keys.Start, uint32(len(keys.Text)))
			for range g.IntN(19) {
				keys.Text = append(keys.Text, byte(g.IntN(2)))
			}
			keys.End = append(keys.End, uint32(len(keys.Text)))
		}
		adds, lookUp := round%2 == 1, d.FindAll
		if adds {
			lookUp = d.AddAll
		}
		for i, got := range lookUp(nil, &keys) {
			key := string(keys.Key(i))
			if want[key] == 0 && adds {
				want[key] = int32(len(want)) + 1
			}
			if got != want[key]-1 || int(got) != d.Find(keys.Key(i)) {
				t.Fatalf("%q has the id %d, want %d", key, got, want[key]-1)
			}
		}
	}
}
