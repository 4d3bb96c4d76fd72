//go:build !amd64

package linalg

func simdAddTransposed(sums []float64, r Rows, matrix []float32, width int) bool { return false }

// PrefetchRows does nothing on this processor.
func PrefetchRows(matrix []float32, index []uint32, width int) {}

func simdAddScaled([]float64, []float64, float64) int { return 0 }

func simdTurn([]float64, int, []float64) bool { return false }

func simdReflectRows(rows, v, next []float64, scales, sums *[turned]float64) bool { return false }

func simdChangedDot(row, v, w, x []float64, a, b float64, lanes *[8]float64) int { return 0 }

func simdMultiplyDoubles(dst, x, y []float64) int { return 0 }

func simdRound([]float32, []float64) int { return 0 }

func simdDoubles([]float64, []float32) int { return 0 }
