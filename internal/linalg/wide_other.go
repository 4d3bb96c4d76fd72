//go:build !amd64

package linalg

// These kernels exist only for amd64. Elsewhere each takes none of the elements.

func wideSub([]float32, []float32, []float32) int { return 0 }

func wideMultiply(_, _, _ []float32) int { return 0 }

func wideInvert(_ []float32) int { return 0 }

func wideExp([]float64) int { return 0 }

func wideLog([]float64) int { return 0 }

func wideOperation(Operation, []float64, []float64, []float64) int { return 0 }

func wideLogistic([]float64, []float64, []float64, []float32, float32) int { return 0 }

func wideAddMean([]float32, []float32, []float32, []uint32) int { return 0 }

func wideShrink([]float32, []uint32, float64, []float64) int { return 0 }

func wideShrinkAdaGrad([]float32, []float32, []uint32, float64, float64, []float64) int { return 0 }

func wideBeginSum([]float32, []float32) (int, bool) { return 0, true }

func wideAscending([]uint32) (int, bool) { return 0, true }

func wideScaledDot([]uint32, []float32, []ScaledWeight) (float64, bool) { return 0, false }

func wideScatterScaled([]ScaledWeight, []uint32, []float32, float32, float32, float32) int { return 0 }

func wideMaxMagnitudes(_, _ []uint32, _ []float32) int { return 0 }

func wideScatterSquares([]float64, []uint32, []float32, float64) int { return 0 }

func wideSquares([]float32, *[8]float64) int { return 0 }

func wideGradientDescent([]float32, []float32, []float32, []uint32, GradientScale, float32) int {
	return 0
}

func wideMomentum([2][]float32, [2][]float32, []float32, []uint32, MomentumStep) int { return 0 }

func wideAdaGrad([2][]float32, [2][]float32, []float32, []uint32, AdaGradStep) int { return 0 }

func wideFTRL([3][]float32, [3][]float32, []float32, []uint32, FTRLStep) int { return 0 }

func widePack16([]uint16, []float32) int { return 0 }

func wideUnpack16([]float32, []uint16) int { return 0 }

func widePackB16([]uint16, []float32) int { return 0 }

func wideUnpackB16([]float32, []uint16) int { return 0 }

func wideGatherDot([]uint32, []float32, []float32) (float64, bool) { return 0, false }

func wideScatterAxpy([]float64, []uint32, []float32, float64) int { return 0 }
