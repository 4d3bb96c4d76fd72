package plan

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
)

// LargeTransform is the size in bytes from which the JSON of a transform is slow to decode and to apply. It then travels in
// parts. Idle trainers get an empty order during sampling, so that they fetch and decode it in the meantime, and can parse
// their share of the sample.
const LargeTransform = 1 << 20

// HasLargeTransform reports whether WholeTransform has at least LargeTransform bytes.
func (m *Manifest) HasLargeTransform() bool {
	return len(m.Transform) >= LargeTransform || m.Lists != nil
}

// WholeTransform returns Transform with its Lists written out, as a model stores it. It is valid while m is reachable.
func (m *Manifest) WholeTransform() []byte { return m.Lists.Whole(m.Transform) }

// Parts returns TransformParts, followed by the parts of Lists.
func (m *Manifest) Parts() []*dictionary.Part {
	if m.Lists == nil {
		return m.TransformParts
	}
	return slices.Concat(m.TransformParts, m.Lists.Parts)
}

// PartNames returns the names of Parts.
func (m *Manifest) PartNames() []dictionary.PartName {
	return buffer.Map(m.Parts(), func(p *dictionary.Part) dictionary.PartName { return p.PartName })
}
