//go:build !amd64

package gbdt

var wide = false

func wideRunSplits(_, _ []rowSet, _ []uint32) bool        { return false }
func wideAddLeaves([]float64, *[8]rowSet, []float64) bool { return false }
