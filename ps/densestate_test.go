package ps

import (
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// summingSolver adds up the contributions, and counts the rounds.
type summingSolver struct {
	DenseMethod
	weights [2]float32
	rounds  int
	loss    float64
}

func (*summingSolver) Check(Spec) error        { return nil }
func (*summingSolver) Bytes(Spec) int64        { return 0 }
func (*summingSolver) NewState(Spec) State     { return &DenseState{Solver: new(summingSolver)} }
func (s *summingSolver) Weights() []float32    { return s.weights[:] }
func (s *summingSolver) Memory() record.Fields { return record.Fields{&s.rounds, &s.loss} }
func (s *summingSolver) Attachment() [][]float32 {
	return [][]float32{s.weights[:], {float32(s.rounds), float32(s.loss)}}
}
func (s *summingSolver) Sums(param.Round) (int, record.Fields) { return 2, record.Fields{&s.loss} }

func (s *summingSolver) Step(_ param.Round, floats []float32) {
	linalg.AddTo(s.weights[:], floats)
	s.rounds++
}

func TestDenseState(t *testing.T) {
	spec := Spec{Span: param.Span{Hi: 2}, Width: 1, Workers: 2, PerTally: 1, Method: new(summingSolver)}
	r := NewRange(spec)
	if err := r.SetWeights([]float32{10, 20}); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Push(Push{Change: []float32{1, 2}}); param.KindOf(err) != param.Invalid {
		t.Errorf("a contribution without its scalar: %v", err)
	}
	for w := range param.Worker(2) {
		mustPush(t, r, Push{Worker: w, Change: linalg.AppendWords([]float32{1, 2}, []float64{3})})
	}
	moved, err := Adopt(spec, r.Handover())
	if err != nil {
		t.Fatal(err)
	}
	for version, want := range [][]float32{{10, 20, 0, 0}, {12, 24, 1, 6}} {
		if got := moved.Pull(Pull{Round: param.Round(version)}, 1)[0].Values; !slices.Equal(got, want) {
			t.Errorf("version %d is %v, want %v", version, got, want)
		}
	}
	for name, damage := range map[string]func(*Handover){
		"short undo":      func(h *Handover) { h.Undo.Values = h.Undo.Values[1:] },
		"short memory":    func(h *Handover) { h.Snapshot.Memory = h.Snapshot.Memory[2:] },
		"some parameters": func(h *Handover) { h.Snapshot.Offsets, h.Snapshot.State = []uint32{1}, []float32{24} },
	} {
		h := r.Handover()
		damage(h)
		if _, err := Adopt(spec, h); param.KindOf(err) != param.Corrupt {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Held pulls share one copy of the attachment, which later rounds leave intact. Worker 0 may get another attachment.
func TestSharedAttachment(t *testing.T) {
	const workers = 3
	r := NewRange(Spec{Span: param.Span{Hi: 2}, Width: 1, Workers: workers, PerTally: 1, Method: new(summingSolver)})
	var responses []PullResponse
	for round := range param.Round(2) {
		for w := range param.Worker(workers) {
			r.Pull(Pull{Worker: w, Round: round + 1, Lend: true}, PullTicket(w))
			some, err := r.Push(Push{Worker: w, Round: round, Change: linalg.AppendWords([]float32{1, 2}, []float64{1})})
			if err != nil {
				t.Fatal(err)
			}
			responses = append(responses, some...)
		}
	}
	for i, got := range responses {
		if want := [][]float32{{3, 6, 1, 3}, {6, 12, 2, 3}}[i/workers]; !slices.Equal(got.Values, want) {
			t.Errorf("response %d is %v, want %v", i, got.Values, want)
		}
	}
	if a, b, c := responses[3], responses[4], responses[5]; &a.Values[0] == &b.Values[0] || &b.Values[0] != &c.Values[0] || b.Done == nil {
		t.Error("workers 1 and 2, and only they, must borrow the same memory")
	}
}
