package outlier

import (
	"maps"
	"math"
	"slices"

	"parley/internal/linalg"
)

const (
	// Of the values of n rows, at most fewOutliers + outlierShare*n are treated as outliers. If more are large, the
	// distribution has shifted, and the limit is widened.
	fewOutliers, outlierShare = 4, 0.005
	// minValues is how many values it takes to fit a limit.
	minValues = 8
	// A History remembers about historyRows rows, or historyValues values of a column that is mostly 0.
	historyRows, historyValues = 4096, 128
	// binShift turns the bits of a float32 into a bin number. It keeps the exponent and two bits of the mantissa, so
	// there are four bins per power of two.
	binShift = 21
)

// Histogram counts the nonzero distances of values from their center, in logarithmic bins.
type Histogram struct {
	Rows   float32 // including those without a value
	First  int     // the bin of Counts[0]
	Counts []float32
}

func histogramOf(values []float32, rows int, center float32) Histogram {
	h := Histogram{Rows: float32(rows)}
	for _, x := range values {
		h.add(abs(x - center))
	}
	return h
}

func (h *Histogram) add(distance float32) {
	if distance > 0 {
		h.addBin(int(math.Float32bits(min(distance, maxDistance))>>binShift), 1)
	}
}

func (h *Histogram) addBin(bin int, n float32) {
	if len(h.Counts) == 0 {
		h.First = bin
	}
	if bin < h.First {
		h.Counts = append(make([]float32, h.First-bin), h.Counts...)
		h.First = bin
	}
	for bin-h.First >= len(h.Counts) {
		h.Counts = append(h.Counts, 0)
	}
	h.Counts[bin-h.First] += n
}

// plus returns the sum of h and a share of another histogram.
func (h Histogram) plus(other Histogram, share float32) Histogram {
	const forgotten = 0.01
	h.Counts = slices.Clone(h.Counts)
	h.Rows += float32(share * other.Rows)
	for i, n := range other.Counts {
		if n > forgotten {
			h.addBin(other.First+i, float32(share*n))
		}
	}
	return h
}

func (h Histogram) values() float32 { return linalg.Sum(h.Counts) }

// largest returns the largest distance that is at most bound, ignoring the skip largest of these, or 0 if there is
// none. The result is rounded up to the upper edge of its bin.
func (h Histogram) largest(bound, skip float32) float32 {
	for i, n := range slices.Backward(h.Counts) {
		edge := math.Float32frombits(uint32(h.First+i+1) << binShift)
		if edge <= bound {
			skip -= n
		}
		if skip < 0 {
			return edge
		}
	}
	return 0
}

// widen returns l, enlarged as needed to admit the distribution of the histogram. It extrapolates the tail from two
// quantiles that are too low for outliers to move, so that a heavy-tailed distribution gets a wide limit.
func (h Histogram) widen(l Limit) Limit {
	n := h.values()
	if n < minValues {
		return l
	}
	suspects := min(fewOutliers+float32(outlierShare*h.Rows), n/4)
	usual := h.largest(math.MaxFloat32, suspects)
	// growth is the factor by which a quantile grows when the tail probability falls to a tenth.
	growth := min(usual/h.largest(math.MaxFloat32, min(10*suspects, 0.75*n)), 8)
	most := 4 * usual * max(growth*growth, 4)
	if l.Tight {
		most = min(most, h.largest(most, fewOutliers-1)*max(growth*growth, 2.5))
	}
	l.Usual = max(l.Usual, usual)
	l.Most = max(l.Most, most)
	return l
}

// History has a histogram of recent values for each key that has ever exceeded its initial limit. It is never modified.
type History map[Key]Histogram

// Plus returns the sum of two histories.
func (h History) Plus(more History) History {
	sum := History{}
	maps.Copy(sum, h)
	for key, counts := range more {
		sum[key] = sum[key].plus(counts, 1)
	}
	return sum
}

// Decayed returns the history with its counts scaled down to historyRows rows or historyValues values, whichever keeps
// more, so that old values fade out.
func (h History) Decayed() History {
	kept := History{}
	for key, counts := range h {
		share := max(historyRows/counts.Rows, historyValues/counts.values())
		kept[key] = Histogram{}.plus(counts, min(share, 1))
	}
	return kept
}
