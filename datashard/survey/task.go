package survey

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/linalg"
)

// Integer labels may be quantities or the codes of classes. Rows with neighboring quantities have similar features,
// whereas those with neighboring codes differ as much as any others. Some quantities look unordered too: those that are
// constant within groups of rows, such as the age of a patient, and counts that are mostly 0. So the values themselves
// must also look like codes.

// guessClasses reports whether a label of more than two integers has classes, and whether the user should be told that
// this is a guess.
func (d *jobDraft) guessClasses() (classes, unsure bool) {
	const ordered, doubtful, unordered = 0.2, 0.5, 0.75 // of labelMeans.disorder
	c, sparse := d.survey.Label.Values, d.survey.Sparse != nil
	if c.Type != Integer || c.Distinct <= 2 || c.Distinct > maxClasses {
		return false, false
	}
	n, few := c.Numbers, c.Distinct <= fewClasses
	named := !sparse && c.hasWord(strings.Fields("class label category type species"))
	if c.hasWord(countWords) || !named && c.hasWord(amountWords) {
		return false, few
	}
	peak := float64(c.Top[0].Rows*c.Distinct) / float64(c.Values) // 1 if all values are equally frequent
	even, numbered := peak <= 1.5, (n.Min == 0 || n.Min == 1) && n.Max < 1.5*float64(c.Distinct)
	if few && (named || sparse && c.Distinct < 5 || !sparse && even && n.Min == 0 && n.Max == float64(c.Distinct-1)) {
		return true, true
	}
	switch disorder, known := d.labelMeans().disorder(); {
	case sparse && few && even:
		return !known || disorder > ordered, true
	case !known:
		return false, few || named || numbered && peak < 3
	case named || sparse && (few || numbered):
		return disorder > doubtful, few || disorder > ordered
	default:
		return disorder > unordered && numbered && (peak < 3 || !few), few || disorder > doubtful
	}
}

// labelMeans sums up the rows that have each label. Their features are folded into sketchSize numbers.
type labelMeans struct {
	sums    map[float64][]float64 // by label; the last element counts the rows
	squares float64               // of all rows
	row     [sketchSize]float64   // the caller adds the features of the next row
}

// endRow adds m.row to the rows of a label, and clears it.
func (m *labelMeans) endRow(label float64) {
	if m.sums[label] == nil && len(m.sums) < maxClasses {
		m.sums[label] = make([]float64, sketchSize+1)
	}
	if sum := m.sums[label]; sum != nil {
		linalg.AddScaled(sum[:sketchSize], m.row[:], 1)
		sum[sketchSize]++
		m.squares += linalg.Dot(m.row[:], m.row[:])
	}
	clear(m.row[:])
}

// labelMeans returns those of the sparse rows, or of the sampled rows of a table. A table's numbers count by their
// ranks, and its categories and texts by their words.
func (d *jobDraft) labelMeans() *labelMeans {
	if d.survey.Sparse != nil {
		return d.survey.means
	}
	m, label := &labelMeans{sums: map[float64][]float64{}}, &d.survey.Label.Values.sample
	columns := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool { return !d.isFeature(c) })
	columns = append(columns, d.texts...)
	ranks := make([][]float64, len(columns))
	for i, c := range columns {
		ranks[i] = standardized(ranksOf(c.sample.numbers))
	}
	for _, row := range d.trainingRows() {
		for i, c := range columns {
			if c.sample.numbers != nil {
				m.row[i%sketchSize] += ranks[i][row]
				continue
			}
			for word := range strings.FieldsSeq(c.sample.cells[row]) {
				m.row[scramble(hashOf([]byte(word))+uint64(i))%sketchSize]++
			}
		}
		m.endRow(label.numbers[row])
	}
	return m
}

// disorder returns the squared distance between the mean rows of neighboring labels, over that between those of all
// other pairs of labels, both without what sampling noise adds. It is near 1 for codes, and near 0 for a quantity. known
// is false if the labels have too few rows each, or if the features hardly tell them apart.
func (m *labelMeans) disorder() (ratio float64, known bool) {
	const leastRows, leastSignal = 5, 3
	labels, rows, noise := slices.Sorted(maps.Keys(m.sums)), 0.0, m.squares
	for _, label := range labels {
		sum, n := m.sums[label][:sketchSize], m.sums[label][sketchSize]
		rows, noise = rows+n, noise-linalg.Dot(sum, sum)/n
	}
	if len(labels) < 3 || rows < float64(leastRows*len(labels)) {
		return 0, false
	}
	noise /= rows - float64(len(labels))
	var excess, weights, pairs [2]float64 // of neighbors, and of the others
	for i, label := range labels {
		a := m.sums[label]
		for j, other := range labels[i+1:] {
			b, far := m.sums[other], min(j, 1)
			linalg.AddScaled(m.row[:], a[:sketchSize], 1/a[sketchSize])
			linalg.AddScaled(m.row[:], b[:sketchSize], -1/b[sketchSize])
			weight := 1 / (1/a[sketchSize] + 1/b[sketchSize]) // noise alone gives the squared distance noise/weight
			excess[far] += float64(weight*linalg.Dot(m.row[:], m.row[:])) - noise
			weights[far] += weight
			pairs[far]++
			clear(m.row[:])
		}
	}
	return excess[0] / weights[0] / (excess[1] / weights[1]), excess[1]/pairs[1] > (leastSignal-1)*noise
}
