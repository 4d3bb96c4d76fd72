package lanczos

import (
	"fmt"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/ps"
	"parley/trainer"
)

// svdJob runs the real workers and ranges on a matrix, without a network.
type svdJob struct {
	matrix    *mat.Dense
	weights   []float32 // of the rows, or nil
	topics    int
	center    bool
	earlier   []float32 // the parameters of a model to update
	overrides []string
	hurryAt   param.Round               // unless 0, the round in which the time limit is near
	between   func(*ps.Range) *ps.Range // may replace a range before each push
}

type svdResult struct {
	param.Outcome
	parameters, values, residuals []float32
	passes                        int
}

type matrixWorker struct {
	assignment
	id     param.Worker
	shards []*batch.CSR
}

func (w *matrixWorker) Worker() param.Worker { return w.id }
func (w *matrixWorker) Load(id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	return w.shards[id], nil
}

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

func (s svdJob) plan() (*plan.Plan, []*batch.CSR) {
	text := fmt.Sprintf("{data: {train: {path: /none}}, model: {kind: lsi, topics: %d, center: %t}, output: /none}", s.topics, s.center)
	rows, columns := s.matrix.Dims()
	m, size := &plan.Manifest{Rows: int64(rows), Columns: int64(columns)}, int(plan.ShardRows(int64(rows)))
	var shards []*batch.CSR
	for first := 0; first < rows; first += size {
		n := min(size, rows-first)
		c := &batch.CSR{FirstRow: int64(first), Offsets: []uint32{0}, Labels: make([]float32, n)}
		for i := range n {
			for j, x := range s.matrix.RawRowView(first + i) {
				if x != 0 {
					c.Columns, c.Values = append(c.Columns, uint32(j)), append(c.Values, float32(x))
				}
			}
			c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
		}
		if s.weights != nil {
			c.Weights = s.weights[first:][:n]
		}
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(shards)), FirstRow: c.FirstRow, Rows: int64(n)})
		shards = append(shards, c)
	}
	return plan.New(must(job.Parse("job.yaml", []byte(text), s.overrides)), m), shards
}

func (s svdJob) run(t testing.TB) (result svdResult, err error) {
	p, shards := s.plan()
	l := must(ForJob(p.Job, p.Bias()))
	l.Update = s.earlier != nil
	host := trainer.NewHost(trainer.Config{Plan: p})
	defer host.Close()
	method, tail := l.Worker(host), int(p.Train.Columns)*l.stride()
	var workers []*matrixWorker
	for id := range p.Job.Run.Workers {
		workers = append(workers, &matrixWorker{id: param.Worker(id), shards: shards})
		must(0, method.Prepare(workers[id]))
	}
	var ranges []*ps.Range
	for id, r := range p.Ranges {
		ranges = append(ranges, ps.NewRange(ps.Spec{ID: param.RangeID(id), Span: r.Span, Width: 1, Workers: len(workers),
			Penalized: param.Key(tail), PerTally: PhaseRounds, Method: l, Relays: true}))
		if l.Update {
			ranges[id].SetWeights(s.earlier[r.Lo:r.Hi])
		}
	}
	for round := param.Round(0); ; round++ {
		front := trainer.NewWorker(0, 1, round, trainer.NewPartitioner(p.Ranges), 1)
		front.Pull(method.Keys(round))
		for id, r := range ranges {
			front.Pulled(param.RangeID(id), round, r.Pull(ps.Pull{Term: 1, Round: round}, 1)[0].Values)
		}
		if must(method.Read(front)) {
			break
		}
		result.passes = int(round)/PhaseRounds + 1
		if result.passes > l.Passes {
			t.Fatal("the method has not ended after its last pass")
		}
		if round > 0 && round == s.hurryAt {
			host.AskToFinish()
		}
		for _, w := range workers {
			if w.id > 0 && round%PhaseRounds > 0 {
				break
			}
			c, err := method.Contribute(w)
			if err != nil {
				return result, err
			}
			for id := range ranges {
				if c.Deferred != nil {
					c.Parts[id] = c.Deferred(id, 1)
				}
				if s.between != nil {
					ranges[id] = s.between(ranges[id])
				}
				must(ranges[id].Push(ps.Push{Worker: w.id, Term: 1, Round: round, Change: c.Parts[id], Rows: c.Rows}))
			}
		}
	}
	for _, r := range ranges {
		result.parameters = r.Weights(result.parameters)
	}
	if steps := ranges[0].Steps(); len(steps) > 0 {
		result.Outcome = steps[len(steps)-1].Outcome
	}
	result.values, result.residuals = result.parameters[tail:][:s.topics], result.parameters[tail+l.stride():][:s.topics]
	return result, nil
}
