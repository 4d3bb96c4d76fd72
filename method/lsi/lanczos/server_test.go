package lanczos

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

// factorization is a dense matrix whose rows two workers share, and the two ranges of
// a method on it.
type factorization struct {
	t       testing.TB
	method  *Lanczos
	columns int
	parts   [2][][]float64 // rows by worker
	ranges  []*ps.Range
}

func newFactorization(t testing.TB, together int) *factorization {
	t.Helper()
	method, err := New(Lanczos{Topics: 3, Block: 2, Tolerance: 1e-6, Passes: 60, Together: together, Seed: 7})
	if err != nil {
		t.Fatal(err)
	}
	f := &factorization{t: t, method: method, columns: 300}
	g := rand.New(rand.NewPCG(1, 2))
	for i := range 40 {
		row := make([]float64, f.columns)
		for j := range row {
			row[j] = g.NormFloat64() / float64(1+i)
		}
		f.parts[i%2] = append(f.parts[i%2], row)
	}
	k := param.Key(3)
	spec := ps.Spec{Width: 1, Workers: 2, Penalized: 300 * k, PerTally: PhaseRounds, Relays: true, Method: method}
	for id, span := range []param.Span{{Lo: 0, Hi: 256 * k}, {Lo: 256 * k, Hi: 302 * k}} {
		spec.ID, spec.Span = param.RangeID(id), span
		if err := spec.Validate(); err != nil {
			t.Fatal(err)
		}
		f.ranges = append(f.ranges, ps.NewRange(spec))
	}
	return f
}

// pull returns the head of a range's answer and what is behind it.
func (f *factorization) pull(r *ps.Range, w param.Worker, round param.Round) (at position, rest []float32) {
	f.t.Helper()
	answers := r.Pull(ps.Pull{Worker: w, Term: 1, Round: round}, 1)
	if len(answers) != 1 || answers[0].Err != nil {
		f.t.Fatalf("worker %d, round %d: %+v", w, round, answers)
	}
	rest = must(at.fields().Cut(answers[0].Values))
	return at, rest
}

// contribute returns what a worker pushes to each range; over says that there is
// nothing left to do.
func (f *factorization) contribute(w param.Worker, round param.Round) (parts [2][]float32, over bool) {
	f.t.Helper()
	var at position
	var rest [2][]float32
	for i, r := range f.ranges {
		at, rest[i] = f.pull(r, w, round)
	}
	phase := round % PhaseRounds
	switch {
	case at.stage == stageDone:
		return parts, true
	case phase == 0:
		width := f.method.panelWidth(at)
		panel := linalg.Doubles(slices.Concat(rest[0], rest[1]))
		sum := make([]float64, len(panel))
		for _, row := range f.parts[w] {
			for c := range width {
				y := 0.0
				for j, x := range row {
					y += x * panel[j*width+c]
				}
				for j, x := range row {
					sum[j*width+c] += x * y
				}
			}
		}
		parts[0], parts[1] = append(linalg.Singles(sum[:256*width]), 0, 0), append(linalg.Singles(sum[256*width:]), 0, 0)
	case w == 0:
		answer, _, err := f.method.decideRound(at, round, rest[:], shape{40, 300}, false)
		if err != nil {
			f.t.Fatal(err)
		}
		words := answer.Append(nil)
		parts = [2][]float32{words, words}
	}
	return parts, false
}

// run goes through the rounds; between is called with each range before each message
// and returns the one to go on with.
func (f *factorization) run(between func(r *ps.Range) *ps.Range) (weights []float32, rounds param.Round) {
	f.t.Helper()
	for round := param.Round(0); round < 400; round++ {
		for _, w := range []param.Worker{1, 0} {
			parts, over := f.contribute(w, round)
			if over {
				return append(f.ranges[0].Weights(nil), f.ranges[1].Weights(nil)...), round
			}
			for i, r := range f.ranges {
				r = between(r)
				f.ranges[i] = r
				if w > 0 && round%PhaseRounds > 0 { // only worker 0 relays sums
					continue
				}
				if _, err := r.Push(ps.Push{Worker: w, Term: 1, Round: round, Change: slices.Clone(parts[i]), Rows: 1}); err != nil {
					f.t.Fatalf("worker %d, round %d: %v", w, round, err)
				}
			}
		}
	}
	f.t.Fatal("it does not end")
	return nil, 0
}

// TestPanelsFactorize: the singular values are those of the matrix, which the rows'
// Gram matrix has too.
func TestPanelsFactorize(t *testing.T) {
	f := newFactorization(t, 2)
	weights, _ := f.run(func(r *ps.Range) *ps.Range { return r })
	var rows [][]float64
	rows = append(append(rows, f.parts[0]...), f.parts[1]...)
	gram := make([]float64, len(rows)*len(rows))
	for i := range rows {
		for j := range rows {
			gram[i*len(rows)+j] = linalg.Dot(rows[i], rows[j])
		}
	}
	values, _ := linalg.NewSpectrum(gram, len(rows)).Eigen(0)
	for k := range 3 {
		want := math.Sqrt(values[k])
		if got := float64(weights[300*3+k]); math.Abs(got-want) > 1e-6*want {
			t.Errorf("singular value %d: %v, want %v", k, got, want)
		}
		if residual := weights[301*3+k]; !(residual <= 1e-6) {
			t.Errorf("residual %d: %v", k, residual)
		}
	}
}

// TestPanelsMove: the bits are the same when ranges are handed over before every
// message, and when they begin anew from a snapshot between rounds.
func TestPanelsMove(t *testing.T) {
	want, rounds := newFactorization(t, 2).run(func(r *ps.Range) *ps.Range { return r })
	if at, n := newFactorization(t, 3).run(func(r *ps.Range) *ps.Range { return r }); n != rounds-PhaseRounds || !slices.Equal(at, want) {
		t.Errorf("measured at once: other bits, or %d rounds, not %d less %d", n, rounds, PhaseRounds)
	}
	for name, between := range map[string]func(r *ps.Range) *ps.Range{
		"handover": func(r *ps.Range) *ps.Range {
			header, sections := r.Handover().Encode()
			h, err := ps.DecodeHandover(header, sections...)
			if err != nil {
				t.Fatal(err)
			}
			moved, err := ps.Adopt(r.Spec(), h)
			if err != nil {
				t.Fatal(err)
			}
			return moved
		},
		"restore": func(r *ps.Range) *ps.Range {
			if len(r.Missing()) < 2 {
				return r
			}
			header, sections := r.Snapshot().Encode()
			s, err := ps.DecodeSnapshot(header, sections...)
			if err != nil {
				t.Fatal(err)
			}
			restored, err := ps.Restore(r.Spec(), s)
			if err != nil {
				t.Fatal(err)
			}
			return restored
		},
	} {
		got, n := newFactorization(t, 2).run(between)
		if n != rounds || !slices.Equal(got, want) {
			t.Errorf("%s: other bits, or %d rounds, not %d", name, n, rounds)
		}
	}
}

// TestPanelsFollow: a replica of the first range has the same state after each round, with that of
// worker 0, also if it gets each change twice.
func TestPanelsFollow(t *testing.T) {
	f := newFactorization(t, 1)
	first := f.ranges[0]
	first.SetReplicating(true)
	replica, err := ps.Restore(first.Spec(), first.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	f.run(func(r *ps.Range) *ps.Range {
		for _, p := range first.DrainUpdates() {
			again := p
			again.Change = slices.Clone(p.Change)
			if err := errors.Join(replica.ApplyReplicated(&p), replica.ApplyReplicated(&again)); err != nil {
				t.Fatal(err)
			}
			want, got := first.Handover(), replica.Handover()
			if diff := cmp.Diff([]any{want.Snapshot, want.Undo, first.Digest(nil)}, []any{got.Snapshot, got.Undo, replica.Digest(nil)}, equalFloats); diff != "" {
				t.Fatalf("version %d (-range +replica):\n%s", first.Version(), diff)
			}
		}
		return r
	})
	if replica.Version() < 5 {
		t.Errorf("only %d rounds were followed", replica.Version())
	}
}

// equalFloats compares bits, since words of float64s can look like NaN.
var equalFloats = cmp.Comparer(func(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) })
})

// TestPanelsRefuse: contributions that are none of the round are refused and change
// nothing.
func TestPanelsRefuse(t *testing.T) {
	f := newFactorization(t, 2)
	parts, _ := f.contribute(0, 0)
	r := f.ranges[0]
	inf := slices.Clone(parts[0])
	inf[3] = float32(math.Inf(1))
	for name, p := range map[string]ps.Push{
		"too short": {Change: parts[0][1:]},
		"keys":      {Offsets: []uint32{0}, Change: parts[0]},
		"nothing":   {},
		"infinite":  {Change: inf},
	} {
		p.Term = 1
		if _, err := r.Push(p); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
	if len(r.Missing()) != 2 {
		t.Error("a refused contribution counts")
	}
	s := r.Snapshot()
	s.Memory = linalg.AppendWords(nil, append([]float64{5}, linalg.FromWords(nil, s.Memory)[1:]...))
	if _, err := ps.Restore(r.Spec(), s); param.KindOf(err) != param.Corrupt {
		t.Errorf("stage 5: %v", err)
	}
}

// TestLayout pins the state and the responses of both ranges in every round.
func TestLayout(t *testing.T) {
	layout := crc32.NewIEEE()
	newFactorization(t, 2).run(func(r *ps.Range) *ps.Range {
		if h := r.Handover(); h.Undo != nil {
			binary.Write(layout, binary.LittleEndian, slices.Concat(h.Snapshot.State, h.Snapshot.Memory, h.Undo.Values))
		}
		return r
	})
	if got, want := layout.Sum32(), uint32(0xc8ae18b6); got != want && runtime.GOARCH == "amd64" { // elsewhere the test's own sums may be fused
		t.Errorf("the states have the checksum %#x, and those of version 0.6.0 have %#x", got, want)
	}
}

// TestFinishedRangeRestores: a range may be checkpointed or moved after its last round, while the job evaluates.
func TestFinishedRangeRestores(t *testing.T) {
	f := newFactorization(t, 2)
	f.run(func(r *ps.Range) *ps.Range { return r })
	for _, r := range f.ranges {
		restored, err := ps.Restore(r.Spec(), r.Snapshot())
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(restored.Weights(nil), r.Weights(nil)) {
			t.Errorf("range %d has other weights after it was restored", r.Spec().ID)
		}
	}
}
