package linalg

import "math"

const simdName = "avx2"

// The functions below do the work of a kernel on as many leading elements as its
// AVX2 twin takes, and return their number. The lengths have been checked.

func simdSub(dst, a, b []float32) int {
	k := whole(len(dst))
	if k > 0 {
		subAVX2(&dst[0], &a[0], &b[0], k)
	}
	return k
}

func simdMultiply(dst, x, y []float32) int {
	k := whole(len(x))
	if k > 0 {
		multiplyAVX2(&dst[0], &x[0], &y[0], k)
	}
	return k
}

func simdInvert(x []float32) int {
	k := whole(len(x))
	if k > 0 {
		invertAVX2(&x[0], k)
	}
	return k
}

func simdExp(x []float64) int {
	if !useSIMD || len(x) < 4 {
		return 0
	}
	expAVX2(&x[0], len(x)&^3)
	return len(x) &^ 3
}

func simdLog(x []float64) int {
	if !useSIMD || len(x) < 4 {
		return 0
	}
	logAVX2(&x[0], len(x)&^3)
	return len(x) &^ 3
}

var operationKernels = [...]func(dst, a, b *float64, n int){
	OpAdd: opAddAVX2, OpSub: opSubAVX2, OpMul: opMulAVX2, OpDiv: opDivAVX2, OpMax: opMaxAVX2, OpStep: opStepAVX2, OpSqrt: opSqrtAVX2}

func simdOperation(op Operation, dst, a, b []float64) int {
	switch {
	case !useSIMD || len(dst) < 4:
		return 0
	case op == OpExp:
		return simdExp(dst[:copy(dst, a)])
	case op == OpLog:
		normal := 0 // the kernel takes only positive normal numbers
		for normal < len(a) && a[normal] >= 0x1p-1022 && a[normal] < 0x1p1023 {
			normal++
		}
		return simdLog(dst[:copy(dst, a[:normal])])
	}
	operationKernels[op](&dst[0], &a[0], &b[0], len(dst)&^3)
	return len(dst) &^ 3
}

func simdLogistic(losses, margins, curvatures []float64, labels []float32, positive float32) int {
	if !useSIMD || len(margins) < 4 {
		return 0
	}
	logisticAVX2(&losses[0], &margins[0], &curvatures[0], &labels[0], positive, len(margins)&^3)
	return len(margins) &^ 3
}

func simdAddMean(dst, src, change []float32, touched []uint32) int {
	k := whole(len(touched))
	if k > 0 {
		addMeanAVX2(&dst[0], &src[0], &change[0], &touched[0], k)
	}
	return k
}

func simdShrink(w []float32, touched []uint32, amount float64, shares []float64) int {
	k := whole(len(touched))
	if k > 0 {
		shrinkAVX2(&w[0], &touched[0], k, &shares[0], uint32(len(shares)-1), &[3]float64{amount, 1})
	}
	return k
}

func simdShrinkAdaGrad(w, squares []float32, touched []uint32, amount, epsilon float64, shares []float64) int {
	k := whole(len(touched))
	if k > 0 {
		shrinkAdaGradAVX2(&w[0], &squares[0], &touched[0], k, &shares[0], uint32(len(shares)-1), &[3]float64{amount, 1, epsilon})
	}
	return k
}

// simdBeginSum also returns whether the elements of x are finite.
func simdBeginSum(dst, x []float32) (int, bool) {
	k := whole(len(x))
	return k, k == 0 || beginSumAVX2(&dst[0], &x[0], k) == 0
}

// simdAscending also reports whether the leading elements ascend. It never takes the last element, since each is
// compared with the next one.
func simdAscending(x []uint32) (int, bool) {
	k := whole(len(x) - 1)
	return k, k == 0 || ascendingAVX2(&x[0], k) == 0
}

// simdSquares sets lanes to the 8 partial sums of the squares of the leading elements.
func simdSquares(x []float32, lanes *[8]float64) int {
	k := whole(len(x))
	if k > 0 {
		sumSquaresAVX2(&x[0], k, lanes)
	}
	return k
}

// sparse returns how many nonzeros to pass to an 8-wide kernel, for columns below size. Short rows are not worth the call.
func sparse(nonzeros, size int) int {
	if nonzeros < 16 || size == 0 || size > math.MaxUint32 {
		return 0
	}
	return whole(nonzeros)
}

// takesRow reports whether a kernel that takes whole rows suits one of so many nonzeros.
func takesRow(nonzeros, size int) bool {
	return useSIMD && nonzeros > 4 && size > 0 && size <= math.MaxUint32
}

// simdGatherDot takes all of the row or none.
func simdGatherDot(index []uint32, values, weights []float32) (sum float64, taken bool) {
	if !takesRow(len(index), len(weights)) {
		return 0, false
	}
	n, sum := gatherDotAVX2(&weights[0], &index[0], &values[0], len(index), uint32(len(weights)-1))
	return sum, n == len(index)
}

func simdScaledDot(index []uint32, values []float32, state []ScaledWeight) (sum float64, taken bool) {
	if !takesRow(len(index), len(state)) {
		return 0, false
	}
	n, sum := scaledDotAVX2(&state[0].Weight, &index[0], &values[0], len(index), uint32(len(state)-1))
	return sum, n == len(index)
}

func simdScatterScaled(state []ScaledWeight, index []uint32, values []float32, gradient, rate, epsilon float32) int {
	if !takesRow(len(index), len(state)) {
		return 0
	}
	return scatterScaledAVX2(&state[0].Weight, &index[0], &values[0], len(index), uint32(len(state)-1), &[3]float32{gradient, rate, epsilon})
}

func simdMaxMagnitudes(largest, index []uint32, values []float32) int {
	k := sparse(len(index), len(largest))
	if k > 0 {
		k = maxMagnitudesAVX2(&largest[0], &index[0], &values[0], k, uint32(len(largest)-1))
	}
	return k
}

func simdScatterAxpy(dst []float64, index []uint32, values []float32, scale float64) int {
	k := sparse(len(index), len(dst))
	if k > 0 {
		k = scatterAxpyAVX2(&dst[0], &index[0], &values[0], k, uint32(len(dst)-1), scale)
	}
	return k
}

func simdScatterSquares(dst []float64, index []uint32, values []float32, scale float64) int {
	k := sparse(len(index), len(dst))
	if k > 0 {
		k = scatterSquaresAVX2(&dst[0], &index[0], &values[0], k, uint32(len(dst)-1), scale)
	}
	return k
}

func simdGradientDescent(dst, src, sum []float32, touched []uint32, mean GradientScale, rate float32) int {
	k := whole(len(touched))
	if k > 0 {
		gradientDescentAVX2(&dst[0], &src[0], &sum[0], &touched[0], k, &[4]float32{mean.Scale, mean.L2, mean.restMask(), rate})
	}
	return k
}

func simdMomentum(dst, src [2][]float32, sum []float32, touched []uint32, s MomentumStep) int {
	k := whole(len(touched))
	if k == 0 {
		return 0
	}
	d, from := starts2(dst), starts2(src)
	c := [5]float32{s.Scale, s.L2, s.restMask(), s.Rate, s.Momentum}
	if s.Nesterov {
		nesterovAVX2(&d, &from, &sum[0], &touched[0], k, &c)
	} else {
		momentumAVX2(&d, &from, &sum[0], &touched[0], k, &c)
	}
	return k
}

func simdAdaGrad(dst, src [2][]float32, sum []float32, touched []uint32, s AdaGradStep) int {
	k := whole(len(touched))
	if k > 0 {
		d, from := starts2(dst), starts2(src)
		adaGradAVX2(&d, &from, &sum[0], &touched[0], k, &[5]float32{s.Scale, s.L2, s.restMask(), s.Rate, s.Epsilon})
	}
	return k
}

func simdFTRL(dst, src [3][]float32, sum []float32, touched []uint32, s FTRLStep) int {
	k := whole(len(touched))
	if k > 0 {
		d, from := starts3(dst), starts3(src)
		ftrlAVX2(&d, &from, &sum[0], &touched[0], k, &[5]float32{s.Scale, s.PerAlpha, s.Beta, s.L1, s.L2})
	}
	return k
}

func starts2(x [2][]float32) [2]*float32 { return [2]*float32{&x[0][0], &x[1][0]} }

func simdPack16(dst []uint16, src []float32) int {
	k := whole(len(src))
	if k > 0 {
		toFloat16AVX2(&dst[0], &src[0], k)
	}
	return k
}

func simdUnpack16(dst []float32, src []uint16) int {
	k := whole(len(src))
	if k > 0 {
		fromFloat16AVX2(&dst[0], &src[0], k)
	}
	return k
}

func simdPackB16(dst []uint16, src []float32) int {
	k := whole(len(src))
	if k > 0 {
		toBFloat16AVX2(&dst[0], &src[0], k)
	}
	return k
}

func simdUnpackB16(dst []float32, src []uint16) int {
	k := whole(len(src))
	if k > 0 {
		fromBFloat16AVX2(&dst[0], &src[0], k)
	}
	return k
}
