package dictionary

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// randomMerged deals random tuples of names to runs. It also returns the names of the frequent ones, from a plain sort.
func randomMerged(g *rand.Rand, width int) (*Merged, []string) {
	l, seen := &Merged{MinCount: 2, Tuples: width > 1}, map[string]bool{}
	keys := make([]List, 1+g.IntN(5))
	counts := make([][]int64, len(keys))
	var kept [][]string
	for range g.IntN(200) {
		tuple, key := make([]string, width), []byte(nil)
		for i := range tuple {
			for range g.IntN(4) {
				tuple[i] += []string{"\x00", "\x01", "\x02", "a", "é", Reference(1)}[g.IntN(6)]
			}
			key = AppendToTuple(key, []byte(tuple[i]))
		}
		if width == 1 {
			key = []byte(tuple[0])
		}
		if seen[string(key)] {
			continue
		}
		seen[string(key)] = true
		run, count := g.IntN(len(keys)), 1+g.Int64N(3)
		keys[run].Append(key)
		counts[run] = append(counts[run], count)
		if count >= l.MinCount {
			kept = append(kept, tuple)
		}
	}
	for i := range keys {
		l.Runs = append(l.Runs, StoredRun{Run: keys[i].Run(buffer.Sequence[uint64](keys[i].Len()), counts[i])})
	}
	slices.SortFunc(kept, slices.Compare)
	names := append([]string{}, slices.Concat(kept...)...)
	for _, name := range names {
		l.Add([]byte(name))
	}
	return l, names
}

func TestListsEqualASort(t *testing.T) {
	for seed := range uint64(100) {
		g := rand.New(rand.NewPCG(seed, 1))
		first, firstNames := randomMerged(g, 1)
		second, secondNames := randomMerged(g, 2+g.IntN(2))
		sent := NewLists([]*Merged{first, second})
		described, _ := json.Marshal(sent)
		slices.Reverse(first.Runs)
		if again, _ := json.Marshal(NewLists([]*Merged{first, second})); !bytes.Equal(again, described) {
			t.Fatalf("seed %d: the order of the runs matters", seed)
		}
		var received Lists
		if err := json.Unmarshal(described, &received); err != nil {
			t.Fatal(err)
		}
		if _, err := received.Open(); len(sent.Parts) > 0 && param.KindOf(err) != param.Corrupt {
			t.Fatalf("seed %d: without the parts the error is %v", seed, err)
		}
		for i, p := range received.Parts {
			received.Parts[i], _ = ReadPart(p.PartName, bytes.NewReader(sent.Parts[i].Bytes()))
		}
		text, _ := json.Marshal([]any{Reference(0), json.RawMessage(Reference(0)), json.RawMessage(Reference(1))})
		want, _ := json.Marshal([]any{Reference(0), firstNames, secondNames})
		if got := received.Whole(text); !bytes.Equal(got, want) {
			t.Fatalf("seed %d:\n%s\nwant\n%s", seed, got, want)
		}
	}
}

func TestDamagedPart(t *testing.T) {
	for _, content := range []string{"", "ab", "abd"} {
		if _, err := ReadPart(NewPart([]byte("abc")).PartName, bytes.NewBufferString(content)); err == nil {
			t.Errorf("%q is taken for abc", content)
		}
	}
}
