package datashard

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"parley/internal/feature"
	"parley/internal/plan"
)

// DecodedTransform is the transform of a manifest. A large vocabulary takes seconds to decode and hundreds of
// megabytes to hold, so datasets may share one. It is immutable.
type DecodedTransform struct {
	transform *feature.Transform // nil if rows are used unchanged
	digest    xxh3.Uint128       // of its JSON
	large     bool               // its JSON has at least plan.LargeTransform bytes
}

// Transform returns the transform, or nil.
func (t *DecodedTransform) Transform() *feature.Transform { return t.transform }

// DecodeTransform decodes the Transform of a manifest, which may be nil.
func DecodeTransform(text []byte) (*DecodedTransform, error) {
	if text == nil {
		return &DecodedTransform{}, nil
	}
	t, err := feature.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("features: %w", err)
	}
	t.BuildIndexes()
	return &DecodedTransform{t, xxh3.Hash128(text), len(text) >= plan.LargeTransform}, nil
}
