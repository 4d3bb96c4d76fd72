//go:build !amd64

package linalg

// These kernels exist only for amd64. Elsewhere each takes none of the elements.

func simdSub([]float32, []float32, []float32) int { return 0 }

func simdMultiply(_, _, _ []float32) int { return 0 }

func simdInvert(_ []float32) int { return 0 }

func simdExp([]float64) int { return 0 }

func simdLog([]float64) int { return 0 }

func simdOperation(Operation, []float64, []float64, []float64) int { return 0 }

func simdLogistic([]float64, []float64, []float64, []float32, float32) int { return 0 }

func simdAddMean([]float32, []float32, []float32, []uint32) int { return 0 }

func simdShrink([]float32, []uint32, float64, []float64) int { return 0 }

func simdShrinkAdaGrad([]float32, []float32, []uint32, float64, float64, []float64) int { return 0 }

func simdBeginSum([]float32, []float32) (int, bool) { return 0, true }

func simdAscending([]uint32) (int, bool) { return 0, true }

func simdScaledDot([]uint32, []float32, []ScaledWeight) (float64, bool) { return 0, false }

func simdScatterScaled([]ScaledWeight, []uint32, []float32, float32, float32, float32) int { return 0 }

func simdMaxMagnitudes(_, _ []uint32, _ []float32) int { return 0 }

func simdScatterSquares([]float64, []uint32, []float32, float64) int { return 0 }

func simdSquares([]float32, *[8]float64) int { return 0 }

func simdGradientDescent([]float32, []float32, []float32, []uint32, GradientScale, float32) int {
	return 0
}

func simdMomentum([2][]float32, [2][]float32, []float32, []uint32, MomentumStep) int { return 0 }

func simdAdaGrad([2][]float32, [2][]float32, []float32, []uint32, AdaGradStep) int { return 0 }

func simdFTRL([3][]float32, [3][]float32, []float32, []uint32, FTRLStep) int { return 0 }

func simdPack16([]uint16, []float32) int { return 0 }

func simdUnpack16([]float32, []uint16) int { return 0 }

func simdPackB16([]uint16, []float32) int { return 0 }

func simdUnpackB16([]float32, []uint16) int { return 0 }

func simdGatherDot([]uint32, []float32, []float32) (float64, bool) { return 0, false }

func simdScatterAxpy([]float64, []uint32, []float32, float64) int { return 0 }
