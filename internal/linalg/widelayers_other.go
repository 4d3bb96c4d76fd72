//go:build !amd64

package linalg

var gatherRows, takeRows, putRows, addToRows rowKernel

func wideReLU(_, _ []float32) int { return 0 }

func wideReLUGradient(_, _, _ []float32) int { return 0 }

func wideIsSum([]float32) (int, bool) { return 0, true }

func wideMulRows(Strided, *SparseRows, Strided, int) bool { return false }
