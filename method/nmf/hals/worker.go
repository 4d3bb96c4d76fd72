package hals

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/storage/record"
	"parley/method/nmf"
	"parley/trainer"
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch.
type workers struct {
	Method
	trainer.DenseWorkers
	progress
	h      []float32 // all parameters, followed by padding for SIMD loads
	gram   []float64 // H·Hᵀ
	prior  prior
	solver *topicmath.LeastSquares
	parts  trainer.BufferPool[float32]
	tables trainer.BufferPool[float32] // of zeros
}

// RoundBytes implements trainer.MemoryEstimator. H is in memory three times: in the responses, split by range, and
// joined. Each running worker also has a table and a contribution of that size, and one partial sum may wait on each
// level of the reduction tree.
func (w *workers) RoundBytes(workers, concurrent int) int64 {
	sums := trainer.PartialSums(workers, concurrent)
	return 4 * int64(w.Plan.Keys) * (3*w.pulledWords() + int64(concurrent) + sums)
}

// WorkerBytes implements trainer.WorkerSizer: a worker has a table and a contribution.
func (w *workers) WorkerBytes() int64 { return 2 * 4 * int64(w.Plan.Keys) }

func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	if w.h == nil {
		w.h = make([]float32, int(w.Plan.Keys)+topicmath.Padded(1))
		w.prior = w.newPrior(int(w.Plan.Keys))
	}
	for id, span := range w.Plan.Ranges {
		fields := w.progress.fields()
		if w.updates() {
			fields = record.Fields{fields, w.prior.hessian, w.prior.h[span.Lo:span.Hi]}
		}
		if err := front.DecodeAttachment(param.RangeID(id), w.h[span.Lo:span.Hi], fields); err != nil {
			return false, err
		}
	}
	k := w.topics()
	if w.stage >= exact {
		w.gram = nmf.ExactGram(w.h[:w.Tail], k)
	} else {
		w.gram = make([]float64, k*k)
		nmf.AddGram(w.gram, w.h[:w.Tail], k)
	}
	_, l2 := w.penalties(w.Round)
	w.solver = topicmath.NewLeastSquares(w.gram, k, l2*float64(w.Plan.Train.Columns))
	return w.stage == done, nil
}

// pass is one worker's work in a round. It solves for topicmath.Lanes rows at a time.
type pass struct {
	*workers
	sums
	l1, l2  float64 // the penalties of W, multiplied by the number of terms
	out     *trainer.Contribution
	table   []float32 // the sum XᵀW over the rows since the last flush
	terms   [topicmath.Lanes]topicmath.Terms
	weights []float32 // the sample weights of the pending rows
	b, x    []float32 // the pending rows' X·Hᵀ - l1 and their W, one row per SIMD lane
	rows, w []float32
	exactB  [topicmath.Lanes][]float64 // b in the stage exact
	refiner nmf.ExactSolver
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	k := w.topics()
	p := &pass{workers: w, sums: newSums(k), table: w.tables.Get(len(w.h)), w: make([]float32, topicmath.Padded(k)),
		b: make([]float32, k*topicmath.Lanes), x: make([]float32, k*topicmath.Lanes)}
	p.out = &trainer.Contribution{Scalars: p.fields().Len(), Pool: &w.parts}
	p.l1, p.l2 = w.penalties(w.Round)
	p.l1, p.l2 = p.l1*float64(w.Plan.Train.Columns), p.l2*float64(w.Plan.Train.Columns)
	p.refiner = nmf.ExactSolver{Gram: w.gram, L2: p.l2}
	if err := w.EachShard(a, p.add); err != nil {
		return nil, err
	}
	a.Compute(func() { p.finish(a.Worker()) })
	w.tables.Put(p.table)
	for _, part := range p.out.Parts {
		p.fields().Append(part[:len(part)-2*p.out.Scalars])
	}
	return p.out, nil
}

// flushRows is the number of rows after which the float32 table is flushed, which limits its rounding errors.
const flushRows = 1 << 16

func (p *pass) add(rows *batch.CSR, trains func(i int) bool) {
	k := p.topics()
	for i := range rows.Rows() {
		if !trains(i) {
			continue
		}
		index, values, _ := rows.Known(i, int(p.Plan.Train.Columns))
		lane, weight := len(p.weights), batch.Weight(rows.Weights, i)
		terms := &p.terms[lane]
		terms.Set(index, values, k)
		terms.Prefetch(p.h, k, len(index))
		clear(p.w)
		terms.Gather(p.w, p.h)
		for j, x := range p.w[:k] {
			p.b[j*topicmath.Lanes+lane] = x - float32(p.l1)
		}
		if p.stage >= exact {
			p.gatherExactly(lane, index, values, weight)
		}
		p.weights = append(p.weights, float32(weight))
		p.weight += weight
		squares := float64(weight / 2 * linalg.SumSquares(values))
		p.loss, p.squares = p.loss+squares, p.squares+squares
		p.out.Rows++
		if len(p.weights) == topicmath.Lanes {
			p.solve()
		}
		if p.out.Rows%flushRows == 0 {
			p.flush()
		}
	}
}

// gatherExactly sets a lane's exactB, and counts the row's nonzeros.
func (p *pass) gatherExactly(lane int, index []uint32, values []float32, weight float64) {
	p.exactB[lane] = slices.Repeat([]float64{-p.l1}, p.topics())
	linalg.AddRows(p.exactB[lane], index, values, p.h[:p.Tail])
	for _, x := range values {
		if _, exponent := math.Frexp(float64(x)); x != 0 {
			p.nonzeros, p.exponents = p.nonzeros+weight, p.exponents+float64(weight*float64(exponent))
		}
	}
}

// addExactly improves a lane's row of W in float64, and adds it to the sums.
func (p *pass) addExactly(lane int, weight float64) {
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
	p.terms[lane].Scatter(p.table, p.w)
}

// solve finds the rows of W for the pending documents, and adds them to the sums.
func (p *pass) solve() {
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
		p.terms[lane].Scatter(p.table, p.w)
	}
	nmf.AddGram(p.sums.gram, p.rows, k)
	p.weights = p.weights[:0]
	clear(p.b)
}

// flush adds the table to the contribution's parts, one per range, and clears it.
func (p *pass) flush() {
	const cachedFloats = 1 << 12 // so many are read and then cleared together, while they are in the CPU cache
	first := p.out.Parts == nil
	for i, span := range p.Plan.Ranges {
		if first {
			p.out.Parts = append(p.out.Parts, p.parts.Get(span.Len()+2*p.out.Scalars))
		}
		part := p.out.Parts[i]
		for some := range slices.Chunk(p.table[span.Lo:span.Hi], cachedFloats) {
			if first {
				copy(part, some)
			} else {
				linalg.AddTo(part[:len(some)], some)
			}
			clear(some)
			part = part[len(some):]
		}
	}
	clear(p.table[p.Plan.Keys:])
}

// finish completes the contribution, except for encoding its scalars.
func (p *pass) finish(worker param.Worker) {
	if len(p.weights) > 0 {
		p.solve()
	}
	p.flush()
	k := p.topics()
	for i, g := range p.workers.gram {
		if i/k == i%k {
			g += float64(p.l2)
		}
		p.loss += float64(g / 2 * p.sums.gram[i])
	}
	p.out.Loss = p.loss
	if worker > 0 {
		return
	}
	if p.updates() {
		p.addPrior()
	}
	for i := range k {
		p.norms[i] = p.workers.gram[i*k+i]
	}
	if l1, l2 := p.penalties(p.Round); l1 != 0 || l2 != 0 {
		var norms linalg.Norms
		norms.Add(p.h[:p.Tail])
		p.penalty = float64(l1*norms.Absolutes) + float64(l2/2*norms.Squares)
	}
}
