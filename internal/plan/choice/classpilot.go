package choice

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const (
	// The pilot has about pilotClasses classes. It takes them in runs of pilotRun neighbors, since classes with similar
	// names are often the ones that are confused.
	pilotClasses, pilotRun = 128, 8
	// maxPilotWork bounds the parameter updates of an epoch.
	maxPilotWork = 30_000_000
	// It multiplies the learning rate by rateCut, up to maxRateCuts times.
	rateCut, maxRateCuts = 0.6, 10
)

// ClassPilot finds by how much adagrad's learning rate must be lowered for a large multiclass model, and returns that
// for plan.Manifest.Prepared. The default rate suits classes that the features nearly determine, and would memorize
// noisy labels. It returns nil for a job that does not need it.
func (s *Sample) ClassPilot(stats *scaling.Statistics) []byte {
	j := *s.Job
	x := &Problem{Statistics: stats, loss: j.Model.RowLoss(), TrainRows: float64(s.Train.Rows), Text: s.Train.Text(&j)}
	x.width = float64(len(s.Labels))
	x.keys = float64(stats.Used+1) * x.width
	if j.Auto == nil || j.Auto.Given && !(j.Auto.Rate && j.Optimizer.Kind == "adagrad") || j.IsStream() ||
		j.Model.Init != "" || !x.Sparse() || x.width <= 2 || s.Columns*int64(x.width)*pathKeyBytes <= x.pathLimit(&j) {
		return nil
	}
	j.Run.Epochs = minClassEpochs
	x.chooseRate(&j, s.Train)
	p := newClassPilot(s.Sample, scaling.New(&j, stats, scaling.Shape{}, nil))
	rate, damping := j.Optimizer.Rate, float32(cmp.Or(j.Optimizer.Damping, 1e-8))
	cuts, losses := byte(0), p.fit(rate, damping)
	for ; cuts < maxRateCuts; cuts++ {
		rate *= rateCut
		next := p.fit(rate, damping)
		if !clearlyLower(next, losses) {
			break
		}
		losses = next
	}
	return []byte{cuts}
}

// clearlyLower reports whether the paired losses a are lower than b by more than a standard error.
func clearlyLower(a, b []float64) bool {
	var sum, squares float64
	for i := range a {
		d := b[i] - a[i]
		sum += d
		squares += float64(d * d)
	}
	return sum > math.Sqrt(squares)
}

// rateCuts returns the result of ClassPilot, or -1 if it has not run.
func rateCuts(p *plan.Plan) int {
	if len(p.Train.Prepared) != 1 {
		return -1
	}
	return int(p.Train.Prepared[0])
}

// classPilot is softmax regression on the sampled rows of some classes.
type classPilot struct {
	// rows are standardized and shuffled. Their labels and columns are numbered from 0, and the last column is the bias.
	rows   *batch.CSR
	counts []float64 // the rows of each class
	keys   int
}

func newClassPilot(sample *scaling.Sample, s *scaling.Scaling) *classPilot {
	p, all, numbers := &classPilot{rows: &batch.CSR{Offsets: []uint32{0}}}, s.Rows().Apply(sample.Rows), map[float32]int{}
	for k, label := range sample.Labels {
		if k/pilotRun%max(1, len(sample.Labels)/pilotClasses) == 0 {
			numbers[label] = len(p.counts)
			p.counts = append(p.counts, 1)
		}
	}
	for _, i := range shuffled(all.Rows()) {
		if k, ok := numbers[all.Labels[i]]; ok && len(p.rows.Values)*len(p.counts) < maxPilotWork {
			lo, hi := all.Offsets[i], all.Offsets[i+1]
			columns := append(all.Columns[lo:hi:hi], uint32(sample.Columns))
			p.rows.AddRow(all, i, columns, append(all.Values[lo:hi:hi], 1))
			p.rows.Labels[p.rows.Rows()-1] = float32(k)
			p.counts[k]++
		}
	}
	index := batch.NewColumnIndex(sample.Columns)
	index.Mark(p.rows.Columns)
	p.keys = (len(index.Number()) + 1) * len(p.counts)
	p.rows.Columns = index.Of(nil, p.rows.Columns)
	return p
}

// shuffled returns the numbers below n in a fixed random order.
func shuffled(n int) []int {
	order := buffer.Sequence[int](n)
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(linalg.Mix(uint64(a)), linalg.Mix(uint64(b))) })
	return order
}

// fit trains on four fifths of the rows as the job would, and returns the loss of each other row.
func (p *classPilot) fit(rate float64, damping float32) (losses []float64) {
	weights, squares := make([]float32, p.keys), make([]float32, p.keys)
	null, margins := buffer.Map(p.counts, linalg.Log), make([]float64, len(p.counts))
	gradients, loss := make([]float32, len(null)), objective.Multinomial(nil)
	score := func(i int) float64 {
		lo, hi, weight := p.rows.Offsets[i], p.rows.Offsets[i+1], batch.Weight(p.rows.Weights, i)
		copy(margins, null)
		linalg.AddRows(margins, p.rows.Columns[lo:hi], p.rows.Values[lo:hi], weights)
		value := loss.Gradient(margins, int(p.rows.Labels[i]))
		linalg.Round(gradients, margins)
		linalg.Scale(gradients, float32(weight))
		return float64(value * weight)
	}
	trained := p.rows.Rows() - p.rows.Rows()/param.Parts
	for step := range minClassEpochs * trained {
		i, decayed := step%trained, float32(rate*math.Sqrt(1-float64(step)/float64(minClassEpochs*trained)))
		score(i)
		lo, hi := p.rows.Offsets[i], p.rows.Offsets[i+1]
		linalg.ScatterRowsAdaGrad(weights, squares, p.rows.Columns[lo:hi], p.rows.Values[lo:hi], gradients, decayed, damping)
	}
	for i := trained; i < p.rows.Rows(); i++ {
		losses = append(losses, score(i))
	}
	return losses
}
