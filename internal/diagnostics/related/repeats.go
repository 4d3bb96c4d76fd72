package related

import "slices"

// repeatCounts describes the equal rows of a sample, or of one class.
type repeatCounts struct {
	rows, copied       float64 // copied estimates those that have a copy in the whole data
	uncounted          float64 // those beyond mostCounted
	originals, repeats float64
	distinct, pairs    float64 // pairs counts each two equal rows twice
	expected           float64 // the repeats by the highest estimate of byChance so far
}

func (c repeatCounts) share() float64 { return min(1, c.copied/max(1, c.rows)) }

func (c repeatCounts) areCopies(share float64) bool {
	return c.originals >= leastOriginals && c.copied-c.uncounted >= share*(c.rows-c.uncounted) &&
		c.repeats >= beyondChance*c.expected
}

// isResampled reports whether so many rows have copies that the class has grown by a quarter, and whether all rows had
// the same chance of that. If rows have m copies on average, the average row then has at most 2m. Of natural
// duplicates, such as common sequences or messages, a few are far more frequent than the rest.
func (c repeatCounts) isResampled() bool {
	const leastCopied, mostUneven = 0.4, 2.3
	return c.share() >= leastCopied && c.pairs/c.rows <= mostUneven*(c.rows/c.distinct-1)
}

// repeatTable has the counts of all rows, and of each class if the labels are few.
type repeatTable struct {
	all     repeatCounts
	classes []repeatCounts
	labels  *Groups
}

func (t *repeatTable) areCopies() bool {
	ofClass := func(c repeatCounts) bool { return c.areCopies(leastClassShare) }
	return t.all.areCopies(leastShare) || slices.ContainsFunc(t.classes, ofClass)
}

// areOversampled reports whether some class is resampled, while the largest one is left as it is. Copies of the typical
// rows of the largest class are a property of the data.
func (t *repeatTable) areOversampled() bool {
	isUntouched := func(c repeatCounts) bool {
		isLarger := func(other repeatCounts) bool { return other.rows > 1.25*c.rows }
		return c.share() < t.all.share()/4 && !slices.ContainsFunc(t.classes, isLarger)
	}
	return slices.ContainsFunc(t.classes, isUntouched) && slices.ContainsFunc(t.classes, repeatCounts.isResampled)
}

// count counts the rows of a sample that are in the same groups. Such rows count for the class of the first one.
func (s *copySearch) count(equal *Groups) *repeatTable {
	const nearRows = 1024
	t := &repeatTable{labels: s.labels}
	if len(s.labels.sizes) <= fewLabels {
		t.classes = make([]repeatCounts, len(s.labels.sizes))
	}
	add := func(c *repeatCounts, row, first int, size float64) {
		c.rows++
		// A single pair stands for the many pairs of which the sample has only one row.
		switch distance := s.Positions[row] - s.Positions[first]; {
		case size > 2:
			c.copied++
		case first != row && max(distance, -distance) < nearRows:
			c.copied += 2 / s.NearRate
		case first != row:
			c.copied += 2 / s.Rate
		}
		if first == row {
			c.uncounted += max(0, size-1-mostCounted)
			c.originals += min(size-1, 1)
			c.repeats += min(size-1, mostCounted)
			c.distinct++
			c.pairs += float64(size * (size - 1))
		}
	}
	for row, group := range equal.of {
		first, size := int(equal.first[group]), float64(equal.sizes[group])
		add(&t.all, row, first, size)
		if t.classes != nil {
			add(&t.classes[s.labels.of[first]], row, first, size)
		}
	}
	return t
}

// expect takes note of an estimate of byChance.
func (t *repeatTable) expect(equal *Groups, estimate []float64) {
	all, classes := 0.0, make([]float64, len(t.classes))
	for group, row := range equal.first {
		all += min(estimate[group], mostCounted)
		if t.classes != nil {
			classes[t.labels.of[row]] += min(estimate[group], mostCounted)
		}
	}
	t.all.expected = max(t.all.expected, all)
	for class, sum := range classes {
		t.classes[class].expected = max(t.classes[class].expected, sum)
	}
}
