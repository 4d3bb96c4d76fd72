package irls

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch.
type workers struct {
	*Method
	trainer.DenseWorkers
	order order
}

func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	if err := front.DecodeAttachment(0, w.order.fields()); err != nil {
		return false, err
	}
	switch w.order.task {
	case collinear:
		return false, collinearity(w.Plan, w.order.step)
	case separated:
		return false, separation(w.Plan, w.order.step)
	}
	return w.order.task == converged, nil
}

// pass is one worker's work in a round.
type pass struct {
	*workers
	sums
	start    float64 // the initial margin, to which the bias is relative
	positive float32 // the label of the positive class
	reported float64 // the loss to report, which for Poisson omits a constant of the deviance
	index    []uint32
	values   []float64
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	from, to := w.bandBounds(w.order.band)
	p := &pass{workers: w, sums: w.newSums(make([]float64, to-from))}
	out := &trainer.Contribution{Scalars: p.fields().Len()}
	s := w.Plan.Scaling
	if s.Offsets != nil {
		p.start = s.Offsets[0]
	}
	if w.binary {
		p.positive = w.Plan.Train.LabelValues()[1]
	}
	err := w.EachShard(a, func(data *batch.CSR, trains func(i int) bool) {
		for i := range data.Rows() {
			if trains(i) {
				p.add(data, i)
				out.Rows++
			}
		}
	})
	if err != nil {
		return nil, err
	}
	out.Loss = p.reported / s.Weight
	if !(math.Abs(out.Loss) < trainer.OverflowLoss && p.totals.loss < trainer.OverflowLoss) {
		clear(p.band)
		p.sums = w.newSums(p.band)
		p.totals.loss = trainer.OverflowLoss
		out.Loss = trainer.OverflowLoss / (1 << 20)
	}
	out.Parts = [][]float32{p.fields().Append(nil)}
	return out, nil
}

// add adds row i to the sums.
func (p *pass) add(data *batch.CSR, i int) {
	w := float64(batch.Weight(data.Weights, i) * p.Plan.Scaling.Weight) // undo the normalization of the weights
	if w == 0 {
		return
	}
	n, each := 1.0, w // the row stands for n observations, each with the weight each
	if p.Plan.Train.Counted {
		w = math.Round(w)
		n, each = w, 1
	}
	y, base := float64(data.Labels[i]), linalg.WithExposure(p.start, data.Exposure, i)
	if p.binary {
		y = 0
		if data.Labels[i] == p.positive {
			y = 1
		}
	}
	margin, moved := p.load(data, i)
	margin += base
	l, gradient, curvature := p.HalfDeviance(margin, float32(y))
	expected := p.Information(margin)
	t := &p.totals
	t.loss += float64(w * l)
	t.weight += w
	t.rows += n
	p.reported += float64(w * l)
	if p.power == 1 && y > 0 {
		p.reported -= float64(float64(w*y) * (linalg.Log(y) - 1))
	}
	if !p.fixedDispersion || !p.binary && expected > 0 {
		t.pearson += float64(w*gradient) * gradient / expected
	}
	if y == 0 && moved < -runaway || p.binary && y == 1 && moved > runaway {
		t.runaways++
	}
	p.addNull(base, y, w)
	switch p.order.task {
	case information:
		curvature = expected
	case scores:
		curvature = float64(each*gradient) * gradient
		t.likelihood += float64(n * p.LogLikelihood(margin, float32(y), each, p.order.dispersion))
	}
	p.scatter(float64(w*gradient), float64(w*curvature))
}

// runaway is the change of a margin in one step that suggests separation. Under separation, each Newton step changes
// some margins by at least 1.
const runaway = 0.3

// load reads the nonzeros of row i, and a 1 for the bias. It returns their dot products with the point and with the
// last step.
func (p *pass) load(data *batch.CSR, i int) (margin, moved float64) {
	index, values, _ := data.Known(i, p.n-1)
	p.index = append(append(p.index[:0], index...), uint32(p.n-1))
	p.values = append(linalg.AppendDoubles(p.values[:0], values), 1)
	for k, column := range p.index {
		margin += float64(p.values[k] * p.order.point[column])
		moved += float64(p.values[k] * p.order.step[column])
	}
	return margin, moved
}

func (p *pass) addNull(base, y, w float64) {
	l, gradient, curvature := p.HalfDeviance(base+p.order.nullBias, float32(y))
	p.totals.nullLoss += float64(w * l)
	p.totals.nullGradient += float64(w * gradient)
	p.totals.nullHessian += float64(w * curvature)
}

// scatter adds gradient times the loaded row to the gradient sum, and curvature times its outer product to the band.
func (p *pass) scatter(gradient, curvature float64) {
	b := p.order.band
	first, end, dense := p.bands[b], p.bands[b+1], 0
	for a, column := range p.index {
		x := p.values[a]
		p.gradient[column] += float64(gradient * x)
		if x != 0 {
			p.counts[column]++
			p.squares[column] += float64(x * x)
		}
		if int(column) == a {
			dense++ // count the leading columns without a gap, which can use a dense kernel
		}
		if int(column) < first || int(column) >= end {
			continue
		}
		row := p.band[packed(int(column))-packed(first):]
		scale := float64(curvature * x)
		done := 0
		if dense >= 8 {
			done = dense
			linalg.AddScaled(row[:done], p.values[:done], scale)
		}
		for k := done; k <= a; k++ {
			row[p.index[k]] += float64(scale * p.values[k])
		}
	}
}
