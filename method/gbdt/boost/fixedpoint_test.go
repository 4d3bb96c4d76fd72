package boost

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/numeric/objective"
)

func generate[T any](n int, next func() T) []T {
	x := make([]T, n)
	for i := range x {
		x[i] = next()
	}
	return x
}

func quantized(rows []derivatives) (scale, []sums) {
	var gradients, hessians exactSum
	for _, d := range rows {
		gradients.add(math.Abs(float64(d.gradient)))
		hessians.add(float64(d.hessian))
	}
	f, fixed := newScale(int64(len(rows)), gradients.value(), hessians.value()), make([]sums, len(rows))
	quantize(fixed, rows, new(f.quantizer()))
	return f, fixed
}

func near(got, want, tolerance float64) bool { return math.Abs(got-want) <= tolerance*math.Abs(want) }

// One row is a billion times as large as each of the others.
func TestHeavyTailsNeitherOverflowNorVanish(t *testing.T) {
	const n = 1<<16 - 2
	for _, unit := range []float32{1e-30, 1, 1e28} {
		rows := append(slices.Repeat([]derivatives{{-unit, unit}}, n), derivatives{-1e9 * unit, 1e9 * unit})
		f, fixed := quantized(rows)
		var sum sums
		want := 0.0
		for i, x := range fixed {
			sum, want = sum.plus(x), want+float64(rows[i].hessian)
			if f.rows(sum) != int64(i+1) || !near(f.gradient(sum), -want, 1e-6) || !near(f.hessian(sum), want, 1e-4) {
				t.Fatalf("%d rows of %g sum to %d, %g, %g", i+1, unit, f.rows(sum), f.gradient(sum), f.hessian(sum))
			}
		}
	}
}

func TestExactSumIgnoresOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	values := generate(1000, func() float64 { return math.Exp(30 * r.NormFloat64()) })
	var forward, backward exactSum
	want := 0.0
	for i, x := range values {
		forward.add(x)
		backward.add(values[len(values)-1-i])
		want += x
	}
	if forward != backward || !near(forward.value(), want, 1e-6) || forward.add(math.Inf(1)) || forward.add(math.NaN()) {
		t.Errorf("sums %g and %g, want %g", forward.value(), backward.value(), want)
	}
}

func TestFusedLossesAgreeWithTheirObjectives(t *testing.T) {
	for name := range lossKinds {
		o := objective.Of(name).New(objective.Settings{PositiveLabel: 3})
		d, dst := newDeriver(o, []float32{0, 3}), make([]derivatives, 1)
		for margin := -15.0; margin < 15; margin += 0.375 {
			for _, label := range d.labels {
				sums, ok := d.fused.derive(dst, []float64{margin}, []float32{label}, []float32{5})
				loss, gradient, hessian := o.Derivatives(margin, label)
				if !ok || !near(sums.loss, 5*loss, 1e-4) || !near(float64(dst[0].gradient), 5*gradient, 1e-5) ||
					!near(sums.hessian, 5*d.damping*hessian, 1e-5) {
					t.Fatalf("%s of %v and %v: %+v, want 5 times %v, %v, %v", name, margin, label, sums, loss, gradient, hessian)
				}
			}
		}
		if _, ok := d.fused.derive(dst, []float64{1e39}, []float32{0}, []float32{1}); ok {
			t.Errorf("%s does not report an overflow", name)
		}
	}
}

func TestQuantilesOfResiduals(t *testing.T) {
	residuals := generate(20_000, rand.New(rand.NewPCG(1, 2)).NormFloat64)
	var h residualHistogram
	for _, x := range residuals {
		h.add(x, 7)
	}
	slices.Sort(residuals)
	for _, q := range []float64{0.05, 0.3, 0.6, 0.9} {
		if got, want := h.quantile(q), residuals[int(q*float64(len(residuals)))]; !near(got, want, 0.01) {
			t.Errorf("quantile %v is %v, want %v", q, got, want)
		}
	}
}
