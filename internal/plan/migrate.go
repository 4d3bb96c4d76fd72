package plan

import (
	"parley/internal/param"
	"parley/internal/plan/scaling"
)

// Seed has the weights that new ranges start from. It lists them, or refers to the model at model.start_from, or names
// a checkpoint that was written by a solver that this release no longer has.
type Seed struct {
	Weights SparseWeights `json:",omitempty"` // without a Dir; beside Earlier only for a user's model
	Earlier *EarlierSeed  `json:",omitempty"`

	Dir      string           // within the checkpoint location
	Leaf     uint64           // the checkpoint's ranges begin at multiples of this number of keys
	From, To *scaling.Scaling // the units of its weights and of the job's; nil for raw units
	Outputs  int              `json:",omitempty"` // of an additive model; 0 for a linear one
}

// EarlierSeed has the servers read the model at model.start_from, or a user's model at model.init.
type EarlierSeed struct {
	// Manifest is the packed manifest of the training data, whose transform names the columns. Large dictionaries are
	// not in it: a server fetches their parts as trainers do.
	Manifest []byte
	// AlignOnly says that the ranges of als start as usual, and use the earlier vectors only for their final basis.
	AlignOnly bool `json:",omitempty"`
}

// Ranges returns the keys of the checkpoint's parts, which do not store them.
func (s *Seed) Ranges(keys param.Key, parts int) []Range { return cut(keys, parts, s.Leaf, Range{}) }

// Convert changes all weights of a linear model to the job's units, in place.
func (s *Seed) Convert(weights []float32) {
	var centers []scaling.Center
	if s.From != nil {
		s.From.ToRaw().All(weights)
		centers = s.From.Kept
	}
	if s.To != nil {
		s.To.FromRaw(centers).All(weights)
		for k, offset := range s.To.Offsets { // trainers add these to the biases
			weights[len(weights)-s.To.Shape.Tail+k] -= float32(offset)
		}
	}
}

// ReordersRows reports whether releases up to 0.2.0 may have read the rows of an epoch in another order. They agree
// with today's on data that fits into one shuffle window, and full-batch methods have no order.
func (p *Plan) ReordersRows() bool { return !p.Job.Method().FullBatch() && p.Train.Rows > windowRows }
