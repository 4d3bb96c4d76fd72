package feature

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
)

// UnseenCounter counts the values that a model was not trained on: categories that the training data lacked or had
// less than min_count times, and numbers and datetimes far outside its range.
type UnseenCounter struct {
	Columns []CountedColumn
	Counts  []int64 // for each column
}

// CountedColumn is a column of the data that an UnseenCounter watches.
type CountedColumn struct {
	Name       string // the elements of a vector share its name
	Numeric    bool
	first, end uint32  // the model's columns of the number, or of the known categories
	low, high  float32 // values at or beyond these bounds are counted
	// infinite has the values that stand for -inf and inf, which are not counted. It may be empty.
	infinite []float32
	ids      bool // the columns have the rows of a table of a user's model
}

// NewUnseen returns an empty counter. It skips hashed features, and those without any frequent category. t may be nil.
func (t *Transform) NewUnseen() *UnseenCounter {
	u := new(UnseenCounter)
	if t == nil {
		return u
	}
	u.Columns = t.idColumns()
	for i := range t.fitted {
		if b, f := &t.fitted[i], &t.config.Features[i]; f.isPlain() && b.Values.len() > 0 {
			u.Columns = append(u.Columns, CountedColumn{Name: f.name(), first: b.base, end: b.base + uint32(b.Values.len())})
		} else if b.Range != nil && t.config.HashBits == 0 {
			const far = 0.2
			low, high := b.bounds(f, far)
			c := CountedColumn{Name: cmp.Or(t.WholeVector(f.Column), f.Column), Numeric: true,
				first: b.base, end: b.base + 1, low: low, high: high}
			c.infinite = buffer.Map(b.Infinities, func(x float64) float32 { return float32(b.value(f, x)) })
			u.Columns = append(u.Columns, c)
		}
	}
	u.Counts = make([]int64, len(u.Columns))
	return u
}

// Add counts the values of a row that the Transform has made.
func (u *UnseenCounter) Add(rows *batch.CSR, row int) {
	at, end := rows.Offsets[row], rows.Offsets[row+1]
	for i, c := range u.Columns {
		if c.ids {
			u.Counts[i] += countUnseenIDs(rows.Values[min(at+c.first, end):min(at+c.end, end)])
			continue
		}
		for at < end && rows.Columns[at] < c.first {
			at++
		}
		var x float32
		if at < end && rows.Columns[at] < c.end {
			x = rows.Values[at]
		}
		if c.Numeric && (x <= c.low || x >= c.high) && !slices.Contains(c.infinite, x) || !c.Numeric && x == 0 {
			u.Counts[i]++
		}
	}
}

// List returns the counts of the numeric or of the other columns that are not 0, as in "12 of city, 1 of shop".
func (u *UnseenCounter) List(numeric bool) string {
	var parts []string
	sums := map[string]int64{}
	for i, n := range u.Counts {
		if name := u.Columns[i].Name; n > 0 && u.Columns[i].Numeric == numeric {
			sums[name] += n
			parts = append(parts, name)
		}
	}
	return listOf(buffer.Map(slices.Compact(parts), func(s string) string { return fmt.Sprint(sums[s], " of ", s) }))
}

// dictionaries returns the counts of the values of the categorical columns, by name.
func (f *Fit) dictionaries() map[string]*categoryCounts {
	r, all := &f.plan.config, map[string]*categoryCounts{}
	for i := range slices.Backward(r.Features) {
		if spec := &r.Features[i]; spec.isPlain() {
			all[spec.name()] = &f.features[i].dictionary
		}
	}
	for i, name := range r.Auto {
		all[name] = &f.auto[i].values
	}
	return all
}

// unseenCategoryStats counts the rows of an evaluation set whose category does not occur in the
// training data.
type unseenCategoryStats struct {
	unseen, rows int64
	example      string // the most frequent of these values
	most         int64  // its rows
	// once counts the categories with a single training row, and trained all training rows.
	once, trained int64
}

func (n *unseenCategoryStats) add(name []byte, rows int64) {
	n.unseen += rows
	if rows > n.most || rows == n.most && string(name) < n.example {
		n.example, n.most = string(name), rows
	}
}

// notable reports whether unseen categories make up a share of the rows, and clearly more than chance explains. Any
// column with many rare values has some in new rows: by the Good-Turing estimate, their share is that of the training
// rows whose category occurs once. The count must exceed twice that estimate by three Poisson standard deviations.
func (n *unseenCategoryStats) notable(share float64) bool {
	unseen, expected := float64(n.unseen), float64(n.rows)*float64(n.once)/float64(max(1, n.trained))
	return unseen >= share*float64(n.rows) && unseen > float64(2*expected)+float64(3*math.Sqrt(expected))
}

// unseenCategoriesOf counts the test rows whose category is known neither from training nor to the earlier model of a
// warm start, which b then includes. A count that is not notable may be too high.
func unseenCategoriesOf(b *fittedFeature, warm bool, train, test *categoryCounts) (n unseenCategoryStats) {
	trained := train.tally()
	n.trained, n.once = trained.Rows, trained.Once
	n.rows, n.unseen = test.tally().Rows, test.singles.Distinct // singles do not occur in training
	bound := n
	test.eachAbsentFrom(train, bound.add)
	if !bound.notable(0) { // this spares building the index of b, which can only lower the count
		return bound
	}
	test.eachAbsentFrom(train, func(name []byte, rows int64) {
		mayBeKnown := warm || appendCanonical(nil, name) != nil
		if !mayBeKnown || b.index().find(name) < 0 {
			n.add(name, rows)
		}
	})
	return n
}

// eachAbsentFrom calls visit with the categories of d that e lacks, in no particular order. It compares partition with
// partition, which is several times faster than merging them all.
func (d *categoryCounts) eachAbsentFrom(e *categoryCounts, visit func(name []byte, rows int64)) {
	ofE := e.byPartition()
	for p, runs := range d.byPartition() {
		others := dictionary.MergeStored(ofE[p])
		for m := dictionary.MergeStored(runs); m.Valid(); m.Next() {
			if !others.SkipTo(m.Key()) {
				visit(m.Key(), m.Count())
			}
		}
	}
}

// UnseenIn warns of categories that the training data lacks, and that surprisingly many rows of test have, or of the
// held-out rows if that is nil. t is the Transform that Finish has made.
func (f *Fit) UnseenIn(t *Transform, test *Fit) []param.Warning {
	set, share, advice := "test", 0.01, "check their spelling, or train on rows that have them"
	if test == nil { // new categories among later rows or other groups are ordinary, and the score accounts for them
		test, set, share, advice = f.held, "holdout", 0.1, "if new rows will be like these, add features that describe the categories"
	}
	if test == nil || t.config.HashBits > 0 {
		return nil
	}
	parts := f.module.unseen(&test.module, f.plan.tables, share)
	trained, tested := f.dictionaries(), test.dictionaries()
	for i := range t.fitted {
		spec := &t.config.Features[i]
		if !spec.isPlain() {
			continue
		}
		n := unseenCategoriesOf(&t.fitted[i], f.plan.spec.Earlier != "", trained[spec.name()], tested[spec.name()])
		if n.notable(share) {
			parts = append(parts, fmt.Sprintf("%s in %d of %d rows (such as %s)", spec.name(), n.unseen, n.rows, table.Quote(n.example)))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("unseen_categories",
		"the %s rows have unseen categories, which the model was not trained on: %s: %s", set, listOf(parts), advice)}
}
