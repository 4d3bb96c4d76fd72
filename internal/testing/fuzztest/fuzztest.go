// Package fuzztest has the check that fuzz targets of decoders share: that an input cannot make
// them allocate without bound. Go's fuzzer itself finds panics, and inputs that take more than
// ten seconds. Only tests call this package, and none that runs in parallel with others.
package fuzztest

import (
	"runtime/metrics"
	"testing"
)

// Allocates runs do, and fails the test if the process has allocated more than limit bytes
// meanwhile. Memory that became garbage counts too. The runtime counts small objects late, so limit
// should be a megabyte at least.
func Allocates(t testing.TB, limit int, do func()) {
	t.Helper()
	before := allocated()
	do()
	if n := allocated() - before; n > uint64(limit) {
		t.Fatalf("allocated %d bytes, and the limit is %d", n, limit)
	}
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
