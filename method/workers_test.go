package method

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/ps/optim"
)

func parse(t *testing.T, overrides ...string) *job.Job {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: logistic, optimizer: adagrad, run: {epochs: 1}, output: out}"), overrides)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestWhoHasServerMomentum(t *testing.T) {
	for _, c := range []struct {
		overrides []string
		perEpoch  int
		want      bool
	}{
		{[]string{"run.workers=4"}, 1000, false},
		{[]string{"run.workers=8"}, 4, false},
		{[]string{"run.workers=8"}, 30, true},
		{[]string{"run.workers=9"}, 4, true},
		{[]string{"run.workers=64", "optimizer.kind=sgd"}, 30, true},
		{[]string{"run.workers=64", "run.consistency=ssp"}, 30, false},
		{[]string{"run.workers=64", "optimizer.kind=adam"}, 30, false},
	} {
		j := parse(t, c.overrides...)
		m, err := New(Settings{Job: j, PerEpoch: param.Round(c.perEpoch)})
		if err != nil {
			t.Fatal(err)
		}
		if has := m.Server(param.Span{}).Slots() > Rule(m).Slots(); has != c.want {
			t.Errorf("%+v: %v", c, has)
		}
	}
}

// clickRows returns rows of some fields, each with one of a few frequent or of many rare categories.
func clickRows(rows, fields, categories int) *batch.CSR {
	r, c := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	truth := make([]float64, fields*categories)
	for i := range truth {
		truth[i] = 0.5 * r.NormFloat64()
	}
	for range rows {
		margin, label := 0.0, float32(0)
		for f := range fields {
			u := r.Float64()
			column := f*categories + int(u*u*u*float64(categories))
			c.Columns, c.Values, margin = append(c.Columns, uint32(column)), append(c.Values, 1), margin+truth[column]
		}
		if r.Float64() < linalg.Sigmoid(margin) {
			label = 1
		}
		c.Labels, c.Offsets = append(c.Labels, label), append(c.Offsets, uint32(len(c.Columns)))
	}
	return c
}

func TestManyWorkersLearnAsMuchAsFew(t *testing.T) {
	const rows, tested, rounds, fields, categories = 128_000, 10_000, 50, 10, 100
	const keys = fields*categories + 1
	data := clickRows(rows+tested, fields, categories)
	testLoss := func(workers int) float64 {
		j := parse(t)
		j.Run.Workers, j.Run.Batch = workers, rows/rounds/workers
		m, err := New(Settings{Job: j, PerEpoch: rounds})
		if err != nil {
			t.Fatal(err)
		}
		model := linear.New(objective.Of("logistic").New(objective.Settings{PositiveLabel: 1}), Rule(m))
		server := m.Server(param.Span{Hi: keys}).(optim.Rule)
		state := make([]float32, keys*server.Slots())
		for round := range rounds {
			sum, touched := make([]float32, 2*keys), make([]uint32, keys)
			for w := range workers {
				b := blockOf(data, (round*workers+w)*j.Run.Batch, j.Run.Batch, keys-1)
				b.Round = int64(round)
				contribute(model, b, state[:2*keys], sum, touched)
			}
			server.Combine(state, state, sum, touched, optim.RoundInfo{Turn: int64(round)}, 0)
		}
		_, loss := model.Accumulate(data, func(i int) bool { return i >= rows }, state[:keys], make([]float64, keys), nil, nil)
		return loss / tested
	}
	if few, many := testLoss(4), testLoss(64); !(many < few+0.002) {
		t.Errorf("the test loss is %.4f with 4 workers and %.4f with 64", few, many)
	}
}

func blockOf(data *batch.CSR, first, n int, bias uint32) *batch.Block {
	rows, b := make([]batch.Row, n), new(batch.Block)
	for i := range rows {
		rows[i].Row = uint32(first + i)
	}
	new(batch.Builder).Build(b, []*batch.CSR{data}, rows, bias)
	return b
}

// contribute adds a worker's changes of weights and accumulators to the sum.
func contribute(model *linear.Model, b *batch.Block, state, sum []float32, touched []uint32) {
	places := slices.Clone(b.Columns)
	for _, c := range b.Columns {
		places = append(places, c+uint32(len(touched)))
		touched[c]++
	}
	pulled := make([]float32, len(places))
	for i, at := range places {
		pulled[i] = state[at]
	}
	change, _ := model.Learn(b, pulled)
	linalg.ScatterAdd(sum, places, change)
}
