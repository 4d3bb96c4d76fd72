package coordinator

// This file decides whether a stream job learns the rows of a step that has been scored. If it does not, the job fails
// and keeps its position, so that no row is lost while the source is repaired.

import (
	"math"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/plan"
)

const (
	// goodPerBad is the number of good rows that make up for a bad one, so that a quarter of the rows may be bad.
	goodPerBad = 3
	// These bound the bad rows that good ones have not made up for. A job that never ends outlasts a longer burst, since
	// its steps may have single rows.
	maxBadExcess        = 10
	maxBadExcessEndless = 100
	// maxEmptyRows is the number of rows without a field from which it counts as lost. JSON has no header to tell that.
	maxEmptyRows = 100
)

// badExcessAfter returns how many of the latest bad rows the good ones have not made up for, after a step. This is Page's
// cumulative sum, which finds a broken source whether its rows come in one step or one by one.
func (p *streamProgress) badExcessAfter(step *streamStep) int64 {
	return min(max(0, p.BadExcess+step.sum.Bad-step.sum.Rows/goodPerBad), maxBadExcessEndless)
}

// checkBadRows returns an error if a step exceeds data.quality.max_bad_rows, or without that key, if a large share of the
// latest rows is bad. bad has examples.
func (s *streamWorkflow) checkBadRows(step *streamStep, bad []plan.BadRow) error {
	example := ""
	if len(bad) > 0 {
		example = ", such as " + describeBadRow(bad[0])
	}
	total := s.learned.Total.Bad + step.sum.Bad
	limit := s.maxBadRows()
	if total > limit {
		return param.Errorf(param.Invalid, "data.train: %d rows are bad%s, but data.quality.max_bad_rows is %d: "+
			"raise it, and run the job again to continue", total, example, limit)
	}
	excess := s.learned.badExcessAfter(step)
	isBurst := excess >= maxBadExcessEndless || excess >= maxBadExcess && !s.isEndless()
	if limit < math.MaxInt64 || !isBurst || excess < s.learned.BadExcess || step.sum.Bad == 0 {
		return nil
	}
	return param.Errorf(param.Invalid, "data.train: over a quarter of the latest rows are bad (%d of the last %d)%s. The "+
		"job has stopped before them: correct them and run it again, or skip them by setting data.quality.max_bad_rows "+
		"well above %d", step.sum.Bad, step.sum.Bad+step.sum.Rows, example, total)
}

// maxBadRows returns data.quality.max_bad_rows, or no limit if that is unset. An unset key looks like an explicit 0, so
// 0 counts as unset if the job has data.quality for another reason: ranges, labels or class weights.
func (s *streamWorkflow) maxBadRows() int64 {
	q := s.job.Data.Quality
	if q == nil || q.MaxBadRows == 0 && (len(q.Range)+len(q.Labels) > 0 || s.job.Model.ClassWeight != "") {
		return math.MaxInt64
	}
	return q.MaxBadRows
}

// checkColumns returns an error if the rows of a step have lost columns of the model, or have some that it must
// not learn from.
func (s *streamWorkflow) checkColumns(step *streamStep) error {
	changed := step.sum.Changed
	if names := changed.Encoded; len(names) > 0 {
		return param.Errorf(param.Invalid, "data.train: these columns look like Debezium's decimals in base64, which "+
			"cannot be read as numbers: %s. Set decimal.handling.mode=double in the connector, and train with --force on "+
			"the new messages. If they are no numbers, set data.read={%s: category}", strings.Join(names, ", "), names[0])
	}
	if names := changed.Metadata; len(names) > 0 {
		return param.Errorf(param.Invalid, "data.features: the model would use these columns of Debezium's change events, "+
			"which are not of the new row, and can leak the label: %s. List the columns to use, or ignore these, and train "+
			"with --force", strings.Join(names, ", "))
	}
	names := slices.Concat(changed.Lacking, s.lostFields(step))
	if len(names) == 0 {
		return nil
	}
	remedy := "add the columns, even with empty cells"
	if len(changed.Lacking) == 0 {
		remedy = "give them values"
	}
	return param.Errorf(param.Invalid, "data.train: the next rows lack these columns of the model: %s. The job has stopped "+
		"before them: %s, and run it again. To go on without them, leave them out of data.features, or let them be "+
		"missing by giving their types in data.read, and train with --force", strings.Join(names, ", "), remedy)
}

// lostFields returns the fields of JSON that too many of the latest rows have lacked, with those of a step. The head is
// not checked, since it defines what is normal.
func (s *streamWorkflow) lostFields(step *streamStep) (names []string) {
	const mostListed = 20
	if s.learned.Total.Rows+s.learned.Total.Bad < s.drift.headRows {
		return nil
	}
	for name, rows := range s.learned.emptyAfter(step) {
		if rows >= maxEmptyRows {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names[:min(len(names), mostListed)]
}

// emptyAfter counts, for each field, the latest rows that lack it after a step. The count goes on from earlier steps if
// no row of this one has the field, since steps may have single rows.
func (p *streamProgress) emptyAfter(step *streamStep) map[string]int64 {
	if step.sum.Rows == 0 {
		return p.Empty
	}
	empty := map[string]int64{}
	for _, r := range step.scored {
		for name, rows := range r.Scored.Empty {
			empty[name] += rows
		}
	}
	for name, rows := range empty {
		if rows == step.sum.Rows {
			empty[name] += p.Empty[name]
		}
	}
	return empty
}
