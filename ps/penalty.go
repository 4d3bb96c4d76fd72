package ps

import (
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/ps/optim"
)

// factorLookup finds the penalty factors of a range's parameters (keys), which the range's store passes to the update
// rule or solver. A key's L1 strength is multiplied by its factor, and its L2 strength by the square. Training uses
// standardized features, and the factors make a penalty that is meant for the weights of the raw features apply to the
// trained ones (scaling.Penalty). So a factor is inversely proportional to the scale by which its feature was divided.
// Precisely, it is k/√U if the saved parameter is k times the trained one, and the raw loss U times the standardized
// one: dividing the raw objective by U turns l2/2·(k·θ)² into l2/2·(factor·θ)², for a trained parameter θ.
//
// The zero value is that of a range whose factors are all 1, and returns none.
type factorLookup struct {
	penalty *scaling.Penalty // the factors of the whole model; nil if all are 1
	span    param.Span       // the keys of the range
	width   int              // the number of keys in a column, which are those of one feature
	found   []float32        // the reused buffer that factorLookup.of returns
}

func (s Spec) factors() factorLookup {
	return factorLookup{penalty: s.Penalty, span: s.Span, width: s.Width}
}

// all returns the factors of all keys.
func (l factorLookup) all() optim.PenaltyFactors {
	// A nil penalty appends nothing.
	return l.penalty.AppendFactors(nil, l.span.Lo, l.span.Len())
}

// of returns the factors of the keys of some columns, given by their offsets, which count columns from the start of the
// range. The result is valid until the next call.
func (l *factorLookup) of(offsets []uint32) optim.PenaltyFactors {
	if l.penalty == nil {
		return nil
	}
	l.found = l.found[:0]
	for _, o := range offsets {
		l.found = l.penalty.AppendFactors(l.found, l.span.Lo+param.Key(o)*param.Key(l.width), l.width)
	}
	return l.found
}
