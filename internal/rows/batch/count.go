package batch

import "math"

// MaxCount is the most rows that one row can stand for.
const MaxCount = 1e12

// Count returns how many rows a row stands for if its weight is a count. A positive weight is at least one.
func Count(weight float64) int64 {
	if !(weight > 0) {
		return 0
	}
	return int64(max(1, min(math.Round(weight), MaxCount)))
}
