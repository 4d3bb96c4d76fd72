package agent

import (
	"fmt"
	"testing"

	"parley/datashard"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
)

// TestDecodeOnce: a transform that is in use is not decoded again, and another one is not taken for it.
func TestDecodeOnce(t *testing.T) {
	cache := NewDatasetCache()
	decode := func(columns int) *datashard.DecodedTransform {
		text := fmt.Appendf(nil, `{"version":1,"sparse":true,"recipe":{},"columns":%d}`, columns)
		parts := []*dictionary.Part{dictionary.NewPart(rpc.Compress(text))}
		m := &plan.Manifest{TransformParts: parts}
		before := cache.decoded(m)
		decoded, err := cache.decode(m, parts)
		if err != nil {
			t.Fatal(err)
		}
		if before != nil && before != decoded || cache.decoded(m) != decoded {
			t.Errorf("without the parts, the cache has another transform of %d columns, or none", columns)
		}
		return decoded
	}
	if first, again, other := decode(1), decode(1), decode(2); again != first || other == first {
		t.Errorf("got %p, then %p for the same transform and %p for another", first, again, other)
	}
}
