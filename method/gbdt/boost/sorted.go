package boost

import "slices"

// The sample consists of whole shards. If the rows are sorted by a feature, such as the day, it has clusters of its
// values, and its quantiles would put all that lies between two clusters into two bins.

// isSorted reports whether the sampled values of a feature hardly change their direction, except between shards.
func isSorted(values []float32, distinct int) bool {
	const fewValues, run = 16, 500 // a sample has all of few values
	rises, falls := 0, 0
	for i := 1; i < len(values) && min(rises, falls)*run < len(values); i++ {
		if values[i] > values[i-1] {
			rises++
		} else if values[i] < values[i-1] {
			falls++
		}
	}
	return distinct > fewValues && min(rises, falls)*run < len(values)
}

// evenEdges is edgesOf for a sorted feature. Most edges are evenly spaced, and no closer than any two values.
func evenEdges(distinct []valueCount, bins int) (edges []float32) {
	lo, hi := float64(distinct[0].value), float64(distinct[len(distinct)-1].value)
	step := hi - lo
	for i, v := range distinct[1:] {
		step = min(step, float64(v.value)-float64(distinct[i].value))
	}
	if hi-lo > step*float64(bins-1) {
		edges = edgesOf(distinct, 1+bins/3)
		step = (hi - lo) / float64(max(1, bins-1-len(edges)))
	}
	for x := lo; len(edges) < bins-1 && 2*(hi-x) > step; x += step {
		edges = append(edges, between(float32(x), float32(min(hi, x+step))))
	}
	return slices.Compact(slices.Sorted(slices.Values(edges)))
}
