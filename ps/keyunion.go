package ps

import (
	"slices"

	"parley/internal/linalg"
)

// UnionKeys merges two ascending lists, and returns the position of each one's elements in the result.
func UnionKeys(a, b []uint32) (both []uint32, places [2][]uint32) {
	both = make([]uint32, len(a)+len(b))
	left, right := make([]uint32, len(a)), make([]uint32, len(b))
	i, j, n := 0, 0, 0
	for ; i < len(a) && j < len(b); n++ { // without branches on the keys, which the processor could not predict
		x, y := int64(a[i]), int64(b[j])
		both[n], left[i], right[j] = uint32(min(x, y)), uint32(n), uint32(n)
		i, j = i+1+int((y-x)>>63), j+1+int((x-y)>>63)
	}
	for ; i < len(a); i, n = i+1, n+1 {
		both[n], left[i] = a[i], uint32(n)
	}
	for ; j < len(b); j, n = j+1, n+1 {
		both[n], right[j] = b[j], uint32(n)
	}
	return both[:n], [2][]uint32{left, right}
}

// keyUnion caches the union of the key lists of two teams (param.WorkerTeam) whose contributions are added. The lists
// are usually the same in every pass, so the union is computed only when they change.
type keyUnion struct {
	terms  [2][]uint32 // the keys of the left and of the right team
	both   []uint32
	places [2][]uint32 // as UnionKeys returns them
	spare  []float32   // memory for the sum, or nil while that is in use
	used   bool        // the current round has needed this union
}

// add returns the sum of two contributions. Each has slots float32s for each of its keys, followed by equally many
// scalars. The caller calls done when it no longer needs the sum, whose memory is then reused.
func (u *keyUnion) add(left, right *Push, slots int) (change []float32, done func()) {
	if !slices.Equal(u.terms[0], left.Offsets) || !slices.Equal(u.terms[1], right.Offsets) {
		u.terms = [2][]uint32{slices.Clone(left.Offsets), slices.Clone(right.Offsets)}
		u.both, u.places = UnionKeys(left.Offsets, right.Offsets)
	}
	n := len(u.both)
	change = append(append(u.spare[:0], make([]float32, n*slots)...), left.Change[len(left.Offsets)*slots:]...)
	u.spare = nil
	for side, p := range [2]*Push{left, right} {
		for s, m := 0, len(p.Offsets); s < slots; s++ {
			linalg.ScatterAdd(change[s*n:(s+1)*n], u.places[side], p.Change[s*m:(s+1)*m])
		}
	}
	linalg.AddMixed(change[n*slots:], right.Change[len(right.Offsets)*slots:], 0)
	return change, func() { u.spare = change }
}
