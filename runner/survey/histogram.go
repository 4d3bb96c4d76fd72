package survey

import (
	"math"

	"parley/internal/numeric/stats"
)

// maxBins bounds the bars of a histogram.
const maxBins = 20

// Bin is a bar of a histogram. It counts the rows in [From, To); the last bin includes To. The first and the last bin
// are wider if they collect outliers.
type Bin struct {
	From float64 `json:"from"`
	To   float64 `json:"to"`
	Rows int64   `json:"rows"`
}

// tail is the share of the rows at either end that may be put into one bin.
const tail = 0.005

// histogram bins values that are in ascending order.
func histogram(values []stats.ValueCount, kind Type) []Bin {
	if len(values) == 0 {
		return nil
	}
	least, most := values[0].Value, values[len(values)-1].Value
	low, high, room := least, most, maxBins
	if kind != Integer || most-least >= maxBins { // a few integers have a bin each
		q := quantiles(values, tail, 1-tail)
		if q[1] > q[0] && most/4-least/4 > q[1]-q[0] { // dividing first avoids overflow
			low, high, room = q[0], q[1], maxBins-2
		}
	}
	bins := within(even(low, high, kind, room), least, most, room < maxBins)
	i := 0
	for _, v := range values {
		for i < len(bins)-1 && v.Value >= bins[i].To {
			i++
		}
		bins[i].Rows += v.Rows
	}
	return bins
}

// within extends the bins to cover the range from least to most: by adding a bin at either end if further is set, and
// otherwise by widening the outer bins.
func within(bins []Bin, least, most float64, further bool) []Bin {
	if !further {
		first, last := &bins[0], &bins[len(bins)-1]
		first.From, last.To = min(first.From, least), max(last.To, most)
		return bins
	}
	if from := bins[0].From; least < from {
		bins = append([]Bin{{From: least, To: from}}, bins...)
	}
	if to := bins[len(bins)-1].To; most > to {
		bins = append(bins, Bin{From: to, To: most})
	}
	return bins
}

// even makes bins of one width.
func even(least, most float64, kind Type, room int) []Bin {
	begin, width, n := cut(least, most, kind, room)
	bins := make([]Bin, n)
	for i := range bins {
		bins[i] = Bin{From: begin + float64(float64(i)*width), To: begin + float64(float64(i+1)*width)}
	}
	return bins
}

// cut chooses up to room bins from least to most: one for each of a few integers, or else of a round width.
func cut(least, most float64, kind Type, room int) (begin, width float64, n int) {
	switch {
	case kind == Integer && most-least < float64(room):
		return least, 1, int(most-least) + 1
	case most == least:
		return least, 1, 1
	case kind == Time:
		return least, (most - least) / float64(room), room
	}
	width = (most/2 - least/2) / float64(room) * 2
	for range 3 { // rounding the start down may add a bin too many
		width = roundUp(width)
		begin = math.Floor(least/width) * width
		n = int(math.Floor((most-begin)/width)) + 1
		if n <= room {
			break
		}
		width *= 1.01
	}
	if !(width > 0) || math.IsInf(width, 0) || math.IsInf(begin, 0) || n < 1 || n > room { // at the ends of float64
		return least, most/2 - least/2, 2
	}
	return begin, width, n
}

// roundUp returns the next of 1, 2 and 5 times a power of ten.
func roundUp(x float64) float64 {
	p := math.Pow(10, math.Floor(math.Log10(x)))
	for _, f := range []float64{1, 2, 5} {
		if x <= f*p {
			return f * p
		}
	}
	return 10 * p
}
