package plan

import "parley/internal/basis"

// AdditiveSearch is what the search of an additive model has found in the sample.
type AdditiveSearch struct {
	Basis *basis.Basis
	// Start has the parameters that fit the sample, as package method/gam encodes them.
	Start []byte `json:",omitempty"`
	// Summary says what was chosen, and why.
	Summary string
}
