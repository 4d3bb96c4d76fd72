package modelprocess

import "testing"

func TestCalmBatchesEndASeriesOfLosses(t *testing.T) {
	var s lossSeries
	for batches, want := range []int{1, 2, 1} {
		for range batches * calmBatches / 2 {
			s.finishBatch()
		}
		if got := s.add(&lostError{}); got.deaths != want {
			t.Errorf("the series has %d deaths, want %d", got.deaths, want)
		}
	}
}
