package drift

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// By convention, a PSI from Moderate on is worth a look, and one from Major on is a major shift.
const Moderate, Major = 0.1, 0.25

// Report is the drift of one column.
type Report struct {
	Column string `json:"column"`
	Score
	// Unseen counts the rows with a category that the training data lacks. It is nil if that cannot be told.
	Unseen  *int64 `json:"unseen"`
	Missing int64  `json:"missing"`
	Bins    []Bin  `json:"bins"`
}

// Bin is a range of numbers or a set of categories, with its share of the training rows and of the new ones.
type Bin struct {
	Label    string  `json:"label"`
	Training float64 `json:"training"`
	New      float64 `json:"new"`
}

// leastShare replaces smaller shares in the PSI, which an empty bin would make infinite.
const leastShare = 1e-4

// Reports compares the counts of new rows with the baseline. A vector has the report of the element that has shifted
// most.
func (c *Counter) Reports(counts *Counts) []Report {
	all := []Report{}
	for i := range counts.Columns {
		column, found := c.baseline.Columns[i].withinCycle(counts.Columns[i])
		if column.Feature != nil {
			found.Bins = slices.Clone(found.Bins)
			found.Bins[column.binOf(0)] += counts.Rows - linalg.Sum(found.Bins)
		}
		r := Report{Column: cmp.Or(column.Vector, column.Name), Missing: found.Missing, Bins: column.bins(&found)}
		if !found.Unlisted {
			r.Unseen = &found.Unseen
		}
		for _, b := range r.Bins {
			p, q := max(b.Training, leastShare), max(b.New, leastShare)
			r.PSI += float64((q - p) * linalg.Log(q/p))
		}
		if r.Bins != nil {
			trained, seen := linalg.Sum(column.Counts)+column.Missing, linalg.Sum(found.Bins)+found.Missing
			r.Chance = r.PSI >= Moderate && column.pValue(r.Bins, float64(trained), float64(seen)) > falseAlarms/float64(len(counts.Columns))
			if last := len(all) - 1; column.Vector == "" || last < 0 || all[last].Column != r.Column {
				all = append(all, r)
			} else if r.Shift() > all[last].Shift() {
				all[last] = r
			}
		}
	}
	return all
}

// bins returns the bins that have rows on either side. Sampling noise adds about 1/m to the PSI, where a bin has m
// rows. So neighbouring categories and periods are pooled until they expect 100 rows, or a tenth of all.
func (c *Column) bins(found *ColumnCounts) (all []Bin) {
	trained, seen := linalg.Sum(c.Counts)+c.Missing, linalg.Sum(found.Bins)+found.Missing
	if trained == 0 || seen == 0 {
		return nil
	}
	least, most := c.expected()
	counts := append(slices.Clone(found.Bins), found.Missing)
	total := 0.0
	add := func(label string, from, to int) {
		share := float64(linalg.Sum(counts[from:to])) / float64(seen)
		before := min(max(float64(share*float64(trained)), linalg.Sum(least[from:to])), linalg.Sum(most[from:to]))
		if linalg.Sum(most[from:to])+share > 0 {
			all = append(all, Bin{label, before, share})
			total += before
		}
	}
	enough, pooled := 0.0, len(c.Counts)
	if c.categorical() || c.Type == "time" {
		enough = min(100/float64(min(trained, seen)), 0.1) * float64(trained)
	}
	if c.categorical() {
		pooled--
	}
	for from, to := 0, 1; to <= pooled; to++ {
		if before := linalg.Sum(c.Counts[from:to]); float64(before) >= enough || to == pooled {
			add(c.label(from, to-1), from, to)
			from = to
		}
	}
	add("(other)", pooled, len(c.Counts))
	add("(missing)", len(c.Counts), len(counts))
	for i := range all {
		all[i].Training /= max(total, 1)
	}
	return all
}

// expected returns bounds on the number of rows that each bin, and last the missing values, would have in another
// sample of the training data. Usually both are the training count. But rare categories were selected for their counts,
// which are therefore biased upwards. They get the Good-Turing estimate: if N(r) categories have r rows, each expects
// (r+1)·N(r+1)/N(r) (Good, 1953). The rows that they lose go to the bin of unlisted categories.
func (c *Column) expected() (least, most []float64) {
	const rare, many = 100, 10
	least = buffer.Map(c.Counts, func(n int64) float64 { return float64(n) })
	least = append(least, float64(c.Missing))
	most = slices.Clone(least)
	other := len(c.Values)
	categories := map[int64]float64{}
	for _, n := range c.Counts[:other] {
		categories[n]++
	}
	for i, n := range c.Counts[:other] {
		if n > rare || n > 1 && categories[n] < many {
			continue
		}
		estimate := float64(n+1) * categories[n+1] / categories[n]
		last, truncated := c.Counts[other-1], c.Counts[other] > 0
		most[i] = max(most[i], estimate)
		least[i] = min(least[i], estimate)
		if truncated && n == last { // the list is cut off at this count, so N(r) is larger than it shows
			least[i] = 0
		}
		if n == 1 || truncated && n <= last+1 {
			most[other] += float64(n)
		}
		// Chance explains at most three Poisson standard deviations.
		least[i] = max(least[i], float64(n)-float64(3*math.Sqrt(float64(n))))
	}
	return least, most
}

// label describes the bins from first to last.
func (c *Column) label(first, last int) string {
	switch {
	case c.categorical() && first == last:
		return c.Values[first]
	case c.categorical():
		return fmt.Sprintf("%s and %d more", c.Values[first], last-first)
	case c.Type == "time":
		return c.periodLabel(first, last)
	case c.Type == "text":
		return c.interval(first) + " bytes"
	case c.Type == "list":
		return c.interval(first) + " elements"
	}
	return c.interval(first)
}

// interval describes a bin of numbers.
func (c *Column) interval(bin int) string {
	e := c.Edges
	belowNext := func(i int) bool { return i >= 0 && i+1 < len(e) && math.Nextafter(e[i], math.MaxFloat64) == e[i+1] }
	digits := 4 // or as many as tell the edges apart
	text := func(x float64) string {
		if math.Abs(x) >= math.Pow10(digits) && math.Abs(x) < 1e15 {
			return strconv.FormatFloat(x, 'f', 0, 64)
		}
		return strconv.FormatFloat(x, 'g', digits, 64)
	}
	for i := 0; i+1 < len(e); i++ {
		for !belowNext(i) && digits < 17 && text(e[i]) == text(e[i+1]) {
			digits++
		}
	}
	switch {
	case len(e) == 0:
		return "any"
	case belowNext(bin - 1):
		return text(e[bin])
	case bin == len(e):
		return "> " + text(e[bin-1])
	case bin == 0 && belowNext(0):
		return "< " + text(e[1])
	case bin == 0:
		return "≤ " + text(e[0])
	case belowNext(bin):
		return "(" + text(e[bin-1]) + ", " + text(e[bin+1]) + ")"
	}
	return "(" + text(e[bin-1]) + ", " + text(e[bin]) + "]"
}
