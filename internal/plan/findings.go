package plan

// Findings are what the first pass of a fit has found beside the types of the columns. A later pass reads the columns
// by those types, and so cannot find the same again.
type Findings struct {
	// MissingCodes has the numbers that mark a missing value in single columns, such as -999.
	MissingCodes map[string][]float64 `json:",omitempty"`
	// Reasons says why some columns are no features, or have another type than they seem to have.
	Reasons map[string]string `json:",omitempty"`
	// Doubts are warnings that the label contradicts what a column looks like.
	Doubts []string `json:",omitempty"`
}
