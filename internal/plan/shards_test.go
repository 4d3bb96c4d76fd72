package plan

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// TestShardsJSON: any shards come back, also those that fit no dataset, and no damaged text
// is taken for others or takes memory.
func TestShardsJSON(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	some := func() int64 {
		return []int64{0, 1, 512, rng.Int64(), -rng.Int64(), math.MaxInt64, math.MinInt64}[rng.IntN(7)]
	}
	cases := 200
	if testing.Short() {
		cases = 20
	}
	for n := range cases {
		want := Manifest{Shards: make(Shards, n%20)}
		for i := range want.Shards {
			want.Shards[i] = Shard{ID: param.ShardID(some()), FirstRow: some(), Rows: some()}
		}
		text, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var got Manifest
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(got, want); diff != "" {
			t.Fatal(diff)
		}
		packed, err := json.Marshal(want.Shards)
		if err != nil {
			t.Fatal(err)
		}
		var bytes []byte
		if err := json.Unmarshal(packed, &bytes); err != nil {
			t.Fatal(err)
		}
		for cut := range bytes {
			short, _ := json.Marshal(bytes[:cut])
			if err := new(Shards).UnmarshalJSON(short); err == nil {
				t.Fatalf("%d of %d bytes are taken", cut, len(bytes))
			}
		}
	}
}
