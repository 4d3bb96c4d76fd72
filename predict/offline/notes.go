package offline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Notes count what is unusual about some rows. They can be encoded as JSON, and [Dataset.Merge] adds them up.
type Notes struct {
	Bad        int64            `json:",omitempty"` // rows that cannot be used
	FirstBad   plan.BadRow      `json:",omitzero"`
	Omitted    int64            `json:",omitempty"` // rows outside the subset that is read
	Blank      int64            `json:",omitempty"` // rows without a value in any input of the model
	FirstBlank plan.BadRow      `json:",omitzero"`
	Empty      int64            `json:",omitempty"` // rows that are not bad, but have no feature of the model
	Unknown    int64            `json:",omitempty"` // values in columns beyond those of the model
	Huge       int64            `json:",omitempty"` // predictions above HugeFactor times the largest training label
	Unseen     []int64          `json:",omitempty"` // as in feature.UnseenCounter
	Lacking    map[string]int64 `json:",omitempty"` // as in datashard.Batch

	Unreadable feature.UnreadableCells `json:",omitempty"`

	NotFinite      int64  `json:",omitempty"` // rows with a named output that is NaN or infinite
	FirstNotFinite string `json:",omitempty"`

	Swapped      int64       `json:",omitempty"` // bad rows with a date that is valid in the other order of day and month
	FirstSwapped plan.BadRow `json:",omitzero"`
}

// HugeFactor is by how much a prediction must exceed all training labels to be counted.
const HugeFactor = 2

// NotesOf returns the notes of a batch that the transform t of a model has made.
func NotesOf(m *artifact.Model, t *feature.Transform, b *Batch) Notes {
	n := Notes{Bad: int64(len(b.Bad)), Blank: b.Blank, FirstBlank: b.FirstBlank}
	if n.Bad > 0 {
		n.FirstBad = b.Bad[0]
	}
	for _, bad := range slices.Backward(b.Bad) {
		if bad.Code == feature.DateOrderCode {
			n.Swapped, n.FirstSwapped = n.Swapped+1, bad
		}
	}
	n.Lacking, n.Unreadable = b.Lacking, b.Unreadable
	rows := &b.Features
	unseen := t.NewUnseen()
	hasColumns := !kind.Of(m.Kind).RunsCode                // the rows of a user's model are words, as in usermodel.Encoding
	for first, next := 0, 0; first < rows.Rows(); next++ { // over the runs of rows between bad ones
		end := rows.Rows()
		if next < len(b.Bad) {
			end = min(end, int(b.Bad[next].Row-rows.FirstRow))
		}
		unseen.AddRows(rows, first, end)
		for row := first; row < end && hasColumns; row++ {
			known, _, unknown := rows.Known(row, int(m.Columns))
			if n.Unknown += int64(unknown); len(known) == 0 {
				n.Empty++
			}
		}
		first = max(first, end+1)
	}
	n.Unseen = unseen.Counts
	return n
}

// Add adds the notes of the rows that follow.
func (n *Notes) Add(next Notes) {
	if n.Bad == 0 {
		n.FirstBad = next.FirstBad
	}
	if n.Blank == 0 {
		n.FirstBlank = next.FirstBlank
	}
	if n.Swapped == 0 {
		n.FirstSwapped = next.FirstSwapped
	}
	n.Omitted += next.Omitted
	n.NotFinite += next.NotFinite
	n.FirstNotFinite = cmp.Or(n.FirstNotFinite, next.FirstNotFinite)
	n.Swapped, n.Huge = n.Swapped+next.Swapped, n.Huge+next.Huge
	n.Lacking, n.Unreadable = addCounts(n.Lacking, next.Lacking), addCounts(n.Unreadable, next.Unreadable)
	n.Bad, n.Blank, n.Empty, n.Unknown = n.Bad+next.Bad, n.Blank+next.Blank, n.Empty+next.Empty, n.Unknown+next.Unknown
	for i, count := range next.Unseen {
		if i == len(n.Unseen) {
			n.Unseen = append(n.Unseen, 0)
		}
		n.Unseen[i] += count
	}
}

// addCounts adds some counts to sum, which may be nil, and returns it.
func addCounts(sum, counts map[string]int64) map[string]int64 {
	if sum == nil {
		sum = map[string]int64{}
	}
	for name, n := range counts {
		sum[name] += n
	}
	return sum
}

// Dates in the other order of day and month are typos if at most one row in typoShare has one.
const typoShare = 50

// Merge adds the notes of the rows that follow to n. The error is Invalid if these are more than MaxBadRows bad rows,
// if their dates have another order than the model's, or if many cells of a column are unreadable.
func (d *Dataset) Merge(n *Notes, next Notes) error {
	n.Add(next)
	if len(next.Unreadable) > 0 {
		if err := n.Unreadable.Check(d.Rows, d.set.Transform().CellRules().Unreadable); err != nil {
			return err
		}
	}
	switch {
	case n.Swapped > max(1, d.Rows/typoShare):
		return param.Errorf(param.Invalid, "%s. Since many dates are so, the others would be read with day and month "+
			"swapped", describe(n.FirstSwapped))
	case n.Bad <= d.MaxBadRows:
		return nil
	case d.MaxBadRows == 0:
		return param.Errorf(param.Invalid, "%s", describe(n.FirstBad))
	}
	return param.Errorf(param.Invalid, "more than %d of the %d rows are bad: correct them, or raise --max-bad-rows; one is %s", d.MaxBadRows, d.Rows, describe(n.FirstBad))
}

// describe says where a bad row is, and what is wrong with it.
func describe(b plan.BadRow) string {
	if b.Line == 0 {
		return fmt.Sprintf("%s: row %d: %s", b.File, b.Row+1, b.Reason)
	}
	return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason)
}

// Warnings returns the warnings about the rows with these notes, one line each.
func (d *Dataset) Warnings(n Notes) []string {
	lines := d.fileWarnings()
	if n.Bad > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d rows are bad and have no prediction; the first is %s", n.Bad, d.Rows, describe(n.FirstBad)))
	}
	if first := n.FirstBlank; n.Blank > 0 {
		lines = append(lines, fmt.Sprintf("rows with no value in any input column of the model were predicted from missing values only: %d, the first at %s:%d (%s): delete any lines that hold units",
			n.Blank, first.File, first.Line, table.Quote(strings.TrimSpace(first.Excerpt))))
	}
	if names := d.emptyInputs(n); names != nil {
		lines = append(lines, fmt.Sprintf("these columns are empty in every row, unlike in the training data, so the "+
			"predictions do without them: %s: check how the data was exported or joined", strings.Join(names, ", ")))
	}
	if names := d.absentArguments(); names != nil {
		lines = append(lines, fmt.Sprintf("the data lacks these optional columns, which the training data had, so the "+
			"model's arguments keep their defaults: %s", strings.Join(names, ", ")))
	}
	return append(lines, n.ValueWarnings(d.Model, d.set.Transform())...)
}

// fileWarnings returns the warnings about how the files are read.
func (d *Dataset) fileWarnings() (lines []string) {
	for _, w := range d.set.Manifest().Warnings {
		switch w.Code {
		case datashard.NumberFormatWarning, datashard.ZeroIDWarning,
			datashard.HeaderWarning, datashard.RepeatedHeaderWarning, datashard.LongerVocabularyWarning:
			lines = append(lines, w.Message)
		}
	}
	return lines
}

// absentArguments returns the optional inputs of a user's model that the data lacks, perhaps by a misspelling.
func (d *Dataset) absentArguments() (names []string) {
	t := d.set.Transform()
	if t.Encoding() == nil {
		return nil
	}
	for _, in := range t.Inputs() {
		if in.HasDefault && !in.Rare && !slices.Contains(d.set.Manifest().Names, in.Name) {
			names = append(names, cmp.Or(t.WholeVector(in.Name), in.Name))
		}
	}
	return slices.Compact(names)
}

// emptyInputs returns the features that no row has, unless so many training rows lacked them that this may be chance.
func (d *Dataset) emptyInputs(n Notes) (names []string) {
	const unlikely = 0.01
	if len(n.Lacking) == 0 || n.Blank+n.Bad >= d.Rows { // those rows have a warning of their own
		return nil
	}
	missing := map[string]float64{}
	text, _ := d.Model.Read(artifact.BaselineFile) // earlier models have none
	if baseline, err := drift.Decode(text); err == nil {
		for _, c := range baseline.Columns {
			missing[c.Name] = float64(c.Missing) / float64(max(1, c.Missing+linalg.Sum(c.Counts)))
		}
	}
	for _, in := range d.set.Transform().Inputs() {
		if n.Lacking[in.Name] == d.Rows && !in.Optional && !in.Rare &&
			float64(d.Rows)*linalg.Log(missing[in.Name]) < linalg.Log(unlikely) {
			names = append(names, cmp.Or(d.set.Transform().WholeVector(in.Name), in.Name))
		}
	}
	return slices.Compact(names)
}

// ValueWarnings returns the warnings about values that a model, with its transform t, has not been trained on.
func (n Notes) ValueWarnings(m *artifact.Model, t *feature.Transform) (lines []string) {
	if n.Unknown > 0 {
		lines = append(lines, fmt.Sprintf("%d values in columns beyond the model's %d were ignored", n.Unknown, m.Columns))
	}
	if n.Huge > 0 {
		lines = append(lines, fmt.Sprintf("%d predictions are over %d times the largest training label, %.6g, since "+
			"this loss multiplies the effects of unusual values: check these rows, or train with the squared loss",
			n.Huge, HugeFactor, m.LargestLabel))
	}
	if n.NotFinite > 0 {
		lines = append(lines, fmt.Sprintf("rows with outputs that are NaN or infinite: %d; the first is %s: "+
			"check these rows for missing or extremely large values", n.NotFinite, n.FirstNotFinite))
	}
	for _, w := range n.Unreadable.Warnings() {
		lines = append(lines, w.Message)
	}
	unseen := t.NewUnseen()
	copy(unseen.Counts, n.Unseen)
	if counts := unseen.List(false); counts != "" {
		lines = append(lines, "unseen categories, absent or too rare in the training data: "+counts)
	}
	if counts := unseen.List(true); counts != "" {
		effect := "whose predictions are extrapolated"
		if flat := kind.Of(m.Kind).FlatOutside; flat != "" {
			effect = "which " + flat + " predict like the nearest values within it"
		}
		lines = append(lines, "values far outside the training range, "+effect+": "+counts)
	}
	return lines
}
