//go:build !amd64

package linalg

func wideGramRow(sum, y []float64, index []uint32, values, matrix []float32) bool { return false }

// PrefetchRows does nothing on this processor.
func PrefetchRows(matrix []float32, index []uint32, width int) {}

func wideAddScaled([]float64, []float64, float64) int { return 0 }

func wideTurn([]float64, int, []float64) bool { return false }

func wideReflectRows(rows, v, next []float64, scales, sums *[turned]float64) bool { return false }

func wideChangedDot(row, v, w, x []float64, a, b float64, lanes *[8]float64) int { return 0 }

func wideRound([]float32, []float64) int { return 0 }

func wideDoubles([]float64, []float32) int { return 0 }
