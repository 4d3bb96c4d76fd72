package trees

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/method/gbdt"
)

// Input is a number that an exported model computes once for each row, and that its splits test. For a numeric feature
// it is the value. For a categorical one it is the category as in gbdt.Forest.GoesLeft, or that category's rank.
type Input struct {
	Feature int32
	// Missing replaces a missing value. It is below or above all thresholds, so a feature whose splits send missing
	// values to both sides has two inputs, and splits need no special case for them.
	Missing float64
	// Ranks is set for a statistic. For each category, and last for rows without one, it counts the thresholds below
	// the statistic's value. Ranks are shorter to write than the values, and no reader can round them differently.
	Ranks []int

	thresholds []float32 // of a statistic, ascending
}

// Inputs has the inputs that the splits of a forest test.
type Inputs struct {
	All   []Input // in ascending order of their features
	index map[inputKey]int
}

type inputKey struct {
	feature, statistic int32
	missingLeft        bool
}

func keyOf(n *gbdt.Node) inputKey { return inputKey{n.Feature, n.Statistic, n.MissingLeft} }

// Inputs returns the inputs of the model's splits.
func (m *Model) Inputs() *Inputs {
	const beyondFloat32 = 1e39
	keys, thresholds := make([][]inputKey, len(m.Features)), map[inputKey][]float32{}
	for n := range m.Splits {
		key := keyOf(n)
		if thresholds[key] == nil {
			keys[n.Feature] = append(keys[n.Feature], key)
		}
		thresholds[key] = append(thresholds[key], n.Threshold)
	}
	inputs := &Inputs{index: map[inputKey]int{}}
	for i, key := range slices.Concat(keys...) {
		in := Input{Feature: key.feature, Missing: beyondFloat32}
		if key.missingLeft {
			in.Missing = -beyondFloat32
		}
		if key.statistic > 0 {
			slices.Sort(thresholds[key])
			in.thresholds = slices.Compact(thresholds[key])
			for _, value := range m.Statistics[key.statistic-1].Values {
				rank, _ := slices.BinarySearch(in.thresholds, value)
				in.Ranks = append(in.Ranks, rank)
			}
		}
		inputs.All, inputs.index[key] = append(inputs.All, in), i
	}
	return inputs
}

// Of returns the position in All of the input that a split tests. Unless the split lists categories, a row goes left if
// that input is at most the threshold.
func (s *Inputs) Of(n *gbdt.Node) (input int, threshold float32) {
	input = s.index[keyOf(n)]
	if n.Statistic == 0 {
		return input, n.Threshold
	}
	rank, _ := slices.BinarySearch(s.All[input].thresholds, n.Threshold)
	return input, float32(rank)
}

// ListsCategories reports whether a split sends its Categories left, and so has no threshold.
func (m *Model) ListsCategories(n *gbdt.Node) bool {
	return n.Statistic == 0 && !m.Features[n.Feature].Numeric
}

// Fitted returns the steps that compute each feature of a model of named columns.
func (m *Model) Fitted() []feature.Fitted {
	return slices.DeleteFunc(m.Transform.Fitted(), func(f feature.Fitted) bool {
		_, columns := f.Span()
		return columns == 0
	})
}

// Bisect returns the two neighboring numbers between which reached becomes true. It must stay true for all greater
// numbers. least must be negative and most positive; reached is taken to be false for the one and true for the other.
func Bisect(least, most float64, reached func(float64) bool) (before, from float64) {
	number := func(rank int64) float64 { // maps consecutive integers to consecutive float64s
		return math.Copysign(math.Float64frombits(uint64(max(rank, -rank))), float64(rank))
	}
	low, high := -int64(math.Float64bits(-least)), int64(math.Float64bits(most))
	for low+1 < high {
		if middle := low + int64(uint64(high-low)/2); reached(number(middle)) {
			high = middle
		} else {
			low = middle
		}
	}
	return number(low), number(high)
}
