//go:build !amd64

package gbdt

var useSIMD = false

func simdRunSplits(_, _ []rowSet, _ []uint32) bool        { return false }
func simdAddLeaves([]float64, *[8]rowSet, []float64) bool { return false }
