package linear_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/method/linear/newton"
	"parley/ps/optim"
)

// noisy returns rows of random numbers, and labels that hang on a few of them and on chance.
func noisy(rng *rand.Rand, rows, columns int) *batch.CSR {
	data := &batch.CSR{Offsets: []uint32{0}}
	for range rows {
		margin := rng.NormFloat64()
		for c := range uint32(columns) {
			x := rng.NormFloat64()
			data.Columns, data.Values = append(data.Columns, c), append(data.Values, float32(x))
			if c < 5 {
				margin += x / 2
			}
		}
		label := float32(0)
		if margin > 0 {
			label = 1
		}
		data.Labels, data.Offsets = append(data.Labels, label), append(data.Offsets, uint32(len(data.Columns)))
	}
	return data
}

// TestSearch: the l2 that newton finds predicts other rows about as well as the best of many.
func TestSearch(t *testing.T) {
	const columns = 100
	rng := rand.New(rand.NewPCG(5, 6))
	data, others := noisy(rng, 300, columns), noisy(rng, 5000, columns)
	model := modelOf("logistic", nil)
	measure := func(s newton.Settings, exact bool) (loss, l2 float64) {
		s.Solver = &param.NewtonSettings{Exact: exact, Rows: 300, NullLoss: math.Ln2, Mean: 0.5, Dispersion: 1, Levels: 6, MinLevels: 3}
		program := must(newton.New(s)).On(0, columns+1)
		point, l2 := searched(program, model, data)
		sum := metric.NewSummary(int64(others.Rows()))
		model.Evaluate(others, every, point, sum)
		return sum.MeanLoss(), l2
	}
	best := math.Inf(1)
	for l2 := 1e-5; l2 < 100; l2 *= 2 {
		loss, _ := measure(newton.Settings{L2: l2, Tolerance: 1e-4}, false) // conjugate gradients are cheaper here
		best = min(best, loss)
	}
	for _, exact := range []bool{true, false} {
		for _, parts := range []int{1, param.Parts} {
			if testing.Short() && exact && parts > 1 {
				continue
			}
			loss, l2 := measure(newton.Settings{L2: 3, Tolerance: 0.01, Parts: parts, Passes: 2000}, exact)
			t.Logf("%d parts: l2 %.3g, loss %.4f, the best has %.4f", parts, l2, loss, best)
			if lost := (loss - best) / (math.Ln2 - best); !(lost < 0.15) {
				t.Errorf("%d parts: l2 %v has the loss %v, the best %v", parts, l2, loss, best)
			}
		}
	}
}

// searched runs a program that may hold a part of the rows out.
func searched(program optim.FullBatch, model *linear.Model, data *batch.CSR) (point []float32, l2 float64) {
	n := program.Slots() // floats a key
	keys := 101
	state, o := make([]float32, keys*n), program.New()
	o.Begin(optim.Vectors{State: state, Keys: keys, Penalized: keys - 1})
	for range 2000 {
		task, part := o.Task(), o.Part()
		if task == param.Over {
			break
		}
		keep := func(i int) bool { return part == 0 || (i%param.Parts+1 == part) == (task == param.ValidationLoss) }
		sums, sum := make([]float64, keys*task.Pushed(keys)), linalg.NewTreeSum(program.Terms())
		rows, loss := int64(0), 0.0
		switch task {
		case param.Product:
			rows = model.Product(data, keep, curves(model, data, state[keys:2*keys]), state[:keys], sums)
		case param.Hessian:
			rows, loss = model.Hessian(data, keep, state[:keys], sums[:keys], sums[keys:])
			for i := range keys {
				for j := range i {
					sums[keys+i*keys+j] = sums[keys+j*keys+i]
				}
			}
		case param.Diagonal:
			rows, loss = model.Accumulate(data, keep, state[:keys], sums[:keys], sums[keys:], nil)
		default:
			rows, loss = model.Accumulate(data, keep, state[:keys], sums, nil, nil)
		}
		o.Gather(linalg.Singles(sums), loss, float64(rows))
		leaf := make([]float64, program.Terms())
		for lo := 0; lo < keys; lo += optim.LeafKeys {
			o.Sum(leaf, lo, min(keys, lo+optim.LeafKeys))
			sum.Add(lo/optim.LeafKeys, leaf)
		}
		o.Move(sum.Total())
	}
	return state[keys : 2*keys], o.Penalty()
}
