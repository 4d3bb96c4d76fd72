package gam

import (
	"slices"
	"sort"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/ps/optim"
)

// vectors is the state that a range has for its keys. It stores those of the starting point and of the rows' columns.
type vectors struct {
	optim.Vectors
	method    Method
	span      param.Span
	links     []float64 // the off-diagonal entries of the Hessians of the range's terms: see layout.linksOf
	blocks    []block
	firstLeaf int // the number of blocks in the ranges before this one
}

// block has the stored keys of one of plan.AdditiveBlocks, at the positions lo to hi of a range's vectors. Sums over
// all keys add the blocks in a fixed binary tree, so that their rounding does not depend on where the ranges are cut.
type block struct {
	lo, hi int
	isBias bool         // the block has the biases, one key for each output
	runs   []penaltyRun // of a block whose keys are independent; a later one overrides an earlier one

	// These are set instead for a term whose Hessian is a band matrix.
	shape   *shape
	term    int
	links   []float64
	factors []factor // the cached factorization of the penalized Hessian of each output
}

// penaltyRun has the L2 strengths, one for each output, of a block's stored columns from lo up to hi.
type penaltyRun struct {
	lo, hi    int
	strengths []float32 // the weights of an output with the strength 0 must not change
	fixed     bool      // no weight must change
}

// Begin implements ps.SparseSolver.
func (v *vectors) Begin(state optim.Vectors) {
	v.Vectors, v.blocks, v.firstLeaf = state, nil, 0
	for _, keys := range plan.AdditiveBlocks(v.method.Basis, v.method.outputs) {
		if keys.Lo < v.span.Lo {
			v.firstLeaf++
		} else if keys.Lo < v.span.Hi {
			v.blocks = append(v.blocks, v.newBlock(keys))
		}
	}
}

func (v *vectors) newBlock(keys plan.AdditiveBlock) block {
	m, b := v.method, block{lo: v.find(keys.Lo), hi: v.find(keys.Hi)}
	all := func(strengths []float32) []penaltyRun {
		return []penaltyRun{{hi: (b.hi - b.lo) / m.outputs, strengths: strengths}}
	}
	switch {
	case keys.Term >= 0 && m.shapes[keys.Term].band == 0: // its prior is the identity matrix
		b.runs = all(m.Terms[keys.Term].Penalties)
	case keys.Term >= 0:
		first, _ := m.linksOf(v.span)
		from, to := m.linksOf(keys.Span)
		b.shape, b.term, b.links = m.shapes[keys.Term], keys.Term, v.links[from-first:to-first]
		b.factors = make([]factor, m.outputs)
	case keys.Lo < param.Key(m.columns*m.outputs):
		b.runs = v.runsOf(keys.Span)
	default:
		b.isBias = true
		if m.warm {
			b.runs = all(slices.Repeat([]float32{biasPenalty}, m.outputs))
		}
	}
	return b
}

// find returns the position of a key, or of the next one if the range does not store it.
func (v *vectors) find(key param.Key) int {
	return sort.Search(v.Keys, func(i int) bool { return param.Key(v.Key(i)) >= key })
}

// runsOf returns the penalties of the groups and the slopes within a block of columns.
func (v *vectors) runsOf(keys param.Span) (runs []penaltyRun) {
	m, start := v.method, v.find(keys.Lo)
	place := func(key param.Key) int { return (v.find(key) - start) / m.outputs }
	add := func(first, end uint32, strengths []float32, fixed bool) {
		width := param.Key(m.outputs)
		if lo, hi := max(keys.Lo, param.Key(first)*width), min(keys.Hi, param.Key(end)*width); lo < hi {
			runs = append(runs, penaltyRun{place(lo), place(hi), strengths, fixed})
		}
	}
	for _, g := range m.Groups {
		add(g.First, g.End, g.Penalties, g.Fixed)
	}
	for _, column := range m.slopeColumns() {
		add(column, column+1, m.Slopes, false)
	}
	return runs
}

// storedBlock is a block together with the vectors of its range. It implements lbfgs.Block.
type storedBlock struct {
	vectors *vectors
	*block
}

// Slot returns the block's part of a vector.
func (b storedBlock) Slot(s int) []float32 { return b.vectors.Slot(s)[b.lo:b.hi] }

// eachSegment visits the block's segments, one for each output.
func (b storedBlock) eachSegment(visit func(*segment)) {
	p := &segment{vectors: b.vectors, block: b.block, memory: segmentMemory.Get().(*[][]float64)}
	defer segmentMemory.Put(p.memory)
	for ; p.k < b.vectors.method.outputs && p.lo < p.hi; p.k++ {
		p.used = 0
		visit(p)
	}
}

// each visits all blocks, on all cores.
func (v *vectors) each(visit func(storedBlock)) {
	v.sum(0, func(b storedBlock, _ []float64) { visit(b) })
}

// sum returns the range's share of n sums over all keys, encoded by linalg.TreeSum.Append. add adds the share of one
// block, and is called concurrently.
func (v *vectors) sum(n int, add func(b storedBlock, sums []float64)) []float64 {
	const keyWork = 10
	leaves := make([]float64, len(v.blocks)*n)
	parallel.Do(len(v.blocks), keyWork*v.Keys, func(i int) { add(storedBlock{v, &v.blocks[i]}, leaves[i*n:][:n]) })
	tree := linalg.NewTreeSum(n)
	for i := range v.blocks {
		tree.Add(v.firstLeaf+i, leaves[i*n:][:n])
	}
	return tree.Append(nil)
}

// segmentMemory holds the temporary vectors of segments.
var segmentMemory = sync.Pool{New: func() any { return new([][]float64) }}

// segment is the keys of a block that belong to output k. The solver computes with float64 copies of them, since a
// term's Hessian can be too ill-conditioned for float32.
type segment struct {
	vectors *vectors
	*block
	k      int
	memory *[][]float64
	used   int // of the vectors in memory
}

// vector returns uninitialized memory for the segment's keys, which is valid during the visit.
func (p *segment) vector() []float64 {
	if p.used == len(*p.memory) {
		*p.memory = append(*p.memory, nil)
	}
	own := &(*p.memory)[p.used]
	*own = buffer.Resize(*own, (p.hi-p.lo)/p.vectors.method.outputs)
	p.used++
	return *own
}

// load returns a copy of the segment's elements in a vector of the range.
func (p *segment) load(from []float32) []float64 {
	return gatherStrided(p.vector(), from[p.lo+p.k:p.hi], p.vectors.method.outputs)
}

// store is the inverse of load.
func (p *segment) store(to []float32, x []float64) {
	scatterStrided(to[p.lo+p.k:p.hi], x, p.vectors.method.outputs)
}

// gatherStrided returns the first element of x and those at multiples of stride after it, in the memory of spare.
func gatherStrided(spare []float64, x []float32, stride int) []float64 {
	if stride == 1 {
		return linalg.AppendDoubles(spare[:0], x)
	}
	spare = spare[:0]
	for i := 0; i < len(x); i += stride {
		spare = append(spare, float64(x[i]))
	}
	return spare
}

// scatterStrided is the inverse of gatherStrided.
func scatterStrided(dst []float32, x []float64, stride int) {
	if stride == 1 {
		linalg.Round(dst, x)
		return
	}
	for i, value := range x {
		dst[i*stride] = float32(value)
	}
}

// strength returns the penalty strength of a term's segment. If it is 0, the effects must not change.
func (p *segment) strength() float64 { return float64(p.vectors.method.Terms[p.term].Penalties[p.k]) }

// strengths returns the L2 strength of each key in a segment with runs.
func (p *segment) strengths() []float64 {
	all := p.vector()
	clear(all)
	for _, r := range p.runs {
		buffer.Fill(all[r.lo:r.hi], float64(r.strengths[p.k]))
	}
	return all
}

// penalize returns the penalty of the trial point, and its gradient.
func (p *segment) penalize() (gradient []float64, penalty float64) {
	x := p.load(p.vectors.Slot(slotTrial))
	if p.vectors.method.warm {
		linalg.AddScaled(x, p.load(p.vectors.Slot(slotPrior)), -1)
	}
	if p.shape == nil {
		gradient = p.strengths()
		for i := range gradient {
			gradient[i] *= x[i]
		}
	} else {
		gradient = p.vector()
		p.shape.times(gradient, p.shape.prior, x)
		for i, strength := 0, p.strength(); i < len(gradient); i++ {
			gradient[i] *= strength
		}
	}
	return gradient, linalg.Dot(gradient, x) / 2
}

// preconditioner returns a function that multiplies a vector by the inverse of a block-diagonal approximation of the
// Hessian, as it was last measured. Each term is a block, and each weight is a block of its own. The function returns
// 0 for the parameters that must not change.
func (p *segment) preconditioner() func(x []float64) {
	switch {
	case p.shape != nil && p.strength() == 0:
		return func(x []float64) { clear(x) }
	case p.shape != nil:
		return p.factorized().solve
	}
	inverse := p.strengths()
	for i, h := range p.load(p.vectors.Slot(slotDiagonal)) {
		inverse[i] = 1 / (inverse[i] + h + 1e-30)
	}
	for _, r := range p.runs {
		if r.fixed || r.strengths[p.k] == 0 {
			clear(inverse[r.lo:r.hi])
		}
	}
	return func(x []float64) {
		for i, by := range inverse[:len(x)] {
			x[i] *= by
		}
	}
}

// factorized returns the factorization of a term's penalized Hessian. That of a monotone curve depends on the accepted
// point, so it is not cached.
func (p *segment) factorized() *factor {
	s, f := p.shape, &p.factors[p.k]
	if f.shape != nil && s.monotone == 0 {
		return f
	}
	hessian, entries := make([]stencil, s.size), s.links()
	links := p.links[p.k*s.size*len(entries):]
	for node, h := range p.load(p.vectors.Slot(slotDiagonal)) {
		hessian[node][0] = h
		for i, e := range entries {
			hessian[node][e] = links[node*len(entries)+i]
		}
	}
	tied := s.ties(&p.vectors.method.Axes[s.inner], p.load(p.vectors.Slot(slotPoint)))
	f.factorize(s, hessian, s.prior, p.strength(), tied)
	return f
}
