package newton

import (
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// leastSquares is a dense regression. The last column is that of the bias.
type leastSquares struct {
	x [][]float64
	y []float64
	// rounding is by how much the diagonal of the folds' mean Hessians is too small.
	rounding float64
}

// regression returns rows whose first two columns differ by about gap. The label follows their
// difference, with the size signal.
func regression(rows, columns int, gap, signal float64) *leastSquares {
	r, p := rand.New(rand.NewPCG(3, 4)), &leastSquares{}
	for range rows {
		x := make([]float64, columns+1)
		for j := range x {
			x[j] = r.NormFloat64()
		}
		difference := x[1]
		x[1], x[columns] = x[0]+gap*difference, 1
		p.x, p.y = append(p.x, x), append(p.y, 0.3+signal*difference+0.1*r.NormFloat64())
	}
	return p
}

// sums does what workers do for a task.
func (p *leastSquares) sums(task param.FullBatchTask, part int, at []float64) (sums []float64, loss, weight float64) {
	n := len(at)
	sums = make([]float64, n*task.Pushed(n))
	for i, x := range p.x {
		if part > 0 && (1+i%param.Parts == part) != (task == param.ValidationLoss) {
			continue
		}
		slope := linalg.Dot(x, at)
		if task != param.Product {
			slope -= p.y[i]
		}
		linalg.AddScaled(sums[:n], x, slope)
		loss, weight = loss+slope*slope/2, weight+1
		for j, v := range x {
			if task == param.Diagonal {
				sums[n+j] += v * v
			} else if task == param.Hessian {
				linalg.AddScaled(sums[(1+j)*n:][:n], x, v)
			}
		}
	}
	return sums, loss, weight
}

// foldSums does what workers do for param.FoldHessians.
func (p *leastSquares) foldSums(folds int, state []float32) (sums []float32, scalars []float64) {
	n := len(p.x[0])
	for k := range folds {
		at := linalg.Doubles(state[:n])
		linalg.AddScaled(at, linalg.Doubles(state[(param.FoldSlot+k)*n:][:n]), 1)
		for _, task := range []param.FullBatchTask{param.Hessian, param.ValidationLoss} {
			own, loss, weight := p.sums(task, k+1, at)
			for j := n; j < len(own); j += n + 1 {
				own[j] -= p.rounding * weight
			}
			sums, scalars = append(sums, linalg.Singles(own)...), append(scalars, loss, weight)
		}
	}
	return sums, append(scalars[:2:2], scalars...)
}

// train runs GLM on one range, from some weights or zeros.
func (p *leastSquares) train(t *testing.T, s Settings, start []float32) (weights []float64, l2 float64, passes int) {
	t.Helper()
	s.Passes = 5000
	s.Solver.Rows, s.Solver.NullLoss, s.Solver.Mean = float64(len(p.y)), 0.5, 1
	program, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	n := len(p.x[0])
	program = program.On(0, n)
	state, o, terms := make([]float32, n*program.Slots()), program.New(), make([]float64, program.Terms())
	o.Begin(optim.Vectors{State: state, Keys: n, Penalized: n - 1})
	copy(state, start)
	for ; o.Task() != param.Over; passes++ {
		if passes == s.Passes {
			t.Fatal("it does not end")
		}
		if folds := o.Task().Folds(); folds > 0 {
			o.(*foldSearch).GatherFolds(p.foldSums(folds, state))
		} else {
			sums, loss, weight := p.sums(o.Task(), o.Part(), linalg.Doubles(state[:n]))
			o.Gather(linalg.Singles(sums), loss, weight)
		}
		memory := o.Memory().Append(nil) // the range moves in the middle of each step
		o = program.New()
		o.Begin(optim.Vectors{State: state, Keys: n, Penalized: n - 1})
		if err := o.Memory().Decode(memory); err != nil {
			t.Fatal(err)
		}
		o.Sum(terms, 0, n)
		o.Move(terms)
	}
	return linalg.Doubles(state[n : 2*n]), o.Penalty(), passes
}

// TestGLMOptimum compares with gonum's solution of the normal equations, also around a prior.
func TestGLMOptimum(t *testing.T) {
	const l2 = 0.05
	p := regression(200, 5, 0.5, 1)
	for _, prior := range [][]float32{nil, {3, -2, 1, 0, 0.5, 7}} {
		sums, _, rows := p.sums(param.Hessian, 0, make([]float64, 6))
		h, right := mat.NewDense(6, 6, sums[6:]), mat.NewVecDense(6, sums[:6])
		right.ScaleVec(-1, right)
		for j := range 5 {
			if h.Set(j, j, h.At(j, j)+l2*rows); prior != nil {
				right.SetVec(j, right.AtVec(j)+l2*rows*float64(prior[j]))
			}
		}
		var want mat.VecDense
		if err := want.SolveVec(h, right); err != nil {
			t.Fatal(err)
		}
		for _, exact := range []bool{true, false} {
			got, _, passes := p.train(t, Settings{L2: l2, Tolerance: 1e-5, Solver: &param.NewtonSettings{Exact: exact, Prior: prior != nil}}, prior)
			if !mat.EqualApprox(mat.NewVecDense(6, got), &want, 1e-4) || exact && passes > 3 {
				t.Errorf("exact %v, prior %v: %v after %d passes, want %v", exact, prior, got, passes, want.RawVector().Data)
			}
		}
	}
}

// TestGLMPenalty: each way to choose a penalty keeps a signal in the difference of two nearly equal
// columns, which needs a tiny one, and removes noise, which needs a large one.
func TestGLMPenalty(t *testing.T) {
	const rows, columns = 300, 10
	for name, s := range map[string]Settings{
		"criterion":             {L2: 1.0 / rows, Solver: &param.NewtonSettings{Exact: true, Thorough: true, Criterion: true}},
		"folds":                 {L2: 10, Parts: 5, Solver: &param.NewtonSettings{Exact: true, Thorough: true, Levels: 12}},
		"shared passes":         {L2: 10, Parts: 5, Solver: &param.NewtonSettings{Exact: true, Damped: true, Thorough: true, Levels: 12}},
		"one fold, iteratively": {L2: 10, Parts: 1, Solver: &param.NewtonSettings{Thorough: true, Levels: 12}},
	} {
		s.Tolerance = 1e-2
		p := regression(rows, columns, 2e-3, 1)
		weights, l2, _ := p.train(t, s, nil)
		if _, loss, _ := p.sums(param.Gradient, 0, weights); 2*loss/rows > 0.012 {
			t.Errorf("%s: with l2 %g the mse is %g, and the noise has 0.01", name, l2, 2*loss/rows)
		}
		if weights, l2, _ = regression(rows, columns, 1, 0).train(t, s, nil); l2 < 0.3 || math.Abs(weights[columns]-0.3) > 0.02 {
			t.Errorf("%s: noise gets the l2 %g and the bias %g", name, l2, weights[columns])
		}
	}
}

// TestFoldSearch compares with the search that fits each fold and level to its end, also around a prior.
func TestFoldSearch(t *testing.T) {
	p := regression(40, 20, 1, 0.2)
	for _, prior := range [][]float32{nil, {-0.3, 0.1, 0.1}} {
		for _, folds := range []int{1, param.Parts} {
			s := Settings{L2: 100, Parts: folds, Tolerance: 1e-3,
				Solver: &param.NewtonSettings{Exact: true, Thorough: true, Levels: 10, MinLevels: 4, Prior: prior != nil}}
			want, wantL2, _ := p.train(t, s, prior)
			s.Solver.Damped = true
			got, l2, passes := p.train(t, s, prior)
			if passes > 12 || math.Abs(l2/wantL2-1) > 0.05 || !floats.EqualApprox(got, want, 2e-3) {
				t.Errorf("%d folds, prior %v: l2 %g after %d passes, want %g\n%v\n%v", folds, prior, l2, passes, wantL2, got, want)
			}
		}
	}
}

// TestGLMPerfectFit: labels without noise leave a loss that only rounding can lower.
func TestGLMPerfectFit(t *testing.T) {
	p := regression(50, 4, 1, 0)
	for i, x := range p.x {
		p.y[i] = 0.3*x[0] - 0.7*x[2] + 0.1
	}
	for _, exact := range []bool{true, false} {
		if w, _, passes := p.train(t, Settings{L2: 1e-12, Tolerance: 1e-9, Solver: &param.NewtonSettings{Exact: exact, Thorough: true}}, nil); passes > 30 || math.Abs(w[2]+0.7) > 1e-6 {
			t.Errorf("exact %v: %v after %d passes", exact, w, passes)
		}
	}
}

func TestNewRefuses(t *testing.T) {
	solver := &param.NewtonSettings{}
	for _, s := range []Settings{{L2: -1, Tolerance: 0.1, Solver: solver}, {L2: math.NaN(), Tolerance: 0.1, Solver: solver},
		{Solver: solver}, {Tolerance: 1, Solver: solver}, {Tolerance: math.NaN(), Solver: solver}, {Tolerance: 0.1}} {
		if _, err := New(s); param.KindOf(err) != param.Invalid {
			t.Errorf("%+v: %v", s, err)
		}
	}
}

// crossValidated returns the summed validation loss of a penalty, from the normal equations of each fold.
func (p *leastSquares) crossValidated(t *testing.T, l2 float64) (total float64) {
	n := len(p.x[0])
	for fold := 1; fold <= param.Parts; fold++ {
		sums, _, rows := p.sums(param.Hessian, fold, make([]float64, n))
		h, right := mat.NewDense(n, n, sums[n:]), mat.NewVecDense(n, sums[:n])
		for j := range n - 1 {
			h.Set(j, j, h.At(j, j)+l2*rows)
		}
		var w mat.VecDense
		if err := w.SolveVec(h, right); err != nil {
			t.Fatal(err)
		}
		w.ScaleVec(-1, &w)
		_, loss, _ := p.sums(param.ValidationLoss, fold, w.RawVector().Data)
		total += loss
	}
	return total
}

// TestFoldSearchWithRoundedHessians compares with a search that solves each fold at each level. The rounding errors nearly
// cancel the weakest penalty, as they can with the hundred nearly equal columns of a spectrum.
func TestFoldSearchWithRoundedHessians(t *testing.T) {
	const first, levels, weakest = 10.0, 6, 1e-4
	p := regression(60, 4, 1e-4, 0.1)
	for i, x := range p.x {
		p.y[i] += x[2]
	}
	least := math.Inf(1)
	for level := range levels {
		least = min(least, p.crossValidated(t, timesPowerOfTen(first, -float64(level))))
	}
	for _, share := range []float64{0, 0.9, 0.99, 0.995, 1, 1.001, 2} {
		p.rounding = share * weakest
		_, l2, _ := p.train(t, Settings{L2: first, Parts: param.Parts, Tolerance: 1e-2,
			Solver: &param.NewtonSettings{Exact: true, Damped: true, Thorough: true, Levels: levels, MinLevels: 3}}, nil)
		if got := p.crossValidated(t, l2); got > 1.05*least {
			t.Errorf("rounding %g: l2 %g has the validation loss %g, and the best level %g", p.rounding, l2, got, least)
		}
	}
}

// TestSolveWithNegativeCurvature: an eigenvalue that rounding has made negative must not make the step longer than the
// penalty alone allows.
func TestSolveWithNegativeCurvature(t *testing.T) {
	const l2, gradient = 8e-7, 1e-6
	g := NewGLM(Settings{L2: l2, Solver: &param.NewtonSettings{Exact: true}}, 2)
	g.Begin(optim.Vectors{State: make([]float32, 2*g.Shape().Slots), Keys: 2, Penalized: 2})
	g.gatherExact([]float32{gradient, -gradient, 1, 1 + 1e-6, 1 + 1e-6, 1}, 0, 1)
	if g.solve(l2); math.Abs(float64(g.Slot(slotStep)[0])) > gradient/l2 {
		t.Errorf("the step is %v", g.Slot(slotStep))
	}
}
