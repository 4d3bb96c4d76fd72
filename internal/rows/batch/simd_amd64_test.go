package batch

import "testing"

// TestPortableKernels runs the tests against naive code once more, without the kernels that they ran with.
func TestPortableKernels(t *testing.T) {
	defer func(was bool) { useSIMD = was }(useSIMD)
	useSIMD = false
	TestBuildEqualsNaive(t)
	TestWaysAgree(t)
	TestPlaces(t)
	TestColumnsBeyondTheIndex(t)
}
