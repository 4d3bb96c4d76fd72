package related

import (
	"cmp"
	"iter"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// Table is a sample of rows, in which each cell is replaced by a hash.
type Table struct {
	Columns   [][]uint32
	Labels    []uint32
	Positions []int64 // of the rows in the data that was read
	// Rate is the chance of a row to be in the sample. NearRate is that of a neighbor of a sampled row, which is higher
	// if the data was read in runs.
	Rate, NearRate float64
}

// Copies describes rows that are equal in some columns far more often than chance allows, and have the same label.
type Copies struct {
	Columns []int   // ascending; they suffice to tell the originals apart
	Partial bool    // the rows differ in other columns
	Share   float64 // of the rows that have a copy
	// Oversampled says that only some of the classes have copies, which makes none of them larger than all the others.
	Oversampled bool
}

const (
	leastOriginals = 8 // rows with copies that it takes to be sure
	// Fewer copies than these shares of the rows, or of those of a class, hardly change a score.
	leastShare, leastClassShare = 0.06, 0.25
	beyondChance                = 3   // the factor by which copies must be more frequent than chance allows
	largestShare                = 0.1 // more equal rows are a common case, and would fill the holdout
	// mostCounted bounds the copies that count for one row, so that a few common rows, such as empty ones, do not decide.
	mostCounted = 3
	// If all columns are equal, the labels must agree mostly, since some of these rows may be equal by chance. If only
	// some columns are, the labels must agree nearly always, the sets of equal rows must be small on average, and one
	// column must have many values. Otherwise these are ordinary features that predict the label.
	mostly, nearlyAlways, smallGroup, manyValues = 0.5, 0.98, 30, 30
)

// copySearch holds the rows of a table, grouped by each column and by the label.
type copySearch struct {
	*Table
	columns []*Groups
	labels  *Groups
	order   []int // the columns whose values recur, those with the most values first
}

// Copies returns the copies among the rows, or nil. They may differ in some columns, such as an id, or the measurements
// at each visit of a patient.
func (t *Table) Copies() *Copies {
	s := &copySearch{Table: t, labels: GroupBy(t.Labels)}
	s.columns = parallel.Map(t.Columns, len(t.Columns)*len(t.Labels), GroupBy)
	for i := range s.columns {
		if s.columns[i].repeats() >= leastOriginals {
			s.order = append(s.order, i)
		}
	}
	slices.SortStableFunc(s.order, func(a, b int) int { return s.columns[a].repeats() - s.columns[b].repeats() })
	// If rows are equal only in some columns, these are the ones whose equal values most often have equal labels.
	const mostAnchors = 3
	anchors := slices.DeleteFunc(slices.Clone(s.order), func(c int) bool { return len(s.columns[c].sizes) < manyValues })
	withLabel := make([]float64, len(s.columns))
	for _, c := range anchors {
		withLabel[c] = s.columns[c].agreement(s.labels, leastOriginals)
	}
	slices.SortStableFunc(anchors, func(a, b int) int { return cmp.Compare(withLabel[b], withLabel[a]) })
	for _, anchor := range anchors[:min(mostAnchors, len(anchors))] {
		if found := s.copiesBy(s.companions(anchor)); found != nil {
			return found
		}
	}
	return s.copiesBy(s.order)
}

// companions returns a column, and those that tend most to be equal in rows where it is. Most of these rows may be
// equal by chance, so the closest column is added first, and the others are judged by the rows that are equal in both.
func (s *copySearch) companions(anchor int) []int {
	const slightly, clearly, nearlyAsMuch = 0.03, 0.3, 0.7
	chosen, agreements := []int{anchor}, make([]float64, len(s.columns))
	for _, least := range []float64{slightly, clearly} {
		equal := GroupBy(s.keys(chosen))
		parallel.Do(len(s.order), len(s.order)*len(s.Labels), func(i int) {
			c := s.order[i]
			if agreements[c] = 0; !slices.Contains(chosen, c) {
				agreements[c] = equal.agreement(s.columns[c], leastOriginals)
			}
		})
		if slices.Max(agreements) < least {
			break
		}
		chosen = append(chosen, slices.Index(agreements, slices.Max(agreements)))
	}
	least := max(clearly, nearlyAsMuch*slices.Max(agreements))
	return slices.DeleteFunc(slices.Clone(s.order), func(c int) bool {
		return agreements[c] < least && !slices.Contains(chosen, c)
	})
}

// term returns what a cell adds to the key of its row.
func (s *copySearch) term(column, row int) uint64 {
	return linalg.Mix(uint64(column)<<32 | uint64(s.Columns[column][row]))
}

func (s *copySearch) keys(columns []int) []uint64 {
	keys := make([]uint64, len(s.Labels))
	for _, c := range columns {
		for row := range keys {
			keys[row] += s.term(c, row)
		}
	}
	return keys
}

// copiesBy tests whether the rows that are equal in some columns are copies.
func (s *copySearch) copiesBy(columns []int) *Copies {
	if len(columns) < 2 { // equal values of a single column are just a category
		return nil
	}
	keys := s.keys(columns)
	equal, partial := GroupBy(keys), len(columns) < len(s.Columns)
	agreement, small := equal.agreement(s.labels, leastOriginals), equal.others() <= smallGroup
	if float64(slices.Max(equal.sizes)) > largestShare*float64(len(keys)) || agreement < mostly ||
		partial && (agreement < nearlyAlways || !small || len(s.columns[columns[0]].sizes) < manyValues) {
		return nil
	}
	// The estimates take long, so they end with the first one that explains the equal rows.
	counts := s.count(equal)
	if !counts.areCopies() {
		return nil
	}
	for expected := range s.byChance(columns, keys, equal) {
		if counts.expect(equal, expected); !counts.areCopies() {
			return nil
		}
	}
	found := &Copies{Partial: partial, Share: counts.all.share()}
	// Oversampling repeats whole rows, except for columns such as a new id.
	found.Oversampled = counts.areOversampled() && 2*GroupBy(s.keys(s.order)).repeats() > equal.repeats()
	// A short list of columns is easier to read and faster to split by.
	n := 8
	for n < len(columns) && len(GroupBy(s.keys(columns[:n])).sizes) < len(equal.sizes) {
		n *= 2
	}
	found.Columns = slices.Sorted(slices.Values(columns[:min(n, len(columns))]))
	return found
}

// byChance returns how many further rows are expected to equal each distinct row, by several estimates, each of which
// is too low if its assumption fails. One takes all columns for independent. The others divide them into two sets, and
// assume that only of the sets: one is a single column, or a column with those that are correlated with it. They count
// near misses, which rows that are equal by chance have many of, and copies have not.
func (s *copySearch) byChance(columns []int, keys []uint64, equal *Groups) iter.Seq[[]float64] {
	const mostDivided, correlated = 12, 0.05
	n := float64(len(keys))
	divide := func(some []int) []float64 {
		part, rest, expected := s.keys(some), slices.Clone(keys), make([]float64, len(equal.first))
		for row := range rest {
			rest[row] -= part[row]
		}
		a, b := GroupBy(part), GroupBy(rest)
		for i, row := range equal.first { // one cell of a 2×2 table follows from the three others
			both := float64(equal.sizes[i])
			onlyA, onlyB := float64(a.sizes[a.of[row]])-both, float64(b.sizes[b.of[row]])-both
			expected[i] = onlyA * onlyB / max(1, n-onlyA-onlyB-both)
		}
		return expected
	}
	return func(yield func([]float64) bool) {
		originals, independent := make([]*Groups, len(s.columns)), slices.Repeat([]float64{n}, len(equal.first))
		for _, c := range columns {
			values := make([]int32, len(equal.first))
			for i, row := range equal.first {
				values[i], independent[i] = s.columns[c].of[row], independent[i]*s.columns[c].share(int(row))
			}
			originals[c] = regroup(values, len(s.columns[c].sizes)) // since copies make all columns look correlated
		}
		if !yield(independent) {
			return
		}
		for _, c := range columns[:min(mostDivided, len(columns))] {
			related := slices.DeleteFunc(slices.Clone(columns), func(other int) bool {
				return originals[c].agreement(originals[other], 1) < correlated
			})
			if !yield(divide([]int{c})) || len(related) > 1 && !yield(divide(related)) {
				return
			}
		}
	}
}
