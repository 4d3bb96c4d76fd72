package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	"parley/node"
)

// Most of what Parley allocates lives as long as a job, or a moment. Go collects when as
// much garbage as is live has come together, which for a short job is many times; here
// it may be some memory that does not hurt, whatever is live.
const (
	usualGarbage  = 32 << 20 // bytes of garbage that are left lying about,
	serverGarbage = 16 << 20 // by a node that is a parameter server alone: it makes little
	leastPercent  = 10       // of what is live
)

var mostGarbage atomic.Int64

// tuneCollector sets how much garbage is left lying about, after every collection
// anew. GOGC overrides it.
func tuneCollector() {
	if limit := node.MemoryLimit(); os.Getenv("GOMEMLIMIT") == "" && limit > 0 {
		debug.SetMemoryLimit(limit / 10 * 9) // the rest is for what Go does not count, such as files that are mapped
	}
	if os.Getenv("GOGC") != "" {
		return
	}
	mostGarbage.CompareAndSwap(0, usualGarbage) // unless the command has set it already
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	percent := 0
	var tune func(*sentinel)
	tune = func(s *sentinel) {
		metrics.Read(heap)
		want := garbagePercent(mostGarbage.Load(), int64(heap[0].Value.Uint64()), int64(heap[1].Value.Uint64()))
		if want != percent {
			percent = want
			debug.SetGCPercent(want)
		}
		runtime.SetFinalizer(s, tune)
	}
	tune(new(sentinel))
}

// garbagePercent returns the GOGC for a live heap, of which some bytes have pointers. Parameters and rows have none, so
// collecting is cheap however many they are. Dictionaries are all pointers, and each collection follows
// them: a heap of those gets Go's usual 100 percent.
func garbagePercent(garbage, live, pointers int64) int {
	const least = 4 << 20 // Go takes so much for live at least
	live = max(least, live)
	garbage = max(garbage, min(live, 3*(pointers-garbage)))
	return max(leastPercent, int(garbage*100/live))
}

// sentinel is garbage with a finalizer, which runs after each collection.
type sentinel struct{ _ [16]byte }
