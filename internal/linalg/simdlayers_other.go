//go:build !amd64

package linalg

func simdMoveRows(rowOperation, Table, []uint32, []float32) int { return 0 }

func simdReLU(_, _ []float32) int { return 0 }

func simdReLUGradient(_, _, _ []float32) int { return 0 }

func simdIsSum([]float32) (int, bool) { return 0, true }

func simdMulRows(Strided, *SparseRows, Strided, int) bool { return false }
