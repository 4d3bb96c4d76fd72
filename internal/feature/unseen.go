package feature

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

// UnseenCounter counts the values that a model was not trained on: categories that the training data lacked or had
// less than min_count times, and numbers and datetimes far outside its range.
type UnseenCounter struct {
	Columns []CountedColumn // shared by the counters of a Transform
	Counts  []int64         // for each column

	usual linalg.Intervals // for each column, and empty for one that is not numeric; repeated for several rows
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
	if t == nil {
		return new(UnseenCounter)
	}
	if t.unseen.Load() == nil {
		t.unseen.Store(t.watchedColumns())
	}
	u := *t.unseen.Load()
	u.Counts = make([]int64, len(u.Columns))
	return &u
}

// watchedColumns returns a counter without Counts.
func (t *Transform) watchedColumns() *UnseenCounter {
	u := &UnseenCounter{Columns: t.def.idColumns()}
	for i := range t.def.States {
		if b, f := &t.def.States[i], &t.def.Config.Features[i]; f.IsPlain() && b.Values.len() > 0 {
			u.Columns = append(u.Columns, CountedColumn{Name: f.Name(), first: b.base, end: b.base + uint32(b.Values.len())})
		} else if b.Range != nil && t.def.Config.HashBits == 0 {
			const far = 0.2
			low, high := b.bounds(f, far)
			c := CountedColumn{Name: cmp.Or(t.WholeVector(f.Column), f.Column), Numeric: true,
				first: b.base, end: b.base + 1, low: low, high: high}
			c.infinite = buffer.Map(b.Infinities, func(x float64) float32 { return float32(b.value(f, x)) })
			u.Columns = append(u.Columns, c)
		}
	}
	u.setUsual()
	return u
}

// setUsual sets the intervals of the Columns, for as many rows as stay in the processor's first-level cache.
func (u *UnseenCounter) setUsual() {
	const intervals = 512
	for range 1 + intervals/max(1, len(u.Columns)) {
		for _, c := range u.Columns {
			u.usual.Append(c.first, c.low, c.high)
		}
	}
}

// AddRows is Add for the rows from first to end-1.
func (u *UnseenCounter) AddRows(rows *batch.CSR, first, end int) {
	width := len(u.Columns)
	for row := first; row < end && width > 0; {
		// Most rows of a table of numbers have just the watched columns, and all within their intervals.
		if lo, hi := rows.Offsets[row], rows.Offsets[end]; int(rows.Offsets[row+1]-lo) == width {
			n := u.usual.Leading(0, rows.Columns[lo:hi], rows.Values[lo:hi]) / width
			if n > 0 && int(rows.Offsets[row+n]-lo) == n*width {
				row += n
				continue
			}
		}
		u.Add(rows, row)
		row++
	}
}

// Add counts the values of a row that the Transform has made.
func (u *UnseenCounter) Add(rows *batch.CSR, row int) {
	lo, hi := rows.Offsets[row], rows.Offsets[row+1]
	columns := rows.Columns[lo:hi]
	values := rows.Values[lo:hi]
	at := 0
	for i := 0; i < len(u.Columns); i++ {
		if u.Columns[i].Numeric {
			usual := u.usual.Leading(i, columns[at:], values[at:])
			at += usual
			if i += usual; i == len(u.Columns) {
				return
			}
		}
		c := &u.Columns[i]
		for !c.ids && at < len(columns) && columns[at] < c.first {
			at++
		}
		u.Counts[i] += c.count(columns[at:], values[at:], values)
		at += int(bit(!c.ids && at < len(columns) && columns[at] < c.end))
	}
}

// count returns how many unseen values a row has in the column. The row's nonzeros from that column on are given, and
// all its values, which are words if it belongs to a user's model.
func (c *CountedColumn) count(columns []uint32, values, words []float32) int64 {
	if n := uint32(len(words)); c.ids {
		return countUnseenIDs(words[min(c.first, n):min(c.end, n)])
	}
	var x float32
	if len(columns) > 0 && columns[0] < c.end {
		x = values[0]
	}
	if c.Numeric {
		return int64(bit((x <= c.low || x >= c.high) && !slices.Contains(c.infinite, x)))
	}
	return int64(bit(x == 0))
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
	return ListOf(buffer.Map(slices.Compact(parts), func(s string) string { return fmt.Sprint(sums[s], " of ", s) }))
}

// idColumns returns what an UnseenCounter watches in the rows of a user's model.
func (def *Definition) idColumns() (all []CountedColumn) {
	first := uint32(0)
	for _, in := range def.Config.Inputs {
		end := first + uint32(in.Words())
		if in.Type == usermodel.ID {
			all = append(all, CountedColumn{Name: in.Name, first: first, end: end, ids: true})
		}
		first = end
	}
	return all
}

// countUnseenIDs returns how many of some words are usermodel.UnseenRow.
func countUnseenIDs(words []float32) (n int64) {
	for _, word := range buffer.View[uint32](words) {
		n += int64(bit(word == usermodel.UnseenRow))
	}
	return n
}
