package hals

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/ps"
	"parley/trainer"
)

const testTopics, testPasses = 3, 8

// testJob runs the real workers and ranges without a network.
type testJob struct {
	terms, chunks, ranges int
	update                bool
	stage                 stage // in which the workers compute
	// With faults, each range gets every contribution from a new trainer, and moves after it. Between rounds it is
	// restored from a snapshot.
	faults bool
}

type testWorker struct {
	trainer.Assignment
	id   param.Worker
	rows []*batch.CSR
}

func (w *testWorker) Worker() param.Worker   { return w.id }
func (*testWorker) Context() context.Context { return context.Background() }
func (*testWorker) Compute(f func())         { f() }
func (w *testWorker) Load(id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	return w.rows[id], nil
}

// plan returns two shards of weighted documents, of which the short ones lack some chunks.
func (j testJob) plan() (*plan.Plan, []*batch.CSR) {
	const rows = 70
	g, m := rand.New(rand.NewPCG(1, 2)), &plan.Manifest{Rows: 2 * rows, Columns: int64(j.terms)}
	var shards []*batch.CSR
	for id := range 2 {
		c := &batch.CSR{FirstRow: int64(id * rows), Offsets: []uint32{0}, Labels: make([]float32, rows)}
		for i := range rows {
			for term := i % testTopics; term < j.terms; term += testTopics {
				if g.IntN(100) < i {
					c.Columns, c.Values = append(c.Columns, uint32(term)), append(c.Values, float32(1+g.IntN(4)))
				}
			}
			c.Offsets, c.Weights = append(c.Offsets, uint32(len(c.Columns))), append(c.Weights, float32(1+i%2))
		}
		shards, m.Shards = append(shards, c), append(m.Shards, plan.Shard{ID: param.ShardID(id), FirstRow: c.FirstRow, Rows: rows})
	}
	text := fmt.Sprintf("{data: {train: {path: /none}}, model: {kind: nmf, topics: %d, passes: %d, l1: 1e-3, l2: 1e-3}, "+
		"run: {workers: 2, ranges: %d}, output: /none}", testTopics, testPasses, j.ranges)
	parsed := panics.Must(job.Parse("job.yaml", []byte(text), nil))
	if j.update {
		parsed.Model.Init = "/none"
	}
	return plan.New(parsed, m), shards
}

// contribute takes a trainer with one worker through a round.
func (j testJob) contribute(w *workers, a *testWorker, round param.Round, ranges []*ps.Range) *trainer.Contribution {
	pull := func(id param.RangeID, offsets []uint32) []float32 {
		response := ranges[id].Pull(ps.Pull{Worker: a.id, Term: 1, Round: round, Offsets: offsets}, 1)[0]
		return panics.Must(response.Values, response.Err)
	}
	front := trainer.NewWorker(a.id, 1, round, trainer.NewPartitioner(w.Plan.Ranges), 1)
	for _, r := range front.Pull(w.Keys(round)) {
		front.Pulled(r.Range, round, pull(r.Range, nil))
	}
	panics.Must(w.Read(front))
	w.stage = j.stage
	panics.Must(w.Select([][]trainer.Assignment{{a}}))
	for _, c := range panics.Must(w.Chunks(a)) {
		copy(c.Dst, pull(c.Range, c.Offsets))
		if c.Then != nil {
			c.Then()
		}
	}
	return panics.Must(w.Contribute(a))
}

// run returns the parameters, followed by the last objective and the totals of the losses and the rows.
func (j testJob) run() (result []float32) {
	p, shards := j.plan()
	m := Method{Job: p.Job, Tail: p.Bias(), ChunkCount: j.chunks}
	var ranges []*ps.Range
	for id, span := range p.Ranges {
		r := ps.NewRange(ps.Spec{ID: param.RangeID(id), Span: span.Span, Width: 1, Workers: 2, PerTally: param.Round(j.chunks), Method: m})
		if j.update {
			earlier := make([]float32, span.Len())
			for i := range earlier {
				earlier[i] = float32(linalg.Mix(uint64(span.Lo)+uint64(i))%8) / 8
			}
			panics.Must(0, r.SetWeights(earlier))
			r.SetPrior([]float32{9, 1, 2, 1, 8, 0, 2, 0, 7})
		}
		ranges = append(ranges, r)
	}
	assigned, trainers := []*testWorker{{id: 1, rows: shards}, {id: 0, rows: shards}}, map[*testWorker]*workers{}
	for round := range param.Round(testPasses * j.chunks) {
		for _, a := range assigned {
			for id, r := range ranges {
				if j.faults || trainers[a] == nil {
					trainers[a] = &workers{Method: m, config: new(trainer.Config), DenseWorkers: trainer.DenseWorkers{Plan: p}}
					panics.Must(0, trainers[a].Prepare(a))
				}
				c := j.contribute(trainers[a], a, round, ranges)
				panics.Must(r.Push(ps.Push{Worker: a.id, Term: 1, Round: round, Change: c.Parts[id], Rows: c.Rows, Loss: c.Loss}))
				if j.faults {
					ranges[id] = panics.Must(ps.Adopt(r.Spec(), r.Handover()))
				}
			}
		}
		for id := 0; j.faults && id < len(ranges); id++ {
			ranges[id] = panics.Must(ps.Restore(ranges[id].Spec(), ranges[id].Snapshot()))
		}
	}
	for _, r := range ranges {
		result = r.Weights(result)
	}
	objective, total := linalg.FromWords(nil, ranges[0].Snapshot().Memory)[0], ranges[0].Total()
	return append(result, float32(objective), float32(total.Loss), float32(total.Rows))
}

// TestChunks compares chunks with the plain method, which has all terms at once. They may differ by rounding, but ranges
// and faults must not change a bit.
func TestChunks(t *testing.T) {
	for _, j := range []testJob{{terms: 421}, {terms: 448, update: true}, {terms: 421, stage: exact}} {
		j.chunks, j.ranges = 1, 1
		plain := j.run()
		for _, j.chunks = range []int{1, 3} {
			j.ranges, j.faults = 1, false
			want := j.run()
			for i, x := range plain {
				if !(math.Abs(float64(x-want[i])) <= 1e-4*float64(1+x)) {
					t.Fatalf("%+v: value %d is %v, and with one chunk %v", j, i, want[i], x)
				}
			}
			j.faults = true
			for _, j.ranges = range []int{2, 8} {
				if !slices.Equal(j.run(), want) {
					t.Errorf("%+v: the result differs from that of one range without faults", j)
				}
			}
		}
	}
}

// TestChunksBoundMemory also checks that the checkpoints of earlier releases keep their one round for each pass.
func TestChunksBoundMemory(t *testing.T) {
	p, _ := testJob{terms: 1, ranges: 1}.plan()
	p.Job.Model.Topics, p.Train.Columns = 300, 10e6
	p = plan.New(p.Job, p.Train)
	w := workers{Method: Method{Job: p.Job, Tail: p.Bias(), ChunkCount: int(p.PerEpoch)}, DenseWorkers: trainer.DenseWorkers{Plan: p}}
	if bytes := w.RoundBytes(1, 1); bytes > 250e6 {
		t.Errorf("a round of a model of 12 GB takes %d bytes", bytes)
	}
	p.Job.Run.Rules = 8
	if rounds := plan.New(p.Job, p.Train).PerEpoch; rounds != 1 {
		t.Errorf("a pass of release 0.5.0 has %d rounds", rounds)
	}
}
