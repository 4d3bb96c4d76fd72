package alstrain

import (
	"sync"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

// state is an itemSolver as a range. It implements ps.PackedState and ps.ResultState. The offsets of its pulls and
// pushes count items, not parameters. A push has the layout of itemSolver.Sums, but only for the items that it lists,
// and with their rows in the format of the round's task.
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
// sentProgress, which in the first round of an epoch is followed by the gramShare.
func (s *state) Pack(offsets []uint32, previous bool, allocate func(n int) []float32) []float32 {
	pieces, size, step := s.Attachment(0, previous), len(s.items.vectors), s.items.step
	if previous {
		pieces = [][]float32{pieces[0][:size], pieces[0][size:]}
		step = (step + roundsPerEpoch - 1) % roundsPerEpoch
	}
	if !s.holds(offsets) {
		return nil // the trainer reports the wrong length
	}
	if len(offsets) > 0 {
		f := s.pulledAt(step)
		rows := allocate(len(offsets) * f.words())
		for i, item := range offsets {
			f.encode(row(rows, i, f.words()), row(pieces[0], int(item), f.width))
		}
		return rows
	}
	progress := pieces[1][:2*s.items.sent().fieldsAt(step).Len()] // a field's float64 takes two words
	var share []float32
	if step == 0 && !s.items.done {
		if s.share == nil {
			s.share = append(s.items.gramShare(s.first, pieces[0]), s.items.crossShare(s.first, pieces[0])...)
		}
		share = s.share
	}
	return append(append(allocate(len(progress) + len(share))[:0], progress...), share...)
}

// pulledAt returns the format of the pulls after so many rounds of an epoch. It is the same in all epochs.
func (s *state) pulledAt(step int) format { return s.items.task(param.Round(step)).pulled }

// holds reports whether ascending offsets are those of items of the range.
func (s *state) holds(offsets []uint32) bool {
	return len(offsets) == 0 || int(offsets[len(offsets)-1]) < len(s.items.start.popularity)
}

// layout describes the pushes of a round. They have a row for each of their items, then perhaps a count for each, and
// then the scalars.
type layout struct {
	rows    format
	counts  int // the number of counts for each item, which is 0 or 1
	scalars int // the number of words of the scalars
}

func (s *state) layout(round param.Round) layout {
	floats, scalars := s.items.Sums(round)
	counts := (floats - len(s.items.vectors)) / len(s.items.start.popularity)
	return layout{s.items.task(round).pushed, counts, 2 * scalars.Len()}
}

// itemWords returns the number of words before the scalars, in a push of n items.
func (l layout) itemWords(n int) int { return n * (l.rows.words() + l.counts) }

// Accepts implements ps.State.
func (s *state) Accepts(p *ps.Push) bool {
	l := s.layout(p.Round)
	return s.holds(p.Offsets) && len(p.Change) == l.itemWords(len(p.Offsets))+l.scalars
}

// Floats implements ps.State. A word of a narrow row is finite if its second value is. To check these is enough, since a
// score that is not finite spoils its whole row.
func (s *state) Floats(p *ps.Push) []float32 {
	return p.Change[:s.layout(p.Round).itemWords(len(p.Offsets))]
}

var sumPool = sync.Pool{New: func() any { return new([]float32) }}

// add returns the sum of some pushes as the values of a push of n items, with its rows in the given format. positions has
// those of each push's items among the n. An item that a push lacks counts as +0, which changes no bit of a sum.
func (s *state) add(n int, to format, pushes []*ps.Push, positions ...[]uint32) (sum []float32, done func()) {
	from := s.layout(pushes[0].Round)
	floats := layout{rows: to, counts: from.counts}.itemWords(n)
	memory := sumPool.Get().(*[]float32)
	*memory = append((*memory)[:0], make([]float32, floats+from.scalars)...)
	sum = *memory
	total, added := make([]float32, to.width), make([]float32, to.width)
	for i, p := range pushes {
		for j, at := range positions[i] {
			own := row(sum, int(at), to.words())
			to.decode(total, own)
			from.rows.decode(added, row(p.Change, j, from.rows.words()))
			linalg.AddTo(total, added)
			to.encode(own, total)
		}
		m := len(p.Offsets)
		if from.counts > 0 {
			linalg.ScatterAdd(sum[floats-n:floats], positions[i], p.Change[m*from.rows.words():][:m])
		}
		linalg.AddMixed(sum[floats:], p.Change[from.itemWords(m):], 0)
	}
	return sum, func() { sumPool.Put(memory) }
}

// Join implements ps.PackedState.
func (s *state) Join(left, right *ps.Push) (offsets []uint32, change []float32, done func()) {
	offsets, positions := ps.UnionKeys(left.Offsets, right.Offsets)
	change, done = s.add(len(offsets), s.layout(left.Round).rows, []*ps.Push{left, right}, positions[:]...)
	return offsets, change, done
}

// Apply implements ps.State. It gives the solver the sums of all items as float32.
func (s *state) Apply(sum *ps.Push) {
	defer sum.Release()
	t, n := s.items.task(sum.Round), len(s.items.start.popularity)
	all := &ps.Push{Round: sum.Round, Change: sum.Change}
	if len(sum.Offsets) < n || t.pushed.narrow {
		all.Change, all.Done = s.add(n, format{width: s.items.width()}, []*ps.Push{sum}, sum.Offsets)
	}
	// The products are those of the directions as the trainers have got them, so the step must follow these.
	s.items.eachBlock(func(lo, hi int) { t.pulled.round(s.items.directions[lo:hi]) })
	s.DenseState.Apply(all)
	s.share = nil
}
