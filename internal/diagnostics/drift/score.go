package drift

import (
	"slices"

	"parley/internal/linalg"
)

// Score says how far a column has drifted.
type Score struct {
	// PSI is the population stability index, Σ (new − training) · ln(new / training) over the shares of the bins.
	PSI float64 `json:"psi"`
	// Chance says that the PSI reaches Moderate, but is not significant with so few rows and so many bins and columns.
	Chance bool `json:"chance,omitempty"`
}

// Shift returns what is compared with a limit: the PSI, or 0 if chance explains it.
func (s Score) Shift() float64 {
	if s.Chance {
		return 0
	}
	return s.PSI
}

// falseAlarms is the significance level of the tests of all columns together. It is below the documented false alarm
// rate of 1%, as a safety margin.
const falseAlarms = 0.005

// pValue tests whether m training rows and n new ones have one distribution over the bins. The G-test finds any
// difference, and the rank-sum test finds a shift to one side with fewer rows. Their tails are Chernoff bounds, which
// leave room for the G-test's error in bins of few rows.
func (c *Column) pValue(bins []Bin, m, n float64) float64 {
	var g, rank, below float64 // rank is the difference of the mean ranks, which are from 0 to 1
	for _, b := range bins {
		pooled := (float64(m*b.Training) + float64(n*b.New)) / (m + n)
		g += deviance(m, b.Training, pooled) + deviance(n, b.New, pooled)
		rank += float64((b.New - b.Training) * (below + float64(pooled/2)))
		below += pooled
	}
	// Categories are pooled in the order of their training counts, so their sampling noise does not cancel within a
	// bin, and each adds degrees of freedom. A rare one adds more than 1 to G: the factor 1.5 is from simulations.
	// Categories have no order, so the rank-sum test is skipped for them.
	degrees := float64(max(1, len(bins)-1)) + 1.5*float64(max(0, c.luckyCategories()-len(bins)))*n/(m+n)
	ratio := max(1, g/degrees)
	p := linalg.Exp(degrees * (1 - ratio + linalg.Log(ratio)) / 2)
	if c.categorical() {
		return p
	}
	return min(p, 2*linalg.Exp(-6*rank*rank*m*n/(m+n)))
}

// luckyCategories returns the number of categories whose sampling noise inflates the G statistic. Few of those with a
// single row count, since Column.expected has corrected for most of their noise.
func (c *Column) luckyCategories() int {
	const mostSingles = 30
	if first := slices.Index(c.Counts, 1); first >= 0 {
		return min(len(c.Values), first+mostSingles)
	}
	return len(c.Values)
}

// deviance is the term of the G statistic for a share of some rows.
func deviance(rows, share, expected float64) float64 {
	if share == 0 {
		return 0
	}
	return float64(2 * rows * share * linalg.Log(share/expected))
}
