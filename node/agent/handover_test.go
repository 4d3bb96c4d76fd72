package agent

import (
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/method/gbdt/boost"
	"parley/ps"
)

// The first range of boosted trees has few keys, but holds all trees so far.
func TestRangeOfTreesFitsIntoAHandover(t *testing.T) {
	span := param.Span{Hi: 10}
	spec := ps.Spec{Span: span, Width: 1, Workers: 2, Method: boost.Method{Job: new(job.Job)}.Server(span)}
	r := ps.NewRange(spec)
	r.SetPrior(make([]float32, 1<<20))
	if bytes := 4 * len(r.Snapshot().Memory); bytes < 4<<20 || bytes > sizeOf(spec) {
		t.Errorf("the range has %d bytes, and a server takes %d", bytes, sizeOf(spec))
	}
}
