//go:build !amd64

package linalg

func wideBounds(least, most *float64, x []float64) int { return 0 }

func wideCutHigh(sum *float64, bits *uint64, rest, x []float64, pivot float64) int { return 0 }

func wideSplitSquares(high, low, x []float64) int { return 0 }

func wideStandardize(dst []float32, x []float64, center, scale float64) int { return 0 }

func wideAddColumns([]float64, [][]float32, []float32) int { return 0 }

func wideDotColumns(*[ColumnGroup][4]float64, []float64, [][]float32, bool) int { return 0 }

func wideLeadingBetween(x []float64, low, high float64) int { return 0 }

func wideLeadingWithMoreDecimals(x []float64, power float64) int { return 0 }

func wideSubtractScalar(dst, x []float64, y float64) int { return 0 }

func wideDivideScalar(x []float64, y float64) int { return 0 }
