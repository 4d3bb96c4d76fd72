package batch

// Contribution is the part that one column has in the prediction for a row.
type Contribution struct {
	Column uint32
	Value  float32
}
