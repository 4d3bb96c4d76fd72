package ps

import (
	"math"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	"parley/ps/optim"
)

// kinds returns parameters of all kinds that a rule which lets untouched keys be may
// have.
func kinds(l columnLayout, rule optim.Rule) map[string]roundParameters {
	sparse := func() rowStore {
		if l.width > 1 {
			return newPagedSlabStore(l, rule.Slots(), nil)
		}
		return newPagedStore(l.n, rule.Slots(), nil)
	}
	folding := newSparseParameters(l, sparse(), rule)
	folding.pendingLimit = 5
	return map[string]roundParameters{
		"dense":   newDenseParameters(l, rule),
		"flat":    newSparseParameters(l, newFlatStore(l, rule.Slots()), rule),
		"sparse":  newSparseParameters(l, sparse(), rule),
		"hashed":  newSparseParameters(l, hashedRows(l, rule.Slots()), rule),
		"folding": folding,
	}
}

// TestParametersAgree: looking at touched columns alone, of several keys too, gives the
// bits that walking all keys gives, for both versions that can be read, for weights and
// for what is handed over.
func TestParametersAgree(t *testing.T) {
	for r, rule := range []optim.Rule{ruleOf(t, "sgd", 0, 3), ruleOf(t, "adagrad", 0, 3), ftrlOf(t, 0.2, 0.3), unevenRule{}} {
		for w, width := range []int{1, 3, 16, blockKeys + 1} {
			if testing.Short() && r+w != 3 { // each rule and each width once
				continue
			}
			columns := 3*blockKeys/width + 8
			l := columnLayout{columns * width, width}
			all, want := kinds(l, rule), roundParameters(newDenseParameters(columnLayout{l.n, 1}, rule))
			for i, pushes := range contributions(sampled(3, 6), 3, 60, rule.Pushed()) {
				for _, p := range pushes {
					p.Offsets = slices.Clone(p.Offsets)
					for j := range p.Offsets { // every round some other columns, here dense, there sparse
						p.Offsets[j] = uint32((int(p.Offsets[j])*997*(i%3) + int(p.Offsets[j])) % columns)
					}
					p = widened(sorted(p, rule.Pushed()), width)
					for _, x := range all {
						x.add(&p)
					}
					want.add(&Push{Offsets: keysOf(p.Offsets, width), Change: p.Change})
				}
				for _, x := range all {
					x.apply(optim.RoundInfo{Steps: 2, Rows: 6, Number: int64(i)}, (2*blockKeys+7)/width*width)
				}
				want.apply(optim.RoundInfo{Steps: 2, Rows: 6, Number: int64(i)}, (2*blockKeys+7)/width*width)
				compareKinds(t, all, want, rule, l)
				if i%3 == 2 { // of two rounds in a row whose columns differ
					exchangeKinds(t, all, rule, l)
				}
			}
		}
	}
}

// widened is a contribution to the keys of columns that differ from one another.
func widened(p Push, width int) Push {
	change := p.Change
	p.Change = nil
	for _, v := range change {
		for k := range width {
			p.Change = append(p.Change, v/float32(1+k))
		}
	}
	return p
}

// keysOf are the keys of columns.
func keysOf(columns []uint32, width int) (keys []uint32) {
	for _, c := range columns {
		for k := range uint32(width) {
			keys = append(keys, c*uint32(width)+k)
		}
	}
	return keys
}

func compareKinds(t *testing.T, all map[string]roundParameters, want roundParameters, rule optim.Rule, l columnLayout) {
	t.Helper()
	last := uint32(l.columns() - 1)
	for _, offsets := range [][]uint32{upTo(l.columns()), {3}, {1, last / 2, last - 1}, nil} {
		keys := keysOf(offsets, l.width)
		current, previous := reading(want.read, rule, keys, 1), reading(want.readPrevious, rule, keys, 1)
		for name, x := range all {
			if !sameBits(reading(x.read, rule, offsets, l.width), current) {
				t.Fatalf("%s, width %d: other values", name, l.width)
			}
			if !sameBits(reading(x.readPrevious, rule, offsets, l.width), previous) {
				t.Fatalf("%s, width %d: other values before", name, l.width)
			}
		}
	}
	weights := want.weights(nil)
	for name, x := range all {
		if !sameBits(x.weights(nil), weights) {
			t.Fatalf("%s, width %d: other weights", name, l.width)
		}
	}
}

// exchangeKinds: what is handed over by parameters of any kind fits those of any other.
func exchangeKinds(t *testing.T, all map[string]roundParameters, rule optim.Rule, l columnLayout) {
	t.Helper()
	for name, x := range all {
		weights, values := x.weights(nil), reading(x.read, rule, upTo(l.columns()), l.width)
		var s Snapshot
		x.save(&s)
		for to, y := range kinds(l, rule) {
			y.load(&s)
			if !sameBits(y.weights(nil), weights) || !sameBits(reading(y.read, rule, upTo(l.columns()), l.width), values) {
				t.Fatalf("from %s to %s, width %d: other values", name, to, l.width)
			}
		}
	}
}

// sorted puts a contribution's keys in order and leaves out repeated ones.
func sorted(p Push, floats int) Push {
	m := len(p.Offsets)
	order := upTo(m)
	slices.SortStableFunc(order, func(a, b uint32) int { return int(p.Offsets[a]) - int(p.Offsets[b]) })
	order = slices.CompactFunc(order, func(a, b uint32) bool { return p.Offsets[a] == p.Offsets[b] })
	q := p
	q.Offsets, q.Change = nil, nil
	for f := range floats {
		for _, i := range order {
			if f == 0 {
				q.Offsets = append(q.Offsets, p.Offsets[i])
			}
			q.Change = append(q.Change, p.Change[f*m+int(i)])
		}
	}
	return q
}

func reading(read func(dst []float32, offsets []uint32), rule optim.Rule, offsets []uint32, width int) []float32 {
	dst := make([]float32, rule.Pulled()*len(offsets)*width)
	read(dst, offsets)
	return dst
}

// unevenRule is a rule whose state, answers and contributions differ in width: it
// keeps the weight, the number of rounds that touched it and the number of
// touches, shows the first two and takes one float.
type unevenRule struct{}

func (unevenRule) Slots() int  { return 3 }
func (unevenRule) Pulled() int { return 2 }
func (unevenRule) Pushed() int { return 1 }
func (unevenRule) Local() bool { return false }
func (unevenRule) StepRows([]float32, int, []uint32, []float32, []float32) {
	panic("a step on a server")
}

func (unevenRule) StepFactors([]float32, int, []uint32, []float32, []float32, float32) {
	panic("a step on a server")
}

func (unevenRule) Lazy() bool { return true }

func (unevenRule) Step([]float32, int, []uint32, []float32, float32) {}

func (unevenRule) Combine(dst, src, change []float32, touched []uint32, round optim.RoundInfo, _ int) {
	n := len(touched)
	copy(dst, src)
	for i, m := range touched {
		if m > 0 {
			dst[i] += change[i] / float32(round.Rows)
			dst[n+i]++
			dst[2*n+i] += float32(m)
		}
	}
}

// TestLopsided follows a rule of uneven widths by hand.
func TestLopsided(t *testing.T) {
	for name, x := range kinds(columnLayout{9, 1}, unevenRule{}) {
		x.add(&Push{Offsets: []uint32{1, 8}, Change: []float32{4, 8}})
		x.add(&Push{Offsets: []uint32{1}, Change: []float32{2}})
		x.apply(optim.RoundInfo{Rows: 2}, 0)
		x.add(&Push{Offsets: []uint32{8}, Change: []float32{2}})
		x.apply(optim.RoundInfo{Rows: 1}, 0)
		if got, want := reading(x.read, unevenRule{}, []uint32{0, 1, 8}, 1), []float32{0, 3, 6, 0, 1, 2}; !cmp.Equal(got, want) {
			t.Errorf("%s: values %v, want %v", name, got, want)
		}
		if got, want := reading(x.readPrevious, unevenRule{}, []uint32{0, 1, 8}, 1), []float32{0, 3, 4, 0, 1, 1}; !cmp.Equal(got, want) {
			t.Errorf("%s: values before %v, want %v", name, got, want)
		}
		var s Snapshot
		x.save(&s)
		if s.Offsets != nil && !cmp.Equal(s.Offsets, []uint32{1, 8}) {
			t.Errorf("%s: keys %v", name, s.Offsets)
		}
		if n := len(s.State) / 3; s.State[3*n-1] != 2 {
			t.Errorf("%s: state %v", name, s.State)
		}
	}
}

// TestDrawnWeights: keys of a large span that begin with drawn weights have no rows
// before they change.
func TestDrawnWeights(t *testing.T) {
	const n = 5*readKeys + 7
	draw := func(values []float32, offset uint32) {
		for i := range values {
			values[i] = float32(offset) + float32(i) + 0.5
		}
	}
	p, want := newPagedStore(n, 2, draw), make([]float32, n)
	draw(want, 0)
	if !sameBits(p.weights(nil), want) || p.keys != 0 {
		t.Errorf("%d rows, or other weights", p.keys)
	}
	want[7], want[n-1] = 0, -3
	p.setWeights(want)
	if p.keys != 2 {
		t.Errorf("%d rows for 2 weights that differ", p.keys)
	}
	p.write([]uint32{600, 2000}, []float32{1, 2, 8, 9})
	want[600], want[2000] = 1, 2
	s := &Snapshot{}
	p.save(s)
	again := newPagedStore(n, 2, draw)
	again.load(s)
	for _, x := range []*pagedStore{p, again} {
		if !sameBits(x.weights(nil), want) || x.keys != 4 {
			t.Errorf("%d rows for 4 keys, or other weights", x.keys)
		}
		offsets := []uint32{5, 6, 7, 8, 600, 601, n - 2, n - 1}
		got := make([]float32, 2*len(offsets))
		x.read(got, offsets)
		for i, o := range offsets {
			if second := float32(0); o == 600 {
				second = 8
			} else if got[i] != want[o] || got[len(offsets)+i] != second {
				t.Errorf("key %d: %v and %v, not %v and %v", o, got[i], got[len(offsets)+i], want[o], second)
			}
		}
	}
}

// TestFrozen: what a range was stays, whatever it becomes.
func TestFrozen(t *testing.T) {
	for _, width := range []int{1, 3} {
		testFrozen(t, width)
	}
}

func testFrozen(t *testing.T, width int) {
	n := param.Key(flatKeys + 4)
	n -= n % param.Key(width)
	r := NewRange(Spec{Span: param.Span{Hi: n}, Width: width, Workers: 1, PerTally: 1, Method: ruleOf(t, "adagrad", 0, 1)})
	var frozen []*FrozenRange
	var want []*Snapshot
	for round := range param.Round(6) {
		p := Push{Round: round}
		for o := uint32(round) % 3; o < 2000; o += 3 {
			p.Offsets = append(p.Offsets, o)
		}
		for range 2 * len(p.Offsets) * width {
			p.Change = append(p.Change, float32(round)+1)
		}
		mustPush(t, r, p)
		frozen, want = append(frozen, r.Freeze(0)), append(want, r.Snapshot())
	}
	for i, f := range frozen {
		if f.Bytes() == 0 {
			t.Error("it was copied at once")
		}
		if diff := fastDiff(want[i], f.Snapshot()); diff != "" {
			t.Errorf("version %d (-want +got):\n%s", i+1, diff)
		}
	}
	if r.Freeze(0).Snapshot(); !sameBits(r.Snapshot().State, want[5].State) {
		t.Error("the range has changed")
	}
}

// TestChoiceOfParameters: rules that look at all keys walk them, the others spend
// memory on all keys of small spans alone.
func TestChoiceOfParameters(t *testing.T) {
	if _, ok := newRoundParameters(Spec{Span: param.Span{Hi: 9}, Width: 1, Method: ruleOf(t, "sgd", 1, 1)}).(*denseParameters); !ok {
		t.Error("a rule with a penalty needs to see all keys")
	}
	if _, ok := newRoundParameters(Spec{Span: param.Span{Hi: 9}, Width: 1, Method: ftrlOf(t, 1, 1)}).(*sparseParameters); !ok {
		t.Error("ftrl's penalties need not see all keys")
	}
	if x, ok := newRoundParameters(Spec{Span: param.Span{Hi: 9}, Width: 1, Method: ruleOf(t, "sgd", 0, 1)}).(*sparseParameters); !ok || x.rowStore.(*flatStore) == nil {
		t.Error("a small span")
	}
	if x, ok := newRoundParameters(Spec{Span: param.Span{Hi: MaxKeys}, Width: 1, Method: ruleOf(t, "sgd", 0, 1)}).(*sparseParameters); !ok || x.rowStore.(*pagedStore) == nil {
		t.Error("a large span")
	}
}

// TestManyKeys fills pages of a large span in one order and another: rows stay with
// their keys.
func TestManyKeys(t *testing.T) {
	rule := ruleOf(t, "sgd", 0, 1)
	const n, step = flatKeys + 5, 37
	r := NewRange(Spec{Span: param.Span{Hi: n}, Width: 1, Workers: 1, PerTally: 1, Method: rule})
	want := make([]float32, n)
	for round := range sampled[param.Round](3, step) {
		p := Push{Round: round}
		for o := (int(round) * 11) % step; o < n; o += step * (1 + int(round)%3) {
			p.Offsets, p.Change = append(p.Offsets, uint32(o)), append(p.Change, float32(o))
			want[o] = float32(o)
		}
		mustPush(t, r, p)
	}
	if !sameBits(r.Weights(nil), want) {
		t.Error("other weights")
	}
}

// TestWeightsOfManyKeys: initial weights of a large span take memory for those
// that are not zero.
func TestWeightsOfManyKeys(t *testing.T) {
	const n = 5*readKeys + 7
	p, w := newPagedStore(n, 3, nil), make([]float32, n)
	for i := range w {
		if i%3 == 0 || i > 2000 {
			w[i] = float32(i) - 30
		}
	}
	w[1] = float32(math.Copysign(0, -1))
	p.setWeights(w)
	if !sameBits(p.weights(nil), w) {
		t.Error("other weights")
	}
	kept := 0
	for _, v := range w {
		if math.Float32bits(v) != 0 {
			kept++
		}
	}
	if p.keys != kept {
		t.Errorf("%d rows for %d weights", p.keys, kept)
	}
}
