package trainer

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/net/exchange"
	"parley/internal/param"
)

// This file has the contributions of full-batch methods, and adds them on the trainer before they are pushed. Workers
// are the leaves of a fixed binary tree, and are always added along it, so that the sum has the same bits wherever they
// run. A team is the workers below one node, and siblings are two teams with the same parent.
//
// A contribution has one part for each range. A part is a []float32, whose elements are called words. It has the values
// for the range's keys (parameters), and then scalars such as the loss. Each scalar is a float64 whose bits fill two
// words, so it must be added as a float64 (linalg.AddMixed).

// Contribution is what a team of workers gives to a round of a full-batch method. A FullBatch returns it, and the
// FullBatchGroup adds those of sibling teams (param.WorkerTeam) and pushes the sum.
type Contribution struct {
	// Parts has the message for each range: float32 values, followed by the scalars.
	Parts [][]float32
	// Deferred, unless it is nil, computes the part for a range, whose element of Parts is empty until then. A trainer
	// can thus send the sums for one range while it computes those for the next. It is called once for each range, and
	// for one range at a time. cores limits how many workers' parts it may compute, and so hold, at the same time.
	Deferred func(id, cores int) []float32
	// Offsets, unless it is nil, lists the columns of each part, relative to the start of its range. Otherwise the
	// parts are for the pulled columns. It is for a TeamContributor, a method that computes the sum of a whole team at
	// once, since join cannot add parts with different columns.
	Offsets [][]uint32
	// Scalars is the number of float64s at the end of each part (linalg.AppendWords). A part that is too short for that
	// many consists entirely of float64s.
	Scalars int
	// Rows is the number of training rows that the contribution covers.
	Rows int64
	// Loss is the sum of their losses, for reports.
	Loss float64
	// Pool, unless it is nil, takes back the Parts once they are added to others or pushed.
	Pool *BufferPool[float32]
	// Refs may be set in place of Pool. It counts one reference for each part, which is released when the part's range
	// has acknowledged it.
	Refs *exchange.Refs

	// sparse has the sums of a pass of SparseWorkers, which cover only the columns of the team's rows. The Parts then
	// hold only scalars, until finishParts moves the sums into them. It is nil for other contributions.
	sparse *sparseSums
	// team has the workers whose contributions are summed in this one. The FullBatchGroup sets it.
	team param.WorkerTeam
}

// Append appends scalars to each part, as the words that linalg.AppendWords has made of them, and sets Scalars.
func (c *Contribution) Append(words []float32) {
	c.Scalars = len(words) / 2
	for i, part := range c.Parts {
		c.Parts[i] = append(part, words...)
	}
}

// join adds the contribution of the right sibling team to c, and returns c. Either may have empty parts. If either is
// deferred, so is the sum, and each side then gets half of the cores.
func (c *Contribution) join(right *Contribution) *Contribution {
	if c.sparse != nil {
		c.sparse.add(right.sparse)
	}
	if c.Deferred == nil && right.Deferred == nil {
		for i, x := range right.Parts {
			c.Parts[i] = right.addTo(c.Parts[i], x, c.Scalars)
		}
	} else {
		sides := [2]func(id, cores int) []float32{c.parts(), right.parts()}
		c.Deferred = func(id, cores int) []float32 {
			var parts [2][]float32
			work := min(1, cores-1) * math.MaxInt32 // without work, both sides run on this goroutine
			parallel.Do(len(sides), work, func(i int) { parts[i] = sides[i](id, (cores+1)/2) })
			return right.addTo(parts[0], parts[1], c.Scalars)
		}
	}
	c.Rows += right.Rows
	c.Loss += right.Loss
	c.team = c.team.Join(right.team)
	return c
}

// parts returns the function that gives the part for a range.
func (c *Contribution) parts() func(id, cores int) []float32 {
	if c.Deferred != nil {
		return c.Deferred
	}
	return func(id, _ int) []float32 { return c.Parts[id] }
}

// addTo adds one of the contribution's parts to a sum, which ends with so many scalars, and returns that sum.
func (c *Contribution) addTo(sum, part []float32, scalars int) []float32 {
	if len(sum) == 0 {
		return part
	}
	if len(part) > 0 {
		floats := max(0, len(part)-2*scalars)
		addFloats(sum[:floats], part[:floats])
		linalg.AddMixed(sum[floats:], part[floats:], 0)
		if c.Pool != nil {
			c.Pool.Put(part)
		}
	}
	return sum
}

// finishParts completes the Parts for pushing, and returns their keys. pulled are the keys that the round has pulled,
// which are also pushed unless the contribution has keys of its own.
func (c *Contribution) finishParts(pulled *ColumnPartition) (keys *ColumnPartition) {
	keys = pulled
	if c.Offsets != nil {
		keys = &ColumnPartition{offsets: c.Offsets}
	}
	if c.sparse != nil {
		keys = c.sparse.moveTo(c)
	}
	c.countReferences()
	return keys
}

// countReferences replaces the Pool by Refs that return the Parts to it.
func (c *Contribution) countReferences() {
	if pool, parts := c.Pool, c.Parts; pool != nil {
		c.Pool = nil
		c.Refs = exchange.NewRefs(len(parts), func() {
			for _, part := range parts {
				pool.Put(part)
			}
		})
	}
}

// pieceWords is the least that is sent ahead at a time. Smaller pieces would cost more in system calls than they gain.
// It is in float32 words, so a piece has at least 32 KiB.
const pieceWords = 8 << 10

// SenderAhead lets a TeamContributor that only appends to its Parts send while it computes. It returns a function to
// call when the part for a range has grown, which reports whether it has sent something. Calls for one range must not
// overlap with each other, or with changes of that part. c must have a Pool and no Offsets.
//
// A piece is a request with Ahead set. It gets no reply, and only saves time: the real push has the whole part, but the
// transport need not send its beginning again.
//
// The result is nil if nothing would be gained. That is so if the servers are in this process, and if the team is not
// all of the host's workers, since the pieces of several teams would displace each other.
func (h *Host) SenderAhead(team []Assignment, c *Contribution) func(id int) bool {
	if !h.config.Networked || len(team) < h.workerCount() {
		return nil
	}
	c.countReferences()
	sent := make([]int, len(c.Parts))
	return func(id int) bool {
		if len(c.Parts[id])-sent[id] < pieceWords {
			return false
		}
		sent[id] = len(c.Parts[id])
		piece := &exchange.Request{Push: true, Ahead: true, Range: param.RangeID(id), Change: c.Parts[id], Refs: c.Refs}
		h.config.Servers.Send(team[0].Context(), []*exchange.Request{piece}, func(exchange.Reply) {})
		return true
	}
}
