package quasinewton

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// naive is the solver as a textbook would write it: whole vectors of float64, on one machine. A wrong preconditioner or
// recursion still converges, only more slowly, so only a comparison of the single steps finds it.
type naive struct {
	*fit
	factors, prior []float64 // by key; the factor of a bias is 0

	at             *evaluation // the accepted point
	measured       *evaluation // where the preconditioner was refreshed
	steps, changes [][]float64 // of the point and of the loss's gradient, the latest first
}

// evaluation has the mean loss at a point, and its derivatives.
type evaluation struct {
	point, gradient []float64
	loss, weight    float64
	hessians        [][]float64 // by row and output, weighted
	curvature       []float64   // their mean, by output
}

func (n *naive) row(i int) (columns []uint32, values []float32) {
	lo, hi := n.rows.Offsets[i], n.rows.Offsets[i+1]
	return n.rows.Columns[lo:hi], n.rows.Values[lo:hi]
}

func (n *naive) evaluate(point []float64) *evaluation {
	outputs, offsets := n.method.Outputs, make([]float32, len(point))
	n.Plan.Scaling.AddOffsets(offsets)
	biases := len(point) - outputs
	e := &evaluation{point: point, gradient: make([]float64, len(point)), curvature: make([]float64, outputs)}
	for i := range n.rows.Rows() {
		columns, values := n.row(i)
		loss, derivatives, hessians := []float64{0}, make([]float64, outputs), make([]float64, outputs)
		for k := range derivatives {
			derivatives[k] = point[biases+k] + float64(offsets[biases+k]) + math.Log(batch.Weight(n.rows.Exposure, i))
			for j, column := range columns {
				derivatives[k] += point[int(column)*outputs+k] * float64(values[j])
			}
		}
		n.model.DeriveAll(loss, derivatives, hessians, n.rows.Labels[i:i+1])
		weight := batch.Weight(n.rows.Weights, i)
		for j, column := range columns {
			floats.AddScaled(e.gradient[int(column)*outputs:][:outputs], weight*float64(values[j]), derivatives)
		}
		floats.AddScaled(e.gradient[biases:], weight, derivatives)
		floats.Scale(weight, hessians)
		floats.Add(e.curvature, hessians)
		e.loss, e.weight, e.hessians = e.loss+weight*loss[0], e.weight+weight, append(e.hessians, hessians)
	}
	e.loss /= e.weight
	floats.Scale(1/e.weight, e.gradient)
	floats.Scale(1/e.weight, e.curvature)
	return e
}

// ridge returns the L2 strength of a key, of which the path's part has no penalty factor.
func (n *naive) ridge(key int, strength float64) float64 {
	if n.factors[key] == 0 {
		return 0
	}
	return strength + n.method.l2*n.factors[key]*n.factors[key]
}

func (n *naive) l1Penalty(point []float64) (sum float64) {
	for key, w := range point {
		sum += n.method.l1 * n.factors[key] * math.Abs(w)
	}
	return sum
}

func (n *naive) objective(e *evaluation, strength float64) float64 {
	sum := e.loss + n.l1Penalty(e.point)
	for key, w := range e.point {
		sum += n.ridge(key, strength) / 2 * (w - n.prior[key]) * (w - n.prior[key])
	}
	return sum
}

// gradients returns that of the smooth part of the objective, and the subgradient of the whole that is closest to 0.
func (n *naive) gradients(strength float64) (smooth, steepest []float64) {
	for key, w := range n.at.point {
		g, l1 := n.at.gradient[key]+n.ridge(key, strength)*(w-n.prior[key]), n.method.l1*n.factors[key]
		smooth = append(smooth, g)
		if w == 0 {
			steepest = append(steepest, g-max(-l1, min(g, l1)))
		} else {
			steepest = append(steepest, g+math.Copysign(l1, w))
		}
	}
	return smooth, steepest
}

// dampedHessians returns those of a row at the measured point. Those of rows with extreme values are raised.
func (n *naive) dampedHessians(i int) []float64 {
	hessians := slices.Clone(n.measured.hessians[i])
	if _, values := n.row(i); n.method.LogLink || len(hessians) > 1 {
		mean := meanOf(n.measured.curvature) * n.measured.weight / float64(n.rows.Rows())
		for k := range hessians {
			hessians[k] = max(hessians[k], mean*(linalg.SumSquares(values)-float64(len(values)))/3000)
		}
	}
	return hessians
}

// moments returns the mean and the variance of each key's column, with the rows weighted by the Hessians of its output.
func (n *naive) moments() (means, variances []float64) {
	e, outputs := n.measured, n.method.Outputs
	means, variances = make([]float64, len(e.point)), make([]float64, len(e.point))
	for i := range n.rows.Rows() {
		columns, values := n.row(i)
		for k, damped := range n.dampedHessians(i) {
			for j, column := range columns {
				x, total := float64(values[j]), e.curvature[k]*e.weight
				means[int(column)*outputs+k] += e.hessians[i][k] * x / total
				variances[int(column)*outputs+k] += damped * x * x / total
			}
		}
	}
	for key, mean := range means {
		variances[key] = max(0, variances[key]-0.99*mean*mean)
		if n.factors[key] == 0 {
			variances[key] = 1
		}
	}
	return means, variances
}

// headMatrix returns the shrunk correlations of the head columns.
func (n *naive) headMatrix(shares []float64) *mat.Dense {
	head, rows := n.method.Head, n.rows.Rows()
	x, weights, counts := make([][]float64, len(head)), make([]float64, rows), make([]float64, len(head))
	for a := range x {
		x[a] = make([]float64, rows)
	}
	for i := range rows {
		weights[i] = meanOf(n.dampedHessians(i))
		columns, values := n.row(i)
		for j, column := range columns {
			if a, ok := slices.BinarySearch(head, column); ok {
				x[a][i], counts[a] = float64(values[j]), counts[a]+1
			}
		}
	}
	product := func(a, b []float64) float64 { return floats.Dot(weights, floats.MulTo(make([]float64, rows), a, b)) }
	all := float64(len(n.rows.Values))
	tail := (all - floats.Sum(counts)) / (all + float64(rows))
	for a := range x {
		damping := 1e-5 + 4/counts[a] + 0.25*tail*(1-counts[a]/float64(rows))
		if n.method.Outputs > 1 {
			damping += 0.05 - 1e-5
		}
		square := product(x[a], x[a])
		floats.AddConst(-floats.Dot(weights, x[a])/floats.Sum(weights), x[a])
		floats.Scale(math.Sqrt(shares[a]/(product(x[a], x[a])+damping*square)), x[a])
	}
	matrix := mat.NewDense(len(head), len(head), nil)
	for a := range x {
		for b := range x {
			matrix.Set(a, b, product(x[a], x[b]))
		}
		matrix.Set(a, a, 1)
	}
	return matrix
}

// preconditioner returns the product with the approximate inverse Hessian, and the inverse of its diagonal.
func (n *naive) preconditioner(strength float64) (apply func([]float64) []float64, inverse []float64) {
	m, outputs := n.method, n.method.Outputs
	means, variances := n.moments()
	smooth, steepest := n.gradients(strength)
	for key, g := range smooth {
		diagonal := variances[key]*n.at.curvature[key%outputs] + max(m.Damping, n.ridge(key, max(strength, m.Damping)))
		if m.BoundSteps {
			diagonal += math.Abs(g) / 3
		}
		inverse = append(inverse, 1/diagonal)
		if m.l1 > 0 && n.at.point[key] == 0 && steepest[key] == 0 {
			inverse[key] = 0
		}
	}
	shares := n.solvers[0].head.dataShares // the solver keeps its factorization until the penalty's share has doubled or halved
	for a, column := range m.Head {
		share := 0.0
		for k, curvature := range n.at.curvature {
			key := int(column)*outputs + k
			share += variances[key] * curvature * inverse[key] / float64(outputs)
		}
		if ratio := (1 + 1e-5 - share) / (1 + 1e-5 - shares[a]); ratio < 0.49 || ratio > 2.02 {
			n.t.Fatalf("the head column %d is factorized with the share %g, but has %g", a, shares[a], share)
		}
	}
	var head mat.Dense
	check(n.t, head.Inverse(n.headMatrix(shares)))
	return func(v []float64) []float64 {
		z, biases := make([]float64, len(v)), len(v)-outputs
		for key := range z {
			z[key] = (v[key] - means[key]*v[biases+key%outputs]) * math.Sqrt(inverse[key])
		}
		for k := range outputs {
			var own []float64
			for _, column := range m.Head {
				own = append(own, z[int(column)*outputs+k])
			}
			for a, column := range m.Head {
				z[int(column)*outputs+k] = floats.Dot(head.RawRowView(a), own)
			}
		}
		for key := range z {
			z[key] *= math.Sqrt(inverse[key])
		}
		for key := range biases {
			z[biases+key%outputs] -= means[key] * z[key]
		}
		return z
	}, inverse
}

// direction is the two-loop recursion. It also returns the decrease that the diagonal alone promises.
func (n *naive) direction(strength float64) (q []float64, decrement float64) {
	precondition, inverse := n.preconditioner(strength)
	_, q = n.gradients(strength)
	for key, g := range q {
		decrement += g * g * inverse[key] / 2
	}
	var ys [][]float64
	var alphas []float64
	for i, s := range n.steps[:min(len(n.steps), n.method.History)] {
		y := slices.Clone(n.changes[i])
		for key := range y {
			y[key] += n.ridge(key, strength) * s[key]
		}
		ys, alphas = append(ys, y), append(alphas, floats.Dot(s, q)/floats.Dot(s, y))
		floats.AddScaled(q, -alphas[i], y)
	}
	q = precondition(q)
	if len(ys) > 0 {
		floats.Scale(floats.Dot(n.steps[0], ys[0])/floats.Dot(ys[0], precondition(ys[0])), q)
	}
	for i, y := range slices.Backward(ys) {
		floats.AddScaled(q, alphas[i]-floats.Dot(y, q)/floats.Dot(n.steps[i], y), n.steps[i])
	}
	return q, decrement
}

// trial takes a step against a direction. With an L1 penalty no weight crosses 0, or leaves it uphill.
func (n *naive) trial(direction []float64, length, strength float64) []float64 {
	trial := floats.AddScaledTo(make([]float64, len(direction)), n.at.point, -length, direction)
	_, steepest := n.gradients(strength)
	for key, w := range n.at.point {
		if n.method.l1*n.factors[key] > 0 && (w*trial[key] < 0 || w == 0 && steepest[key]*trial[key] >= 0) {
			trial[key] = 0
		}
	}
	return trial
}

func difference(a, b []float64) []float64 { return floats.SubTo(make([]float64, len(a)), a, b) }

// follow runs some epochs of the solver, and compares each trial point with the naive one. One step is made far too
// long, for the line search to shorten it.
func (n *naive) follow(epochs int) {
	s := n.solvers[0]
	slot := func(i int) []float64 { return linalg.Doubles(s.between(0, s.Keys).Slot(i)) }
	var direction []float64
	length, reach, rejections := 0.0, 1.0, 0
	for epoch := range epochs {
		e, strength, refresh := n.evaluate(slot(slotTrial)), s.path.strength(), s.task().refresh
		n.step(param.Round(epoch * rounds))
		if factor := n.shortening(e, strength); factor < 1 {
			length, reach, rejections = length*factor, reach*factor, rejections+1
		} else {
			if n.accept(e, refresh); (s.age == 0) != refresh {
				n.t.Fatalf("epoch %d: the preconditioner has the age %d", epoch, s.age)
			}
			reach = min(1, max(0.1, 4*reach))
			if epoch == 2 {
				reach, s.line.Reach = 6, 6
			}
			length, direction = reach, nil
		}
		for round := 1; round < rounds; round++ {
			n.step(param.Round(epoch*rounds + round))
		}
		strength = s.path.strength()
		if got, want := s.Progress(0).Objective, n.objective(n.at, strength); math.Abs(got-want) > 1e-6 {
			n.t.Fatalf("epoch %d: the objective is %g, want %g", epoch, got, want)
		}
		if s.path.over {
			break
		}
		if direction == nil {
			var decrement float64
			if direction, decrement = n.direction(strength); math.Abs(s.path.decrement/decrement-1) > 0.01 {
				n.t.Fatalf("epoch %d: the decrement is %g, want %g", epoch, s.path.decrement, decrement)
			}
		}
		want := n.trial(direction, length, strength)
		if miss := floats.Distance(slot(slotTrial), want, 2) / floats.Distance(n.at.point, want, 2); !(miss < 2e-3) {
			n.t.Fatalf("epoch %d: the step differs from the naive one by %.2g of its length", epoch, miss)
		}
	}
	if rejections == 0 || len(n.steps) <= n.method.History {
		n.t.Errorf("%d steps and %d rejections are too few for this test", len(n.steps), rejections)
	}
}

// shortening returns 1 if a trial point satisfies Armijo's condition. Otherwise it returns the share of the step at which
// a parabola has its minimum, within bounds.
func (n *naive) shortening(e *evaluation, strength float64) float64 {
	if n.at == nil {
		return 1
	}
	smooth, _ := n.gradients(strength)
	slope := floats.Dot(smooth, difference(e.point, n.at.point)) + n.l1Penalty(e.point) - n.l1Penalty(n.at.point)
	change := n.objective(e, strength) - n.objective(n.at, strength)
	if change < min(0, 1e-4*slope) {
		return 1
	}
	return max(0.1, min(slope/(2*(slope-change)), 0.5))
}

func (n *naive) accept(e *evaluation, refresh bool) {
	if n.at != nil {
		n.steps = slices.Insert(n.steps, 0, difference(e.point, n.at.point))
		n.changes = slices.Insert(n.changes, 0, difference(e.gradient, n.at.gradient))
	}
	if n.at = e; refresh {
		n.measured = e
	}
}

// weighted gives rows random weights, from least/2 on.
func weighted(rows *batch.CSR, r *rand.Rand, least int) *batch.CSR {
	for range rows.Rows() {
		rows.Weights = append(rows.Weights, float32(least+r.IntN(4))/2)
	}
	return rows
}

func TestStepsAreThoseOfANaiveSolver(t *testing.T) {
	for name, c := range map[string]struct {
		kind           string
		classes        int
		l1             float64
		factors, prior bool
	}{
		"linear":          {kind: "linear", classes: 3},
		"logistic":        {kind: "logistic", classes: 2},
		"softmax":         {kind: "softmax", classes: 3},
		"poisson":         {kind: "poisson", classes: 3},
		"penalty factors": {kind: "logistic", classes: 2, factors: true},
		"prior":           {kind: "logistic", classes: 2, prior: true},
		"elastic net":     {kind: "logistic", classes: 2, l1: 1e-3, factors: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(3, 4))
			rows := weighted(generate(500, c.classes, 0.7), r, 1)
			if c.kind == "poisson" {
				rows.Exposure, rows.Values[3] = weighted(generate(500, 2, 0), r, 1).Weights, 90
			}
			f := newFit(t, rows, "model.kind="+c.kind, "model.l2=3e-4", "run.ranges=1")
			m := f.method
			// The head leaves out the last groups, and its sample has all rows.
			m.Head, m.SampleRate, m.History, m.l1, m.Prior = nil, 1e9, 3, c.l1, c.prior
			for column := range uint32(denseColumns + groups/2) {
				m.Head = append(m.Head, column)
			}
			f.start()
			s := f.solvers[0]
			n := &naive{fit: f, factors: make([]float64, s.Keys), prior: make([]float64, s.Keys)}
			for key := range s.Penalized {
				n.factors[key] = 1
				if c.factors {
					n.factors[key] = float64(1+r.IntN(6)) / 2
					s.Factors = append(s.Factors, float32(n.factors[key]))
				}
				if c.prior {
					n.prior[key] = float64(r.IntN(9)-4) / 16
					s.State[key] = float32(n.prior[key])
				}
			}
			if c.factors {
				s.Factors = append(s.Factors, 1) // of the bias
			}
			n.follow(10)
		})
	}
}
