package ps

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"parley/internal/param"
)

// distinctInitializer begins weights with what tells the keys apart.
type distinctInitializer struct{}

func (distinctInitializer) Draw(values []float32, lo param.Key) {
	for i := range values {
		values[i] = 1 / float32(1+uint64(lo)+uint64(i))
	}
}

// naiveColumn is one of a range by the definition of AdmissionPolicy.
type naiveColumn struct {
	weights []float32
	count   uint32
	last    int // version
}

// naiveAdmission has the columns of a range under sgd.
type naiveAdmission struct {
	Spec
	columns []naiveColumn
}

func (n *naiveAdmission) begin(c int) []float32 {
	w := make([]float32, n.Width)
	n.Initial.Draw(w, n.Span.Lo+param.Key(c*n.Width))
	return w
}

// at returns a column's weights at a version that is not older than its last change.
func (n *naiveAdmission) at(c, version int) []float32 {
	if ttl := int(n.Admission.TTL); ttl > 0 && n.columns[c].last+ttl <= version || n.columns[c].weights == nil {
		return n.begin(c)
	}
	return n.columns[c].weights
}

// apply adds v, and for the further keys less, to the weights of a column that so many workers touched.
func (n *naiveAdmission) apply(c, workers, version int, v float32) {
	x := &n.columns[c]
	w := append([]float32(nil), n.at(c, version)...)
	if ttl := int(n.Admission.TTL); ttl > 0 && x.last+ttl <= version {
		x.count = 0
	}
	x.count += uint32(workers)
	x.last, x.weights = version+1, w
	if x.count >= n.Admission.MinCount {
		for k := range w {
			w[k] += v / float32(1+k) // as widened has it
		}
	}
}

// TestLives compares ranges whose columns wait and are forgotten with the definition, at
// the version and at the one before, in memory for all columns and for some, while ranges
// move and are frozen.
func TestLives(t *testing.T) {
	for _, l := range []AdmissionPolicy{{MinCount: 5}, {TTL: 3}, {MinCount: 3, TTL: 6}, {MinCount: 4, TTL: 200}} {
		for _, large := range []bool{false, true} {
			t.Run(fmt.Sprintf("%+v large=%v", l, large), func(t *testing.T) { testLives(t, l, large) })
		}
	}
}

func testLives(t *testing.T, l AdmissionPolicy, large bool) {
	const columns, width, workers, rounds = 300, 3, 2, 200
	rng := rand.New(rand.NewPCG(1, 2))
	spec := Spec{Span: param.Span{Lo: 30, Hi: 30 + columns*width}, Width: width, Workers: workers, PerTally: 1000, Method: ruleOf(t, "sgd", 0, workers), Initial: distinctInitializer{}, Admission: l}
	if err := spec.Validate(); err != nil {
		t.Fatal(err)
	}
	enlarge := func(r *Range, s *Snapshot) {
		if x := r.parameters.(*sparseParameters); large {
			x.rowStore = newPagedSlabStore(x.layout, 1, spec.draw)
			if s != nil {
				x.rowStore.load(s)
			}
		}
	}
	want := &naiveAdmission{Spec: spec, columns: make([]naiveColumn, columns)}
	r := NewRange(spec)
	enlarge(r, nil)
	before := make([][]float32, columns)
	for round := range rounds {
		for c := range before {
			before[c] = want.at(c, round)
		}
		touched := make([]int, columns)
		for w := range workers {
			var some []uint32
			for c := range columns {
				if rng.IntN(4+c*c/100) == 0 { // some often, some hardly ever
					some = append(some, uint32(c))
					touched[c]++
				}
			}
			mustPush(t, r, widened(push(param.Worker(w), param.Round(round), 0.25, some...), width))
		}
		for c, m := range touched {
			if m > 0 {
				want.apply(c, m, round, 0.25)
			}
		}
		switch round % 7 {
		case 3:
			f := r.Freeze(0)
			defer f.Drop()
		case 5:
			h := r.Handover()
			moved, err := Adopt(spec, h)
			if err != nil {
				t.Fatal(err)
			}
			r = moved
			enlarge(r, h.Snapshot)
		case 6:
			r.Freeze(0).Snapshot()
		}
		all := r.Weights(nil)
		old := r.Pull(Pull{Term: 1, Round: param.Round(round), Offsets: upTo(columns)}, 1)
		if len(old) != 1 || old[0].Err != nil {
			t.Fatalf("round %d: %v", round, old)
		}
		for c := range columns {
			if got := all[c*width : (c+1)*width]; !sameBits(got, want.at(c, round+1)) {
				t.Fatalf("version %d: column %d is %v, want %v", round+1, c, got, want.at(c, round+1))
			}
			if got := old[0].Values[c*width : (c+1)*width]; !sameBits(got, before[c]) {
				t.Fatalf("version %d, the one before: column %d is %v, want %v", round, c, got, before[c])
			}
		}
	}
	most := 0 // columns that were alive since the sweep before the last one
	for _, c := range want.columns {
		if c.count >= l.MinCount && (l.TTL == 0 || c.last+int(l.TTL+2*(minSweepRounds+l.TTL/4)) > rounds) {
			most++
		}
	}
	if x, ok := r.parameters.(*sparseParameters).rowStore.(*slabStore); ok && (x.index.count() > most || most == columns) {
		t.Errorf("%d columns have rows, where %d of %d may", x.index.count(), most, columns)
	}
}

// A column of a single key is kept in a pagedStore, or in a hashStore if the model is very wide. Both must free it.
func TestExpiredKeysAreFreed(t *testing.T) {
	const columns, inUse = 1000, 7
	for name, penalized := range map[string]param.Key{"paged": columns, "hashed": 2 * maxPagedColumns} {
		r := NewRange(Spec{Span: param.Span{Hi: columns}, Width: 1, Workers: 1, PerTally: 1000, Wide: true,
			Penalized: penalized, Method: ruleOf(t, "sgd", 0, 1), Admission: AdmissionPolicy{TTL: 3}})
		mustPush(t, r, push(0, 0, 0.25, upTo(columns)...))
		for round := param.Round(1); round < minSweepRounds; round++ {
			mustPush(t, r, push(0, round, 0.25, inUse))
		}
		if stored := r.Stored(); len(stored) != 1 || stored[0] != inUse {
			t.Errorf("%s: %d columns have rows, want only column %d", name, len(stored), inUse)
		}
		want := make([]float32, columns)
		want[inUse] = 0.25 * minSweepRounds
		if !sameBits(r.Weights(nil), want) {
			t.Errorf("%s: the sweep has changed the weights", name)
		}
	}
}
