package linalg

// AddCurvature accumulates a row's gradient gradient·(x, h) and Gauss-Newton Hessian hessian·(x, h)·(x, h)ᵀ for one column,
// where x and h are the derivatives of the margin with respect to its weight and its K factors. The factors' symmetric
// block is stored by wrapped diagonals, which nearly halves it. With to[s] = sums[s*stride:]:
//
//	to[0][0] += gradient * x     to[0][1+f]   += gradient * h[f]
//	to[1][0] += (hessian*x) * x  to[1][1+f]   += (hessian*x) * h[f]
//	                             to[2+s][1+f] += (hessian*h[f]) * h[(f+s) mod K]   for s from 0 to K/2
//
// twice has the elements of h two times, one behind the other.
func AddCurvature(sums []float64, stride int, x float64, twice []float64, gradient, hessian float64) {
	n, across := len(twice)/2, float64(hessian*x)
	sums[0] += float64(gradient * x)
	sums[stride] += float64(across * x)
	done := simdAddCurvature(sums[1:], stride, twice, gradient, across, hessian)
	if done == n {
		return
	}
	h := twice[done:n]
	first, second := sums[1+done:][:len(h)], sums[stride+1+done:][:len(h)]
	for f, y := range h {
		first[f] += float64(gradient * y)
		second[f] += float64(across * y)
	}
	for s := range n/2 + 1 {
		to, turned := sums[(2+s)*stride+1+done:][:len(h)], twice[s+done:][:len(h)]
		for f, y := range h {
			to[f] += float64(float64(hessian*y) * turned[f])
		}
	}
}

// Curvature unpacks the Hessian of AddCurvature into a, which has n = 1+K rows, and scales it. sums begins after the gradient.
func Curvature(a []float64, n int, sums []float32, stride int, scale float64) {
	for f, x := range sums[:n] {
		a[f*n] = float64(scale * float64(x))
	}
	for s := range (n-1)/2 + 1 {
		for f, x := range sums[(1+s)*stride+1:][:n-1] {
			row, column := 1+f, 1+f+s
			if column >= n {
				column -= n - 1
			}
			a[max(row, column)*n+min(row, column)] = float64(scale * float64(x))
		}
	}
}
