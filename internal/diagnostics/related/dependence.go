package related

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// runsOf returns the positions of some values in ascending order, in one slice for each distinct value.
func runsOf(values []float64) (runs [][]int) {
	order := buffer.Sequence[int](len(values))
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(values[a], values[b]) })
	for from, to := 0, 1; to <= len(order); to++ {
		if to == len(order) || cmp.Compare(values[order[to]], values[order[from]]) != 0 {
			runs = append(runs, order[from:to])
			from = to
		}
	}
	return runs
}

// CenteredRanks returns the rank of each value less the mean rank. Equal values share theirs.
func CenteredRanks(values []float64) []float64 {
	ranks := make([]float64, len(values))
	below := 0
	for _, run := range runsOf(values) {
		for _, i := range run {
			ranks[i] = float64(2*below+len(run)-len(values)) / 2
		}
		below += len(run)
	}
	return ranks
}

// Dependence returns by how many standard errors some labels, given as CenteredRanks, depend on a column in any way. It is
// about standard normal for shuffled labels. The column is cut into at most so many groups of neighboring values, and
// the Kruskal-Wallis statistic of these is normalized by the cube root of Wilson and Hilferty.
func Dependence(ranks, column []float64, most int) float64 {
	const leastRows = 10
	size := max(leastRows, len(ranks)/most)
	var between, sum float64
	var groups, rows int
	left := len(ranks)
	for _, run := range runsOf(column) {
		for _, i := range run {
			sum += ranks[i]
		}
		rows += len(run)
		left -= len(run)
		if left == 0 || rows >= size && left >= size {
			between += sum * sum / float64(rows)
			groups++
			sum = 0
			rows = 0
		}
	}
	var total float64
	for _, rank := range ranks {
		total += float64(rank * rank)
	}
	if groups < 2 || total == 0 || between == 0 {
		return 0
	}
	degrees := float64(groups - 1)
	ratio := float64(len(ranks)-1) * between / total / degrees
	variance := 2 / (9 * degrees)
	return (linalg.Exp(float64(linalg.Log(ratio)/3)) - 1 + variance) / math.Sqrt(variance)
}
