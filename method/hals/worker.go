package hals

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/nmf"
	"parley/trainer"
)

// workers is the worker half, for all workers of a host. It implements trainer.FullBatch.
type workers struct {
	Method
	plan   *plan.Plan
	none   *trainer.ColumnPartition
	round  param.Round
	h      []float32 // all parameters, and padding
	gram   []float64 // H·Hᵀ
	solver *topicmath.LeastSquares
	parts  trainer.BufferPool[float32]
	tables trainer.BufferPool[float32]
}

func (w *workers) Prepare(trainer.Assignment) error { return nil }

func (w *workers) Keys(round param.Round) *trainer.ColumnPartition {
	w.round = round
	return w.none
}

// RoundBytes implements trainer.MemoryEstimator. H is there in replies, by range and whole. Each worker that
// computes has a table and its parts, and a partial sum waits on each level of the tree.
func (w *workers) RoundBytes(workers, concurrent int) int64 {
	sums := min(workers, concurrent+bits.Len(uint(workers-1)))
	return 4 * int64(w.plan.Keys) * int64(3+concurrent+sums)
}

func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	w.h = slices.Grow(w.h[:0], int(w.plan.Keys)+topicmath.Padded(1))
	for id, span := range w.plan.Ranges {
		tail := front.Tail(param.RangeID(id))
		if len(tail) != span.Len()+memoryWords {
			return false, param.Errorf(param.Invalid, "range %d: the response has %d values for %d parameters", id, len(tail), span.Len())
		}
		w.h, ended = append(w.h, tail[:span.Len()]...), linalg.FromWords(nil, tail[span.Len():])[1] != 0
	}
	k := w.topics()
	w.h = append(w.h, make([]float32, topicmath.Padded(1))...)
	w.gram = make([]float64, k*k)
	nmf.AddGram(w.gram, w.h[:w.Tail], k)
	_, l2 := w.penalties(w.round)
	w.solver = topicmath.NewLeastSquares(w.gram, k, l2*float64(w.plan.Train.Columns))
	return ended, nil
}

// pass is one worker's work in a round. It solves for topicmath.Lanes rows at a time.
type pass struct {
	*workers
	sums
	l1, l2  float64 // of W
	out     *trainer.Contribution
	table   []float32 // XᵀW since the last flush
	terms   [topicmath.Lanes]topicmath.Terms
	weights []float32 // of the rows that wait
	b, x    []float32 // their X·Hᵀ and W, in lanes
	rows, w []float32
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	k, scalars := w.topics(), make([]float64, w.scalars())
	p := &pass{workers: w, sums: w.sumsOf(scalars), out: &trainer.Contribution{Scalars: len(scalars), Pool: &w.parts}, table: w.tables.Get(len(w.h)),
		b: make([]float32, k*topicmath.Lanes), x: make([]float32, k*topicmath.Lanes), w: make([]float32, topicmath.Padded(k))}
	defer w.tables.Put(p.table)
	clear(p.table)
	p.l1, p.l2 = w.penalties(w.round)
	p.l1, p.l2 = p.l1*float64(w.plan.Train.Columns), p.l2*float64(w.plan.Train.Columns)
	var spare batch.RowBuffer
	for _, id := range w.plan.Pass(a.Worker()) {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return nil, err
		}
		a.Compute(func() { p.add(rows) })
	}
	a.Compute(func() { p.finish(a.Worker()) })
	for _, part := range p.out.Parts {
		linalg.AppendWords(part[:len(part)-2*len(scalars)], scalars)
	}
	return p.out, nil
}

// flushRows is the number of rows that are summed in float32 before the sum is set aside.
const flushRows = 1 << 16

func (p *pass) add(rows *batch.CSR) {
	k := p.topics()
	trains := p.plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
	for i := range rows.Rows() {
		if !trains(i) {
			continue
		}
		index, values, _ := rows.Known(i, int(p.plan.Train.Columns))
		lane, weight := len(p.weights), batch.Weight(rows.Weights, i)
		terms := &p.terms[lane]
		terms.Set(index, values, k)
		terms.Prefetch(p.h, k)
		clear(p.w)
		terms.Gather(p.w, p.h)
		for j, x := range p.w[:k] {
			p.b[j*topicmath.Lanes+lane] = x - float32(p.l1)
		}
		p.weights = append(p.weights, float32(weight))
		*p.weight += weight
		*p.loss += float64(weight / 2 * linalg.SumSquares(values))
		if p.out.Rows++; len(p.weights) == topicmath.Lanes {
			p.solve()
		}
		if p.out.Rows%flushRows == 0 {
			p.flush()
		}
	}
}

// solve finds W of the rows that wait, and adds them to the sums.
func (p *pass) solve() {
	k := p.topics()
	clear(p.x)
	p.solver.Solve(p.x, p.b, 0.001, 100)
	p.rows = p.rows[:0]
	clear(p.w)
	for lane, weight := range p.weights {
		p.terms[lane].Prefetch(p.table, k)
		root := float32(math.Sqrt(float64(weight)))
		for j := range k {
			x := p.x[j*topicmath.Lanes+lane]
			p.w[j], p.rows = weight*x, append(p.rows, root*x)
			p.totals[j] += float64(p.w[j])
			*p.loss -= float64(float64(p.w[j]) * float64(p.b[j*topicmath.Lanes+lane]))
		}
		p.terms[lane].Scatter(p.table, p.w)
	}
	nmf.AddGram(p.sums.gram, p.rows, k)
	p.weights = p.weights[:0]
	clear(p.b)
}

// flush moves the table to the parts of the contribution.
func (p *pass) flush() {
	for i, span := range p.plan.Ranges {
		if own := p.table[span.Lo:span.Hi]; i < len(p.out.Parts) {
			linalg.AddTo(p.out.Parts[i][:len(own)], own)
		} else {
			p.out.Parts = append(p.out.Parts, p.parts.Get(len(own)+2*p.scalars()))
			copy(p.out.Parts[i], own)
		}
	}
	clear(p.table)
}

// finish completes the contribution, but for its scalars.
func (p *pass) finish(worker param.Worker) {
	if len(p.weights) > 0 {
		p.solve()
	}
	p.flush()
	k := p.topics()
	for i, g := range p.workers.gram {
		if i/k == i%k {
			g += p.l2
		}
		*p.loss += float64(g / 2 * p.sums.gram[i])
	}
	if p.out.Loss = *p.loss; worker > 0 {
		return
	}
	for i := range k {
		p.norms[i] = p.workers.gram[i*k+i]
	}
	if l1, l2 := p.penalties(p.round); l1 != 0 || l2 != 0 {
		var norms linalg.Norms
		norms.Add(p.h[:p.Tail])
		*p.penalty = float64(l1*norms.Absolutes) + float64(l2/2*norms.Squares)
	}
}
