package datashard

import (
	"encoding/json"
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

// DecodeTransform decodes the Transform of a manifest, which may have none.
func DecodeTransform(m *plan.Manifest) (*DecodedTransform, error) {
	if m.Transform == nil {
		return &DecodedTransform{}, nil
	}
	t, err := feature.DecodeParts(m.Transform, m.Lists)
	if err != nil {
		return nil, fmt.Errorf("features: %w", err)
	}
	t.BuildIndexes()
	digest := xxh3.New()
	_, _ = digest.Write(m.Transform) // a hash takes all bytes
	if m.Lists != nil {
		err = json.NewEncoder(digest).Encode(m.Lists) // which has the hashes of the parts
	}
	return &DecodedTransform{t, digest.Sum128(), m.HasLargeTransform()}, err
}
