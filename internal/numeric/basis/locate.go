package basis

import (
	"math"
	"slices"
)

// Place is a row's position on an axis, for linear interpolation. The upper 8 bits hold a node, and the lower 24 the
// weight of the next node, in units of 2⁻²⁴. The weights of both nodes are thus exact float32s that add up to 1.
type Place uint32

// Nowhere is the place of a row with an unseen category, or beyond the knots of a bounded axis.
const Nowhere = Place(math.MaxUint32)

// Node returns the node at or before the place.
func (p Place) Node() int { return int(p >> 24) }

// Next returns the share of the node after it.
func (p Place) Next() float64 { return float64(float64(int32(p&(1<<24-1))) * 0x1p-24) }

// PlaceOf returns the place of a value on a numeric axis.
func (a *Axis) PlaceOf(x float32) Place {
	knots := a.Knots
	if a.Bounded && (x < knots[0] || x > knots[len(knots)-1]) {
		return Nowhere
	}
	if !(x > knots[0]) {
		return 0
	}
	if last := len(knots) - 1; x >= knots[last] {
		return Place(last << 24)
	}
	low := 0
	for n := len(knots) - 1; n > 1; n -= n >> 1 { // a binary search without branches on x
		below := 0
		if knots[low+n>>1] <= x {
			below = 1
		}
		low += n >> 1 & -below
	}
	share := (float64(x) - float64(knots[low])) / (float64(knots[low+1]) - float64(knots[low]))
	return Place(low<<24 + int(float64(share*(1<<24))+0.5))
}

// Locator finds the places of rows on the axes of a Basis. It is immutable.
type Locator struct {
	*Basis
	nodes  [][]uint8 // of the columns of each categorical axis
	firsts []int     // effect of each term
	all    int       // effects
}

// NewLocator returns a Locator for b, which must be valid.
func NewLocator(b *Basis) *Locator {
	l := &Locator{Basis: b, nodes: make([][]uint8, len(b.Axes))}
	for i := range b.Axes {
		if a := &b.Axes[i]; !a.Numeric() {
			l.nodes[i] = slices.Repeat([]uint8{uint8(len(a.Levels))}, int(a.End-a.First))
			for node, level := range a.Levels {
				l.nodes[i][level] = uint8(node)
			}
		}
	}
	for i := range b.Terms {
		l.firsts = append(l.firsts, l.all)
		l.all += b.Size(&b.Terms[i])
	}
	return l
}

// First returns the position of a term's first effect among those of all terms.
func (l *Locator) First(term int) int { return l.firsts[term] }

// Locate sets the place of a row on each axis. Its columns ascend.
func (l *Locator) Locate(places []Place, columns []uint32, values []float32) {
	at := 0
	for i := range l.Axes {
		a := &l.Axes[i]
		for at < len(columns) && columns[at] < a.First {
			at++
		}
		switch has := at < len(columns) && columns[at] < a.End; {
		case !a.Numeric() && has:
			places[i] = Place(l.nodes[i][columns[at]-a.First]) << 24
		case !a.Numeric():
			places[i] = Nowhere
		case !has:
			places[i] = a.PlaceOf(0)
		case columns[at] > a.First || at+1 < len(columns) && columns[at+1] < a.End:
			places[i] = Place(len(a.Knots)) << 24
		default:
			places[i] = a.PlaceOf(values[at])
		}
	}
}

// PlaceOfEntry returns the place of a row that has a value in one of an axis's columns, and zeros in the others.
func (l *Locator) PlaceOfEntry(axis int, column uint32, value float32) Place {
	switch a := &l.Axes[axis]; {
	case a.Numeric() && (column == a.First || value == 0):
		return a.PlaceOf(value)
	case a.Numeric():
		return Place(len(a.Knots)) << 24
	case value == 0:
		return Nowhere
	default:
		return Place(l.nodes[axis][column-a.First]) << 24
	}
}

// Expand appends the expanded form of a row to toColumns and toValues: its own nonzeros, then those in the columns of
// the effects, then its columns that the model does not know, shifted past the effects. places is the result of Locate
// for the row.
func (l *Locator) Expand(toColumns []uint32, toValues []float32, columns []uint32, values []float32, places []Place) ([]uint32, []float32) {
	known := len(columns)
	for known > 0 && columns[known-1] >= l.Columns {
		known--
	}
	toColumns, toValues = append(toColumns, columns[:known]...), append(toValues, values[:known]...)
	for i := range l.Terms {
		toColumns, toValues = l.AppendTerm(toColumns, toValues, i, places)
	}
	for i, column := range columns[known:] {
		toColumns, toValues = append(toColumns, uint32(min(uint64(column)+uint64(l.all), math.MaxUint32))), append(toValues, values[known+i])
	}
	return toColumns, toValues
}

// AppendTerm appends the nonzeros that a term has in an expanded row.
func (l *Locator) AppendTerm(columns []uint32, values []float32, term int, places []Place) ([]uint32, []float32) {
	axes := l.Terms[term].Axes
	outer, inner, width := Place(0), places[axes[len(axes)-1]], uint32(0)
	if len(axes) == 2 {
		outer, width = places[axes[0]], uint32(l.Axes[axes[1]].Nodes())
	}
	if outer == Nowhere || inner == Nowhere {
		return columns, values
	}
	column := l.Columns + uint32(l.firsts[term]) + uint32(outer.Node())*width + uint32(inner.Node())
	u, v := float32(outer.Next()), float32(inner.Next())
	for _, share := range [2]float32{1 - u, u} {
		if share == 0 {
			break
		}
		columns, values = append(columns, column), append(values, share*(1-v))
		if v != 0 {
			columns, values = append(columns, column+1), append(values, share*v)
		}
		column += width
	}
	return columns, values
}
