package ps

import (
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/method/fm/gibbs"
	"parley/method/fm/stagewise"
	"parley/method/linear/newton"
	"parley/ps/optim"
)

// TestOptimizerLayouts pins the state and the responses of each optimizer, in every round. If a checksum changes, so
// has the arithmetic or the layout of checkpoints, and those of earlier releases must still resume.
func TestOptimizerLayouts(t *testing.T) {
	type solver = param.NewtonSettings
	for _, c := range []struct {
		name     string
		settings newton.Settings
		want     uint32
	}{
		{"holdout", newton.Settings{Parts: 1, Solver: &solver{Prior: true}}, 0xa6d94ed9},
		{"folds", newton.Settings{Parts: 5, Solver: &solver{Exact: true, Thorough: true}}, 0x80ba73f6},
		{"criterion", newton.Settings{Solver: &solver{Exact: true, Criterion: true}}, 0x438bf8fa},
		{"counts", newton.Settings{Parts: 2, Solver: &solver{Dispersion: 2, Deviance: 9}}, 0xaa461fd1},
		{"quantile", newton.Settings{Parts: 1, Solver: &solver{Exact: true, Smoothing: 1}}, 0xe402f552},
		{"stagewise", newton.Settings{Parts: 1, Solver: &solver{Prior: true}}, 0xb9d93b10},
		{"stagewise exact", newton.Settings{Solver: &solver{Exact: true, Criterion: true}}, 0x98ef3fac},
		{"gibbs", newton.Settings{}, 0x42caccdb},
	} {
		s := c.settings
		s.L2, s.Tolerance, s.Passes = 0.1, 1e-4, 1000
		if s.Solver != nil {
			s.Solver.Rows, s.Solver.NullLoss, s.Solver.Levels = layoutRows, 5, 6
		}
		var optimizer optim.FullBatch
		var err error
		kind, _, _ := strings.Cut(c.name, " ")
		switch kind {
		case "gibbs":
			optimizer, err = gibbs.New(gibbs.Settings{Block: layoutWidth})
		case "stagewise":
			optimizer, err = stagewise.New(stagewise.Settings{Linear: s, Block: layoutWidth})
		default:
			optimizer, err = newton.New(s)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, moves := range []bool{false, true} {
			if got := layoutChecksum(t, OptimizerMethod{FullBatch: optimizer.On(0, layoutKeys)}, kind, moves); got != c.want {
				t.Errorf("%s, moves %v: checksum %#x, want %#x", c.name, moves, got, c.want)
			}
		}
	}
}

const layoutRows, layoutKeys, layoutWidth = 60, 12, 3

// layoutChecksum runs an optimizer to its end. With moves, the range is rebuilt from a handover after each round.
func layoutChecksum(t *testing.T, method OptimizerMethod, kind string, moves bool) uint32 {
	r := NewRange(Spec{Span: param.Span{Hi: layoutKeys}, Width: 1, Workers: 1, Penalized: layoutKeys - layoutWidth, PerTally: 2, Method: method})
	all := buffer.Consecutive(nil, 0, layoutKeys)
	var sum uint32
	for round := range param.Round(2000) {
		pulled := r.Pull(Pull{Round: round, Offsets: all}, 1)[0].Values
		attachment := linalg.FromWords(nil, pulled[layoutKeys*method.Pulled():])
		task, part := param.TaskIn(int(attachment[0]))
		fold, _ := param.SplitStage(part)
		push := Push{Round: round}
		switch {
		case task == param.Over:
			return sum
		case round%2 == 1:
			totals := linalg.NewTreeSum(method.Terms())
			if err := totals.Merge(attachment[2:]); err != nil {
				t.Fatal(err)
			}
			push.Change = linalg.AppendWords(nil, totals.Total())
		default:
			push.Offsets, push.Change = all, leastSquares(task, fold, linalg.Doubles(pulled[:layoutKeys]), kind == "stagewise")
		}
		mustPush(t, r, push)
		h, p := r.Handover(), r.progress.current(r.solver(), r.round.tally.Rows)
		sum = crc32.Update(sum, castagnoli, bytesOf(h.Snapshot.State))
		sum = crc32.Update(sum, castagnoli, bytesOf(h.Snapshot.Memory))
		sum = crc32.Update(sum, castagnoli, bytesOf(h.Undo.Values))
		sum = crc32.Update(sum, castagnoli, bytesOf(linalg.Singles([]float64{r.L2(), p.Objective, p.Measure, p.Threshold, p.Weight, p.Done, float64(p.Fold)})))
		if moves {
			var err error
			if r, err = Adopt(r.spec, h); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Fatal("the optimizer does not end")
	return 0
}

// leastSquares returns the contribution of a fixed regression. With factors, Hessian products skip all but the
// first parameter of each column.
func leastSquares(task param.FullBatchTask, fold int, point []float64, factors bool) []float32 {
	random := rand.New(rand.NewPCG(1, 2))
	sums := make([]float64, layoutKeys*task.Pushed(layoutKeys))
	var loss, weight float64
	for i := range layoutRows {
		var x, weights []float64
		for j := range layoutKeys {
			x = append(x, float64((random.IntN(9)-4)*(1+j%5)))
			if j%layoutWidth == 0 {
				weights = append(weights, x[j])
			} else if factors && task == param.Product {
				x[j] = 0
			}
		}
		residual, label := linalg.Dot(x, point), x[0]+x[1]+float64(random.IntN(3))
		if fold > 0 && (1+i%param.Parts == fold) != (task == param.ValidationLoss) {
			continue
		}
		if task != param.Product {
			residual -= label
		}
		if task.KeysPerWeight() > 0 {
			x = weights
		}
		loss += float64(residual / 2 * residual)
		weight++
		if task.Block() > 0 { // every parameter is pulled towards 1
			for j, v := range x {
				sums[j] += float64(v * v * (1 - point[j]))
				sums[(1+min(1, j%layoutWidth))*layoutKeys+j] += v * v
			}
			continue
		}
		linalg.AddScaled(sums[:len(x)], x, residual)
		for j, v := range x {
			if task == param.Diagonal {
				sums[len(x)+j] += v * v
			} else if task == param.Hessian || task.KeysPerWeight() > 0 {
				linalg.AddScaled(sums[(1+j)*len(x):][:len(x)], x, v)
			}
		}
	}
	return linalg.AppendWords(linalg.Singles(sums), []float64{loss, weight})
}
