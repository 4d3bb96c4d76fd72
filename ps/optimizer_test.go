package ps

import (
	"math"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/method/linear/newton"
)

// quadratic is what the workers of a test minimise: the sum over keys of
// (k+1)/2·(x-k)², each worker a share of it.
const quadraticKeys = 40

func programSpecs(t testing.TB, kind string, workers int) []Spec {
	t.Helper()
	solver := &param.NewtonSettings{Exact: kind == "newton, whole", Thorough: true, Rows: 1, NullLoss: 1, Mean: 1, Dispersion: 1}
	p, err := newton.New(newton.Settings{L2: 0.01, Tolerance: 1e-6, Solver: solver})
	if err != nil {
		t.Fatal(err)
	}
	spec := Spec{Width: 1, Workers: workers, Penalized: quadraticKeys - 1, PerTally: 2, Relays: true, Method: OptimizerMethod{FullBatch: p}}
	if kind == "newton, whole" {
		spec.Span.Hi = quadraticKeys
		spec.Method = OptimizerMethod{FullBatch: p.On(0, quadraticKeys)}
		return []Spec{spec}
	}
	a, b := spec, spec
	a.Span, b.ID, b.Span = param.Span{Lo: 0, Hi: 16}, 1, param.Span{Lo: 16, Hi: quadraticKeys}
	return []Spec{a, b}
}

// contribution is a worker's push to a range in a round, from what it has read of
// all ranges.
func contribution(w param.Worker, workers int, round param.Round, task param.FullBatchTask, span param.Span, x []float32, totals []float64) Push {
	return contributionOf(nil, w, workers, round, task, span, x, totals)
}

// contributionOf is that of a worker that has some of the keys.
func contributionOf(has func(w param.Worker, k int) bool, w param.Worker, workers int, round param.Round, task param.FullBatchTask, span param.Span, x []float32, totals []float64) Push {
	p := Push{Worker: w, Term: 1, Round: round}
	if round%2 == 1 {
		p.Change = linalg.AppendWords(nil, totals)
		return p
	}
	loss := 0.0
	for k := range quadraticKeys {
		if has != nil && !has(w, k) {
			continue
		}
		d := float64(x[k]) - float64(k)
		loss += float64(k+1) / 2 * d * d / float64(workers)
		if param.Key(k) >= span.Lo && param.Key(k) < span.Hi {
			p.Offsets = append(p.Offsets, uint32(k)-uint32(span.Lo))
			if task == param.Product {
				d = float64(x[k])
			}
			p.Change = append(p.Change, float32(float64(k+1)*d/float64(workers)))
		}
	}
	for column := range task.Pushed(span.Len()) - 1 {
		for k := span.Lo; k < span.Hi; k++ {
			if has != nil && !has(w, int(k)) {
				continue
			}
			h := float32(float64(k+1) / float64(workers))
			if task == param.Hessian && column != int(k-span.Lo) {
				h = 0
			}
			p.Change = append(p.Change, h)
		}
	}
	p.Rows, p.Loss = 1, loss
	p.Change = linalg.AppendWords(p.Change, []float64{loss, 1 / float64(workers)})
	return p
}

// minimise runs the rounds; between is called with each range before each message
// and returns the one to go on with.
func minimise(t testing.TB, kind string, workers int, between func(r *Range) *Range) (weights []float32, version param.Version) {
	t.Helper()
	return minimiseWith(t, kind, workers, between, contribution)
}

type contributeFunc func(w param.Worker, workers int, round param.Round, task param.FullBatchTask, span param.Span, x []float32, totals []float64) Push

func minimiseWith(t testing.TB, kind string, workers int, between func(r *Range) *Range, contribution contributeFunc) (weights []float32, version param.Version) {
	t.Helper()
	specs := programSpecs(t, kind, workers)
	var ranges []*Range
	for _, spec := range specs {
		ranges = append(ranges, NewRange(spec))
	}
	for round := param.Round(0); round < 200; round++ {
		var x []float32
		var task param.FullBatchTask
		sum := linalg.NewTreeSum(specs[0].Method.(OptimizerMethod).Terms())
		for i, r := range ranges {
			n := r.spec.Span.Len()
			all := make([]uint32, n)
			for o := range all {
				all[o] = uint32(o)
			}
			answers := r.Pull(Pull{Worker: 0, Term: 1, Round: round, Offsets: all}, 1)
			if len(answers) != 1 || answers[0].Err != nil {
				t.Fatalf("round %d: %+v", round, answers)
			}
			x = append(x, answers[0].Values[:n]...)
			attachment := linalg.FromWords(nil, answers[0].Values[n*r.spec.Pulled():])
			if task = param.FullBatchTask(attachment[0]); task == param.Over {
				for _, r := range ranges {
					weights = r.Weights(weights)
				}
				return weights, r.Version()
			}
			if err := sum.Merge(attachment[2:]); err != nil {
				t.Fatal(err)
			}
			ranges[i] = r
		}
		totals := slices.Clone(sum.Total())
		for w := range param.Worker(workers) {
			if w > 0 && round%2 == 1 { // only worker 0 relays the totals
				break
			}
			for i, r := range ranges {
				ranges[i] = between(r)
				mustPush(t, ranges[i], contribution(w, workers, round, task, r.spec.Span, x, totals))
			}
		}
	}
	t.Fatal("no end")
	return nil, 0
}

// programs are the kinds of programs; one is on a range that has all keys.
var programs = []string{"newton", "newton, whole"}

func TestProgramMinimises(t *testing.T) {
	for _, kind := range programs {
		weights, _ := minimise(t, kind, 3, func(r *Range) *Range { return r })
		for k, w := range weights {
			want := float64(k) * float64(k+1) / (float64(k+1) + 0.01)
			if k == quadraticKeys-1 {
				want = float64(k)
			}
			if d := float64(w) - want; d > 1e-3 || d < -1e-3 {
				t.Errorf("%s: key %d has %v, want %v", kind, k, w, want)
			}
		}
	}
}

// TestProgramMoves hands ranges over, as bytes, between all messages, and restores
// them from snapshots at the rounds' boundaries: no bit may change.
func TestProgramMoves(t *testing.T) {
	for _, kind := range programs {
		t.Run(kind, func(t *testing.T) { moves(t, kind) })
	}
}

func moves(t *testing.T, kind string) {
	want, version := minimise(t, kind, 3, func(r *Range) *Range { return r })
	moved := 0
	got, v := minimise(t, kind, 3, func(r *Range) *Range {
		header, sections := r.Handover().Encode()
		h, err := DecodeHandover(header, sections...)
		if err != nil {
			t.Fatal(err)
		}
		there, err := Adopt(r.spec, h)
		if err != nil {
			t.Fatal(err)
		}
		moved++
		if len(there.Missing()) < there.spec.Workers {
			return there
		}
		header, sections = there.Snapshot().Encode()
		s, err := DecodeSnapshot(header, sections...)
		if err != nil {
			t.Fatal(err)
		}
		restored, err := Restore(r.spec, s)
		if err != nil {
			t.Fatal(err)
		}
		return restored
	})
	if v != version || !slices.Equal(got, want) || moved < 12 {
		t.Errorf("version %d after %d moves, want %d; same weights: %v", v, moved, version, slices.Equal(got, want))
	}
}

// TestProgramKeys: keys that no worker has take no part. It makes no difference whether
// workers tell of them, nor whether they know those of other workers.
func TestProgramKeys(t *testing.T) {
	has := func(w param.Worker, k int) bool {
		return k%3 > 0 && (k%2 == int(w)%2 || k%5 == 0) && (k < 16 || k > 33) || k == quadraticKeys-1
	}
	widened := func(w param.Worker, workers int, round param.Round, task param.FullBatchTask, span param.Span, x []float32, totals []float64) Push {
		p := contributionOf(has, w, workers, round, task, span, x, totals)
		if round%2 == 0 {
			all := make([]uint32, span.Len())
			for o := range all {
				all[o] = uint32(o)
			}
			slots := task.Pushed(0)
			zeros := Push{Offsets: all, Change: make([]float32, len(p.Change)+(len(all)-len(p.Offsets))*slots)}
			p.Change, _ = new(keyUnion).add(&zeros, &p, slots)
			p.Offsets = all
		}
		return p
	}
	same := func(r *Range) *Range { return r }
	const kind = "newton"
	want, version := minimiseWith(t, kind, 3, same, widened)
	held := 0
	got, v := minimiseWith(t, kind, 3, func(r *Range) *Range {
		s := r.Snapshot()
		held = max(held, len(s.Offsets))
		there, err := Adopt(r.spec, r.Handover())
		if err != nil {
			t.Fatal(err)
		}
		return there
	}, func(w param.Worker, workers int, round param.Round, task param.FullBatchTask, span param.Span, x []float32, totals []float64) Push {
		return contributionOf(has, w, workers, round, task, span, x, totals)
	})
	if v != version || !sameBits(got, want) {
		t.Errorf("%s: version %d, want %d; weights %v, want %v", kind, v, version, got, want)
	}
	if held == 0 || held >= 16 {
		t.Errorf("%s: a range holds %d keys", kind, held)
	}
	if got[3] != 0 || got[20] != 0 || got[4] == 0 {
		t.Errorf("%s: %v", kind, got)
	}
}

// TestProgramUndo reads the version before the current one, its attachment too.
func TestProgramUndo(t *testing.T) {
	for _, spec := range programSpecs(t, "newton", 1) {
		r := NewRange(spec)
		var x [quadraticKeys]float32
		all := []uint32{0, 1}
		for round := range param.Round(6) {
			before := r.Pull(Pull{Term: 1, Round: round, Offsets: all}, 1)[0].Values
			task := param.FullBatchTask(linalg.FromWords(nil, before[len(all)*spec.Pulled():])[0])
			totals := make([]float64, spec.Method.(OptimizerMethod).Terms())
			for i := range totals {
				totals[i] = float64(i + 1)
			}
			mustPush(t, r, contribution(0, 1, round, task, spec.Span, x[:], totals))
			header, sections := r.Handover().Encode()
			h, err := DecodeHandover(header, sections...)
			if err != nil {
				t.Fatal(err)
			}
			if r, err = Adopt(spec, h); err != nil {
				t.Fatal(err)
			}
			if after := r.Pull(Pull{Term: 1, Round: round, Offsets: all}, 1)[0].Values; len(after) < 4 || !sameBits(after, before) {
				t.Errorf("round %d: %d values, then %d others", round, len(before), len(after))
			}
		}
	}
}

func TestProgramRefuses(t *testing.T) {
	spec := programSpecs(t, "newton", 2)[0]
	for name, p := range map[string]Push{
		"no scalars":  {Offsets: []uint32{1}, Change: []float32{1, 1}, Rows: 1},
		"NaN":         {Offsets: []uint32{1}, Change: linalg.AppendWords([]float32{float32(math.NaN()), 1}, []float64{0, 0}), Rows: 1},
		"more values": {Offsets: []uint32{1}, Change: make([]float32, 7), Rows: 1},
	} {
		if _, err := NewRange(spec).Push(p); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
	r := NewRange(spec)
	two := func(w param.Worker, round param.Round, keys ...uint32) Push {
		n := len(keys)
		if round == 0 {
			n *= 2
		}
		return Push{Worker: w, Term: 1, Round: round, Offsets: keys, Change: linalg.AppendWords(make([]float32, n), []float64{1, 1}), Rows: 1}
	}
	mustPush(t, r, two(0, 0, 1, 2))
	mustPush(t, r, two(1, 0, 2, 5))
	mustPush(t, r, Push{Worker: 0, Term: 1, Round: 1, Change: linalg.AppendWords(nil, make([]float64, spec.Method.(OptimizerMethod).Terms()))})
	if _, err := r.Push(two(0, 2, 1, 4)); err == nil {
		t.Error("a key that the first round did not have is taken")
	}
	spec.Span.Lo++
	if err := spec.Validate(); err == nil {
		t.Error("a range that is cut within a leaf is taken")
	}
}
