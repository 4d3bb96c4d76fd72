//go:build amd64 || arm64

package linalg

import "math"

// whole returns how many of n elements the 8-wide kernels process.
func whole(n int) int {
	if !useSIMD {
		return 0
	}
	return n &^ 7
}

// The kernels named SIMD have a version for AVX2 and one for NEON. The functions below return how many leading
// elements these have done. The lengths have been checked.

func simdAdd(dst, a, b []float32) int {
	k := whole(len(dst))
	if k > 0 {
		addSIMD(&dst[0], &a[0], &b[0], k)
	}
	return k
}

func simdAxpy(dst, y, x []float32, scale float32) int {
	k := whole(len(x))
	if k > 0 {
		axpySIMD(&dst[0], &y[0], &x[0], k, &[1]float32{scale})
	}
	return k
}

func simdDot(x, y []float64, lanes *[8]float64) int {
	k := whole(len(x))
	if k > 0 {
		dotSIMD(&x[0], &y[0], k, lanes)
	}
	return k
}

func simdDotSingles(x, y []float32, lanes *[8]float64) int {
	k := whole(len(x))
	if k > 0 {
		dotSinglesSIMD(&x[0], &y[0], k, lanes)
	}
	return k
}

// simdFinite also returns whether the elements are finite.
func simdFinite(x []float32) (int, bool) {
	k := whole(len(x))
	return k, k == 0 || finiteSIMD(&x[0], k) == 0
}

func simdAdam(dst, src [3][]float32, sum []float32, touched []uint32, s AdamStep) int {
	k := whole(len(touched))
	if k > 0 {
		d, from := starts3(dst), starts3(src)
		adamSIMD(&d, &from, &sum[0], &touched[0], k,
			&[10]float32{s.Scale, s.L2, s.restMask(), s.Keep1, s.Take1, s.Keep2, s.Take2, s.Rate, s.Root, s.Epsilon})
	}
	return k
}

// restMask returns the kernels' mask for skipping keys: all bits are set if the update leaves untouched keys unchanged,
// and none if it updates all keys.
func (m GradientScale) restMask() float32 {
	if m.rests(0) {
		return math.Float32frombits(math.MaxUint32)
	}
	return 0
}

func starts3(x [3][]float32) [3]*float32 { return [3]*float32{&x[0][0], &x[1][0], &x[2][0]} }
