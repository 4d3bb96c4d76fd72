// Package basis describes the terms of an additive model: a piecewise linear curve for a numeric feature,
// and a table for a pair of features (docs/adr/0043-additive-models.md).
//
// An Axis maps the columns of one feature to nodes. A Term has a value for each node of one axis, or for
// each pair of nodes of two, and interpolates between them. These values are the model's effects. So an
// additive model is a linear model of the rows that Expand returns.
//
// Package method/gam chooses a Basis, and the completed job carries it to all nodes and into model.json.
// A Basis is immutable from then on, so goroutines may share it.
package basis

import (
	"fmt"
	"math"
	"slices"
)

// Basis has the terms of an additive model, and their regularization strengths. Each list of penalties has one element
// per output, and is added to the sum of the rows' losses, not to their mean.
type Basis struct {
	// Columns is the number of columns of the rows.
	Columns uint32 `json:"columns"`
	// Axes ascend by their first column. The first axis of a numeric feature is that of its curve.
	Axes []Axis `json:"axes,omitempty"`
	// Terms are the curves, the pairs, and then the forecasts. Without any the model is a plain linear one.
	Terms []Term `json:"terms,omitempty"`
	// Groups are the features whose columns have plain weights, ascending.
	Groups []Group `json:"groups,omitempty"`
	// Slopes has, for each output, the L2 strength on the linear parts of the curves.
	Slopes []float32 `json:"slopes,omitempty"`
	// Smoothing is the width of the corner of the pinball loss in training, or 0.
	Smoothing float64 `json:"smoothing,omitempty"`
	// Unit is the loss of a row that run.tolerance is relative to.
	Unit float64 `json:"unit,omitempty"`
}

// MaxNodes bounds the nodes of an axis.
const MaxNodes = 255

// Axis maps the columns of one feature, from First up to End, exclusive, to nodes: the knots of a numeric feature, or
// the categories of a categorical one. A term has an effect for each node.
type Axis struct {
	First uint32 `json:"first"`
	End   uint32 `json:"end"`
	// Knots are the values of column First at the nodes of a numeric feature, ascending. Values beyond them
	// count as the nearest one. A second column marks missing values, which have the last node.
	Knots []float32 `json:"knots,omitempty"`
	// Levels are the columns of a categorical feature that have a node of their own, counted from First.
	// Its other columns share one more node.
	Levels []uint32 `json:"levels,omitempty"`
	// Ordered is the number of leading Levels that are neighbours, as hours are.
	Ordered int `json:"ordered,omitempty"`
	// Shares has the fraction of the training rows at each node.
	Shares []float32 `json:"shares"`
	// Monotone is 1 for a curve that never falls as the column rises, and -1 for one that never rises.
	Monotone int `json:"monotone,omitempty"`
	// Trend says that the straight part of the curve continues beyond the knots, as the weight of column First.
	Trend    bool `json:"trend,omitempty"`
	Bounded  bool `json:"bounded,omitempty"`  // a value beyond the knots has no effect
	Forecast bool `json:"forecast,omitempty"` // its term is 0 within the training range of a time
}

// Term is a curve or a pair. The effect of the nodes i and j of a pair is at i·(nodes of the second axis) + j.
type Term struct {
	Axes []int `json:"axes"`
	// Penalties are 0 for the outputs that lack the term.
	Penalties []float32 `json:"penalties"`
	// Importance is the mean absolute contribution to a training row's margin.
	Importance float32 `json:"importance"`
}

// Group is a run of columns with ordinary linear weights that share one L2 strength: those from First up to End, except
// the columns of numeric axes.
type Group struct {
	First      uint32    `json:"first"`
	End        uint32    `json:"end"`
	Penalties  []float32 `json:"penalties"`
	Importance float32   `json:"importance"`
	Fixed      bool      `json:"fixed,omitempty"` // training keeps the weights of the search, on which a forecast builds
}

// Numeric reports whether the axis is that of a numeric feature.
func (a *Axis) Numeric() bool { return len(a.Knots) > 0 }

// Nodes returns the number of nodes of the axis.
func (a *Axis) Nodes() int { return len(a.Shares) }

// Chain returns how many of the leading nodes have an order: the knots, or the Ordered levels.
func (a *Axis) Chain() int { return max(len(a.Knots), a.Ordered) }

// NodeOf returns the node of a column of a categorical axis, counted from First.
func (a *Axis) NodeOf(level uint32) int {
	if i := slices.Index(a.Levels, level); i >= 0 {
		return i
	}
	return len(a.Levels)
}

// HasTerms reports whether the model is more than a linear one. b may be nil.
func (b *Basis) HasTerms() bool { return b != nil && len(b.Terms) > 0 }

// HasPenalties reports whether the model is trained with the penalties of the basis. That holds for every model with
// terms, and for a linear one whose Groups have separate penalties. b may be nil.
func (b *Basis) HasPenalties() bool { return b != nil && len(b.Slopes) > 0 }

// FrequentPairs returns the Axis.First of the two features of each term that pairs categories, and in which most rows
// have a cell of their own categories. b may be nil.
func (b *Basis) FrequentPairs() (pairs [][2]uint32) {
	if b == nil {
		return nil
	}
	for _, term := range b.Terms {
		var firsts []uint32
		frequent := 1.0 // the share of the rows whose categories have their own nodes, if the features are independent
		for _, axis := range term.Axes {
			if a := &b.Axes[axis]; !a.Numeric() {
				firsts = append(firsts, a.First)
				frequent *= a.shareOfLevels()
			}
		}
		if len(firsts) == 2 && frequent > 0.5 {
			pairs = append(pairs, [2]uint32(firsts))
		}
	}
	return pairs
}

// shareOfLevels returns the share of the rows whose categories have nodes of their own.
func (a *Axis) shareOfLevels() (sum float64) {
	for _, share := range a.Shares[:len(a.Levels)] {
		sum += float64(share)
	}
	return sum
}

// Size returns the number of effects of a term, for one output.
func (b *Basis) Size(t *Term) int {
	n := 1
	for _, a := range t.Axes {
		n *= b.Axes[a].Nodes()
	}
	return n
}

// Effects returns the number of effects of all terms, for one output. b may be nil.
func (b *Basis) Effects() (n int) {
	if b == nil {
		return 0
	}
	for i := range b.Terms {
		n += b.Size(&b.Terms[i])
	}
	return n
}

// HasCurve reports whether a column is read by a numeric axis of a model with terms. b may be nil.
func (b *Basis) HasCurve(column uint32) bool {
	return b.HasTerms() && slices.ContainsFunc(b.Axes, func(a Axis) bool { return a.Numeric() && a.First <= column && column < a.End })
}

// Check returns an error if an axis, term or group is inconsistent, as in a damaged model file.
func (b *Basis) Check() error {
	for i := range b.Axes {
		if a := &b.Axes[i]; !a.valid() || a.End > b.Columns || i > 0 && a.First < b.Axes[i-1].First {
			return fmt.Errorf("axis %d is invalid", i)
		}
	}
	for i, t := range b.Terms {
		unknown := slices.ContainsFunc(t.Axes, func(a int) bool { return a < 0 || a >= len(b.Axes) })
		if n := len(t.Axes); unknown || n < 1 || n > 2 || n == 1 && !b.Axes[t.Axes[0]].Numeric() || len(t.Penalties) != len(b.Slopes) {
			return fmt.Errorf("term %d is invalid", i)
		}
	}
	for i, g := range b.Groups {
		if g.First >= g.End || g.End > b.Columns || len(g.Penalties) != len(b.Slopes) {
			return fmt.Errorf("group %d is invalid", i)
		}
	}
	return nil
}

func (a *Axis) valid() bool {
	width, nodes := int64(a.End)-int64(a.First), int64(a.Nodes())
	if nodes < 2 || nodes > MaxNodes || width < 1 {
		return false
	}
	if !a.Numeric() {
		levels := int64(len(a.Levels))
		outside := slices.ContainsFunc(a.Levels, func(l uint32) bool { return int64(l) >= width })
		return !outside && nodes == min(levels+1, width) && a.Ordered >= 0 && a.Ordered <= len(a.Levels)
	}
	for i, x := range a.Knots {
		if math.IsInf(float64(x), 0) || i > 0 && !(a.Knots[i-1] < x) {
			return false
		}
	}
	return width <= 2 && nodes == int64(len(a.Knots))+width-1
}
