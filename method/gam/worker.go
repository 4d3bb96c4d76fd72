package gam

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/gam/additive"
	"parley/method/softmax"
	"parley/trainer"
)

const (
	// cacheBytes is the memory in which a trainer keeps its workers' rows between passes.
	cacheBytes = 256 << 20
	// blockRows is the approximate number of rows that are processed together, few enough to stay in the CPU cache.
	blockRows = 2048
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch.
type workers struct {
	Method
	trainer.DenseWorkers
	single  objective.Function // the loss of a model with one output; nil if classes is set
	classes *softmax.Model
	point   []float32
	cells   [][]float64 // the cell coefficients at point, by output and term; nil for unused terms
	caches  sync.Map    // maps each param.Worker to its *rowCache
	passes  sync.Pool   // of *pass, for their memory
}

// rowCache has as many of a worker's first blocks as fit in the cache. The others are loaded again in each pass.
type rowCache struct {
	blocks []block
	shards int // the number of shards in the blocks
}

// block has the rows of some shards. trained counts their training rows, including those of weight 0, which design
// omits.
type block struct {
	*design
	trained int64
}

func newWorkers(m Method, h *trainer.Host) *workers {
	w := &workers{Method: m, DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, cells: make([][]float64, m.outputs*len(m.shapes))}
	w.passes.New = func() any { return &pass{workers: w, cellGradients: make([][]float64, len(w.cells))} }
	switch model := h.Model().(type) {
	case *additive.Model:
		w.classes = model.Classes
	case *softmax.Model: // the basis has no terms
		w.classes = model
	}
	if w.classes == nil {
		w.single = w.Plan.Job.Model.Objective(w.Plan.Train.LabelValues()).Smoothed(objective.Smoothing{Width: m.Smoothing})
	}
	return w
}

// Prepare fills a worker's cache.
func (w *workers) Prepare(a trainer.Assignment) error {
	if _, ok := w.caches.Load(a.Worker()); ok {
		return nil
	}
	cache, shards := new(rowCache), w.Plan.Pass(a.Worker())
	var spare batch.RowBuffer
	for room := cacheBytes / w.Plan.Job.Run.Workers; room > 0 && cache.shards < len(shards); {
		b, n, err := w.load(a, new(design), shards[cache.shards:], &spare)
		if err != nil {
			return err
		}
		cache.blocks = append(cache.blocks, b)
		cache.shards += n
		room -= b.bytes()
	}
	w.caches.Store(a.Worker(), cache)
	return nil
}

// load fills d with a block of rows from the first of the shards, and returns the number of shards that it used.
func (w *workers) load(a trainer.Assignment, d *design, shards []param.ShardID, spare *batch.RowBuffer) (b block, n int, err error) {
	d.reset()
	for b.design = d; n < len(shards) && d.rows() < blockRows; n++ {
		rows, err := a.Load(shards[n], spare)
		if err != nil {
			return b, 0, err
		}
		trains := w.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
		for i := range rows.Rows() {
			if trains(i) {
				b.trained++
			}
		}
		d.add(w.Locator, w.curved, rows, trains)
	}
	return b, n, nil
}

// Read takes the trial point from the range's attachment. The first round uses the result of Search instead.
func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	n := w.parameters()
	attachment := make([]float32, n+1)
	if err := front.DecodeAttachment(0, attachment, nil); err != nil {
		return false, err
	}
	w.point, ended = attachment[:n], attachment[n] != 0
	if w.Round == 0 {
		if _, err := binary.Decode(w.Plan.Train.Additive.Start, binary.LittleEndian, w.point); err != nil {
			return false, param.Errorf(param.Invalid, "the starting point of the additive model: %w", err)
		}
	}
	all := linalg.Doubles(w.point)
	for k := range w.outputs {
		own := w.output(all, k)
		for term, s := range w.shapes {
			at := k*len(w.shapes) + term
			if effects := w.effects(own, term); term < len(w.lines) || w.Terms[term].Penalties[k] > 0 {
				if term < len(w.lines) {
					linalg.AddScaled(effects, w.lines[term].values, own[w.axis(term).First])
				}
				w.cells[at] = s.toCells(w.cells[at], effects)
			}
		}
	}
	return ended, nil
}

// pass is one worker's work in a round.
type pass struct {
	*workers
	trained int64
	totals
	// gradient and diagonal (of the Hessian) are summed for the columns and the bias. cellGradients and moments are the
	// sums of sumGradients and sumHessians, and are indexed like cells.
	gradient, diagonal []float64
	cellGradients      [][]float64
	moments            [][]float64
	// For the current block, by output and row. derive overwrites the margins with the gradients.
	margins, hessians, losses []float64
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	p := w.passes.Get().(*pass)
	defer w.passes.Put(p)
	p.trained, p.totals, p.gradient, p.diagonal, p.moments = 0, totals{}, zeros(p.gradient, w.parameters()), nil, nil
	if w.Round == 0 {
		p.diagonal, p.moments = make([]float64, w.parameters()), make([][]float64, len(w.cells))
	}
	for i, cells := range w.cells {
		p.cellGradients[i] = zeros(p.cellGradients[i], len(cells))
		if s := w.shapes[i%len(w.shapes)]; w.Round == 0 && cells != nil {
			p.moments[i] = make([]float64, s.size*s.momentsSize())
		}
	}
	stored, _ := w.caches.Load(a.Worker())
	cache := stored.(*rowCache)
	for _, b := range cache.blocks {
		a.Compute(func() { p.add(b) })
	}
	var spare batch.RowBuffer
	for d, rest := new(design), w.Plan.Pass(a.Worker())[cache.shards:]; len(rest) > 0; {
		b, n, err := w.load(a, d, rest, &spare)
		if err != nil {
			return nil, err
		}
		a.Compute(func() { p.add(b) })
		rest = rest[n:]
	}
	return p.contribution(a.Worker()), nil
}

// add adds the rows of a block to the sums.
func (p *pass) add(b block) {
	n := b.rows()
	p.trained += b.trained
	p.margins = zeros(p.margins, n*p.outputs)
	p.hessians = zeros(p.hessians, n*p.outputs)
	for k := range p.outputs {
		p.setMargins(p.margins[k*n:][:n], b.design, k)
	}
	p.derive(b.design)
	for k := range p.outputs {
		g, h, gradient := p.margins[k*n:][:n], p.hessians[k*n:][:n], p.output(p.gradient, k)
		gradient[p.each-1] += linalg.Sum(g)
		for i := 0; i < n && len(b.plain.Columns) > 0; i++ {
			columns, values := b.row(i)
			linalg.ScatterAxpy(gradient, columns, values, g[i])
			if p.Round == 0 {
				linalg.ScatterSquares(p.output(p.diagonal, k), columns, values, h[i])
			}
		}
		if p.Round == 0 {
			p.output(p.diagonal, k)[p.each-1] += linalg.Sum(h)
		}
		for term, s := range p.shapes {
			if at := k*len(p.shapes) + term; p.cells[at] != nil {
				s.sumGradients(p.cellGradients[at], b.design, 0, g)
				if p.Round == 0 {
					s.sumHessians(p.moments[at], b.design, h)
				}
			}
		}
	}
}

func (p *pass) setMargins(margins []float64, d *design, k int) {
	weights := p.point[k*p.each:][:p.each]
	bias := float64(weights[p.each-1])
	if null := p.Plan.Scaling.Offsets; null != nil {
		bias += null[k]
	}
	for i := range margins {
		margins[i] = bias + d.offsets[i]
		if len(d.plain.Columns) > 0 {
			columns, values := d.row(i)
			margins[i] += linalg.GatherDot(columns, values, weights)
		}
	}
	for term, s := range p.shapes {
		if cells := p.cells[k*len(p.shapes)+term]; cells != nil {
			s.addTo(margins, d, 0, cells)
		}
	}
}

// derive adds a block's loss to the totals, and sets each row's weighted gradient and second derivative.
func (p *pass) derive(d *design) {
	n := d.rows()
	p.losses = zeros(p.losses, n)
	if p.single != nil {
		objective.DeriveAll(p.single, p.losses, p.margins, p.hessians, d.labels)
	}
	g, h := make([]float64, p.outputs), make([]float64, p.outputs)
	for i, weight := range d.weights {
		for k := range g {
			g[k], h[k] = p.margins[k*n+i], p.hessians[k*n+i]
		}
		if p.single == nil {
			p.losses[i] = p.classes.Derive(g, h, d.labels[i])
		}
		for k := range g {
			p.margins[k*n+i], p.hessians[k*n+i] = g[k]*weight, h[k]*weight
		}
		p.loss += float64(p.losses[i] * weight)
		p.weight += weight
	}
}

func (p *pass) contribution(worker param.Worker) *trainer.Contribution {
	for k := range p.outputs {
		gradient := p.output(p.gradient, k)
		for term, s := range p.shapes {
			if at := k*len(p.shapes) + term; p.cells[at] != nil {
				s.toGradient(p.effects(gradient, term), p.cellGradients[at])
				if term < len(p.lines) {
					gradient[p.axis(term).First] = linalg.Dot(p.effects(gradient, term), p.lines[term].values)
				}
			}
		}
	}
	n := p.parameters()
	part := make([]float32, p.floats(p.Round), p.floats(p.Round)+2*p.fields().Len()) // with room for the totals
	linalg.Round(part[:n], p.gradient)
	if p.Round == 0 {
		if worker == 0 {
			copy(part[n:], p.point)
		}
		p.putHessians(part[2*n:])
	}
	const largest = math.MaxFloat32 / (1 << 20)
	if !(linalg.SumSquares(part) < largest*largest && math.Abs(p.loss) < trainer.OverflowLoss) {
		start := slices.Clone(part[p.parameters():min(len(part), 2*p.parameters())])
		clear(part)
		copy(part[p.parameters():], start)
		p.loss = trainer.OverflowLoss
	}
	part = p.fields().Append(part)
	return &trainer.Contribution{Parts: [][]float32{part}, Scalars: p.fields().Len(), Rows: p.trained,
		Loss: min(trainer.OverflowLoss, p.Plan.Scaling.RawLoss(p.loss))}
}

// putHessians writes the Hessians of all outputs to zeroed memory, in the format of layout.hessians.
func (p *pass) putHessians(dst []float32) {
	for k := range p.outputs {
		own, diagonal := dst[k*p.layout.hessians():], p.output(p.diagonal, k)
		for term, s := range p.shapes {
			if at := k*len(p.shapes) + term; p.cells[at] != nil {
				effects, others := p.effects(diagonal, term), buffer.View[[4]float32](own[p.each+4*p.First(term):][:4*s.size])
				for node, row := range s.toHessian(p.moments[at]) {
					effects[node], others[node] = row[0], [4]float32{float32(row[1]), float32(row[2]), float32(row[3]), float32(row[4])}
				}
			}
		}
		linalg.Round(own[:p.each], diagonal)
	}
}
