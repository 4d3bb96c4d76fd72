package linalg

import "testing"

// TestNarrow tests what machines with 512 bits have no other use for.
func TestNarrow(t *testing.T) {
	if !wider {
		t.Skip("the other tests are of these kernels")
	}
	wider = false
	defer func() { wider = true }()
	TestPanels(t)
	TestRowsTwins(t)
	TestGramRow(t)
	TestMulRows(t)
	TestBlocks(t)
}
