package gbdt

import "parley/internal/process/simd"

// wide says whether the AVX2 kernels are used. It is set at startup and by tests. Each wideX function below returns
// true if it has done the work of the portable function x, and false if the caller must do it.
var wide = simd.AVX2

func wideRunSplits(sets, byCode []rowSet, program []uint32) bool {
	if wide && len(program) > 0 {
		runSplitsAVX2(&sets[0][0], &byCode[0][0], &program[0], len(program))
	}
	return wide
}

func wideAddLeaves(sums []float64, indexes *[8]rowSet, values []float64) bool {
	if wide {
		addLeavesAVX2(&sums[0], &indexes[0][0], &values[0], len(sums))
	}
	return wide
}
