//go:build !amd64

package linalg

func simdFactorSums(_, _ []float32, _ []uint32, _, _ []float32) int { return 0 }

func simdFactorsSGD(_ []float32, _ []uint32, _, _ []float32, _ float32) int { return 0 }

func simdAddCurvature([]float64, int, []float64, float64, float64, float64) int { return 0 }

func simdFactorsAdaGrad(_, _ []float32, _ []uint32, _, _ []float32, _, _, _ float32) int { return 0 }

func simdFactorDerivatives(*FactorDerivatives, int, []uint32, []float32, []float32, float64, float64) int {
	return 0
}
