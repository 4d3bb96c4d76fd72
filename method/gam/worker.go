package gam

import (
	"math"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/storage/rowstore"
	"parley/method/gam/additive"
	"parley/method/softmax"
	"parley/trainer"
)

// blockRows is the approximate number of sparse rows that are processed together, few enough to stay in the CPU cache.
const blockRows = 2048

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch.
type workers struct {
	Method
	trainer.DenseWorkers
	host    *trainer.Host
	sends   sections           // of the current round
	single  objective.Function // the loss of a model with one output; nil if classes is set
	classes *softmax.Model
	point   []float32
	prior   []float64   // the parameters of the earlier model in a warm start, and otherwise nil
	cells   [][]float64 // the cell coefficients at point, by output and term; nil for unused terms
	blocks  sync.Map    // maps each param.Worker to its []block, unless the host has coded blocks
	passes  sync.Pool   // of *pass, for their memory
	parts   trainer.BufferPool[float32]
}

// block stands for the sparse rows of some shards.
type block struct {
	shards  []param.ShardID
	trained int64 // the number of their training rows, including those of weight 0, which the design omits
	design  *rowstore.Item
}

func newWorkers(m Method, h *trainer.Host) *workers {
	w := &workers{Method: m, DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, host: h}
	w.cells = make([][]float64, m.outputs*len(m.shapes))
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

// WorkerBytes implements trainer.WorkerSizer. A worker has up to two sums and three pushed values for each parameter.
func (w *workers) WorkerBytes() int64 { return int64(w.parameters()) * (2*8 + 3*4) }

// Prepare puts a worker's rows into the host's store.
func (w *workers) Prepare(a trainer.Assignment) error {
	if w.host.HasBlocks() {
		return w.host.EachBlock(a, func(int, *coded.Block) {})
	}
	if _, ok := w.blocks.Load(a.Worker()); ok {
		return nil
	}
	var blocks []block
	var spare batch.RowBuffer
	for shards := w.Plan.Pass(a.Worker()); len(shards) > 0; {
		b, d, err := w.load(a, shards, &spare)
		if err != nil {
			return err
		}
		b.design = w.host.Store().Put(d)
		blocks, shards = append(blocks, b), shards[len(b.shards):]
	}
	w.blocks.Store(a.Worker(), blocks)
	return nil
}

// load returns a block of the first few of some shards, and its rows.
func (w *workers) load(a trainer.Assignment, shards []param.ShardID, spare *batch.RowBuffer) (block, *design, error) {
	b, d := block{}, new(design)
	for n := 0; n < len(shards) && d.rows() < blockRows; n++ {
		rows, err := a.Load(shards[n], spare)
		if err != nil {
			return b, nil, err
		}
		b.shards = shards[:n+1]
		trains := w.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
		for i := range rows.Rows() {
			if trains(i) {
				b.trained++
			}
		}
		d.add(w.Locator, w.curved, rows, trains)
	}
	return b, d, nil
}

// Read takes the trial point from the range's attachment. The first round uses the result of Search instead.
func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	n := w.parameters()
	attachment := buffer.Resize(w.point, n+1)
	if err := front.DecodeAttachment(0, attachment, nil); err != nil {
		return false, err
	}
	w.point, ended = attachment[:n], attachment[n] != 0
	if w.Round == 0 && !decodeStart(w.point, w.Plan.Train.Additive.Start) {
		return false, param.Errorf(param.Invalid, "the starting point does not suit the terms of the additive model")
	}
	if w.Plan.Job.Model.Init != "" && w.prior == nil {
		start := make([]float32, n)
		decodeStart(start, w.Plan.Train.Additive.Start) // round 0 has checked it
		w.prior = linalg.Doubles(start)
	}
	w.beginRound()
	return ended, nil
}

// beginRound computes what the passes of a round share, from its number and its point.
func (w *workers) beginRound() {
	w.sends = w.sectionsOf(w.Round)
	for at := range w.cells {
		k, term := at/len(w.shapes), at%len(w.shapes)
		forecastsRows := w.prior != nil && w.axis(term).Forecast // the new rows may be later than the earlier ones
		if term >= len(w.lines) && w.Terms[term].Penalties[k] <= 0 && !forecastsRows {
			continue
		}
		own, s := w.point[k*w.each:], w.shapes[term]
		effects := linalg.Doubles(own[int(w.Columns)+w.First(term):][:s.size])
		if term < len(w.lines) {
			linalg.AddScaled(effects, w.lines[term].values, float64(own[w.axis(term).First]))
		}
		w.cells[at] = s.toCells(w.cells[at], effects)
	}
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
	coded                     *fieldPass // nil until it is needed
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	p := w.passes.Get().(*pass)
	defer w.passes.Put(p)
	p.begin()
	var err error
	if w.host.HasBlocks() {
		err = w.host.EachBlock(a, func(_ int, b *coded.Block) { a.Compute(func() { p.addCoded(b) }) })
	} else {
		err = p.addSparse(a)
	}
	if err != nil {
		return nil, err
	}
	return p.contribution(a.Worker()), nil
}

// begin clears the sums.
func (p *pass) begin() {
	p.trained, p.totals, p.gradient = 0, totals{}, buffer.Zeros(p.gradient, p.parameters())
	if p.sends.hessians {
		p.diagonal, p.moments = buffer.Zeros(p.diagonal, p.parameters()), buffer.Resize(p.moments, len(p.cells))
	} else {
		p.diagonal, p.moments = nil, nil
	}
	for i, cells := range p.cells {
		p.cellGradients[i] = buffer.Zeros(p.cellGradients[i], len(cells))
		if s := p.shapes[i%len(p.shapes)]; p.sends.hessians && cells != nil {
			p.moments[i] = buffer.Zeros(p.moments[i], s.size*s.momentsSize())
		}
	}
}

// addSparse adds the blocks of a worker to the sums. It loads those again that the store does not have.
func (p *pass) addSparse(a trainer.Assignment) (err error) {
	var spare batch.RowBuffer
	var stored rowstore.Buffer[design]
	blocks, _ := p.blocks.Load(a.Worker())
	for _, b := range blocks.([]block) {
		d := rowstore.Get(b.design, &stored)
		if d == nil {
			_, d, err = p.load(a, b.shards, &spare)
		}
		if err != nil {
			return err
		}
		p.trained, p.margins = p.trained+b.trained, buffer.Zeros(p.margins, d.rows()*p.outputs)
		a.Compute(func() { p.add(d) })
	}
	return nil
}

// add adds rows to the sums. p.margins must have the part of their margins that does not follow from the design.
func (p *pass) add(d *design) {
	n := d.rows()
	p.hessians = buffer.Zeros(p.hessians, n*p.outputs)
	for k := range p.outputs {
		p.addMargins(p.margins[k*n:][:n], d, k)
	}
	p.derive(d)
	for k := range p.outputs {
		g, h, gradient := p.margins[k*n:][:n], p.hessians[k*n:][:n], p.output(p.gradient, k)
		gradient[p.each-1] += linalg.Sum(g)
		for i := 0; i < n && len(d.plain.Columns) > 0; i++ {
			columns, values := d.row(i)
			linalg.ScatterAxpy(gradient, columns, values, g[i])
			if p.sends.hessians {
				linalg.ScatterSquares(p.output(p.diagonal, k), columns, values, h[i])
			}
		}
		if p.sends.hessians {
			p.output(p.diagonal, k)[p.each-1] += linalg.Sum(h)
		}
		for term, s := range p.shapes {
			if at := k*len(p.shapes) + term; p.cells[at] != nil {
				s.sumGradients(p.cellGradients[at], d, 0, g)
				if p.sends.hessians {
					s.sumHessians(p.moments[at], d, h)
				}
			}
		}
	}
}

func (p *pass) addMargins(margins []float64, d *design, k int) {
	weights := p.point[k*p.each:][:p.each]
	bias := float64(weights[p.each-1])
	if null := p.Plan.Scaling.Offsets; null != nil {
		bias += null[k]
	}
	for i := range margins {
		margins[i] += bias + d.offsets[i]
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
	p.losses = buffer.Zeros(p.losses, n)
	if p.single != nil {
		objective.DeriveAll(p.single, p.losses, p.margins, p.hessians, d.labels)
	}
	g, h := make([]float64, p.outputs), make([]float64, p.outputs)
	for i, weight := range d.weights {
		switch {
		case weight == 0: // its label may be invalid, and its loss may have overflowed
			for k := range g {
				p.margins[k*n+i], p.hessians[k*n+i] = 0, 0
			}
			continue
		case p.single != nil:
			p.margins[i], p.hessians[i] = p.margins[i]*weight, p.hessians[i]*weight
		default:
			for k := range g {
				g[k], h[k] = p.margins[k*n+i], p.hessians[k*n+i]
			}
			p.losses[i] = p.classes.Derive(g, h, d.labels[i])
			for k := range g {
				p.margins[k*n+i], p.hessians[k*n+i] = g[k]*weight, h[k]*weight
			}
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
	rowLoss := p.loss
	if worker == 0 && p.prior != nil {
		p.loss += p.recenter(p.gradient, linalg.Doubles(p.point), p.prior)
	}
	gradientEnd, startEnd, end := p.ends(p.Round)
	part := p.parts.Get(end + 2*p.fields().Len())[:end] // with room for the totals
	linalg.Round(part[:gradientEnd], p.gradient[:gradientEnd])
	clear(part[gradientEnd:])
	if worker == 0 {
		copy(part[gradientEnd:startEnd], p.point)
	}
	if p.sends.hessians {
		p.putHessians(part[startEnd:])
	}
	const largest = math.MaxFloat32 / (1 << 20)
	if !(linalg.SumSquares(part) < largest*largest && math.Abs(p.loss) < trainer.OverflowLoss) {
		clear(part[:gradientEnd])
		clear(part[startEnd:])
		p.loss, rowLoss = trainer.OverflowLoss, trainer.OverflowLoss
	}
	part = p.fields().Append(part)
	return &trainer.Contribution{Parts: [][]float32{part}, Scalars: p.fields().Len(), Rows: p.trained, Pool: &p.parts,
		Loss: min(trainer.OverflowLoss, p.Plan.Scaling.RawLoss(rowLoss))}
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
