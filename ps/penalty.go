package ps

import (
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/ps/optim"
)

// factorLookup finds the penalty factors of a range's keys. Its zero value is that of a range without any.
type factorLookup struct {
	penalty *scaling.Penalty
	span    param.Span
	width   int
	found   []float32
}

func (s Spec) factors() factorLookup {
	return factorLookup{penalty: s.Penalty, span: s.Span, width: s.Width}
}

// all returns the factors of all keys.
func (l factorLookup) all() optim.PenaltyFactors {
	return l.penalty.AppendFactors(nil, l.span.Lo, l.span.Len())
}

// of returns the factors of the keys of some columns. They are valid until the next call.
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
