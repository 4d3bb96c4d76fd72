package symbolic

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/expression"
)

// compile returns the program of a text and its two derivatives, under the logit link.
func compile(t *testing.T, text string) *expression.Program {
	t.Helper()
	g := expression.NewGraph()
	loss, err := g.Parse(text, g.Margin, g.Call(expression.Sigmoid, g.Margin))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	gradient := derivative(g, loss)
	return g.Compile(loss, gradient, derivative(g, gradient))
}

type function func(a, b float64) float64

type form struct {
	text string
	of   function
}

// leaves are functions of margin and label, and operations are functions of their operands A and B.
var leaves, operations = []form{
	{"margin", func(m, _ float64) float64 { return m }},
	{"prediction", func(m, _ float64) float64 { return 1 / (1 + math.Exp(-m)) }},
	{"(margin-label)", func(m, y float64) float64 { return m - y }},
	{"label", func(_, y float64) float64 { return y }},
	{"1", func(_, _ float64) float64 { return 1 }},
	{"2", func(_, _ float64) float64 { return 2 }},
	{"0.3", func(_, _ float64) float64 { return 0.3 }},
}, []form{
	{"(A+B)", func(a, b float64) float64 { return a + b }},
	{"(A-B)", func(a, b float64) float64 { return a - b }},
	{"(A*B)", func(a, b float64) float64 { return a * b }},
	{"(A/B)", func(a, b float64) float64 { return a / b }},
	{"(-A)", func(a, _ float64) float64 { return -a }},
	{"(1+exp(A))", func(a, _ float64) float64 { return 1 + math.Exp(a) }},
	{"exp(A)", func(a, _ float64) float64 { return math.Exp(a) }},
	{"log(A)", func(a, _ float64) float64 { return math.Log(a) }},
	{"sqrt(abs(A)+0.1)", func(a, _ float64) float64 { return math.Sqrt(math.Abs(a) + 0.1) }},
	{"pow(A,2)", func(a, _ float64) float64 { return a * a }},
	{"pow(A,-3)", func(a, _ float64) float64 { return math.Pow(a, -3) }},
	{"pow(abs(A)+0.1,B)", func(a, b float64) float64 { return math.Pow(math.Abs(a)+0.1, b) }},
	{"min(A,B)", math.Min},
	{"max(A,B)", math.Max},
}

// draw returns a random expression, with a function that computes it by package math. The function is NaN where a part
// of it is too large for finite differences.
func draw(r *rand.Rand, depth int) form {
	if depth == 0 {
		return leaves[r.IntN(len(leaves))]
	}
	op, a, b := operations[r.IntN(len(operations))], draw(r, depth-1), draw(r, r.IntN(depth))
	if strings.Contains(op.text, "B") && r.IntN(2) == 0 {
		a, b = b, a
	}
	return form{strings.NewReplacer("A", a.text, "B", b.text).Replace(op.text), func(m, y float64) float64 {
		x, z := a.of(m, y), b.of(m, y)
		if value := op.of(x, z); math.Abs(value) < 199 && !math.IsNaN(x+z) {
			return value
		}
		return math.NaN()
	}}
}

func differences(f function, m, y, step float64) [3]float64 {
	below, at, above := f(m-step, y), f(m, y), f(m+step, y)
	return [3]float64{at, (above - below) / (2 * step), (above - 2*at + below) / (step * step)}
}

func agree(a, b [3]float64, tolerance float64) bool {
	for i := range a {
		if !(math.Abs(a[i]-b[i]) <= tolerance*(1+math.Abs(b[i]))) {
			return false
		}
	}
	return true
}

// TestRandomExpressions compares the derivatives of 2,000 expressions with finite differences, and
// batches with single rows. The hash of the results must be the same on all processors.
func TestRandomExpressions(t *testing.T) {
	const rows = 11
	expressions, wantHash := 2000, "f8cb8ac83939b5c5"
	if testing.Short() {
		expressions, wantHash = 200, "0b4cfcefb3450597"
	}
	r, curved, hash := rand.New(rand.NewPCG(1, 2)), 0, uint64(0)
	for range expressions {
		var margins, labels, losses, gradients, hessians [rows]float64
		for i := range rows {
			margins[i], labels[i] = float64(r.IntN(4000)-2000)/997, float64(1+r.IntN(2000))/991
		}
		f, hasCurvature := draw(r, 2+r.IntN(3)), 0
		p := compile(t, f.text)
		p.All(margins[:], labels[:], losses[:], gradients[:], hessians[:])
		for i, m := range margins {
			var got [3]float64
			got[0], got[1], got[2] = p.At(m, labels[i])
			for k, x := range []float64{losses[i], gradients[i], hessians[i]} {
				if math.IsNaN(x) && math.IsNaN(got[k]) {
					continue
				}
				if math.Float64bits(x) != math.Float64bits(got[k]) {
					t.Fatalf("%s at %v: derivative %d is %v in a batch, and %v alone", f.text, m, k, x, got[k])
				}
				hash = linalg.Mix(hash + math.Float64bits(x))
			}
			want := differences(f.of, m, labels[i], 2e-4)
			if !agree(want, differences(f.of, m, labels[i], 4e-4), 3e-6) { // a corner or a pole is near
				continue
			}
			if !agree(got, want, 1e-5) {
				t.Fatalf("%s at %v, %v: got %v, want %v", f.text, m, labels[i], got, want)
			}
			if math.Abs(want[2]) > 0.01 {
				hasCurvature = 1
			}
		}
		curved += hasCurvature
	}
	if got := fmt.Sprintf("%016x", hash); got != wantHash || curved < expressions/2 {
		t.Errorf("the hash is %s, want %s; %d expressions have a curvature", got, wantHash, curved)
	}
}

func TestCornersAndSaturation(t *testing.T) {
	for _, c := range []struct {
		text   string
		margin float64
		want   [3]float64
	}{
		{"abs(margin)", 0, [3]float64{0, 0, 0}},
		{"pow(margin, 1)", 0, [3]float64{0, 1, 0}},
		{"pow(margin, 2)", 0, [3]float64{0, 0, 2}},
		{"max(3*margin, -margin)", 0, [3]float64{0, 1, 0}},
		{"pow(min(abs(margin), 1), 2)/2 + max(abs(margin) - 1, 0)", 1, [3]float64{0.5, 1, 0.25}},
		{"-log(1 - prediction)", 900, [3]float64{900, 1, 0}},
		{"-pow(1 - prediction, 0.5)*log(prediction)", 900, [3]float64{0, 0, 0}},
		{"-log(1/(1 + exp(-margin)))", -900, [3]float64{900, -1, 0}},
		{"log(exp(margin) + 1)", 900, [3]float64{900, 1, 0}},
	} {
		var got [3]float64
		got[0], got[1], got[2] = compile(t, c.text).At(c.margin, 0)
		if !agree(got, c.want, 1e-15) {
			t.Errorf("%s at %v: got %v, want %v", c.text, c.margin, got, c.want)
		}
	}
}
