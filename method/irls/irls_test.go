package irls

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/ps"
)

// TestFactor uses more rows than a panel has. Row 140 is the sum of two others.
func TestFactor(t *testing.T) {
	const n = 150
	g, x := rand.New(rand.NewPCG(1, 2)), make([][]float64, n)
	var a triangle
	for i := range x {
		for r := range 2 * n {
			if x[i] = append(x[i], g.NormFloat64()); i == 140 {
				x[i][r] = x[3][r] + x[135][r]
			}
		}
		for j := range i + 1 {
			a = append(a, linalg.Dot(x[i], x[j]))
		}
	}
	factor := linalg.LowerTriangle(linalg.Symmetric(n, a.at), n)
	if dependent := factor.Factor(collinearShare); !slices.Equal(dependent, []int{140}) {
		t.Fatal(dependent)
	}
	if d := factor.Dependence(140); math.Abs(d[3]-1)+math.Abs(d[135]-1)+math.Abs(d[4]) > 1e-9 {
		t.Error(d)
	}
	inverse := factor.Inverse()
	for i, v := range linalg.Sandwich(inverse, linalg.Symmetric(n, a.at), n) {
		if math.Abs(v-inverse[i]) > 1e-12 || i%(n+1) == 0 && i/n != 140 && !(v > 0) {
			t.Fatalf("element %d: A⁻¹·A·A⁻¹ has %v, and A⁻¹ %v", i, v, inverse[i])
		}
	}
}

// TestBands: the fit has the same bits if matrices come in bands, and if the state is restored from a snapshot
// after every round.
func TestBands(t *testing.T) {
	const columns = 12
	g, data := rand.New(rand.NewPCG(3, 4)), &batch.CSR{Offsets: []uint32{0}}
	for range 100 {
		for c := range uint32(columns) {
			if g.IntN(8) > 0 {
				data.Columns, data.Values = append(data.Columns, c), append(data.Values, float32(g.NormFloat64()))
			}
		}
		data.Labels, data.Offsets = append(data.Labels, float32(0.01*g.ExpFloat64())), append(data.Offsets, uint32(len(data.Columns)))
	}
	layout := crc32.NewIEEE()
	var results [][]float64
	for _, size := range []int{bandSize, 30} {
		m := &Method{family: familyOf(&job.Model{Kind: "gamma"}), roles: strings.Repeat("a", columns), n: columns + 1}
		m.cut(size)
		f, err := m.Fit(linalg.FromWords(nil, solve(m, data, layout).Result()))
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, slices.Concat(f.Estimates, f.Covariance, f.Robust))
	}
	if got, want := layout.Sum32(), uint32(0xa574c17f); got != want && runtime.GOARCH == "amd64" { // elsewhere the test's own sums may be fused
		t.Errorf("the states have the checksum %#x, and those of version 0.2.0 have %#x", got, want)
	}
	if !slices.Equal(results[0], results[1]) || math.Abs(results[0][0]-math.Log(0.01)) > 0.5 {
		t.Errorf("estimates %v and %v", results[0][:columns], results[1][:columns])
	}
}

// TestSeparation: one row on the wrong side makes a steep model finite.
func TestSeparation(t *testing.T) {
	for wrong, want := range map[int]task{-1: separated, 201: converged} {
		data := &batch.CSR{Offsets: []uint32{0}}
		for i := range 400 {
			label := float32(i / 200)
			if i == wrong {
				label = 0
			}
			data.Columns, data.Values = append(data.Columns, 0), append(data.Values, float32(i)-199.5)
			data.Labels, data.Offsets = append(data.Labels, label), append(data.Offsets, uint32(i+1))
		}
		m := &Method{family: familyOf(&job.Model{Kind: "logistic"}), roles: "a", n: 2}
		if m.cut(bandSize); solve(m, data, io.Discard).task != want {
			t.Errorf("wrong row %d: the outcome is not %v", wrong, want)
		}
	}
}

// solve runs the rounds of one worker, and restores the state from a snapshot after each.
func solve(m *Method, data *batch.CSR, snapshots io.Writer) *solver {
	s := m.newSolver()
	for round := 0; round < 500 && s.task <= scores; round++ {
		w := &workers{Method: m, order: s.order}
		w.Plan = &plan.Plan{Train: new(plan.Manifest), Scaling: &scaling.Scaling{Weight: 1}}
		from, to := m.bandBounds(s.band)
		p := pass{workers: w, sums: m.newSums(make([]float64, to-from)), positive: 1}
		for i := range data.Rows() {
			p.add(data, i)
		}
		state := ps.DenseState{Solver: s}
		state.Apply(&ps.Push{Change: p.fields().Append(nil)})
		var snapshot ps.Snapshot
		state.Save(&snapshot)
		binary.Write(snapshots, binary.LittleEndian, slices.Concat(snapshot.State, snapshot.Memory))
		s = m.newSolver()
		state = ps.DenseState{Solver: s}
		state.Load(&snapshot)
	}
	return s
}
