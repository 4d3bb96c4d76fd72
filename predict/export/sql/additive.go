package sql

import (
	"slices"
	"strconv"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
)

// basisOf returns the terms of an additive model, and nil for a linear one.
func basisOf(m *artifact.Model) (*basis.Basis, error) {
	if !m.IsAdditive() {
		return nil, nil
	}
	j, err := m.MadeBy()
	if err != nil {
		return nil, err
	}
	return j.Model.Basis, nil
}

// neighbour is a node of an axis, from 0, and a row's share of it. The node is NULL for basis.Nowhere.
type neighbour struct{ node, share term }

// neighbours returns the nodes of an axis that a row is between.
func (q *query) neighbours(a *basis.Axis, all []feature.Fitted) []neighbour {
	f := all[slices.IndexFunc(all, func(f feature.Fitted) bool {
		first, columns := f.Span()
		return first == int(a.First) && columns > 0
	})]
	if !a.Numeric() {
		nodes := make([]string, a.End-a.First)
		for level := range nodes {
			nodes[level] = strconv.Itoa(a.NodeOf(uint32(level)))
		}
		return []neighbour{{q.let(sqlf("%s[%s]", q.array(nodes, "INTEGER"), q.position(f, all))), number(1)}}
	}
	x := q.prepared(f)
	v, missing := q.value(f, x), term{text: "false"}
	if f.Indicator {
		missing = sqlf("%s IS NULL", x)
	}
	knots := buffer.Map(a.Knots, func(knot float32) string { return strconv.FormatFloat(float64(knot), 'g', -1, 64) })
	last := len(knots) - 1
	found := search(v, linalg.Doubles(a.Knots), 0, last)
	if a.Bounded {
		found = sqlf("CASE WHEN %s BETWEEN %s AND %s THEN %s END", v, number(float64(a.Knots[0])), number(float64(a.Knots[last])), found)
	}
	node := q.let(sqlf("CASE WHEN %s THEN %d ELSE %s END", missing, last+1, found))
	share := q.let(sqlf("CASE WHEN %s < %d THEN greatest(0, (%s - %s[%[1]s + 1]) / (%[4]s[%[1]s + 2] - %[4]s[%[1]s + 1])) ELSE 0 END", node, last, v, q.array(knots, "FLOAT8")))
	return []neighbour{{node, sqlf("(1 - %s)", share)}, {sqlf("(%s + 1)", node), share}}
}

// addTerms appends what the curves and pairs of a basis add to each output.
func (q *query) addTerms(terms [][]term, b *basis.Basis, all []feature.Fitted, weights [][]float32) {
	first := int(b.Columns)
	for i := range b.Terms {
		t := &b.Terms[i]
		inner := &b.Axes[t.Axes[len(t.Axes)-1]]
		corners := q.neighbours(inner, all)
		if len(t.Axes) == 2 {
			var products []neighbour
			for _, x := range q.neighbours(&b.Axes[t.Axes[0]], all) {
				for _, y := range corners {
					products = append(products, neighbour{sqlf("%s * %d + %s", x.node, inner.Nodes(), y.node), sqlf("%s * %s", x.share, y.share)})
				}
			}
			corners = products
		}
		for k := range terms {
			effects := weights[k][first:][:b.Size(t)]
			for _, c := range corners {
				if len(t.Axes) == 1 || t.Penalties[k] > 0 {
					terms[k] = append(terms[k], sqlf("%s * %s", c.share, q.weightAt(effects, sqlf("%s + 1", c.node))))
				}
			}
		}
		first += b.Size(t)
	}
}
