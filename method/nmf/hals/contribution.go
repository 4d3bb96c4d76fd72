package hals

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/nmf"
	"parley/trainer"
)

// contribution is one worker's work in a round. It solves for topicmath.Lanes rows at a time.
type contribution struct {
	kept  *documents
	first [1]sparseRow // a row's nonzeros in the first chunk
	*workers
	sums
	l1, l2  float64 // the penalties of W, multiplied by the number of terms
	out     *trainer.Contribution
	table   []float32 // the round's chunk of XᵀW, over the rows since the last flush
	terms   [topicmath.Lanes]topicmath.Terms
	weights []float32 // the sample weights of the pending rows
	b, x    []float32 // the pending rows' X·Hᵀ - l1 and their W, one row per SIMD lane
	rows, w []float32
	exactB  [topicmath.Lanes][]float64 // b in the stage exact
	refiner nmf.ExactSolver
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	d, err := w.documentsOf(a)
	if err != nil {
		return nil, err
	}
	p := &contribution{workers: w, kept: d, table: w.tables.Get(len(w.h))}
	p.out = &trainer.Contribution{Scalars: len(w.shareOf(d.sums, w.chunk)) / 2, Pool: &w.parts}
	if d.solved != w.pass {
		if err := p.solveAll(a); err != nil {
			return nil, err
		}
	}
	a.Compute(func() { p.completeChunk(a.Worker()) })
	w.tables.Put(p.table)
	for _, part := range p.out.Parts {
		copy(part[len(part)-2*p.out.Scalars:], w.shareOf(d.sums, w.chunk))
	}
	if w.chunk == w.ChunkCount-1 {
		p.out.Rows, p.out.Loss = d.rows, d.loss
	}
	return p.out, nil
}

// solveAll finds the worker's W and its sums, after a scan of H.
func (p *contribution) solveAll(a trainer.Assignment) error {
	k := p.topics()
	p.sums, p.w = newSums(k), make([]float32, topicmath.Padded(k))
	p.b, p.x = make([]float32, k*topicmath.Lanes), make([]float32, k*topicmath.Lanes)
	p.l1, p.l2 = p.penalties(p.pass)
	p.l1, p.l2 = p.l1*float64(p.Plan.Train.Columns), p.l2*float64(p.Plan.Train.Columns)
	p.refiner = nmf.ExactSolver{Gram: p.workers.gram, L2: p.l2}
	p.kept.rows = 0
	if err := p.EachShard(a, p.add); err != nil {
		return err
	}
	a.Compute(func() { p.finishSums(a.Worker()) })
	p.kept.solved, p.kept.sums = p.pass, p.fields().Append(p.kept.sums[:0])
	return nil
}

// completeChunk completes the round's chunk of XᵀW in the parts. The first chunk is summed while W is found.
func (p *contribution) completeChunk(worker param.Worker) {
	if p.chunk > 0 {
		k, terms, added := p.topics(), &p.terms[0], 0
		p.kept.each(p.chunk, func(document int, row sparseRow) {
			terms.Set(row.index, row.values, k)
			terms.Prefetch(p.table, k, len(row.index))
			terms.Scatter(p.table, vectorOf(p.kept.vectors, document, k))
			if added++; added%flushRows == 0 {
				p.flush()
			}
		})
	}
	p.flush()
	if worker == 0 && p.updates() {
		p.addPriorChunk()
	}
}

// flushRows is the number of rows after which the float32 table is flushed, which limits its rounding errors.
const flushRows = 1 << 16

func (p *contribution) add(rows *batch.CSR, trains func(i int) bool) {
	k := p.topics()
	for i := range rows.Rows() {
		if !trains(i) {
			continue
		}
		index, values, _ := rows.Known(i, int(p.Plan.Train.Columns))
		lane, weight := len(p.weights), batch.Weight(rows.Weights, i)
		p.split(p.first[:], sparseRow{index, values})
		terms, first := &p.terms[lane], p.first[0]
		terms.Set(first.index, first.values, k)
		terms.Prefetch(p.h, k, len(first.index))
		clear(p.w)
		copy(p.w, vectorOf(p.kept.vectors, int(p.kept.rows), k))
		terms.Gather(p.w, p.h)
		for j, x := range p.w[:k] {
			p.b[j*topicmath.Lanes+lane] = x - float32(p.l1)
		}
		if p.stage >= exact {
			p.gatherExactly(lane, values, weight)
		}
		p.weights = append(p.weights, float32(weight))
		p.weight += weight
		squares := float64(weight / 2 * linalg.SumSquares(values))
		p.loss, p.squares = p.loss+squares, p.squares+squares
		p.kept.rows++
		if len(p.weights) == topicmath.Lanes {
			p.solve()
		}
		if p.chunk == 0 && p.kept.rows%flushRows == 0 {
			p.flush()
		}
	}
}

// gatherExactly sets a lane's exactB, and counts the row's nonzeros.
func (p *contribution) gatherExactly(lane int, values []float32, weight float64) {
	k := p.topics()
	p.exactB[lane] = slices.Repeat([]float64{-p.l1}, k)
	if others := vectorOf(p.kept.exact, int(p.kept.rows), k); others != nil {
		linalg.AddScaled(p.exactB[lane], others[:k], 1)
	}
	linalg.AddRows(p.exactB[lane], p.first[0].index, p.first[0].values, p.h[:len(p.h)/k*k])
	for _, x := range values {
		if _, exponent := math.Frexp(float64(x)); x != 0 {
			p.nonzeros, p.exponents = p.nonzeros+weight, p.exponents+float64(weight*float64(exponent))
		}
	}
}

// addExactly improves a lane's row of W in float64, and adds it to the sums.
func (p *contribution) addExactly(lane int, weight float64) {
	k := p.topics()
	x := make([]float64, k)
	for j := range x {
		x[j] = float64(p.x[j*topicmath.Lanes+lane])
	}
	p.refiner.Solve(x, p.exactB[lane])
	for j := range x {
		p.w[j] = float32(weight * x[j])
		linalg.AddScaled(p.sums.gram[j*k:][:k], x, weight*x[j])
	}
	linalg.AddScaled(p.totals, x, weight)
	p.loss -= float64(weight * linalg.Dot(x, p.exactB[lane]))
	p.keep(lane)
}

// solve finds the rows of W for the pending documents, and adds them to the sums.
func (p *contribution) solve() {
	k := p.topics()
	clear(p.x)
	p.solver.Solve(p.x, p.b, 0.001, 100)
	p.rows = p.rows[:0]
	clear(p.w)
	for lane, weight := range p.weights {
		p.terms[lane].Prefetch(p.table, k, len(p.terms[lane].Counts))
		if p.stage >= exact {
			p.addExactly(lane, float64(weight))
			continue
		}
		root := float32(math.Sqrt(float64(weight)))
		for j := range k {
			x := p.x[j*topicmath.Lanes+lane]
			p.w[j] = weight * x
			p.rows = append(p.rows, root*x)
			p.totals[j] += float64(p.w[j])
			p.loss -= float64(float64(p.w[j]) * float64(p.b[j*topicmath.Lanes+lane]))
		}
		p.keep(lane)
	}
	nmf.AddGram(p.sums.gram, p.rows, k)
	p.weights = p.weights[:0]
	clear(p.b)
}

// keep stores p.w as a lane's weighted row of W for the later rounds, and in the first round adds it to XᵀW.
func (p *contribution) keep(lane int) {
	copy(vectorOf(p.kept.vectors, int(p.kept.rows)-len(p.weights)+lane, p.topics()), p.w)
	if p.chunk == 0 {
		p.terms[lane].Scatter(p.table, p.w)
	}
}

// flush adds the table to the contribution's parts, one per range, and clears it.
func (p *contribution) flush() {
	const cachedFloats = 1 << 12 // so many are read and then cleared together, while they are in the CPU cache
	first := p.out.Parts == nil
	for i, span := range p.Plan.Ranges {
		table := p.partOf(p.table, p.chunk, span.Span)
		if first {
			p.out.Parts = append(p.out.Parts, p.parts.Get(len(table)+2*p.out.Scalars))
		}
		part := p.out.Parts[i]
		for some := range slices.Chunk(table, cachedFloats) {
			if first {
				copy(part, some)
			} else {
				linalg.AddTo(part[:len(some)], some)
			}
			clear(some)
			part = part[len(some):]
		}
	}
	clear(p.table[p.keysBelow(p.chunk, p.Tail):])
}

// finishSums solves the last rows, and completes the sums.
func (p *contribution) finishSums(worker param.Worker) {
	if len(p.weights) > 0 {
		p.solve()
	}
	k := p.topics()
	for i, g := range p.workers.gram {
		if i/k == i%k {
			g += float64(p.l2)
		}
		p.loss += float64(g / 2 * p.sums.gram[i])
	}
	p.kept.loss = p.loss
	if worker > 0 {
		return
	}
	if p.updates() {
		p.addPriorSums()
	}
	for i := range k {
		p.norms[i] = p.workers.gram[i*k+i]
	}
	l1, l2 := p.penalties(p.pass)
	p.penalty = float64(l1*p.sizeOfH.Absolutes) + float64(l2/2*p.sizeOfH.Squares)
}
