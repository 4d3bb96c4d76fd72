package ps

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/param"
)

// equateBits compares slices of floats bit by bit, so NaNs are equal too.
var equateBits = cmp.FilterValues(func(a, b []float32) bool { return len(a)+len(b) > 0 }, cmp.Comparer(sameBits))

// replicatedRange is a range with a copy that follows it.
type replicatedRange struct {
	t        testing.TB
	r, copy  *Range
	versions int
}

// begin makes the copy of the range as it is.
func (f *replicatedRange) begin(r *Range) {
	f.t.Helper()
	f.r = r
	r.SetReplicating(true)
	var err error
	if f.copy, err = Restore(r.Spec(), r.Snapshot()); err != nil {
		f.t.Fatal(err)
	}
}

// follow has the copy take what has happened, and looks whether it is the same.
func (f *replicatedRange) follow() {
	f.t.Helper()
	for _, p := range f.r.DrainUpdates() {
		again := p.clone()
		if err := f.copy.ApplyReplicated(&p); err != nil {
			f.t.Fatal(err)
		}
		if err := f.copy.ApplyReplicated(&again); err != nil { // its answer was lost
			f.t.Fatal(err)
		}
		f.versions++
	}
	if diff := fastDiff(f.r.Snapshot(), f.copy.Snapshot(), cmpopts.EquateEmpty(), equateBits); diff != "" {
		f.t.Fatalf("version %d (-range +copy):\n%s", f.r.Version(), diff)
	}
	if h, c := f.r.Handover(), f.copy.Handover(); f.versions > 1 && h.Undo != nil {
		if diff := fastDiff(h.Undo, c.Undo, cmpopts.EquateEmpty(), equateBits); diff != "" {
			f.t.Fatalf("undo of version %d (-range +copy):\n%s", f.r.Version(), diff)
		}
	}
}

// TestFollow: a copy has the bits of its range at each version, in all modes and kinds of parameters, also
// if it begins in the middle.
func TestFollow(t *testing.T) {
	for _, spec := range allSpecs(t, 4) {
		t.Run(spec.name, func(t *testing.T) {
			for _, lives := range []AdmissionPolicy{{}, {MinCount: 2, TTL: 3}} {
				if spec.Admission = lives; spec.Validate() != nil {
					continue
				}
				r := NewRange(spec.Spec)
				f := &replicatedRange{t: t}
				for round, pushes := range contributionsTo(spec.Spec, 12) {
					for w, p := range pushes {
						if round == 3 && w == 2 {
							f.begin(r)
						}
						mustPush(t, r, p)
						if f.r != nil {
							f.follow()
						}
					}
				}
				if f.versions < 9 {
					t.Errorf("only %d changes were followed", f.versions)
				}
			}
		})
	}
}

// TestProgramsFollow is TestFollow for programs, whose rounds are more than sums.
func TestProgramsFollow(t *testing.T) {
	const kind = "newton"
	copies := map[param.RangeID]*replicatedRange{}
	minimise(t, kind, 5, func(r *Range) *Range {
		f := copies[r.Spec().ID]
		if f == nil || f.r != r {
			f = &replicatedRange{t: t}
			f.begin(r)
			copies[r.Spec().ID] = f
		}
		f.follow()
		return r
	})
	for id, f := range copies {
		if f.versions < 5 {
			t.Errorf("range %d: only %d rounds were followed", id, f.versions)
		}
	}
}

// TestFollowAll: rounds to all columns, to none and to some make the same versions of the copy. It has the range's digest
// for the list of columns that was shipped, and for none.
func TestFollowAll(t *testing.T) {
	for _, spec := range allSpecs(t, 2) {
		t.Run(spec.name, func(t *testing.T) {
			f := &replicatedRange{t: t}
			f.begin(NewRange(spec.Spec))
			n, floats := spec.Columns(), spec.Width*spec.rule().Pushed()
			for round, columns := range [][2]int{{n, n}, {n, n}, {0, 0}, {n, 3}, {3, n}, {n, n}, {0, n}, {0, 0}} {
				for w, m := range columns {
					p := Push{Worker: param.Worker(w), Term: 1, Round: param.Round(round), Rows: 1, Offsets: upTo(m), Change: make([]float32, m*floats)}
					for i := range p.Change {
						p.Change[i] = float32(i%7+w) - 3.1
					}
					mustPush(t, f.r, p)
				}
				offsets := f.r.updates.pending[len(f.r.updates.pending)-1].Offsets
				f.follow()
				if got, want := f.copy.Digest(nil), f.r.Digest(offsets); len(offsets) == 0 && got != want {
					t.Errorf("round %d: digest %08x of the copy, %08x of the range", round, got, want)
				}
			}
		})
	}
}

// TestFollowRefuses: what is not the next version's is refused, and leaves the copy as it is.
func TestFollowRefuses(t *testing.T) {
	spec := specOf(t, "sgd", 3)
	r := NewRange(spec)
	r.SetReplicating(true)
	playOn(t, r, contributions(1, 3, 4, 1))
	made := r.DrainUpdates()[0]
	for name, change := range map[string]func(*Push){
		"a later round":    func(p *Push) { p.Round = 3 },
		"fewer workers":    func(p *Push) { p.Others = p.Others[1:] },
		"fewer values":     func(p *Push) { p.Change = p.Change[1:] },
		"a column beyond":  func(p *Push) { p.Offsets[len(p.Offsets)-1] = 99 },
		"columns repeated": func(p *Push) { p.Offsets[1] = p.Offsets[0] },
	} {
		q, p := NewRange(spec), made.clone()
		change(&p)
		if err := q.ApplyReplicated(&p); param.KindOf(err) != param.Invalid || q.Version() != 0 {
			t.Errorf("%s: %v, version %d", name, err, q.Version())
		}
	}
	spec.Method = ruleOf(t, "sgd", 0.1, 3)
	r = NewRange(spec)
	if p := (Push{Term: 1, Others: make([]param.Term, 2), Change: make([]float32, spec.Columns())}); param.KindOf(r.ApplyReplicated(&p)) != param.Invalid || r.Version() != 0 {
		t.Error("a sum to all columns that does not tell of how many contributions is taken")
	}
}
