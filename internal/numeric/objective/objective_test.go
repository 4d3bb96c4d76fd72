package objective

import (
	"fmt"
	"math"
	"slices"
	"testing"

	g "gorgonia.org/gorgonia"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

var testSettings = Settings{PositiveLabel: 3, Power: 1.3, Quantile: 0.8}

const testWidth = 0.3

// A definition builds the textbook formula of a loss, for the margin m with the value at, and the label y.
type definition func(m *g.Node, at, y float64) *g.Node

// definitions has an entry for each loss of one margin, and for each smoothed one.
var definitions = map[string]definition{
	"squared":  func(m *g.Node, _, y float64) *g.Node { return times(0.5, square(plus(-y, m))) },
	"logistic": func(m *g.Node, _, y float64) *g.Node { return ln(plus(1, exp(-sign(y), m))) },
	"hinge":    hingeDefinition,
	"smoothed hinge": func(m *g.Node, at, y float64) *g.Node {
		if math.Abs(1-sign(y)*at) > hingeSmoothing {
			return nil // the Hessian is a bound: see TestSmoothedHinge
		}
		return times(0.25/hingeSmoothing, square(plus(1+hingeSmoothing, times(-sign(y), m))))
	},
	"poisson": func(m *g.Node, _, y float64) *g.Node { return add(exp(1, m), times(-y, m)) },
	"gamma":   func(m *g.Node, _, y float64) *g.Node { return plus(-math.Log(y)-1, add(m, times(y, exp(-1, m)))) },
	"tweedie": func(m *g.Node, _, y float64) *g.Node {
		a, b := 1-testSettings.Power, 2-testSettings.Power
		return plus(math.Pow(y, b)/(a*b), add(times(-y/a, exp(a, m)), times(1/b, exp(b, m))))
	},
	"quantile": func(m *g.Node, at, y float64) *g.Node {
		if at > y {
			return times(1-testSettings.Quantile, plus(-y, m))
		}
		return times(-testSettings.Quantile, plus(-y, m))
	},
	"smoothed quantile": func(m *g.Node, _, y float64) *g.Node {
		e := plus(-y, m)
		s := exp(0.5, ln(plus(testWidth*testWidth, square(e))))
		barrier := times(-testWidth, ln(times(0.5/testWidth, plus(testWidth, s))))
		return add(times(0.5-testSettings.Quantile, e), times(0.5, add(plus(-testWidth, s), barrier)))
	},
}

func hingeDefinition(m *g.Node, at, y float64) *g.Node {
	if sign(y)*at > 1 {
		return times(0, m)
	}
	return plus(1, times(-sign(y), m))
}

func sign(y float64) float64 {
	if y == float64(testSettings.PositiveLabel) {
		return 1
	}
	return -1
}

func add(a, b *g.Node) *g.Node           { return g.Must(g.Add(a, b)) }
func plus(c float64, a *g.Node) *g.Node  { return add(a, g.NewConstant(c)) }
func times(c float64, a *g.Node) *g.Node { return g.Must(g.Mul(a, g.NewConstant(c))) }
func exp(c float64, a *g.Node) *g.Node   { return g.Must(g.Exp(times(c, a))) }
func ln(a *g.Node) *g.Node               { return g.Must(g.Log(a)) }
func square(a *g.Node) *g.Node           { return g.Must(g.Square(a)) }

// differentiate returns the value of a formula and its first two derivatives, or nil for a nil formula.
func differentiate(t *testing.T, at float64, formula func(m *g.Node) *g.Node) []float64 {
	variable := func() *g.Node { return g.NewScalar(g.NewGraph(), g.Float64, g.WithName("m"), g.WithValue(at)) }
	f := formula(variable())
	if f == nil {
		return nil
	}
	var values []float64
	for range 3 {
		m := variable()
		var value g.Value
		g.Read(add(substitute(f, m), times(0, m)), &value)
		machine := g.NewTapeMachine(m.Graph())
		defer machine.Close()
		if err := machine.RunAll(); err != nil {
			t.Fatal(err)
		}
		values = append(values, value.Data().(float64))
		if len(values) < 3 {
			m = variable()
			gradient, err := g.Grad(add(substitute(f, m), times(0, m)), m) // f alone may be a constant
			if err != nil {
				t.Fatal(err)
			}
			f = gradient[0]
		}
	}
	return values
}

// substitute copies an expression into the graph of m. gorgonia caches a derivative in each node, so it cannot
// differentiate one graph twice.
func substitute(n, m *g.Node) *g.Node {
	if n.Op() == nil {
		return m
	}
	var children g.Nodes
	for from := n.Graph().From(n.ID()); from.Next(); {
		children = append(children, substitute(from.Node().(*g.Node), m))
	}
	if children == nil {
		return m.Graph().Constant(n.Value())
	}
	return g.Must(g.ApplyOp(n.Op(), children...))
}

func expect(t *testing.T, what string, want []float64, got ...float64) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-9*(1+math.Abs(b)) }) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestDerivatives(t *testing.T) {
	for _, loss := range losses {
		if loss.Ranks { // see TestLambdarankAgainstAllPairs
			continue
		}
		t.Run(loss.Name, func(t *testing.T) {
			if loss.Link == MultinomialLogit {
				testMulticlass(t)
				return
			}
			o := loss.New(testSettings)
			testFunction(t, o, loss.Name)
			if smooth := o.Smoothed(Smoothing{Width: testWidth}); smooth != o.Function {
				testFunction(t, &Objective{loss, smooth}, "smoothed "+loss.Name)
			}
		})
	}
}

func testFunction(t *testing.T, o *Objective, name string) {
	define := definitions[name]
	if define == nil {
		t.Fatalf("add the definition of %s", name)
	}
	for _, y := range []float32{-2, 0, 0.5, 3} {
		for _, at := range []float64{-4, -1.05, 1e-5, 0.95, 3.5} {
			if !o.Accepts(y) {
				continue
			}
			if want := differentiate(t, at, func(m *g.Node) *g.Node { return define(m, at, float64(y)) }); want != nil {
				t.Run(fmt.Sprint(name, " label ", y, " margin ", at), func(t *testing.T) { testPoint(t, o, at, y, want) })
			}
		}
	}
}

// testPoint compares every method that has a derivative with the loss, gradient and Hessian in want.
func testPoint(t *testing.T, o *Objective, at float64, y float32, want []float64) {
	loss, gradient := o.Gradient(at, y)
	expect(t, "Gradient", want[:2], loss, gradient)
	all := []float64{0, at, 0}
	DeriveAll(o.Function, all[:1], all[1:2], all[2:], []float32{y})
	expect(t, "DeriveAll", want, all...)
	gradients, hessians := make([]float64, 2), make([]float64, 2)
	sum := o.Derive(gradients, hessians, []float64{at, at}, []float32{y, y}, []float32{1, 2})
	expect(t, "Derive", want, sum/3, gradients[1]/2, hessians[1]/2)
	if f, ok := o.Function.(Canonical); ok {
		expect(t, "HessianFromGradient", want[2:], f.HessianFromGradient(gradient, y))
	}
	if f, ok := o.Function.(Family); ok {
		_, gradient, hessian := f.HalfDeviance(at, y)
		expect(t, "HalfDeviance", want[1:], gradient, hessian)
		// The Hessian is linear in the label, so its mean is that at the mean label.
		_, _, h1 := o.Derivatives(at, 1)
		_, _, h2 := o.Derivatives(at, 2)
		expect(t, "Information", []float64{h1 + (h2-h1)*(o.Link.Inverse(at)-1)}, f.Information(at))
	}
	if f, ok := o.Function.(Bounded); ok { // the bounds touch the loss at the opposite margin too
		_, opposite := o.Gradient(-at, y)
		expect(t, "HessianBound", []float64{(gradient - opposite) / (2 * at)}, f.HessianBound(at))
	}
}

// testMulticlass differentiates along directions in the space of the margins, for a row of class 1.
func testMulticlass(t *testing.T) {
	margins := []float64{0.3, -1.2, 2}
	softplus := func(weight, sign float64, z *g.Node) *g.Node { return times(weight, ln(plus(1, exp(sign, z)))) }
	for loss, define := range map[Multiclass]func(a, b, c *g.Node) *g.Node{
		Multinomial(nil): func(a, b, c *g.Node) *g.Node {
			return add(ln(add(exp(1, a), add(exp(1, b), exp(1, c)))), times(-1, b))
		},
		Multinomial([]int{2}): func(a, b, _ *g.Node) *g.Node { return add(ln(add(exp(1, a), exp(1, b))), times(-1, b)) },
		OneVsRest([]float64{0.2, 0.1, 0.7}, []int{2}): func(a, b, _ *g.Node) *g.Node {
			return add(softplus(0.5/0.8, 1, a), softplus(0.5/0.1, -1, b))
		},
	} {
		for k, d := range [][]float64{{1, 0, 0}, {0, 1, 0}, {0, 0, 1}, {0.5, -2, 3}} {
			want := differentiate(t, 0, func(m *g.Node) *g.Node {
				z := func(k int) *g.Node { return plus(margins[k], times(d[k], m)) }
				return define(z(0), z(1), z(2))
			})
			gradient, p, q := slices.Clone(margins), slices.Clone(margins), slices.Clone(d)
			value := loss.Gradient(gradient, 1)
			loss.PrepareHessian(p, 1)
			loss.HessianProduct(q, p, 2)
			expect(t, fmt.Sprintf("%#v along %v", loss, d), want, value, linalg.Dot(gradient, d), linalg.Dot(q, d)/2)
			if k < len(margins) {
				loss.HessianDiagonal(gradient, 1)
				expect(t, "HessianDiagonal", want[2:], gradient[k])
			}
		}
	}
}

// The null model of a Family predicts the mean label, and the summary of every loss has its metrics.
func TestNullModelAndMetrics(t *testing.T) {
	stats := LabelStatistics{Mean: 2.5, Rate: 2.5, Quantile: 3, Shares: []float64{0.25, 0.75}}
	for _, loss := range losses {
		o := loss.New(testSettings)
		if o.Function == nil || loss.Ranks {
			continue
		}
		rows := &Scored{Margins: slices.Repeat([]float64{o.NullMargin(stats)}, 2), Labels: []float32{1, 3}, Weights: []float32{1, 3}}
		gradients := make([]float64, 2)
		sum := o.Derive(gradients, make([]float64, 2), rows.Margins, rows.Labels, rows.Weights)
		if _, ok := o.Function.(Family); ok {
			expect(t, loss.Name+": gradient", []float64{0}, gradients[0]+gradients[1])
		}
		summary := metric.NewSummary(2)
		o.Observe(summary, rows)
		expect(t, loss.Name+": observed loss", []float64{sum}, summary.Loss)
		for _, name := range loss.Metrics {
			if _, ok := summary.Metrics()[name]; !ok {
				t.Errorf("%s lacks the metric %s", loss.Name, name)
			}
		}
	}
}

// TestSaturated compares densities with those of statsmodels.
func TestSaturated(t *testing.T) {
	for _, c := range [][4]float64{{3, 1.1, 0.5, -1.19293809}, {40, 1.8, 0.01, -1.93677547}, {2, 1.5, 0.001, 2.01501242}, {1, 2, 1, -1}} {
		if got := saturated(c[0], c[1], c[2]); math.Abs(got-c[3]) > 1e-6 {
			t.Errorf("y %v, power %v, dispersion %v: %v, want %v", c[0], c[1], c[2], got, c[3])
		}
	}
}

func TestClipped(t *testing.T) {
	o := Of("tweedie").New(testSettings).Clipped(5)
	for margin, want := range map[float64]float64{-20: -5, 0: -2, 20: 5} {
		_, gradient := o.Gradient(margin, 3)
		expect(t, "gradient", []float64{want}, gradient)
	}
}
