package linalg

import "testing"

// TestNarrow tests what machines with 512 bits have no other use for.
func TestNarrow(t *testing.T) {
	if !useAVX512 {
		t.Skip("the other tests are of these kernels")
	}
	useAVX512 = false
	defer func() { useAVX512 = true }()
	TestPanels(t)
	TestRowsTwins(t)
	TestAddTransposedProduct(t)
	TestMulRows(t)
	TestBlocks(t)
}
