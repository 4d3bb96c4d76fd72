package lanczos

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/trainer"
)

// This file has the trainers' half of the method, which finds the leading eigenvectors of AᵀA for the data matrix A.
// trainer.Host calls it in each round. An epoch has three rounds, called phases, of which only phase 0 reads the data.
//
//   - The panel P is the vectors that an epoch multiplies by AᵀA, as the columns of a matrix. It has a row for each
//     column of the data, and two rows of zeros. Each range holds Span.Len()/Plan.Width of these rows, and sends them
//     in its attachment, which is data that it adds to its response to a pull.
//   - The position has the stage. stageMean sums the data's columns for Center, and has no panel. stageIterate has
//     panels of Block columns. stageMeasure multiplies the resulting vectors, in panels that may be wider, and near
//     counts those that are done. If some have not converged, a later cycle repeats both stages with precise set.
//   - A word is a float32. An element of a product takes productWords of them: one, or with precise the preciseWords of
//     a float64. Contribution.Scalars counts the float64s at the end of each range's part.
//   - With Center, the means of the data's columns are subtracted from its rows, as in principal component analysis.
//   - With Update, the job continues an earlier model. The ranges then attach partial sums in phase 0 too.

// hostWorkers is the trainer's half of the method, shared by all workers on one trainer. It implements
// trainer.FullBatch. In phase 0 of an epoch, each worker multiplies the panel by AᵀA of its rows. In phases 1 and 2,
// worker 0 alone turns the ranges' sums into a decision.
//
// The host calls Read once in each round, which sets the position, the panel, the mean and the attachments. The
// concurrent calls of Contribute only read these.
type hostWorkers struct {
	// DenseWorkers has the plan and the current round.
	trainer.DenseWorkers
	// position is how far the method has come, as the ranges have reported it.
	position
	// host tells the memory limit, the number of workers, and whether time is running out.
	host *trainer.Host
	// solver has the settings, and makes worker 0's decisions.
	solver *Lanczos
	// panel is the panel of phase 0. It is stored stripe by stripe (see sumsAtOnce), and each stripe is row-major.
	panel []float32
	// mean has the mean of the data column of each row of the panel. It is nil without Center.
	mean []float64
	// attachments has each range's attachment, without the position, the mean and the panel.
	attachments [][]float32
	// sums has the memory of halfProduct.sum. Its buffers are all zeros.
	sums trainer.BufferPool[float64]
	// parts has the memory of the pushed products.
	parts trainer.BufferPool[float32]
	// grams maps each trainer.Assignment to its *gramMultiplier, until the assignment ends.
	grams sync.Map
	// smallnesses maps a param.Worker to its result of smallness.
	smallnesses sync.Map
}

// Read implements trainer.FullBatch. It decodes the ranges' attachments (see rangeState), and in phase 0 joins their
// rows of the mean and of the panel. front is the worker that has pulled on behalf of all on this trainer.
func (p *hostWorkers) Read(front *trainer.Worker) (done bool, err error) {
	p.attachments = p.attachments[:0]
	for id, span := range p.Plan.Ranges {
		// Every attachment begins with the position. Cut decodes that into p, and returns the words after it.
		rest, err := p.fields().Cut(front.Attachment(param.RangeID(id)))
		if err != nil {
			return false, param.Errorf(param.Invalid, "range %d: the response lacks the Lanczos stage", id)
		}
		p.attachments = append(p.attachments, rest)
		if p.Round%PhaseRounds > 0 || p.stage == stageDone {
			continue
		}
		first := int(span.Lo) / p.Plan.Width
		rows := span.Len() / p.Plan.Width
		width := p.solver.panelWidth(p.position)
		if p.solver.Center {
			rest, err = record.Fields{p.mean[first : first+rows]}.Cut(rest)
		}
		if err != nil || len(rest) < rows*width || len(rest) > rows*width && !p.solver.Update {
			return false, param.Errorf(param.Invalid,
				"range %d: the response has %d values for a panel of %d rows and %d columns",
				id, len(rest), rows, width)
		}
		p.attachments[id] = rest[rows*width:]
		p.setPanelRows(rest[:rows*width], first)
	}
	return p.stage == stageDone, nil
}

// Prepare implements trainer.FullBatch. It caches the worker's rows if cacheLimits allows that.
func (p *hostWorkers) Prepare(a trainer.Assignment) error {
	g, err := newGramMultiplier(p.Plan, a, p.cacheLimits())
	p.grams.Store(a, g)
	context.AfterFunc(a.Context(), func() { p.grams.Delete(a) })
	return err
}

// cacheLimits returns a worker's share of the trainer's memory for rows, which is at most an eighth of all it has.
func (p *hostWorkers) cacheLimits() cacheLimits {
	const (
		// byRow spares the passes a fifth of their time. More would do so for larger data, at the price of memory.
		byRow = 256 << 20
		// byColumn is for each core. A transpose is no faster for more rows, since their products exceed the cache.
		byColumn = 32 << 20
	)
	if isNarrow(p.Plan) {
		return cacheLimits{}
	}
	// Status lists the workers on this trainer. If the job has more, it runs on several trainers.
	workers := int64(max(1, len(p.host.Status())))
	most := cacheLimits{byRow, byColumn * int64(runtime.GOMAXPROCS(0))}
	if memory := p.host.Config().Memory; memory != nil && memory.Limit() > 0 {
		if workers < int64(p.Plan.Job.Run.Workers) { // only a transpose lets a trainer send while it computes
			most.byColumn = math.MaxInt64
		}
		most = cacheLimits{min(most.byRow, memory.Limit()/8), min(most.byColumn, memory.Limit()/16)}
	}
	return cacheLimits{most.byRow / workers, most.byColumn / workers}
}

// sumsAtOnce limits the number of float64 sums that a worker holds. The wide panel of the last passes would dominate
// its memory, so it is multiplied in stripes of at least Block columns. The rows are read again for each stripe. The
// limit is 16 MiB of sums.
const sumsAtOnce = 2 << 20

// WorkerBytes implements trainer.WorkerSizer: a worker has float64 sums for a stripe, and its product with the panel.
func (p *hostWorkers) WorkerBytes() int64 {
	return 8*int64(max(sumsAtOnce, p.rows()*p.solver.Block)) + 4*int64(p.rows()*p.solver.widestPanel()*preciseWords)
}

// RoundBytes implements trainer.MemoryEstimator for the widest panel and for the float64 products of later cycles, so
// that a job is refused at its start and not in its last passes. The panel is in the responses, split by range, joined,
// and in each contribution.
func (p *hostWorkers) RoundBytes(workers, concurrent int) int64 {
	panel := 4 * int64(p.rows()*p.solver.widestPanel())
	// PartialSums is the most contributions that a trainer holds at a time: one for each of the concurrent workers that
	// compute, and one that waits on each level of the binary tree along which they are added. Each is as large as the
	// panel, but in float64. The last term of the result is the float64 sums of those workers, for Block columns.
	sums := trainer.PartialSums(workers, concurrent) * preciseWords
	return panel*(3+sums) + 8*int64(concurrent*p.rows()*p.solver.Block)
}

// rows returns the number of rows in a panel. The plan counts Width keys for each of them.
func (p *hostWorkers) rows() int { return int(p.Plan.Keys) / p.Plan.Width }

// setPanelRows copies the rows of a range into the panel, starting at row first.
func (p *hostWorkers) setPanelRows(rows []float32, first int) {
	width := p.solver.panelWidth(p.position)
	all := p.rows()
	if len(p.panel) < all*padded(width) {
		p.panel = make([]float32, all*padded(width)) // slices.Grow would clear it in one step: see copyInSteps
	}
	p.stripes(func(from, to int) {
		n := to - from
		stripe := p.panel[from*all+first*n:]
		if n == width {
			copy(stripe, rows)
			return
		}
		for i := range len(rows) / width {
			copy(stripe[i*n:(i+1)*n], rows[i*width+from:(i+1)*width])
		}
	})
}

// kernelColumns is the number of columns that the kernels take at once.
const kernelColumns = 16

// padded rounds a number of columns up for the kernels. The products of the added columns are not used.
func padded(width int) int { return (width + kernelColumns - 1) / kernelColumns * kernelColumns }

// stripes calls f with the column bounds of each stripe of the padded panel.
func (p *hostWorkers) stripes(f func(from, to int)) {
	width := padded(p.solver.panelWidth(p.position))
	most := max(sumsAtOnce/p.rows()/kernelColumns*kernelColumns, p.solver.Block)
	// Take the fewest stripes, and make them about equally wide.
	n := max(1, (width+most-1)/most)
	step := padded((width + n - 1) / n)
	for from := 0; from < width; from += step {
		f(from, min(from+step, width))
	}
}

// Contribute implements trainer.FullBatch. In phase 0 it returns the worker's product, or its column sums in stageMean.
// In the other phases it is called only for worker 0, and returns the same decision for every range.
func (p *hostWorkers) Contribute(a trainer.Assignment) (_ *trainer.Contribution, err error) {
	if p.Round%PhaseRounds == 0 {
		totals, err := p.totals(a)
		if err != nil {
			return nil, err
		}
		if p.stage == stageMean {
			return p.sumColumns(a, totals)
		}
		return p.multiply(a, totals)
	}
	var answer record.Fields
	var residual float64
	size := shape{p.Plan.TrainRows, p.Plan.Train.Columns}
	a.Compute(func() {
		answer, residual, err = p.solver.decideRound(p.position, p.Round, p.attachments, size, p.host.AskedToFinish())
	})
	return &trainer.Contribution{
		Parts:   slices.Repeat([][]float32{answer.Append(nil)}, len(p.Plan.Ranges)),
		Scalars: answer.Len(),
		// Report the residual as the loss, which reports divide by the rows.
		Loss: float64(residual * float64(p.Plan.TrainRows)),
	}, err
}

// multiply returns AᵀA·P of the worker's rows, with the totals at the end of each part. If it has them by column, it
// computes only A·P now, and defers the product with Aᵀ, of which each range gets other rows. A halfProduct is a stripe
// in that state, and its sum is then nil. The host calls Deferred to get the part for a range.
func (p *hostWorkers) multiply(a trainer.Assignment, totals []float32) (c *trainer.Contribution, err error) {
	found, assigned := p.grams.Load(a)
	if !assigned {
		return nil, context.Cause(a.Context())
	}
	g := found.(*gramMultiplier)
	width := p.solver.panelWidth(p.position)
	all := p.rows()
	// The totals are float64s of two words each. With precise the product consists of float64s too, and a count that
	// exceeds the length of a part says that all of it does.
	c = &trainer.Contribution{Pool: &p.parts, Parts: make([][]float32, len(p.Plan.Ranges)), Scalars: len(totals) / 2}
	if p.precise {
		c.Scalars += all * width // at least as many as any part has
	}
	// store finishes a stripe of the product in the part for a range, which it allocates for the first stripe.
	store := func(id int, part []float32, x *halfProduct) []float32 {
		span := p.Plan.Ranges[id]
		size := span.Len() / p.Plan.Width * width * p.productWords()
		if part == nil {
			part = p.parts.Get(size + len(totals))
			copy(part[size:], totals)
		}
		a.Compute(func() { x.finish(stripe{part[:size], width, p.productWords()}, int(span.Lo)/p.Plan.Width) })
		return part
	}
	begin := g.begin
	if isNarrow(p.Plan) && !p.precise {
		begin = g.beginNarrow
	}
	var halves []*halfProduct
	p.stripes(func(from, to int) {
		if err != nil {
			return
		}
		var x *halfProduct
		x, err = begin(a, p.mean, p.panel[from*all:to*all], from, to-from, &p.sums)
		if err != nil {
			return
		}
		c.Rows = x.trainingRows
		if x.sum == nil {
			halves = append(halves, x)
			return
		}
		for id, part := range c.Parts {
			c.Parts[id] = store(id, part, x)
		}
		p.sums.Put(x.sum) // finish has cleared it
	})
	if halves != nil {
		c.Deferred = func(id, _ int) (part []float32) {
			for _, x := range halves {
				part = store(id, part, x)
			}
			return part
		}
	}
	return c, err
}

// totals returns the words of two things that end each part of a contribution to phase 0. The first is the worker's
// smallness, when a later cycle begins to measure. It is large if some row or column has tiny entries, and helps to
// tell singular values of 0 from small ones (rank.go). The second, in an update, is the totals of the ranges' sums
// about the earlier model (update.go), which worker 0 relays. Otherwise both are zeros.
func (p *hostWorkers) totals(a trainer.Assignment) (words []float32, err error) {
	smallness := 0.0
	// sumCount is 0 in phase 0, unless the job is an update.
	totals := make([]float64, p.solver.sumCount(p.position, 0))
	switch {
	case p.solver.Update && a.Worker() == 0:
		totals, _, err = mergeSums(len(totals), p.attachments)
	case !p.solver.Update && p.precise && p.stage == stageMeasure && p.near == 0:
		smallness, err = p.smallness(a)
	}
	return record.Fields{&smallness, totals}.Append(nil), err
}
