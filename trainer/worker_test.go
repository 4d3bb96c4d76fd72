package trainer

import (
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
)

var ranges = NewPartitioner([]plan.Range{narrow(0, 4), narrow(4, 5), narrow(5, 10)})

func narrow(lo, hi param.Key) plan.Range {
	return plan.Range{Span: param.Span{Lo: lo, Hi: hi}, Width: 1}
}

// TestWorkerRound goes through a round over three ranges with two slots: the keys
// are cut by range, answers come in any order and more than once, and the change
// is cut in the same way.
func TestWorkerRound(t *testing.T) {
	w := NewWorker(7, 3, 5, ranges, 2)
	requests := w.Pull(ranges.Partition([]uint32{1, 3, 6, 9}))
	want := [][]uint32{{1, 3}, {}, {1, 4}}
	for i, r := range requests {
		if r.Range != param.RangeID(i) || r.Worker != 7 || r.Term != 3 || r.Round != 5 || r.Push || !slices.Equal(r.Offsets, want[i]) {
			t.Errorf("pull %+v", r)
		}
	}
	high := []float32{60, 90, 61, 91}
	w.Pulled(2, 5, high)
	w.Pulled(2, 5, []float32{0, 0, 0, 0}) // again
	w.Pulled(0, 4, []float32{0, 0, 0, 0}) // of another round
	w.Pulled(0, 5, []float32{0})          // of another shape
	if w.Complete() {
		t.Fatal("complete")
	}
	w.Pulled(0, 5, []float32{10, 30, 11, 31})
	if w.Complete() {
		t.Fatal("complete without the range that has none of the keys")
	}
	w.Pulled(1, 5, nil)
	if !w.Complete() || !slices.Equal(w.State(), []float32{10, 30, 60, 90, 11, 31, 61, 91}) {
		t.Fatalf("complete %v, state %v", w.Complete(), w.State())
	}
	if !w.Settled() {
		t.Error("nothing was pushed yet")
	}
	pushes := w.Push([]float32{1, 2, 3, 4, 5, 6, 7, 8}, 9, 0.5)
	changes := [][]float32{{1, 2, 5, 6}, {}, {3, 4, 7, 8}}
	for i, r := range pushes {
		if r.Range != param.RangeID(i) || r.Worker != 7 || r.Term != 3 || r.Round != 5 || !r.Push || !slices.Equal(r.Offsets, want[i]) ||
			!slices.Equal(r.Change, changes[i]) || r.Rows != 9 || r.Loss != 0.5 {
			t.Errorf("push %+v", r)
		}
	}
	if w.Round() != 6 || w.Settled() {
		t.Errorf("round %d, settled %v", w.Round(), w.Settled())
	}
	for _, id := range []param.RangeID{2, 0, 0} {
		w.Pushed(id, 5)
	}
	w.Pushed(1, 4) // of another round
	if w.Settled() {
		t.Error("settled too early")
	}
	w.Pushed(1, 5)
	if !w.Settled() {
		t.Error("not settled")
	}
}

// TestWorkerOwnsItsRequests: what was sent stays as it was when the next round
// begins: it may have to be sent again.
func TestWorkerOwnsItsRequests(t *testing.T) {
	w := NewWorker(0, 1, 0, ranges, 1)
	keys := []uint32{1, 3, 6, 9}
	answer := func() {
		for id, n := range []int{2, 0, 2} {
			w.Pulled(param.RangeID(id), w.Round(), make([]float32, n))
		}
	}
	pulls := w.Pull(ranges.Partition(keys))
	answer()
	change := []float32{1, 2, 3, 4}
	pushes := w.Push(change, 1, 0)
	keys[0], change[0] = 0, 77
	w.Pull(ranges.Partition(keys))
	if !slices.Equal(pulls[0].Offsets, []uint32{1, 3}) || !slices.Equal(pushes[0].Offsets, []uint32{1, 3}) || !slices.Equal(pushes[0].Change, []float32{1, 2}) {
		t.Errorf("pull %+v, push %+v", pulls[0], pushes[0])
	}
}

// TestWorkerReusesPushes: the memory of a contribution goes back to the pool after the last acknowledgement and
// the last sender.
func TestWorkerReusesPushes(t *testing.T) {
	w := NewWorker(0, 1, 0, ranges, 1)
	w.buffers = new(BufferPool[float32])
	w.Pull(ranges.Partition([]uint32{1, 3, 6, 9}))
	pushes := w.Push([]float32{1, 2, 3, 4}, 1, 0)
	sent := pushes[2].Refs.Retain()
	for id := range param.RangeID(3) {
		w.Pushed(id, 0)
		w.Pushed(id, 0)
	}
	if clear(w.buffers.Get(4)); !slices.Equal(pushes[2].Change, []float32{3, 4}) {
		t.Errorf("a push that is being sent has become %v", pushes[2].Change)
	}
	if sent(); &w.buffers.Get(4)[0] != &pushes[0].Change[0] {
		t.Error("the memory is not reused")
	}
}

// TestWorkerBarrier: without keys every range is asked all the same.
func TestWorkerBarrier(t *testing.T) {
	w := NewWorker(0, 1, 0, ranges, 2)
	if n := len(w.Pull(ranges.None())); n != 3 {
		t.Errorf("%d pulls", n)
	}
	for id := range param.RangeID(3) {
		if w.Complete() {
			t.Error("complete too early")
		}
		w.Pulled(id, 0, nil)
	}
	if !w.Complete() || len(w.State()) != 0 {
		t.Errorf("complete %v, state %v", w.Complete(), w.State())
	}
}

// TestWideRanges: columns of several keys are divided by column, and a dense range has
// all of its own in every round but the ones that need nothing.
func TestWideRanges(t *testing.T) {
	ranges := NewPartitioner([]plan.Range{
		{Span: param.Span{Lo: 0, Hi: 6}, Width: 2},
		{Span: param.Span{Lo: 6, Hi: 10}, Width: 2},
		{Span: param.Span{Lo: 10, Hi: 13}, Width: 1, Dense: true},
	})
	w := NewWorker(0, 1, 0, ranges, 2)
	want := [][]uint32{{1}, {0, 1}, {0, 1, 2}}
	for i, r := range w.Pull(ranges.Partition([]uint32{1, 3, 4, 5})) { // 5 stands for what is behind the columns
		if !slices.Equal(r.Offsets, want[i]) {
			t.Errorf("range %d: columns %v, want %v", i, r.Offsets, want[i])
		}
	}
	w.Pulled(1, 0, []float32{6, 7, 8, 9, 60, 70, 80, 90})
	w.Pulled(2, 0, []float32{10, 11, 12, 100, 110, 120})
	w.Pulled(0, 0, []float32{2, 3, 20}) // too few
	w.Pulled(0, 0, []float32{2, 3, 20, 30})
	state := []float32{2, 3, 6, 7, 8, 9, 10, 11, 12, 20, 30, 60, 70, 80, 90, 100, 110, 120}
	if !w.Complete() || !slices.Equal(w.State(), state) {
		t.Fatalf("complete %v, state %v", w.Complete(), w.State())
	}
	changes := [][]float32{{2, 3, 20, 30}, {6, 7, 8, 9, 60, 70, 80, 90}, {10, 11, 12, 100, 110, 120}}
	for i, r := range w.Push(state, 1, 0) {
		if !slices.Equal(r.Change, changes[i]) || !slices.Equal(r.Offsets, want[i]) {
			t.Errorf("push %+v, want %v", r, changes[i])
		}
	}
	for _, r := range w.Pull(ranges.None()) {
		if len(r.Offsets) > 0 {
			t.Errorf("range %d is asked for columns %v", r.Range, r.Offsets)
		}
	}
}
