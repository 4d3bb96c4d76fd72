package gam

import (
	"cmp"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
)

// compact renumbers the columns of the index, and returns their former numbers and the renumbered groups. It
// leaves out the empty columns of groups, whose weights would stay 0, but a large group stays large.
func (x *columnIndex) compact(groups []basis.Group) (kept []uint32, renumbered []basis.Group) {
	var offsets []uint32
	next := uint32(0)
	advance := func(end uint32, all bool) uint32 {
		for ; next < end; next++ {
			if all || x.count(next) > 0 {
				kept, offsets = append(kept, next), append(offsets, x.offsets[next])
			}
		}
		return uint32(len(kept))
	}
	for _, g := range groups {
		first := advance(g.First, true)
		advance(min(g.End, g.First+largeGroup), true)
		renumbered = append(renumbered, basis.Group{First: first, End: advance(g.End, false)})
	}
	x.offsets = append(offsets, x.offsets[next])
	return kept, renumbered
}

// coarseToFine returns the indexes of the groups, those with the most rows per column first. Backfitting is very slow
// to move an effect from one group to another. In this order, a category gets the effect that its crosses have in
// common, as it does at the optimum.
func (x *columnIndex) coarseToFine(groups []basis.Group) []int {
	order, rows := make([]int, len(groups)), make([]float64, len(groups))
	for i, g := range groups {
		order[i], rows[i] = i, float64(x.offsets[g.End]-x.offsets[g.First])/float64(g.End-g.First)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(rows[b], rows[a]) })
	return order
}

// entry is a row's only nonzero in a group, or the zero value if it has none. column counts from the group's first.
type entry struct {
	column uint32
	value  float32
}

// oneHot returns each row's entry in a group. It returns nil if a row has several nonzeros there. It also does if most
// rows have none, since the group is then solved faster by column.
func (x *columnIndex) oneHot(g *basis.Group, rows int) []entry {
	nonzeros := int(x.offsets[g.End] - x.offsets[g.First])
	if nonzeros > rows || 2*nonzeros <= rows {
		return nil
	}
	entries := make([]entry, rows)
	for c := g.First; c < g.End; c++ {
		own, values := x.column(c)
		for j, row := range own {
			if entries[row].value != 0 {
				return nil
			}
			entries[row] = entry{c - g.First, values[j]}
		}
	}
	return entries
}

// descent is one pass of coordinate descent over the weights of a group.
type descent struct {
	*part
	strength float64
	// These are summed over the columns so far, for the solution at the part's own penalty.
	sumFreedom, sumRoughness float64
}

// solve solves for weight j, given the gradient and second derivative of the loss, and returns its change.
func (d *descent) solve(j int, gradient, hessian float64) (step float64) {
	target := float64(hessian*d.w[j]) - gradient
	own := target / (hessian + d.penalty)
	d.sumFreedom += hessian / (hessian + d.penalty)
	d.sumRoughness += float64(own * own)
	step = target/(hessian+d.strength) - d.w[j]
	d.w[j] += step
	return step
}

// solveGroup updates the weights of a group by one pass of coordinate descent. That is exact for one-hot columns, which
// share no rows.
func (s *solver) solveGroup(index int) {
	p := &s.groups[index]
	updates := s.updates(p)
	d := &descent{part: p, strength: s.strength(p)}
	if entries := s.oneHots[index]; entries != nil {
		s.descendByRow(d, entries)
	} else {
		s.descendByColumn(d, s.searchedGroups[index].First)
	}
	if updates > 0 && d.sumFreedom > 0 {
		s.update(p, d.sumFreedom, d.sumRoughness)
	}
}

// descendByColumn solves for one weight after the other, and updates the rows' change after each. first is the
// group's first column.
func (s *solver) descendByColumn(d *descent, first uint32) {
	gradients := s.gradients
	hessians, change := s.hessians[:len(gradients)], s.change[:len(gradients)]
	for c := range d.w {
		rows, values := s.byColumn.column(first + uint32(c))
		if len(rows) == 0 {
			continue
		}
		var gradient, hessian float64
		for j, row := range rows {
			x := float64(values[j])
			gradient += float64(x * (gradients[row] + float64(hessians[row]*change[row])))
			hessian += float64(float64(x*x) * hessians[row])
		}
		step := d.solve(c, gradient, hessian)
		for j, row := range rows {
			change[row] += float64(step * float64(values[j]))
		}
	}
}

// descendByRow is descendByColumn for columns that share no rows. Their weights do not affect each other, so it can
// read the rows in their order, which is faster, and on all cores.
func (s *solver) descendByRow(d *descent, entries []entry) {
	sums := s.sumCells(len(d.w), 2, func(sums []float64, first int, gradients []float64) {
		cells, hessians := buffer.View[[2]float64](sums), s.hessians[first:][:len(gradients)]
		for i, e := range entries[first:][:len(gradients)] {
			c, x := &cells[e.column], float64(e.value)
			c[0] += float64(x * gradients[i])
			c[1] += float64(float64(x*x) * hessians[i])
		}
	})
	s.solution = buffer.Resize(s.solution, len(d.w))
	steps := s.solution
	for c := range steps {
		steps[c] = d.solve(c, sums[2*c], sums[2*c+1])
	}
	s.move(func(change []float64, first int) {
		for i, e := range entries[first:][:len(change)] {
			change[i] += float64(steps[e.column] * float64(e.value))
		}
	})
}
