package related

import (
	"math"
	"slices"
)

// The merchant of a payment tells its category, and the patient of a visit tells the diagnosis. The labels do not show
// that the next payments will be to the same merchants, and the next visits those of other patients. But the way in
// which the rows were collected often does: payments come one by one, and patients with all their visits.

// Outlook says which groups the rows that a model will predict are likely to belong to.
type Outlook int

const (
	// KnownGroups says that the rows may have been drawn one by one. Further ones then mostly have known values.
	KnownGroups Outlook = iota
	// ProbablyNewGroups says that the groups seem to have been collected as wholes, but either use is plausible.
	ProbablyNewGroups
	// NewGroups says that several signs agree on that, and that other columns can predict the labels of new groups.
	NewGroups
)

// signs are the evidence of how the rows of groups were collected.
type signs struct {
	// even says that the sizes of the groups are more alike than if each row had been drawn by itself.
	even bool
	// contiguous says that the rows of a group are close to each other, so new groups keep arriving up to the last row.
	contiguous bool
	// described says that several other numbers are constant within a group, as the age and the height of a patient are.
	described bool
	traits    int // the other numbers that differ far less within a group than between groups, as a speaker's pitch does
}

const leastTraits = 3 // one or two go with any category, such as the price of a product

func (s *Sample) signsOf(k *groupKey) signs {
	// A file that is sorted by a few classes, or by one column of a combination, has its groups in stretches too.
	const ofFile, ofPart = 0.15, 0.4
	extent := k.groups.extent()
	found := signs{even: k.isEven(), contiguous: extent < ofFile*float64(len(s.Labels))}
	for _, part := range k.parts {
		found.contiguous = found.contiguous && extent < ofPart*part.extent()
	}
	constant := 0
	for i, other := range s.Columns {
		const leastValues = 10
		isCode := other.discrete() && len(other.values.sizes) < leastValues
		if other.Counter || other.Numbers == nil || isCode || slices.Contains(k.columns, i) {
			continue
		}
		if isTrait, isConstant := k.hasTrait(other.Numbers); isTrait {
			found.traits++
			if isConstant {
				constant++
			}
		}
	}
	found.described = constant >= leastTraits
	return found
}

// isEven reports whether the sizes of the groups rule out that rows were drawn one by one, with whatever chances. The
// sizes would then be a mixture of Poisson distributions. That has large groups too, and where f(n) groups have n rows,
// f(1) is at least 2f(2)²/3f(3).
func (k *groupKey) isEven() bool {
	const leastMissed = 10
	mean := float64(len(k.values.of)) / float64(len(k.values.sizes))
	pairs := float64(k.values.ofSize(2))
	singles := 2 * pairs * pairs / float64(3*k.values.ofSize(3)+3)
	return float64(slices.Max(k.groups.sizes)) <= mean+float64(1.5*math.Sqrt(mean)) ||
		singles >= leastMissed && 4*float64(k.values.ofSize(1)) < singles
}

// extent estimates the length of the stretch of rows in which those of a group lie.
func (g *Groups) extent() float64 {
	last := make([]int32, len(g.sizes))
	for row, group := range g.of {
		last[group] = int32(row)
	}
	sum := 0.0
	for group, size := range g.sizes { // n random points span the part (n-1)/(n+1) of their range
		sum += float64(float64(last[group]-g.first[group]) * float64(size+1))
	}
	return sum / float64(g.repeats())
}

// hasTrait reports whether numbers differ far less within the groups than between them, and whether they are constant
// there. What goes with a part of a combination does not count.
func (k *groupKey) hasTrait(numbers []float64) (isTrait, isConstant bool) {
	const mostWithin = 0.7 // this corresponds to an intraclass correlation of 0.5
	within, between := k.groups.distance(numbers), distanceOfAny(numbers)
	for _, part := range k.parts {
		between = min(between, part.distance(numbers))
	}
	return within < mostWithin*between, within == 0
}

// distance returns the mean difference between the number of a row and that of the first row of its group.
func (g *Groups) distance(numbers []float64) float64 {
	sum, n := 0.0, 0
	for row, group := range g.of {
		if first := int(g.first[group]); first != row {
			if d := math.Abs(numbers[row] - numbers[first]); !math.IsNaN(d) {
				sum, n = sum+d, n+1
			}
		}
	}
	return sum / float64(n)
}

// distanceOfAny returns the mean difference between the numbers of rows that are far apart.
func distanceOfAny(numbers []float64) float64 {
	sum, n := 0.0, 0
	for row, x := range numbers[len(numbers)/2:] {
		if d := math.Abs(x - numbers[row*7%(len(numbers)/2)]); !math.IsNaN(d) {
			sum, n = sum+d, n+1
		}
	}
	return sum / float64(n)
}

// A skew is about 1 if all values are equally likely. It approaches 2 for groups whose every row has the same chance to
// be the last, and exceeds that for most lists of popular and rare values.
const skewed, verySkewed = 1.5, 2

// skew returns the number of other rows with the value of the average row, over the number of rows of the average
// value.
func (k *groupKey) skew() float64 {
	return k.values.others() * float64(len(k.values.sizes)) / float64(len(k.values.of))
}

// looksDrawn reports whether the frequencies of the values are those of a list from which each row picks one: some are
// far more popular than others, or all are equally so. In the latter case their variance equals their mean. But so it
// does in a small sample of any groups, which has the share rate of their rows.
func (k *groupKey) looksDrawn(rate float64) bool {
	const mostDispersion, leastRate = 1.3, 0.5
	mean := float64(len(k.values.of)) / float64(len(k.values.sizes))
	return k.skew() >= skewed || rate >= leastRate && k.values.others()+1-mean <= mostDispersion
}

// isFixedList reports whether the values are an ordinary category, such as the socket of a processor: a short list of
// popular and rare ones, to which hardly any will be added. By Good and Turing, the chance that the next row has a new
// value is the share of the rows that are alone with theirs. That fails if the values arrive one after the other. But
// if the rows are dated, their order in the file says nothing about that.
func (k *groupKey) isFixedList(dated bool) bool {
	const mostValues, mostUnseen = 100, 0.03
	unseen := float64(k.values.ofSize(1)) / float64(len(k.values.of))
	return len(k.values.sizes) <= mostValues && unseen <= mostUnseen && k.skew() >= skewed && !k.described &&
		(dated || !k.contiguous)
}

// outlook weighs the signs. explained is the share of the labels' variance that other columns predict for new groups.
// If that is next to nothing, only a model for known groups is of any use, so it takes more signs to decide against it.
func (k *groupKey) outlook(explained, rate float64) Outlook {
	const leastExplained = 0.1
	useful, alike := explained >= leastExplained, k.traits >= leastTraits
	small, drawn := k.labels.Small, k.looksDrawn(rate)
	var wholes bool
	switch {
	case k.parts != nil && !alike: // the cells of a designed experiment are even and contiguous too
	case k.even:
		wholes = k.contiguous || alike || useful
	case !k.contiguous:
		wholes = small && alike && !drawn
	case small: // a file of payments may only have been sorted by their merchants
		wholes = alike || !drawn || useful && k.skew() < verySkewed
	default:
		wholes = alike && !drawn
	}
	switch {
	case !wholes:
		return KnownGroups
	case useful && (k.even && k.contiguous || alike && (k.even || k.contiguous)):
		return NewGroups
	}
	return ProbablyNewGroups
}
