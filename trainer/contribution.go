package trainer

import (
	"parley/internal/linalg"
	"parley/internal/net/exchange"
	"parley/internal/param"
)

// Contribution is what a team of workers gives to a round of a full-batch method.
type Contribution struct {
	Parts [][]float32 // by range: float32s, followed by scalars
	// Offsets, unless it is nil, lists the columns of each part in place of the pulled ones. It is for a TeamContributor.
	Offsets [][]uint32
	// Scalars is the number of float64s at the end of each part (linalg.AppendWords). A part that is too short for that
	// many consists entirely of float64s.
	Scalars int
	Rows    int64
	Loss    float64
	Pool    *BufferPool[float32] // recycles the Parts once they are added to others, or pushed; may be nil
	Refs    *exchange.Refs       // in place of Pool: one for each part, released when its range has it; may be nil

	// sparse has the sums of a pass of SparseWorkers. The Parts then hold only scalars, until they are pushed.
	sparse *sparseSums
	team   param.WorkerTeam
}

// Append appends the words of some scalars to each part.
func (c *Contribution) Append(words []float32) {
	c.Scalars = len(words) / 2
	for i, part := range c.Parts {
		c.Parts[i] = append(part, words...)
	}
}

// join adds the contribution of the sibling team. Either may have empty parts.
func (c *Contribution) join(right *Contribution) *Contribution {
	if c.sparse != nil {
		c.sparse.add(right.sparse)
	}
	for i, x := range right.Parts {
		switch {
		case len(c.Parts[i]) == 0:
			c.Parts[i] = x
		case len(x) > 0:
			floats := max(0, len(x)-2*c.Scalars)
			addFloats(c.Parts[i][:floats], x[:floats])
			linalg.AddMixed(c.Parts[i][floats:], x[floats:], 0)
			if right.Pool != nil {
				right.Pool.Put(x)
			}
		}
	}
	c.Rows += right.Rows
	c.Loss += right.Loss
	c.team = c.team.Join(right.team)
	return c
}

// seal completes the Parts for pushing, and returns their keys. pulled are the keys of the round.
func (c *Contribution) seal(pulled *ColumnPartition) (keys *ColumnPartition) {
	keys = pulled
	if c.Offsets != nil {
		keys = &ColumnPartition{offsets: c.Offsets}
	}
	if c.sparse != nil {
		keys = c.sparse.moveTo(c)
	}
	if pool, parts := c.Pool, c.Parts; pool != nil {
		c.Refs = exchange.NewRefs(len(parts), func() {
			for _, part := range parts {
				pool.Put(part)
			}
		})
	}
	return keys
}
