package alstrain

import (
	"sync"

	"parley/internal/linalg"
	"parley/ps"
)

// state is an itemSolver as a range. It implements ps.PackedState and ps.ResultState. The offsets of its pulls and
// pushes count items, not parameters. A push has the layout of itemSolver.Sums, but only for the items that it lists.
type state struct {
	ps.DenseState
	items *itemSolver
	first int // the index of the first item
	// share is the gramShare and the crossShare of the vectors with which the current epoch begins. It is nil until a
	// pull needs it.
	share []float32
}

// Bytes implements ps.PackedState. The state never grows.
func (s *state) Bytes() int64 { return 0 }

// Result implements ps.ResultState, and returns the epochStart.
func (s *state) Result() []float32 { return s.items.start.fields().Append(nil) }

// Pack implements ps.PackedState. A pull of items gets their rows of the attachment. A pull without any gets the
// progress, which the gramShare follows in the first round of an epoch.
func (s *state) Pack(offsets []uint32, previous bool, allocate func(n int) []float32) []float32 {
	pieces, size, step := s.Attachment(0, previous), len(s.items.vectors), s.items.step
	if previous {
		pieces, step = [][]float32{pieces[0][:size], pieces[0][size:]}, step-1
	}
	if !s.holds(offsets) {
		return nil // the trainer reports the wrong length
	}
	if len(offsets) > 0 {
		rows := allocate(len(offsets) * s.items.width())
		linalg.Table{Data: pieces[0], Width: s.items.width()}.Gather(rows, offsets)
		return rows
	}
	var share []float32
	if step == 0 && !s.items.done {
		if s.share == nil {
			s.share = append(s.items.gramShare(s.first, pieces[0]), s.items.crossShare(s.first, pieces[0])...)
		}
		share = s.share
	}
	return append(append(allocate(len(pieces[1]) + len(share))[:0], pieces[1]...), share...)
}

// holds reports whether ascending offsets are those of items of the range.
func (s *state) holds(offsets []uint32) bool {
	return len(offsets) == 0 || int(offsets[len(offsets)-1]) < len(s.items.start.popularity)
}

// layout returns the number of floats that a push has for each item, and the number of words of its scalars.
func (s *state) layout(p *ps.Push) (perItem, words int) {
	floats, scalars := s.items.Sums(p.Round)
	return floats / len(s.items.start.popularity), 2 * scalars.Len()
}

// Accepts implements ps.State.
func (s *state) Accepts(p *ps.Push) bool {
	perItem, words := s.layout(p)
	return s.holds(p.Offsets) && len(p.Change) == len(p.Offsets)*perItem+words
}

// Floats implements ps.State.
func (s *state) Floats(p *ps.Push) []float32 {
	perItem, _ := s.layout(p)
	return p.Change[:len(p.Offsets)*perItem]
}

var sumPool = sync.Pool{New: func() any { return new([]float32) }}

// add returns the sum of some pushes as the values of a push of n items. rows has the positions of each one's items
// among these. An item that a push lacks counts as +0, which changes no bit of a sum.
func (s *state) add(n int, pushes []*ps.Push, rows ...[]uint32) (sum []float32, done func()) {
	perItem, words := s.layout(pushes[0])
	memory, width := sumPool.Get().(*[]float32), s.items.width()
	*memory = append((*memory)[:0], make([]float32, n*perItem+words)...)
	sum = *memory
	for i, p := range pushes {
		m := len(p.Offsets)
		linalg.Table{Data: sum[:n*width], Width: width}.Add(rows[i], p.Change[:m*width])
		if perItem > width {
			linalg.ScatterAdd(sum[n*width:n*perItem], rows[i], p.Change[m*width:m*perItem])
		}
		linalg.AddMixed(sum[n*perItem:], p.Change[m*perItem:], 0)
	}
	return sum, func() { sumPool.Put(memory) }
}

// Join implements ps.PackedState.
func (s *state) Join(left, right *ps.Push) (offsets []uint32, change []float32, done func()) {
	offsets, rows := ps.UnionKeys(left.Offsets, right.Offsets)
	change, done = s.add(len(offsets), []*ps.Push{left, right}, rows[:]...)
	return offsets, change, done
}

// Apply implements ps.State.
func (s *state) Apply(sum *ps.Push) {
	defer sum.Release()
	all := &ps.Push{Round: sum.Round, Change: sum.Change}
	if n := len(s.items.start.popularity); len(sum.Offsets) < n {
		all.Change, all.Done = s.add(n, []*ps.Push{sum}, sum.Offsets)
	}
	s.DenseState.Apply(all)
	s.share = nil
}
