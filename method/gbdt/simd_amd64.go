package gbdt

import "parley/internal/process/simd"

// useSIMD says whether the AVX2 kernels are used. It is set at startup and by tests. Each simdX function below returns
// true if it has done the work of the portable function x, and false if the caller must do it.
var useSIMD = simd.AVX2

func simdRunSplits(sets, byCode []rowSet, program []uint32) bool {
	if useSIMD && len(program) > 0 {
		runSplitsAVX2(&sets[0][0], &byCode[0][0], &program[0], len(program))
	}
	return useSIMD
}

func simdAddLeaves(sums []float64, indexes *[8]rowSet, values []float64) bool {
	if useSIMD {
		addLeavesAVX2(&sums[0], &indexes[0][0], &values[0], len(sums))
	}
	return useSIMD
}
