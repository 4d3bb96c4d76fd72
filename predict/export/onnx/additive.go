package onnx

import (
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
)

// effects returns the slots of the curves and pairs of an additive model, as basis.Locator expands a row. b may be nil.
func (g *modelGraph) effects(b *basis.Basis) (slots []slot) {
	if !b.HasTerms() {
		return nil
	}
	first := int(b.Columns)
	for _, t := range b.Terms {
		corners := g.neighbours(&b.Axes[t.Axes[0]])
		if len(t.Axes) == 2 {
			corners = g.crossed(corners, &b.Axes[t.Axes[1]])
		}
		for _, c := range corners {
			slots = append(slots, slot{first: first, columns: b.Size(&t), position: c.node, value: c.share})
		}
		first += b.Size(&t)
	}
	return slots
}

// neighbour is one of the nodes that a row is interpolated between, on an axis or on the grid of a pair, with its
// interpolation weight. That share is 0 for a row at basis.Nowhere.
type neighbour struct{ node, share string }

func (g *modelGraph) crossed(outer []neighbour, inner *basis.Axis) (corners []neighbour) {
	for _, x := range outer {
		for _, y := range g.neighbours(inner) {
			node := g.op("Add", g.op("Mul", x.node, inner.Nodes()), y.node)
			corners = append(corners, neighbour{node, g.round(g.op("Mul", x.share, y.share))})
		}
	}
	return corners
}

// neighbours returns the nodes of an axis that a row is between.
func (g *modelGraph) neighbours(a *basis.Axis) []neighbour {
	first := int(a.First)
	s := *g.slotOf(first)
	if !a.Numeric() {
		nodes := make([]int64, s.columns+1)
		for level := range s.columns {
			nodes[level] = int64(a.NodeOf(uint32(level)))
		}
		return []neighbour{{g.op("Gather", vector(nodes), s.position), g.cast(g.op("Less", s.position, s.columns), doubleType)}}
	}
	x, knots, last := g.column(s, first), linalg.Doubles(a.Knots), len(a.Knots)-1
	within, total := g.op("Clip", x, knots[0], knots[last]), g.nameOf(1.0)
	if a.Bounded {
		total = g.cast(g.op("Equal", x, within), doubleType)
	}
	node := g.search(within, knots[1:])
	next := g.op("Min", g.op("Add", node, 1), last)
	low, high := g.op("Gather", vector(knots), node), g.op("Gather", vector(knots), next)
	share := g.op("Where", g.op("Less", node, last), g.op("Div", g.op("Sub", within, low), g.op("Sub", high, low)), 0.0)
	share = g.op("Div", g.op("Floor", g.op("Add", g.op("Mul", share, 0x1p24), 0.5)), 0x1p24) // as in a basis.Place
	if a.End-a.First == 2 {
		missing := g.op("Greater", g.slotOf(first+1).value, 0.0)
		node = g.op("Where", missing, last+1, node)
		share, total = g.op("Where", missing, 0.0, share), g.op("Where", missing, 1.0, total)
	}
	return []neighbour{{node, g.op("Sub", total, share)}, {next, share}}
}
