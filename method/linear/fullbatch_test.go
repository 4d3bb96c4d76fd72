package linear_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/method/linear/newton"
	"parley/ps/optim"
)

func every(int) bool { return true }

// TestFullBatchOptimum finds scikit-learn's optimum, to as many digits as scikit-learn
// gives, by newton with and without the whole Hessian.
func TestFullBatchOptimum(t *testing.T) {
	p := readProblem(t)
	n := p.Columns + 1
	for _, c := range []struct {
		model  string
		labels []float32
		want   float64
	}{{"logistic", p.Classes, p.Logistic}, {"linear", p.Numbers, p.Linear}} {
		model, data := modelOf(c.model, nil), p.csr(c.labels)
		for _, m := range []struct {
			name  string
			exact bool
			most  int // passes
		}{{"newton", false, 90}, {"newton, whole", true, 9}} {
			solver := &param.NewtonSettings{Exact: m.exact, Thorough: true, Rows: float64(data.Rows()), NullLoss: 0.5, Mean: 1, Dispersion: 1}
			program := must(newton.New(newton.Settings{L2: p.L2, Tolerance: 1e-6, Solver: solver})).On(0, n)
			point, passes := solve(program, model, data, p.Columns)
			s := metric.NewSummary(int64(data.Rows()))
			model.Evaluate(data, every, point, s)
			got := s.MeanLoss() + p.L2/2*linalg.SumSquares(point[:n-1])
			t.Logf("%s, %s: %v after %d passes, %.1e above the optimum", c.model, m.name, got, passes, got/c.want-1)
			if excess := got/c.want - 1; math.Abs(excess) > 1e-8 {
				t.Errorf("%s, %s: the objective is %v, the optimum %v", c.model, m.name, got, c.want)
			}
			if passes > m.most {
				t.Errorf("%s, %s: %d passes", c.model, m.name, passes)
			}
		}
	}
}

// curves returns what Product has to know of a point.
func curves(model *linear.Model, data *batch.CSR, point []float32) []float64 {
	all := make([]float64, data.Rows()*model.RowHessianSize())
	model.RowHessians(all, data, point)
	return all
}

// solve runs a program on one range, and returns the accepted point.
func solve(program optim.FullBatch, model *linear.Model, data *batch.CSR, penalized int) (point []float32, passes int) {
	n := penalized + 1
	state, o := make([]float32, n*program.Slots()), program.New()
	o.Begin(optim.Vectors{State: state, Keys: n, Penalized: penalized})
	for ; passes < 500 && o.Task() != param.Over; passes++ {
		task, loss := o.Task(), 0.0
		sums, sum := make([]float64, n*task.Pushed(n)), linalg.NewTreeSum(program.Terms())
		switch task {
		case param.Product:
			model.Product(data, every, curves(model, data, state[n:2*n]), state[:n], sums)
		case param.Hessian:
			_, loss = model.Hessian(data, every, state[:n], sums[:n], sums[n:])
			for i := range n {
				for j := range i {
					sums[n+i*n+j] = sums[n+j*n+i]
				}
			}
		case param.Diagonal:
			_, loss = model.Accumulate(data, every, state[:n], sums[:n], sums[n:], nil)
		default:
			_, loss = model.Accumulate(data, every, state[:n], sums, nil, nil)
		}
		o.Gather(linalg.Singles(sums), loss, float64(data.Rows()))
		leaf := make([]float64, program.Terms())
		for lo := 0; lo < n; lo += optim.LeafKeys {
			o.Sum(leaf, lo, min(n, lo+optim.LeafKeys))
			sum.Add(lo/optim.LeafKeys, leaf)
		}
		o.Move(sum.Total())
	}
	return state[n : 2*n], passes // slot 1 is the accepted point
}

// TestAccumulate compares gradients and Hessians with finite differences of the
// losses, for rows with weights and exposure.
func TestAccumulate(t *testing.T) {
	rng := rand.New(rand.NewPCG(11, 12))
	const columns, rows = 5, 40
	data := &batch.CSR{Offsets: []uint32{0}}
	for range rows {
		for c := range uint32(columns + 2) { // two are beyond the model
			if rng.IntN(2) == 0 {
				data.Columns, data.Values = append(data.Columns, c), append(data.Values, float32(rng.NormFloat64()))
			}
		}
		data.Labels = append(data.Labels, float32(rng.IntN(2)))
		data.Weights = append(data.Weights, float32(1+rng.IntN(3)))
		data.Exposure = append(data.Exposure, float32(0.5+rng.Float64()))
		data.Offsets = append(data.Offsets, uint32(len(data.Columns)))
	}
	keep := func(i int) bool { return i%5 != 0 }
	for _, kind := range []string{"logistic", "linear", "poisson"} {
		model := modelOf(kind, nil)
		weights := make([]float32, columns+1)
		for i := range weights {
			weights[i] = float32(rng.NormFloat64() / 2)
		}
		at := func(j int, step float32) (loss float64, gradient []float64) {
			moved, gradient := slices.Clone(weights), make([]float64, columns+1)
			moved[j] += step
			_, loss = model.Accumulate(data, keep, moved, gradient, nil, nil)
			return loss, gradient
		}
		hessian := make([]float64, (columns+1)*(columns+1))
		model.Hessian(data, keep, weights, make([]float64, columns+1), hessian)
		gradient, diagonal := make([]float64, columns+1), make([]float64, columns+1)
		if n, _ := model.Accumulate(data, keep, weights, gradient, diagonal, nil); n != rows*4/5 {
			t.Errorf("%s: %d rows", kind, n)
		}
		const step = 1. / 256
		for j := range weights {
			more, moreSlope := at(j, step)
			less, lessSlope := at(j, -step)
			if d := (more - less) / (2 * step); math.Abs(d-gradient[j]) > 1e-3*(1+math.Abs(d)) {
				t.Errorf("%s: gradient %d is %v, by differences %v", kind, j, gradient[j], d)
			}
			direction, product := make([]float32, columns+1), make([]float64, columns+1)
			direction[j] = 1
			model.Product(data, keep, curves(model, data, weights), direction, product)
			for i, h := range product {
				d := (moreSlope[i] - lessSlope[i]) / (2 * step)
				if math.Abs(d-h) > 1e-3*(1+math.Abs(d)) || math.Abs(h-hessian[min(i, j)*(columns+1)+max(i, j)]) > 1e-12*(1+math.Abs(d)) || i == j && math.Abs(h-diagonal[j]) > 1e-12*(1+math.Abs(d)) {
					t.Errorf("%s: the Hessian has %v or %v or %v at %d, %d, by differences %v", kind, h, hessian[min(i, j)*(columns+1)+max(i, j)], diagonal[j], i, j, d)
				}
			}
		}
	}
}
