package ps

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/ps/optim"
)

func hashedRows(l columnLayout, slots int) rowStore {
	if l.width > 1 {
		return newSlabStore(l, slots, nil, newHashStore(l.columns(), 1, nil))
	}
	return newHashStore(l.n, slots, nil)
}

// someOffsets returns up to n ascending offsets, of 500 that are spread over a span.
func someOffsets(g *rand.Rand, n int, span uint32) (offsets []uint32) {
	for range n {
		offsets = append(offsets, g.Uint32N(500)*(span/500))
	}
	slices.Sort(offsets)
	return slices.Compact(offsets)
}

func TestHashStoreIsAMap(t *testing.T) {
	g, store, want := rand.New(rand.NewPCG(1, 2)), newHashStore(MaxWideKeys, 1, nil), map[uint32]float32{}
	var frozen keyStore
	var then map[uint32]float32
	for step := range 200 {
		offsets := someOffsets(g, 40, MaxWideKeys)
		if step%3 == 2 {
			store.drop(offsets)
			maps.DeleteFunc(want, func(o uint32, _ float32) bool { return slices.Contains(offsets, o) })
		} else {
			store.write(offsets, slices.Repeat([]float32{float32(step + 1)}, len(offsets)))
			for _, o := range offsets {
				want[o] = float32(step + 1)
			}
		}
		if step == 100 {
			frozen, then = store.frozen(), maps.Clone(want)
		}
	}
	for got, want := range map[keyStore]map[uint32]float32{store: want, frozen: then} {
		var s Snapshot
		if got.save(&s); !slices.Equal(s.Offsets, slices.Sorted(maps.Keys(want))) {
			t.Fatalf("%d keys, want %d others", len(s.Offsets), len(want))
		}
		for i, o := range s.Offsets {
			if s.State[i] != want[o] {
				t.Fatalf("key %d has %v, want %v", o, s.State[i], want[o])
			}
		}
	}
}

func randomPush(g *rand.Rand, spec Spec, round param.Round) Push {
	p := Push{Term: 1, Round: round, Offsets: someOffsets(g, 40, uint32(spec.Columns())), Rows: 4}
	for i := range len(p.Offsets) * spec.Width * spec.rule().Pushed() {
		if x := 0.2 + g.Float32(); i < len(p.Offsets)*spec.Width && p.Offsets[i/spec.Width]%2 == 0 {
			p.Change = append(p.Change, -x)
		} else {
			p.Change = append(p.Change, x)
		}
	}
	return p
}

// TestDeferredL2FollowsEager compares the closed form with a step in every round. Rules whose eager steps also
// change their accumulators are checked by TestDeferredL2FindsTheOptimum.
func TestDeferredL2FollowsEager(t *testing.T) {
	for name, s := range map[string]optim.Settings{
		"sgd": {Kind: "sgd", Rate: 0.5}, "adagrad": {Kind: "adagrad", Rate: 0.5}, "gradient": {Kind: "sgd", Rate: 2, Gradient: true},
		"adaptive": {Kind: "adagrad", Rate: 20, Adaptive: true}, "damped": {Kind: "adagrad", Rate: 1, Damping: 1},
	} {
		s.L2, s.Workers, s.Schedule.Rounds = 0.004, 1, 60
		rule, err := optim.New(s)
		if err != nil {
			t.Fatal(err)
		}
		spec := Spec{Span: param.Span{Hi: 1000}, Width: 2, Workers: 1, Penalized: 900, PerTally: 10, Method: rule}
		eager := NewRange(spec)
		spec.Method = optim.DeferL2(rule)
		lazy, g := NewRange(spec), rand.New(rand.NewPCG(3, 4))
		for round := range param.Round(60) {
			p := randomPush(g, spec, round)
			mustPush(t, eager, p.clone())
			mustPush(t, lazy, p)
		}
		got := lazy.Weights(nil)
		for i, want := range eager.Weights(nil) {
			if math.Abs(float64(got[i]-want)) > 0.02*math.Abs(float64(want)) {
				t.Fatalf("%s: weight %d is %v, and %v with a step in every round", name, i, got[i], want)
			}
		}
	}
}

// TestDeferredL2FindsTheOptimum has a key with the loss (w-1)²/2 in every tenth round. With l2 = 0.1 the optimum is 0.5.
func TestDeferredL2FindsTheOptimum(t *testing.T) {
	for kind, rate := range map[string]float64{"adam": 0.003, "momentum": 0.003, "adagrad": 0.1} {
		s := optim.Default(kind)
		s.Rate, s.L2, s.Gradient = rate, 0.1, true
		rule, err := optim.New(s)
		if err != nil {
			t.Fatal(err)
		}
		r := NewRange(Spec{Span: param.Span{Hi: 2}, Width: 1, Workers: 1, Penalized: 2, PerTally: 1 << 20, Method: optim.DeferL2(rule)})
		for round := range param.Round(5000) {
			p := push(0, round, 0, 1)
			if round%10 == 0 {
				p = push(0, round, r.Weights(nil)[0]-1, 0)
			}
			mustPush(t, r, p)
		}
		if w := r.Weights(nil)[0]; math.Abs(float64(w)-0.5) > 0.02 {
			t.Errorf("%s ends at %v", kind, w)
		}
	}
}

// TestDeferredL2StaysExact: after 2³⁰ rounds' worth of penalty, a float32 clock cannot tell one round from the next. The
// restart of the clock mends that, and changes no bit of the version before it.
func TestDeferredL2StaysExact(t *testing.T) {
	const l2, first = 1e-3, optim.ClockRounds
	rule, err := optim.New(optim.Settings{Kind: "sgd", Rate: 1, L2: l2, Gradient: true, Workers: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, wide := range []bool{false, true} {
		spec := Spec{Span: param.Span{Hi: 6}, Width: 2, Workers: 1, Penalized: 4, PerTally: 1 << 20, Wide: wide, Method: optim.DeferL2(rule)}
		const clock = l2 * (1 << 30)
		r, err := Restore(spec, &Snapshot{Version: first, Applied: first, L2Clock: [2]float64{clock + 1, clock},
			Offsets: []uint32{0, 2}, State: []float32{1, 2, 3, 4, clock, clock, 0, 0}})
		if err != nil {
			t.Fatal(err)
		}
		look := Pull{Term: 1, Round: first, Offsets: []uint32{0, 1, 2}}
		before := r.Pull(look, 1)[0].Values
		for i := range param.Round(20) {
			mustPush(t, r, Push{Term: 1, Round: first + i, Offsets: []uint32{1}, Change: []float32{0, 0}, Rows: 1})
			if i == 0 && !sameBits(r.Pull(look, 1)[0].Values, before) {
				t.Errorf("wide %v: the restart has changed the previous version", wide)
			}
			got, want := r.Weights(nil), float64(before[0])*math.Pow(1+l2, -float64(i+1))
			if math.Abs(float64(got[0])/want-1) > 1e-4 || got[4] != 3 {
				t.Fatalf("wide %v: %v after %d rounds, want %v first, and no penalty on the bias", wide, got, i+1, want)
			}
		}
	}
}

type constantInitializer float32

func (c constantInitializer) Draw(values []float32, _ param.Key) {
	for i := range values {
		values[i] = float32(c)
	}
}

// TestWideRangeMoves: a wide range with a deferred penalty takes memory by its columns, and has the same bits
// in both of its versions when it is handed over after every round.
func TestWideRangeMoves(t *testing.T) {
	spec := Spec{Span: param.Span{Lo: 1 << 39, Hi: 1<<39 + MaxWideKeys}, Width: 4, Workers: 1, Penalized: 1 << 40, PerTally: 10, Wide: true,
		Initial: constantInitializer(0.25), Method: optim.DeferL2(ruleOf(t, "adagrad", 0.01, 1))}
	stays, moves, g := NewRange(spec), NewRange(spec), rand.New(rand.NewPCG(5, 6))
	for round := range param.Round(6) {
		p, look := randomPush(g, spec, round), Pull{Term: 1, Round: round, Offsets: someOffsets(g, 300, uint32(spec.Columns()))}
		before := stays.Pull(look, 1)[0].Values
		mustPush(t, stays, p.clone())
		mustPush(t, moves, p)
		header, sections := moves.Handover().Encode()
		h, err := DecodeHandover(header, sections...)
		if err == nil {
			moves, err = Adopt(spec, h)
		}
		if err != nil {
			t.Fatal(err)
		}
		if !sameBits(moves.Pull(look, 1)[0].Values, before) || moves.Digest(nil) != stays.Digest(nil) {
			t.Fatalf("the range differs after round %d", round)
		}
	}
	if n, bytes := len(stays.Stored()), stays.Bytes(); n < 100 || n > 240 || bytes > 1<<16 {
		t.Errorf("%d columns take %d bytes", n, bytes)
	}
	if unseen, err := stays.Values([]uint32{1}); err != nil || !sameBits(unseen, make([]float32, 4)) {
		t.Errorf("an unseen column has %v: %v", unseen, err)
	}
}
