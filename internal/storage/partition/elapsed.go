package partition

import "time"

// Elapsed returns the time from one value of a partition key to another, or 0 unless both are times.
func Elapsed(from, to string) time.Duration {
	a, isTime := timeOf(from)
	b, isAlsoTime := timeOf(to)
	if !isTime || !isAlsoTime {
		return 0
	}
	return b.Sub(a)
}
