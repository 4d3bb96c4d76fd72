package wire

import "parley/internal/param"

// A trainer may send the beginning of a push while it computes the rest. The receiver keeps these pieces and joins them
// with the push, so a range never sees part of a contribution.

// pieceTarget names the range for which a stream has sent pieces.
type pieceTarget struct {
	job param.JobID
	id  param.RangeID
}

// Join adds the values of a piece to the earlier ones, or gives a push all its values. It does nothing for other
// requests. It returns false if the values that the request has skipped are missing, or too many for one push.
func (v *Receiver) Join(r *Request) bool {
	if !r.Ahead && r.Skipped == 0 {
		return true
	}
	target := pieceTarget{r.Job, r.Range}
	joined, total := v.pieces[target], r.Skipped+len(r.Values)
	if r.Skipped != 0 && r.Skipped != len(joined) || total > MaxMessage/4 {
		v.Forget(r)
		return false
	}
	if joined = joined[:r.Skipped]; total > cap(joined) {
		old := joined
		joined = append(Floats(min(4*total, MaxMessage/4))[:0], old...)
		FreeFloats(old)
	}
	v.pieces[target] = append(joined, r.Values...)
	if !r.Ahead {
		FreeFloats(r.hold.values)
		r.Values, r.hold.values = v.pieces[target], v.pieces[target]
		delete(v.pieces, target)
	}
	return true
}

// Forget drops the pieces for the range of a request. It must be called for a rejected request that Join has not seen,
// since later pieces would otherwise continue the wrong values.
func (v *Receiver) Forget(r *Request) {
	target := pieceTarget{r.Job, r.Range}
	FreeFloats(v.pieces[target])
	delete(v.pieces, target)
}
