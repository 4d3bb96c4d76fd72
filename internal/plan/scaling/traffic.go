package scaling

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// Traffic describes which columns a mini-batch has, and so which parameters cross the network in its round. It never
// affects the model.
type Traffic struct {
	Columns float64 // the expected number of distinct columns in trafficRows rows
	// Bounds are the first column, followed by the ends of trafficParts runs of columns with equal shares of that number.
	Bounds []uint32
}

const trafficRows, trafficParts = 1024, 128

// Traffic returns the traffic of the sample's columns, or nil if it has none. counts are those of Counts.
func (s *Sample) Traffic(counts []uint32) *Traffic {
	used := s.Used()
	if len(used) == 0 {
		return nil
	}
	// A column with n rows in the sample has a Poisson number of rows in a batch, and is missing if that is 0.
	perRow := trafficRows / float64(s.Rows.Rows())
	chance := func(n uint32) float64 { return 1 - linalg.Exp(-min(20, float64(n)*perRow)) }
	var ofRare [64]float64 // most columns are rare, so this saves most of the time
	for n := range ofRare {
		ofRare[n] = chance(uint32(n))
	}
	t, below := &Traffic{Bounds: []uint32{used[0]}}, make([]float64, len(used))
	for i, n := range counts {
		if int(n) < len(ofRare) {
			t.Columns += ofRare[n]
		} else {
			t.Columns += chance(n)
		}
		below[i] = t.Columns
	}
	for part := 1; part <= trafficParts; part++ {
		i, _ := slices.BinarySearch(below, t.Columns*float64(part)/trafficParts)
		t.Bounds = append(t.Bounds, used[min(i, len(used)-1)]+1)
	}
	return t
}

// Below returns the share of the traffic that belongs to the columns before the given one.
func (t *Traffic) Below(column uint32) float64 {
	next, _ := slices.BinarySearch(t.Bounds, column+1)
	if next == 0 || next == len(t.Bounds) {
		return float64(min(next, 1))
	}
	lo, hi := t.Bounds[next-1], t.Bounds[next]
	return (float64(next-1) + float64(column-lo)/float64(hi-lo)) / float64(len(t.Bounds)-1)
}

// ColumnsIn estimates the number of distinct columns in some rows.
func (t *Traffic) ColumnsIn(rows int64) float64 {
	return Distinct(t.Columns, float64(rows)/trafficRows)
}

// Distinct estimates how many distinct categories or terms there are in a multiple of some rows that have n of them. That
// grows with about the power 3/4 (Heaps' law).
func Distinct(n, multiple float64) float64 {
	root := math.Sqrt(multiple)
	return n * root * math.Sqrt(root)
}
