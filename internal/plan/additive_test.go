package plan

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/basis"
	"parley/internal/param"
)

// The ranges have about equal traffic, although a trainer has all effects and only a quarter of the ids.
func TestAdditiveRangesShareTraffic(t *testing.T) {
	const rows, ids, small, trainers = 3_000_000, 300_000, 255, 16
	category := func(first uint32) basis.Axis {
		return basis.Axis{First: first, End: first + small, Shares: make([]float32, small)}
	}
	b := &basis.Basis{Columns: ids + 2*small, Axes: []basis.Axis{category(ids), category(ids + small)},
		Terms: []basis.Term{{Axes: []int{0, 1}}}, Groups: []basis.Group{{End: ids}, {First: ids, End: ids + 2*small}}}
	j := new(job.Job)
	j.Model.Basis = b
	p := &Plan{Job: j, Train: &Manifest{Rows: rows}, Width: 1, Keys: ids + 2*small + small*small + 1}
	pulledBefore := func(key param.Key) float64 { return float64(min(key, ids))/4 + float64(max(key, ids)-ids) }
	ranges, next := newAdditiveCutter(p).cut(trainers), param.Key(0)
	for _, r := range ranges {
		share := (pulledBefore(r.Hi) - pulledBefore(r.Lo)) / pulledBefore(p.Keys)
		if r.Lo != next || share > 1.5/trainers {
			t.Errorf("the range %v follows key %d, and has %.3f of the traffic", r.Span, next, share)
		}
		next = r.Hi
	}
	if len(ranges) != trainers || next != p.Keys {
		t.Errorf("%d ranges end at key %d", len(ranges), next)
	}
}

func TestSparseWeights(t *testing.T) {
	var e WeightEncoder
	for i, key := range []param.Key{0, 1, 200, 1 << 20, 1<<20 + 1} {
		e.Add(key, float32(i))
	}
	some := e.Weights.Within([]param.Span{{Lo: 1, Hi: 200}, {Lo: 300, Hi: 1<<20 + 1}})
	offsets, weights, err := some.Decode(param.Span{Lo: 1, Hi: 1 << 21})
	if err != nil || !slices.Equal(offsets, []uint32{0, 1<<20 - 1}) || !slices.Equal(weights, []float32{1, 3}) {
		t.Errorf("offsets %d, weights %g, error %v", offsets, weights, err)
	}
	all := param.Span{Hi: 1 << 21}
	if _, _, err := e.Weights[:len(e.Weights)-1].Within([]param.Span{all}).Decode(all); err == nil {
		t.Error("truncated weights are accepted")
	}
}
