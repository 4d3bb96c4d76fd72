package trainer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

const toySlots = 2

// toyStep changes the slots of a column in a way that depends on their values, and on the order of the steps.
func toyStep(weight, accumulator *float32, step param.Round, last float32) {
	*weight = float32((int(*weight)*3 + int(*accumulator) + int(step) + int(last)) % 1009)
	*accumulator++
}

// toyStepper is a Stepper whose steps apply toyStep to the columns of their batches. The last one is in every batch,
// and each step reads it.
type toyStepper struct {
	ranges *Partitioner
	// began, unless it is nil, is called before each step.
	began func(step param.Round)
}

type toyRound struct {
	toyStepper
	first   param.Round
	batches [][]uint32
	rows    []int
	columns []uint32
}

func (s toyStepper) NewRound(first param.Round, steps int) StepRound {
	return &toyRound{toyStepper: s, first: first, batches: make([][]uint32, steps), rows: make([]int, steps)}
}

func (r *toyRound) Prepare(step int, b *batch.Block) {
	r.batches[step], r.rows[step] = slices.Clone(b.Columns), b.Rows()
}

func (r *toyRound) Offsets() [][]uint32 {
	r.columns = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.batches...))))
	return r.ranges.Partition(r.columns).offsets
}

func (r *toyRound) Bytes() int64 { return 0 }

func (r *toyRound) Run(_ context.Context, _ ServerClient, state, result []float32, begin func(int) bool) (done StepsDone, _ error) {
	copy(result, state)
	n := len(r.columns)
	for ; done.Steps < len(r.batches); done.Steps++ {
		step := r.first + param.Round(done.Steps)
		if r.began != nil {
			r.began(step)
		}
		if !begin(done.Steps) {
			break
		}
		last := result[n-1]
		for _, column := range r.batches[done.Steps] {
			at, _ := slices.BinarySearch(r.columns, column)
			toyStep(&result[at], &result[n+at], step, last)
		}
		done.Rows += int64(r.rows[done.Steps])
	}
	return done, nil
}

// stepServers holds ranges as package ps does under optim.Replace. lose selects the pushes that never arrive.
type stepServers struct {
	ServerClient
	t    *testing.T
	plan *plan.Plan
	lose func(*exchange.Request) bool

	mu                sync.Mutex
	now, before       [][toySlots]float32 // by key
	version, previous []param.Round       // by range
	rows              []int64
}

func newStepServers(t *testing.T, p *plan.Plan) *stepServers {
	n := len(p.Ranges)
	return &stepServers{t: t, plan: p, now: make([][toySlots]float32, p.Keys), before: make([][toySlots]float32, p.Keys),
		version: make([]param.Round, n), previous: make([]param.Round, n), rows: make([]int64, n)}
}

func (s *stepServers) Send(_ context.Context, requests []*exchange.Request, reply func(exchange.Reply)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range requests {
		if !r.Push {
			reply(exchange.Reply{Request: r, Values: s.pull(r)})
		} else if s.lose == nil || !s.lose(r) {
			s.push(r)
			reply(exchange.Reply{Request: r})
		}
	}
}

func (s *stepServers) pull(r *exchange.Request) (values []float32) {
	from := s.now
	if r.Round != s.version[r.Range] {
		from = s.before
		if r.Round != s.previous[r.Range] {
			s.t.Errorf("range %d has no version %d at %d", r.Range, r.Round, s.version[r.Range])
		}
	}
	if len(r.Offsets) == 0 {
		return []float32{float32(s.version[r.Range] - r.Round)}
	}
	for slot := range toySlots {
		for _, offset := range r.Offsets {
			values = append(values, from[s.plan.Ranges[r.Range].Lo+param.Key(offset)][slot])
		}
	}
	return values
}

func (s *stepServers) push(r *exchange.Request) {
	id, keys := r.Range, s.plan.Ranges[r.Range]
	if r.Round != s.version[id] {
		if r.Round+r.Steps != s.version[id] {
			s.t.Errorf("range %d at version %d gets %d steps from %d on", id, s.version[id], r.Steps, r.Round)
		}
		return
	}
	if r.Round/s.plan.PerEpoch != (r.Round+r.Steps-1)/s.plan.PerEpoch {
		s.t.Errorf("%d steps from %d on cross the end of an epoch", r.Steps, r.Round)
	}
	copy(s.before[keys.Lo:keys.Hi], s.now[keys.Lo:keys.Hi])
	for i, x := range r.Change {
		s.now[keys.Lo+param.Key(r.Offsets[i%len(r.Offsets)])][i/len(r.Offsets)] = x
	}
	s.previous[id], s.version[id] = r.Round, r.Round+r.Steps
	s.rows[id] += r.Rows
}

// takeStepsNaively takes all steps of a plan on one array.
func takeStepsNaively(t *testing.T, p *plan.Plan) [][toySlots]float32 {
	values := make([][toySlots]float32, p.Keys)
	source := newBatchSource(p, syntheticShards{plan: p}, 0)
	var b batch.Block
	for step := range p.Rounds {
		if err := source.batch(t.Context(), step, &b); err != nil {
			t.Fatal(err)
		}
		last := values[p.Keys-1][0]
		for _, column := range b.Columns {
			toyStep(&values[column][0], &values[column][1], step, last)
		}
	}
	return values
}

// runAssignment runs the worker on a new host, from the earliest version of the ranges on. The host may be lost when a
// push has reached only some ranges, or be asked to release the worker.
func runAssignment(t *testing.T, s *stepServers, steps int, random *rand.Rand) {
	p := *s.plan
	j := *p.Job
	j.Run.Steps = steps
	p.Job = &j
	ended := make(chan struct{})
	end := sync.OnceFunc(func() { close(ended) })
	start := slices.Min(s.version)
	lostFrom, releaseAt := start+param.Round(random.IntN(40)), start+param.Round(random.IntN(40))
	lostRange := param.RangeID(random.IntN(len(p.Ranges)))
	s.lose = func(r *exchange.Request) bool {
		lost := r.Round >= lostFrom && r.Range == lostRange
		if lost {
			end()
		}
		return lost
	}
	var host *Host
	model := toyStepper{ranges: NewPartitioner(p.Ranges), began: func(step param.Round) {
		if step == releaseAt {
			host.Release(0, 1, step+2)
		}
	}}
	isRepeat := slices.Max(s.version) > start
	host = NewHost(Config{Plan: &p, Train: syntheticShards{plan: &p}, Stepper: model, Pulled: toySlots, Servers: s, Report: func(o Outcome) {
		want := min(releaseAt+2, p.Rounds)
		if o.Err != nil || o.Round != want && !isRepeat || o.Released != (o.Round < p.Rounds) {
			t.Errorf("the outcome is %+v, want the round %d", o, want)
		}
		end()
	}})
	host.Assign(t.Context(), 0, 1, start, p.Rounds)
	<-ended
	host.Close()
}

func TestRoundsOfStepsEqualOneLoop(t *testing.T) {
	p := planOf(t, 200, "run.workers=1", "run.batch=4", "run.ranges=3", "optimizer.kind=sgd")
	want := takeStepsNaively(t, p)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			s := newStepServers(t, p)
			for slices.Min(s.version) < p.Rounds && !t.Failed() {
				runAssignment(t, s, []int{0, 1, 3, 16, 1000}[random.IntN(5)], random)
			}
			if !slices.Equal(s.now, want) {
				t.Errorf("the parameters are\n%v, want\n%v", s.now, want)
			}
			if slices.Min(s.rows) != 400 || slices.Max(s.rows) != 400 {
				t.Errorf("the ranges have counted %v rows, want 400", s.rows)
			}
		})
	}
}
