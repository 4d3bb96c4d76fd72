//go:build !amd64

package linalg

func simdBounds(least, most *float64, x []float64) int { return 0 }

func simdCutHigh(sum *float64, bits *uint64, rest, x []float64, pivot float64) int { return 0 }

func simdSplitSquares(high, low, x []float64) int { return 0 }

func simdStandardize(dst []float32, x []float64, center, scale float64) int { return 0 }

func simdAddColumns([]float64, [][]float32, []float32) int { return 0 }

func simdDotColumns(*[ColumnGroup][4]float64, []float64, [][]float32, bool) int { return 0 }

func simdCountAbove([]float64, float64) (int, int64) { return 0, 0 }

func simdLeadingBetween(x []float64, low, high float64) int { return 0 }

func simdLeadingWithMoreDecimals(x []float64, power float64) int { return 0 }

func simdSubtractScalar(dst, x []float64, y float64) int { return 0 }

func simdDivideScalar(x []float64, y float64) int { return 0 }

func simdNonzeros(_ []uint32, _, _ []float32) (int, bool) { return 0, false }

func simdCompact([]uint32, []float32, []uint32, []float32) (int, int) { return 0, 0 }

func simdMarkZeros([]uint32, []float32, uint32, float32) (int, uint32) { return 0, 0 }

func simdLeadingWithin(_ []uint32, _ []float32, _ []uint32, _, _ []float32) int { return 0 }

func simdMaxIndex([]uint32) (uint32, bool) { return 0, false }

func simdDotRows(_ []float64, _, _ []float32) int { return 0 }

func simdShiftAndScale(_, _ []float32, _, _ []float64) int { return 0 }
