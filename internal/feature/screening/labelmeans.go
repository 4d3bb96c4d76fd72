package screening

import (
	"maps"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

const (
	// MostLabels is the number of different integers up to which they may be classes.
	MostLabels = 1000
	// sketchSize is prime, so that regularly spaced features do not collide.
	sketchSize = 251
)

// LabelMeans sums up the rows that have each label. Their features are folded into sketchSize numbers.
type LabelMeans struct {
	sums    map[float64][]float64 // by label; the last element counts the rows
	squares float64               // of all rows
	row     [sketchSize]float64   // the features of the next row
}

// NewLabelMeans returns the means of no rows.
func NewLabelMeans() *LabelMeans { return &LabelMeans{sums: map[float64][]float64{}} }

// Add adds x to a feature of the next row. Any number may stand for the feature.
func (m *LabelMeans) Add(feature uint64, x float64) { m.row[feature%sketchSize] += x }

// EndRow adds that row to those of a label.
func (m *LabelMeans) EndRow(label float64) {
	if m.sums[label] == nil && len(m.sums) < MostLabels {
		m.sums[label] = make([]float64, sketchSize+1)
	}
	if sum := m.sums[label]; sum != nil {
		linalg.AddScaled(sum[:sketchSize], m.row[:], 1)
		sum[sketchSize]++
		m.squares += linalg.Dot(m.row[:], m.row[:])
	}
	clear(m.row[:])
}

// labels returns the labels in ascending order.
func (m *LabelMeans) labels() []float64 { return slices.Sorted(maps.Keys(m.sums)) }

func (m *LabelMeans) rows(label float64) float64 { return m.sums[label][sketchSize] }

// hasDominantZero reports whether the least label has more rows than all others together, as the 0 of a count may.
func (m *LabelMeans) hasDominantZero() bool {
	rows := buffer.Map(m.labels(), m.rows)
	return 2*rows[0] > linalg.Sum(rows)
}

// decline reports whether the upper half of the labels, without the least one, is far rarer than the lower half, as the
// tail of a count is.
func (m *LabelMeans) decline() bool {
	rows := buffer.Map(m.labels()[1:], m.rows)
	half := len(rows) / 2
	return linalg.Sum(rows[:half]) > 1.5*linalg.Sum(rows[len(rows)-half:])
}

// skips reports whether an integer is absent between two labels so frequent that a quantity would have it too.
func (m *LabelMeans) skips() bool {
	const frequent = 10
	labels := m.labels()
	for i, label := range labels[1:] {
		if label-labels[i] > 1 && min(m.rows(label), m.rows(labels[i])) >= frequent {
			return true
		}
	}
	return false
}

// leastSignal is how many times their noise the squared distances must be, for the features to tell labels apart.
const leastSignal = 3

// disorder returns the squared distance between the mean rows of neighboring ones of some labels, over that between
// those of all other pairs, both without what sampling noise adds. It is near 1 for codes, and near 0 for a quantity.
// known is false if the labels have too few rows each, or if the features hardly tell them apart.
func (m *LabelMeans) disorder(labels []float64) (ratio float64, known bool) {
	const leastRows = 5
	if len(labels) < 3 || linalg.Sum(buffer.Map(labels, m.rows)) < float64(leastRows*len(labels)) {
		return 0, false
	}
	near, far := m.distances(labels)
	return near.excess / near.weights / (far.excess / far.weights), far.signal() > leastSignal
}

// bend reports whether the way from the first of three labels to the last is clearly longer through the second. Their
// disorder does not tell that from unequal steps on a line.
func (m *LabelMeans) bend(labels []float64) bool {
	const longer = 1.1
	distance := func(a, b float64) float64 {
		pair, _ := m.distances([]float64{a, b})
		return math.Sqrt(max(0, pair.excess/pair.weights))
	}
	return distance(labels[0], labels[1])+distance(labels[1], labels[2]) > longer*distance(labels[0], labels[2])
}

// differ reports whether the features tell some of two or more labels apart.
func (m *LabelMeans) differ(labels []float64) bool {
	near, far := m.distances(labels)
	return near.signal() > leastSignal || far.signal() > leastSignal
}

// labelDistances sums up the squared distances between the mean rows of some pairs of labels.
type labelDistances struct {
	excess  float64 // the weighted distances, less their noise
	weights float64
	noise   float64 // what sampling alone adds to the weighted distances
	spread  float64 // the mean squared distance of a row from the mean row of its label
}

// signal returns the distances as a multiple of their noise. It is NaN without pairs.
func (d labelDistances) signal() float64 { return 1 + d.excess/d.noise }

// areWide reports whether the labels are further from each other than their rows are from them.
func (d labelDistances) areWide() bool { return d.excess > d.weights*d.spread }

// distances returns those of the neighbors among some labels, and those of all other pairs.
func (m *LabelMeans) distances(labels []float64) (near, far labelDistances) {
	rows, noise := 0.0, m.squares
	for _, label := range m.labels() {
		sum := m.sums[label][:sketchSize]
		rows += m.rows(label)
		noise -= linalg.Dot(sum, sum) / m.rows(label)
	}
	noise /= rows - float64(len(m.sums))
	near.spread, far.spread = noise, noise
	for i, label := range labels {
		sum := &near
		for _, other := range labels[i+1:] {
			linalg.AddScaled(m.row[:], m.sums[label][:sketchSize], 1/m.rows(label))
			linalg.AddScaled(m.row[:], m.sums[other][:sketchSize], -1/m.rows(other))
			weight := 1 / (1/m.rows(label) + 1/m.rows(other)) // noise alone gives the squared distance noise/weight
			sum.excess += float64(weight*linalg.Dot(m.row[:], m.row[:])) - noise
			sum.weights += weight
			sum.noise += noise
			sum = &far
			clear(m.row[:])
		}
	}
	return near, far
}
