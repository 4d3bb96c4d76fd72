package linear_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/ps/optim"
)

// problem is a dataset with rare columns and the optimum of each objective on
// it; see testdata/optimum.py.
type problem struct {
	Columns  int
	Value    float32
	L2       float64
	Rows     [][]uint32
	Classes  []float32
	Numbers  []float32
	Counts   []float32
	Exposure []float32
	Logistic float64
	Linear   float64
	Hinge    float64
	Poisson  float64
}

func readProblem(t *testing.T) (p problem) {
	text, err := os.ReadFile("testdata/optimum.json")
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *problem) csr(labels []float32) *batch.CSR {
	c := &batch.CSR{Labels: labels, Offsets: []uint32{0}}
	for _, row := range p.Rows {
		c.Columns = append(c.Columns, row...)
		for range row {
			c.Values = append(c.Values, p.Value)
		}
		c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
	}
	return c
}

// simulatedJob is the rounds of a job as trainers and servers carry them out together.
type simulatedJob struct {
	data    *batch.CSR
	columns int
	model   *linear.Model
	rule    optim.Rule
	workers int
	batch   int
	rounds  int64 // done
	state   []float32
	builder batch.Builder
	block   batch.Block
}

func newRun(t *testing.T, data *batch.CSR, columns int, kind string, s optim.Settings, workers, size int) *simulatedJob {
	rule, err := optim.New(s)
	if err != nil {
		t.Fatal(err)
	}
	model := modelOf(kind, rule)
	return &simulatedJob{data: data, columns: columns, model: model, rule: rule, workers: workers, batch: size,
		state: make([]float32, (columns+1)*rule.Slots())}
}

// epoch shuffles the rows and deals them out to rounds of full batches.
func (r *simulatedJob) epoch(rng *rand.Rand) {
	order := make([]batch.Row, r.data.Rows())
	for i, k := range rng.Perm(len(order)) {
		order[i].Row = uint32(k)
	}
	for step := r.workers * r.batch; len(order) >= step; order = order[step:] {
		r.round(order[:step])
	}
}

func (r *simulatedJob) round(rows []batch.Row) {
	n := r.columns + 1
	change, touched := make([]float32, len(r.state)), make([]uint32, n)
	for ; len(rows) > 0; rows = rows[r.batch:] {
		r.builder.Build(&r.block, []*batch.CSR{r.data}, rows[:r.batch], uint32(r.columns))
		columns := r.block.Columns
		var local []float32
		for s := range r.rule.Slots() {
			for _, column := range columns {
				local = append(local, r.state[s*n+int(column)])
			}
		}
		r.block.Round = r.rounds
		r.model.Learn(&r.block, local)
		for s := range r.rule.Slots() {
			linalg.ScatterAdd(change[s*n:(s+1)*n], columns, local[s*len(columns):(s+1)*len(columns)])
		}
		for _, c := range columns {
			touched[c]++
		}
	}
	r.rule.Combine(r.state, r.state, change, touched, optim.RoundInfo{Steps: float64(r.batch), Turn: r.rounds}, r.columns)
	r.rounds++
}

func (r *simulatedJob) objective(l2 float64) float64 {
	s := metric.NewSummary(int64(r.data.Rows()))
	r.model.Evaluate(r.data, func(int) bool { return true }, r.state[:r.columns+1], s)
	return s.MeanLoss() + l2/2*linalg.SumSquares(r.state[:r.columns])
}

// TestOptimum trains to scikit-learn's optimum of the penalised objective.
func TestOptimum(t *testing.T) {
	p := readProblem(t)
	for _, c := range []struct {
		model  string
		labels []float32
		want   float64
		s      optim.Settings
	}{
		{"logistic", p.Classes, p.Logistic, optim.Settings{Kind: "adagrad", Rate: 0.7}},
		{"logistic", p.Classes, p.Logistic, optim.Settings{Kind: "sgd", Rate: 0.1}},
		{"linear", p.Numbers, p.Linear, optim.Settings{Kind: "adagrad", Rate: 0.7}},
		{"linear", p.Numbers, p.Linear, optim.Settings{Kind: "sgd", Rate: 0.02}},
		{"hinge", p.Classes, p.Hinge, optim.Settings{Kind: "adagrad", Rate: 0.7}},
		{"hinge", p.Classes, p.Hinge, optim.Settings{Kind: "sgd", Rate: 0.02}},
		{"poisson", p.Counts, p.Poisson, optim.Settings{Kind: "adagrad", Rate: 0.7}},
		{"poisson", p.Counts, p.Poisson, optim.Settings{Kind: "sgd", Rate: 0.02}},
	} {
		if testing.Short() && c.s.Kind == "sgd" && c.model != "logistic" {
			continue
		}
		const epochs, workers, size = 100, 8, 10
		c.s.L2, c.s.Workers, c.s.Adaptive = p.L2, workers, true
		c.s.Schedule.Rounds = epochs * int64(len(p.Rows)/(workers*size))
		data := p.csr(c.labels)
		if c.model == "poisson" {
			data.Exposure = p.Exposure
		}
		r := newRun(t, data, p.Columns, c.model, c.s, workers, size)
		rng := rand.New(rand.NewPCG(1, 2))
		for range epochs {
			r.epoch(rng)
		}
		excess := (r.objective(p.L2) - c.want) / math.Abs(c.want)
		t.Logf("%s by %s: the objective is %.3f%% above the optimum", c.model, c.s.Kind, 100*excess)
		if excess < -1e-6 || excess > 0.01 {
			t.Errorf("%s by %s: the objective is %v, the optimum %v", c.model, c.s.Kind, r.objective(p.L2), c.want)
		}
	}
}

// TestScales: a feature in another unit has a weight in the inverse one, and nothing else
// changes: the steps suit whatever scale a feature has.
func TestScales(t *testing.T) {
	learn := func(unit float32) []float32 {
		rule := must(optim.New(optim.Settings{Kind: "adagrad", Rate: 0.7, Adaptive: true, Schedule: optim.Schedule{Rounds: 3}}))
		b := &batch.Block{Columns: []uint32{0, 1, 2}, Labels: []float32{1, 0, 1}, Offsets: []uint32{0, 3, 5, 7}, Round: 1,
			Index: []uint32{0, 1, 2, 1, 2, 0, 2}, Values: []float32{3 * unit, 1, 1, 2, 1, -unit, 1}}
		state := make([]float32, 2*len(b.Columns))
		modelOf("logistic", rule).Learn(b, state)
		return state[:len(b.Columns)]
	}
	want := learn(1)
	for _, unit := range []float32{1. / 1024, 4096} {
		got := learn(unit)
		got[0] *= unit
		if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-5, 0)); diff != "" || want[0] <= 0 {
			t.Errorf("in units of %v: %s", unit, diff)
		}
	}
}

// TestRareScales: of features that few rows have, one with a small value learns less than one
// with a large value: they have a common scale.
func TestRareScales(t *testing.T) {
	const rows = 50
	rule := must(optim.New(optim.Settings{Kind: "adagrad", Rate: 0.7, Adaptive: true, Schedule: optim.Schedule{Rounds: 1}}))
	b := &batch.Block{Labels: make([]float32, rows), Offsets: []uint32{0}}
	for i := range uint32(rows) {
		b.Columns, b.Labels[i] = append(b.Columns, i), 1
		b.Index, b.Values = append(b.Index, i, rows), append(b.Values, 0.1, 1)
		b.Offsets = append(b.Offsets, uint32(len(b.Index)))
	}
	b.Columns = append(b.Columns, rows)
	b.Values[0] = 0.01
	state := make([]float32, 2*len(b.Columns))
	modelOf("logistic", rule).Learn(b, state)
	if small, large := state[0], state[1]; small <= 0 || small > large/4 {
		t.Errorf("of the value 0.01 the weight is %v, of 0.1 it is %v", small, large)
	}
}

// BenchmarkLearn is one round's contribution of a worker on data shaped as a9a.
func BenchmarkLearn(b *testing.B) {
	for _, kind := range []string{"sgd", "adagrad", "gradient"} {
		b.Run(fmt.Sprintf("logistic/%s/rows=1024/nonzeros=14", kind), func(b *testing.B) {
			benchmarkLearn(b, kind)
		})
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func benchmarkLearn(b *testing.B, kind string) {
	rng := rand.New(rand.NewPCG(1, 2))
	model, pulled := modelOf("logistic", nil), 1
	if kind != "gradient" {
		rule := must(optim.New(optim.Settings{Kind: kind, Rate: 0.1}))
		model, pulled = modelOf("logistic", rule), rule.Pulled()
	}
	data := &batch.CSR{Offsets: []uint32{0}}
	rows := make([]batch.Row, 1024)
	for i := range rows {
		rows[i].Row = uint32(i)
		for k := range 14 {
			data.Columns = append(data.Columns, uint32(9*k+rng.IntN(9)))
			data.Values = append(data.Values, 1)
		}
		data.Labels = append(data.Labels, float32(rng.IntN(2)))
		data.Offsets = append(data.Offsets, uint32(len(data.Columns)))
	}
	var block batch.Block
	new(batch.Builder).Build(&block, []*batch.CSR{data}, rows, 126)
	state := make([]float32, len(block.Columns)*pulled)
	b.ReportAllocs()
	for b.Loop() {
		clear(state)
		model.Learn(&block, state)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/1024, "ns/row")
}

func modelOf(name string, rule linear.Stepper) *linear.Model {
	return linear.New(kind.Of(name).Loss("").New(objective.Settings{PositiveLabel: 1}), rule)
}
