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
	transform *feature.Transform // nil where rows are taken as they are
	digest    xxh3.Uint128       // of its JSON
}

// DecodeTransform decodes the Transform of one of the dataset's manifests, which may be nil.
func (d *Dataset) DecodeTransform(text []byte) (*DecodedTransform, error) {
	t, err := DecodeTransform(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.source.Path, err)
	}
	return t, nil
}

// Transform returns the transform, or nil.
func (t *DecodedTransform) Transform() *feature.Transform { return t.transform }

// DecodeTransform decodes the Transform of a manifest, which may be nil.
func DecodeTransform(text []byte) (*DecodedTransform, error) {
	if text == nil {
		return &DecodedTransform{}, nil
	}
	t := new(feature.Transform)
	if err := t.UnmarshalJSON(text); err != nil { // json.Unmarshal would scan it twice before
		return nil, fmt.Errorf("features: %w", err)
	}
	return &DecodedTransform{t, xxh3.Hash128(text)}, nil
}

// Use makes the dataset load by a manifest that another process made of the same
// data. It must not be changed afterwards. It checks that the files are as many
// and as long as there, with the same columns; Load checks their bytes. The errors are Corrupt, naming
// the file, or Invalid for a manifest that does not fit.
func (d *Dataset) Use(m *plan.Manifest) error {
	t, err := d.DecodeTransform(m.Transform)
	if err != nil {
		return err
	}
	return d.UseDecoded(m, t)
}
