package fm

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/ps/optim"
)

func everyRow(int) bool { return true }

// ofLoss returns a model, rows and parameters. The softmax loss has three classes.
func ofLoss(t *testing.T, loss string, rule Stepper) (*Model, *batch.CSR, []float32) {
	t.Helper()
	data, rng := drawn(40, columns), rand.New(rand.NewPCG(5, 6))
	m, err := New(Settings{Loss: lossOf(loss), Rank: rank, Labels: []float32{0, 1, 2}}, rule)
	if err != nil {
		t.Fatal(err)
	}
	if m.outputs > 1 {
		for i := range data.Labels {
			data.Labels[i] = float32(i % 3)
		}
	}
	p := make([]float32, (columns+1)*m.width)
	for i := range p[:columns*m.width+m.outputs] {
		p[i] = float32(rng.NormFloat64()) / 3
	}
	return m, data, p
}

// TestAccumulate: gradient, diagonal and products are the differences of the loss that Evaluate measures.
func TestAccumulate(t *testing.T) {
	const h = 1.0 / 64
	for _, loss := range []string{"squared", "logistic", "softmax"} {
		m, data, p := ofLoss(t, loss, nil)
		at := func(key int, by float32) (loss float64, gradient []float64) {
			moved, sum := slices.Clone(p), metric.NewSummary(0)
			moved[key] += by
			gradient = make([]float64, len(p))
			m.Evaluate(data, everyRow, moved, sum)
			m.Accumulate(data, everyRow, moved, gradient, nil, nil)
			return sum.Loss, gradient
		}
		near := func(what string, key int, got, want float64) {
			if math.Abs(got-want) > 2e-3*(1+math.Abs(want)) {
				t.Errorf("%s, %s of key %d: %v, not %v", loss, what, key, got, want)
			}
		}
		gradient, diagonal, curves := make([]float64, len(p)), make([]float64, len(p)), make([]float64, data.Rows()*m.RowHessianSize())
		_, sum := m.Accumulate(data, everyRow, p, gradient, diagonal, curves)
		size := len(p) / (1 + rank)
		ofWeights, hessian := make([]float64, size), make([]float64, size*size)
		m.Hessian(data, everyRow, p, ofWeights, hessian)
		place := func(key int) int { return key/m.width*m.outputs + key%m.width }
		measured, _ := at(0, 0)
		near("loss", 0, sum, measured)
		for key := range columns*m.width + m.outputs {
			above, ofAbove := at(key, h)
			below, ofBelow := at(key, -h)
			near("gradient", key, gradient[key], (above-below)/(2*h))
			near("diagonal", key, diagonal[key], (ofAbove[key]-ofBelow[key])/(2*h))
			if key%m.width >= m.outputs {
				continue
			}
			direction, product := make([]float32, len(p)), make([]float64, len(p))
			direction[key] = 1
			near("gradient of Hessian", key, ofWeights[place(key)], gradient[key])
			m.Product(data, everyRow, curves, direction, product)
			for other, got := range product {
				if other%m.width < m.outputs {
					near("product", key, got, (ofAbove[other]-ofBelow[other])/(2*h))
					near("Hessian", key, hessian[place(min(key, other))*size+place(max(key, other))], got)
				}
			}
		}
	}
}

// TestLearnClasses: a block's gradient is that of Accumulate, and a local step of sgd follows it.
func TestLearnClasses(t *testing.T) {
	const rate = 0.25
	rule, err := optim.New(optim.Settings{Kind: "sgd", Rate: rate})
	if err != nil {
		t.Fatal(err)
	}
	for scale, rule := range map[float64]Stepper{1: nil, -rate: rule} {
		m, data, p := ofLoss(t, "softmax", rule)
		want := make([]float64, len(p))
		m.Accumulate(data, func(i int) bool { return i == 4 }, p, want, nil, nil)
		b := blockOf(data, batch.Row{Row: 4})
		var state []float32
		for _, c := range b.Columns {
			state = append(state, p[int(c)*m.width:][:m.width]...)
		}
		got, _ := m.Learn(b, state)
		for i, x := range got {
			if w := scale * want[int(b.Columns[i/m.width])*m.width+i%m.width]; math.Abs(float64(x)-w) > 1e-5 {
				t.Errorf("scale %v, key %d: %v, not %v", scale, i, x, w)
			}
		}
	}
}

// TestExpectedLabel: two classes with numeric labels are predicted on the labels' scale, and have the
// metrics of both.
func TestExpectedLabel(t *testing.T) {
	plain, data, p := ofLoss(t, "logistic", nil)
	for i, y := range data.Labels {
		data.Labels[i] = 2*y - 1
	}
	m, err := New(Settings{Loss: lossOf("logistic"), Rank: rank, Clip: []float32{-1, 1}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	means, want, got := []float64{}, metric.NewSummary(0), metric.NewSummary(0)
	for i, probability := range plain.Predict(nil, data, p) {
		means = append(means, 2*float64(probability)-1)
		if x := m.Predict(nil, data, p)[i]; math.Abs(float64(x)-means[i]) > 1e-6 {
			t.Errorf("row %d: %v, not %v", i, x, means[i])
		}
	}
	want.AddMeans(means, data.Labels, data.Weights)
	m.Evaluate(data, func(i int) bool { return i < 15 }, p, got)
	m.Evaluate(data, func(i int) bool { return i >= 15 }, p, got)
	for name, x := range want.Metrics() {
		if all := got.Metrics(); math.Abs(all[name]-x) > 1e-6 || all["logloss"] == 0 {
			t.Errorf("%s is %v in %v", name, x, all)
		}
	}
}
