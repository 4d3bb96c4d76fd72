package linalg

import "slices"

// The functions below return the number of leading factors of each column that they
// have done.

// simdFactors returns how many factors the kernels process. It checks the bounds of index, which they do not.
func simdFactors(index []uint32, rank, parameters int) int {
	if !useSIMD || len(index) == 0 || rank < 8 {
		return 0
	}
	checkRows(index, 1+rank, parameters)
	return rank &^ 7
}

func simdFactorSums(sums, squares []float32, index []uint32, values, parameters []float32) int {
	done, width := simdFactors(index, len(sums), len(parameters)), 1+len(sums)
	for k := 0; k < done; k += 8 {
		factorSumsAVX2(&sums[k], &squares[k], &parameters[1+k], &index[0], &values[0], width, len(index))
	}
	return done
}

func simdFactorsSGD(parameters []float32, index []uint32, values, sums []float32, scale float32) int {
	done, width := simdFactors(index, len(sums), len(parameters)), 1+len(sums)
	for k := 0; k < done; k += 8 {
		factorsSGDAVX2(&parameters[1+k], &sums[k], &scale, &index[0], &values[0], width, len(index))
	}
	return done
}

func simdFactorsAdaGrad(parameters, squares []float32, index []uint32, values, sums []float32, gradient, rate, epsilon float32) int {
	done, width := simdFactors(index, len(sums), len(parameters)), 1+len(sums)
	c := [3]float32{gradient, rate, epsilon}
	for k := 0; k < done; k += 8 {
		factorsAdaGradAVX2(&parameters[1+k], &squares[1+k], &sums[k], &c[0], &index[0], &values[0], width, len(index))
	}
	return done
}

func simdAddCurvature(sums []float64, stride int, twice []float64, gradient, across, hessian float64) int {
	n := len(twice) / 2
	done := n &^ 7
	if !useSIMD || done == 0 {
		return 0
	}
	_ = sums[(2+n/2)*stride+n-1] // the kernel checks no bounds
	scales := [3]float64{gradient, across, hessian}
	for f := 0; f < done; f += 8 {
		addCurvatureAVX2(&sums[f], stride, &twice[f], &scales, n/2+1)
	}
	return done
}

func simdFactorDerivatives(f *FactorDerivatives, first int, index []uint32, values, sums []float32, slope, curvature float64) int {
	done := whole(len(sums))
	if done == 0 || len(index) == 0 {
		return 0
	}
	last := int(slices.Max(index))*f.Width + first + done - 1
	_, _ = f.Parameters[last], f.Gradient[last] // the kernel checks no bounds
	for k := 0; k < done; k += 8 {
		var diagonal *float64
		if f.Diagonal != nil {
			diagonal, _ = &f.Diagonal[first+k], f.Diagonal[last]
		}
		factorDerivativesAVX2(&f.Gradient[first+k], diagonal, &f.Parameters[first+k], &sums[k], slope, curvature,
			&index[0], &values[0], f.Width, len(index))
	}
	return done
}
