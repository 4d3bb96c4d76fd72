package radix

import "testing"

// TestPortable sorts as processors without the kernel do.
func TestPortable(t *testing.T) {
	if !useSIMD {
		t.Skip("TestSort does")
	}
	useSIMD = false
	defer func() { useSIMD = true }()
	TestSort(t)
}
