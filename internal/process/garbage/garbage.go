// Package garbage paces the garbage collector of a process that Parley has to itself.
package garbage

import (
	"cmp"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// Most allocations live either for a whole job or very briefly. By default Go collects whenever the garbage equals
// the live heap, which happens many times in a short job. Parley instead allows a fixed amount of garbage,
// regardless of the size of the live heap.
const (
	byDefault    = 32 << 20  // bytes of garbage allowed between collections
	ForServers   = 16 << 20  // the same for a node without a trainer, which allocates little
	ForTrials    = 192 << 20 // the same while a model is chosen for large data, whose training will need far more
	minGCPercent = 10        // minimum GOGC
)

var maxGarbage atomic.Int64 // 0 for byDefault

// Allow sets the bytes of garbage until restore is called. It has an effect only in a process that has called Tune.
func Allow(bytes int64) (restore func()) {
	before := maxGarbage.Swap(bytes)
	return func() { maxGarbage.Store(before) }
}

// Tune recomputes the GC target after every collection, in a process that may use limit bytes, or any memory for 0.
// GOGC overrides it. Nothing else may save and restore the target: it could save the one with which the command line
// briefly turns the collector off while it sets up large pages.
func Tune(limit int64) {
	if os.Getenv("GOMEMLIMIT") == "" && limit > 0 {
		debug.SetMemoryLimit(limit / 10 * 9) // leave room for memory that Go does not count, such as mapped files
	}
	if os.Getenv("GOGC") != "" {
		return
	}
	retune(new(sentinel))
}

// retune sets the target, and has itself called after the next collection. If one is running already, the sentinel
// survives it, and the percentage for a small heap would then apply to a large one. So the target is soon set again.
func retune(s *sentinel) {
	setTarget()
	runtime.SetFinalizer(s, retune)
	time.AfterFunc(200*time.Millisecond, setTarget)
}

func setTarget() {
	now := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(now)
	allowed := cmp.Or(maxGarbage.Load(), byDefault)
	want := garbagePercent(allowed, int64(now[0].Value.Uint64()), int64(now[1].Value.Uint64()))
	if want != int(now[2].Value.Uint64()) {
		debug.SetGCPercent(want)
	}
}

// garbagePercent returns the GOGC that allows garbage bytes of garbage on a heap of live bytes. pointers is how many of
// those bytes the collector must scan. Parameters and rows need no scanning, so frequent collections are cheap however
// large they are. A heap of mostly pointers, such as categories, is slow to collect, and gets up to Go's default of
// 100.
//
// More than byDefault is meant for large jobs, so it applies only up to twice the live heap. Otherwise garbage would be
// most of the memory of a process with a small job.
func garbagePercent(garbage, live, pointers int64) int {
	const least = 4 << 20 // Go's minimum heap size
	live = max(least, live)
	garbage = min(garbage, max(byDefault, 2*live))
	garbage = max(garbage, min(live, 3*(pointers-garbage)))
	return max(minGCPercent, int(garbage*100/live))
}

// sentinel is garbage with a finalizer, which runs after each collection.
type sentinel struct{ _ [16]byte }
