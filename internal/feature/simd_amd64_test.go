package feature

import "testing"

// TestPortable runs the tests of the kernels as on processors without them.
func TestPortable(t *testing.T) {
	if !useSIMD {
		t.Skip("the other tests do")
	}
	useSIMD = false
	defer func() { useSIMD = true }()
	TestShortCellsAreParsedAsOthers(t)
	TestShortCellsAreHashedAsOthers(t)
}
