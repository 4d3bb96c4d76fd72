package radix

import "testing"

// TestPortable sorts as processors without the kernel do.
func TestPortable(t *testing.T) {
	if !wide {
		t.Skip("TestSort does")
	}
	wide = false
	defer func() { wide = true }()
	TestSort(t)
}
