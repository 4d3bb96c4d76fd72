package plan

import (
	"slices"

	"parley/internal/job"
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

// Findings are what the first pass of a fit has found beside the types of the columns. A later pass reads the columns
// by those types, and so cannot find the same again.
type Findings struct {
	// MissingCodes has the numbers that mark a missing value in single columns, such as -999.
	MissingCodes map[string][]float64 `json:",omitempty"`
	// Texts are the columns of documents, whose words become features although the job has no data.text.
	Texts []string `json:",omitempty"`
	// Reasons says why some columns are no features, or have another type than they seem to have.
	Reasons map[string]string `json:",omitempty"`
	// Doubts are warnings that the label contradicts what a column looks like.
	Doubts []string `json:",omitempty"`
}

// ChangeFeatures reports whether the features must be fitted again for f.
func (f *Findings) ChangeFeatures() bool { return f.MissingCodes != nil || f.Texts != nil }

// Text returns data.text of the job that trains on m, or what stands for it if the fit has found documents. It is nil
// without text.
func (m *Manifest) Text(j *job.Job) *job.Text {
	if f := m.Findings; j.Data.Text == nil && f != nil && f.Texts != nil {
		return job.InferredText(f.Texts, m.Rows)
	}
	return j.Data.Text
}
