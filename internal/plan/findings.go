package plan

import "parley/internal/job"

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
