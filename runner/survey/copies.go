package survey

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/diagnostics/related"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
)

// A hashSample has a hash in place of each cell of some rows. Finding a row and its copy in one sample takes more rows
// than a profile.Sample has room for.
type hashSample struct {
	selector profile.Selector
	rows     []int64 // their positions in the dataset
	columns  [][]uint32
	taken    []int // the rows of the current batch
}

// newHashSample returns an empty sample of a table with so many columns and rows.
func newHashSample(columns int, rows int64) *hashSample {
	const leastRows, mostRows, mostCells = 100, 1 << 17, 1 << 22
	size := min(mostRows, max(leastRows, mostCells/int64(max(1, columns))))
	return &hashSample{selector: profile.NewSelector(size, rows), columns: make([][]uint32, columns)}
}

// add samples the good rows of a batch. first is the position of its row 0.
func (s *hashSample) add(in *profile.Counter, first int64) {
	s.taken = s.taken[:0]
	for row, bad := range in.Bad {
		if position := first + int64(row); !bad && s.selector.Takes(position) {
			s.taken, s.rows = append(s.taken, row), append(s.rows, position)
		}
	}
	for i, hashes := range s.columns {
		for _, row := range s.taken {
			hashes = append(hashes, uint32(profile.HashCell(&in.Batch.Columns[i], row)>>32))
		}
		s.columns[i] = hashes
	}
}

// merge adds later rows.
func (s *hashSample) merge(t *hashSample) {
	s.rows = append(s.rows, t.rows...)
	for i := range s.columns {
		s.columns[i] = append(s.columns[i], t.columns[i]...)
	}
}

// rowCopies are copies of rows, as from overlapping exports or from oversampling a class.
type rowCopies struct {
	*related.Copies
	names  []string // of the columns by which they are recognized
	inTest bool     // the test rows are copies of training rows too, so the model is for known rows
}

// heldOut reports whether copies are kept on one side of every split. c may be nil.
func (c *rowCopies) heldOut() bool { return c != nil && !c.inTest }

// findCopies sets d.copies, unless another split keeps them together already.
func (d *jobDraft) findCopies() {
	const sentenceWords = 6
	s := d.survey
	if s.Sparse != nil || d.ratings != nil || !d.choosesSplit() || !d.validates() || d.gap.heldOut ||
		d.splitTime() != nil || d.counted || d.given.Data.Weight.AreCounts() {
		return
	}
	rate := float64(len(s.hashed.rows)) / float64(s.typed.Sample.Seen)
	t := related.Table{Labels: s.hashed.columns[s.Label.Values.position], Positions: s.hashed.rows,
		Rate: rate / s.scale, NearRate: rate}
	var names []string
	for _, c := range slices.Concat(d.inputs, d.texts) {
		isText := slices.Contains(d.texts, c)
		if !isText && !d.isFeature(c) {
			continue
		}
		t.Columns, names = append(t.Columns, s.hashed.columns[c.position]), append(names, c.Name)
		if isText || c.Texts != nil && c.Texts.Words >= sentenceWords {
			// Equal sentences are no coincidence, so they count like several equal cells
			t.Columns, names = append(t.Columns, s.hashed.columns[c.position]), append(names, c.Name)
		}
	}
	found := t.Copies()
	if found == nil {
		return
	}
	names = slices.Compact(pick(names, found.Columns))
	columns := buffer.Map(names, s.column)
	// The rows of one product are equal in its price and its brand. To hold them out as copies would undo the choice to
	// validate on known products.
	if g := d.gap; g.Gap != nil && !g.Drift && g.Matters && g.Expect == related.KnownGroups && !found.Oversampled &&
		s.determines(g.columns, columns...) {
		return
	}
	d.copies = &rowCopies{Copies: found, names: names}
	d.copies.inTest, _ = s.testRepeats(columns...)
}

// note says what the user must know about the copies. c may be nil.
func (c *rowCopies) note() string {
	if c == nil {
		return ""
	}
	where := ""
	if c.Partial {
		where = " in some columns, such as " + oneLine(strings.Join(c.names[:min(2, len(c.names))], " and ")) + ","
	}
	remedy := "So copies stay on one side of every split (data.split.copies). " +
		"If the model will meet the same rows again, add data.split=null."
	if c.inTest {
		remedy = fmt.Sprintf("The test rows have them too, so the model is chosen and measured for known rows. "+
			"To choose it for new ones, add 'data.split.copies=[%s]'.", strings.Join(buffer.Map(c.names, scalar), ", "))
	}
	return fmt.Sprintf("About %.0f%% of the rows have copies%s with the same label, far more than chance allows. %s",
		100*c.Share, where, remedy)
}
