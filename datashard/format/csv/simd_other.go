//go:build !amd64

package csv

func findSeparatorsWide([]uint64, []byte, byte) (int, bool) { return 0, false }

func fillCellsWide(_, _ []uint32, _ []bool, _, _ []uint32) int { return 0 }
