package coltype

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/parse/cell"
)

// Whether the features tell two sets of rows apart is measured by the AUC of a simple classifier. Each cell becomes a
// few tokens: the bins of a number, or the words of a text. A token votes for the set in which it is more frequent, and
// a row does not count towards the votes of its own tokens.

// contrast holds the rows of a LabelSample as tokens, in the order of their positions.
type contrast struct {
	labels  []string
	weights []float64 // how many rows of the data each row stands for
	columns []tokenColumn
}

// tokenColumn has the tokens of one column, which are numbered from 0.
type tokenColumn struct {
	tokens   [][]int // by row
	distinct int
	measured bool // it has numbers with fractions
	ordered  bool // its numbers never fall, or never rise, as those of a row counter
}

// newContrast takes the reading of each column, which may be cell.Undecided.
func newContrast(s LabelSample, readings []cell.Reading) *contrast {
	type labeledRow struct {
		sampledRow
		label string
	}
	var rows []labeledRow
	for _, label := range slices.Sorted(maps.Keys(s)) {
		for _, row := range s[label].rows {
			rows = append(rows, labeledRow{row, label})
		}
	}
	slices.SortStableFunc(rows, func(a, b labeledRow) int { return cmp.Compare(a.position, b.position) })
	c := new(contrast)
	for _, row := range rows {
		c.labels = append(c.labels, row.label)
		c.weights = append(c.weights, float64(s[row.label].count)/float64(len(s[row.label].rows)))
	}
	for column, r := range readings[:min(len(readings), sampledColumns)] {
		cells := make([]string, len(rows))
		for i, row := range rows {
			if column < len(row.cells) { // the sample may come from another node
				cells[i] = row.cells[column]
			}
		}
		c.columns = append(c.columns, newTokenColumn(cells, r))
	}
	return c
}

func newTokenColumn(cells []string, r cell.Reading) tokenColumn {
	// Coarse bins have enough rows in a small sample, and fine ones set a rare class apart.
	const coarse, fine = 3, 12
	c := tokenColumn{tokens: make([][]int, len(cells)), distinct: coarse + fine}
	var sorted []float64
	for _, text := range cells {
		if x, ok := numberOrTime(text, r); ok {
			sorted = append(sorted, x)
			c.measured = c.measured || x != math.Trunc(x)
		}
	}
	falling := func(x, y float64) int { return cmp.Compare(y, x) }
	c.ordered = len(sorted) > 0 && (slices.IsSorted(sorted) || slices.IsSortedFunc(sorted, falling))
	slices.Sort(sorted)
	words := map[string]int{}
	for row, text := range cells {
		if x, ok := numberOrTime(text, r); ok {
			// Equal numbers get the middle of their ranks, so that a rare 0 and a frequent 1 fall into different bins.
			first, _ := slices.BinarySearch(sorted, x)
			end, _ := slices.BinarySearch(sorted, math.Nextafter(x, math.Inf(1)))
			rank := (first + end - 1) / 2
			c.tokens[row] = []int{rank * coarse / len(sorted), coarse + rank*fine/len(sorted)}
			continue
		}
		for _, word := range slices.Compact(slices.Sorted(strings.SplitSeq(text, " "))) {
			if _, known := words[word]; !known {
				words[word] = c.distinct
				c.distinct++
			}
			c.tokens[row] = append(c.tokens[row], words[word])
		}
	}
	return c
}

func numberOrTime(text string, r cell.Reading) (float64, bool) {
	if r.IsTime() {
		seconds, ok := r.Time([]byte(text))
		return float64(seconds), ok
	}
	return r.Number([]byte(text))
}

// rowsOf returns the rows whose label passes a test.
func (c *contrast) rowsOf(test func(label string) bool) (rows []int) {
	for row, label := range c.labels {
		if test(label) {
			rows = append(rows, row)
		}
	}
	return rows
}

// separation says how well some columns tell two sets of rows apart.
type separation struct {
	auc float64
	z   float64 // the standard errors by which it exceeds 0.5
}

func (c *contrast) separate(a, b []int, columns ...tokenColumn) separation {
	if min(len(a), len(b)) < 2 {
		return separation{auc: 0.5}
	}
	scores := make([]float64, len(c.labels))
	for _, column := range columns {
		c.addVotes(scores, [2][]int{a, b}, column)
	}
	var won, all float64
	for _, i := range a {
		for _, j := range b {
			weight := float64(c.weights[i] * c.weights[j])
			won += float64(weight * float64(1+cmp.Compare(scores[i], scores[j])) / 2)
			all += weight
		}
	}
	// This is twice the variance of the Mann-Whitney test, since each pair of rows also votes on each other's scores.
	variance := float64(len(a)+len(b)+1) / float64(6*len(a)*len(b))
	return separation{won / all, (won/all - 0.5) / math.Sqrt(variance)}
}

// addVotes adds the votes of a column to the scores of two sets of rows. They are positive for the first set.
func (c *contrast) addVotes(scores []float64, sets [2][]int, column tokenColumn) {
	counts, totals := make([][2]float64, column.distinct), [2]float64{}
	for set, rows := range sets {
		for _, row := range rows {
			totals[set] += c.weights[row]
			for _, token := range column.tokens[row] {
				counts[token][set] += c.weights[row]
			}
		}
	}
	prior := 2 / float64(min(len(sets[0]), len(sets[1]))) // a token of one or two rows hardly votes
	for set, rows := range sets {
		for _, row := range rows {
			for _, token := range column.tokens[row] {
				count, total := counts[token], totals
				count[set] -= c.weights[row]
				total[set] -= c.weights[row]
				p, q := count[0]/total[0], count[1]/total[1]
				vote := (p - q) / (p + q + prior)
				// The square keeps many weak votes from drowning a clear one.
				scores[row] += float64(vote * math.Abs(vote))
			}
		}
	}
}

// alternations counts how often the rows change from one of two sets to the other, in the order of the data.
func alternations(a, b []int) (n int) {
	rows := slices.Sorted(slices.Values(slices.Concat(a, b)))
	for i := 1; i < len(rows); i++ {
		_, was := slices.BinarySearch(a, rows[i-1])
		_, is := slices.BinarySearch(a, rows[i])
		if is != was {
			n++
		}
	}
	return n
}
