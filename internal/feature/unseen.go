package feature

import (
	"fmt"
	"slices"

	"parley/internal/batch"
	"parley/internal/cell"
	"parley/internal/coltype"
	"parley/internal/dictionary"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/table"
)

// UnseenCounter counts the values that a model was not trained on: categories that the training data lacked or had
// less than min_count times, and numbers and datetimes far outside its range.
type UnseenCounter struct {
	Columns []CountedColumn
	Counts  []int64 // for each column
}

// CountedColumn is a column of the data that an UnseenCounter watches.
type CountedColumn struct {
	Name       string
	Numeric    bool
	first, end uint32  // the model's columns of the number, or of the known categories
	low, high  float32 // values at or beyond these bounds are counted
}

// NewUnseen returns an empty counter. It skips hashed features, and those without any frequent category. t may be nil.
func (t *Transform) NewUnseen() *UnseenCounter {
	u := new(UnseenCounter)
	if t == nil {
		return u
	}
	for i := range t.fitted {
		if b, f := &t.fitted[i], &t.config.Features[i]; f.isPlain() && len(b.Values) > 0 {
			u.Columns = append(u.Columns, CountedColumn{Name: f.name(), first: b.base, end: b.base + uint32(len(b.Values))})
		} else if b.Range != nil && t.config.HashBits == 0 {
			const far = 0.2
			low, high := b.bounds(f, far)
			u.Columns = append(u.Columns, CountedColumn{f.Column, true, b.base, b.base + 1, low, high})
		}
	}
	u.Counts = make([]int64, len(u.Columns))
	return u
}

// Add counts the values of a row that the Transform has made.
func (u *UnseenCounter) Add(rows *batch.CSR, row int) {
	at, end := rows.Offsets[row], rows.Offsets[row+1]
	for i, c := range u.Columns {
		for at < end && rows.Columns[at] < c.first {
			at++
		}
		var x float32
		if at < end && rows.Columns[at] < c.end {
			x = rows.Values[at]
		}
		if c.Numeric && (x <= c.low || x >= c.high) || !c.Numeric && x == 0 {
			u.Counts[i]++
		}
	}
}

// List returns the counts of the numeric or of the other columns that are not 0, as in "12 of city, 1 of shop".
func (u *UnseenCounter) List(numeric bool) string {
	var parts []string
	for i, n := range u.Counts {
		if n > 0 && u.Columns[i].Numeric == numeric {
			parts = append(parts, fmt.Sprintf("%d of %s", n, u.Columns[i].Name))
		}
	}
	return listOf(parts)
}

// findHeldOut marks the rows of a batch that data.holdout keeps out of training at random.
func (f *Fit) findHeldOut(in *batchParser, first BatchOrigin) {
	in.held = resized(in.held, in.b.Rows)
	for row := range in.held {
		in.held[row] = f.plan.spec.Holdout > 0 && f.plan.spec.Split == nil && plan.HeldOut(first.Row+int64(row), f.plan.spec.Holdout, f.plan.spec.Fold)
	}
}

// dictionaries returns the counts of the values of the categorical columns, by name. f may be nil.
func (f *Fit) dictionaries() map[string]*categoryCounts {
	if f == nil {
		return nil
	}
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

// notable reports whether unseen categories make up at least 1% of the rows, or twice the Good-Turing estimate. It is
// false for ids, which are not expected to recur.
func (n *unseenCategoryStats) notable() bool {
	if n.unseen == 0 || n.trained >= coltype.MinValues && 10*n.once > 9*n.trained {
		return false
	}
	return 100*n.unseen >= n.rows || float64(n.unseen)/float64(n.rows) > 2*float64(n.once)/float64(n.trained)
}

// unseenCategoriesOf counts the test rows whose category is known neither from training nor to the earlier model of a
// warm start. If test is nil, it counts the held-out rows.
func unseenCategoriesOf(b *fittedFeature, earlier *dictionary.Dictionary, train, test *categoryCounts) (n unseenCategoryStats) {
	for i, count := range train.counts {
		name, held := train.names.Key(i), train.heldOut(i)
		rows := count - held
		n.trained += rows
		n.rows += held
		if rows == 1 {
			n.once++
		} else if rows == 0 && earlier.Find(name) < 0 {
			n.add(name, held)
		}
	}
	if test == nil {
		return n
	}
	for i, rows := range test.counts {
		name := test.names.Key(i)
		_, alike := b.byCanonical[string(cell.AppendCanonical(nil, name))]
		n.rows += rows
		if !alike && b.index.Find(name) < 0 && train.names.Find(name) < 0 {
			n.add(name, rows)
		}
	}
	return n
}

// UnseenIn warns of categories that the training data lacks, and that the rows of test have, or
// the held-out rows if that is nil. t is the Transform that Finish has made.
func (f *Fit) UnseenIn(t *Transform, test *Fit) []param.Warning {
	var parts []string
	trained, tested := f.dictionaries(), test.dictionaries()
	for i := range t.fitted {
		spec := &t.config.Features[i]
		if !spec.isPlain() || t.config.HashBits > 0 {
			continue
		}
		var earlier *dictionary.Dictionary
		if f.plan.warm.continues(i) {
			earlier = f.plan.warm.fitted[i].index
		}
		if n := unseenCategoriesOf(&t.fitted[i], earlier, trained[spec.name()], tested[spec.name()]); n.notable() {
			parts = append(parts, fmt.Sprintf("%s in %d of %d rows (such as %s)", spec.name(), n.unseen, n.rows, table.Quote(n.example)))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	set := "test"
	if f.plan.spec.Holdout > 0 {
		set = "holdout"
	}
	return []param.Warning{{Code: "unseen_categories", Message: fmt.Sprintf(
		"the %s rows have unseen categories, which the model was not trained on: %s: check their spelling, or train on rows that have them", set, listOf(parts))}}
}
