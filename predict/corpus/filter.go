package corpus

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/internal/parse/condition"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// Filter is a condition on the kept columns of a snapshot, in the language of --where. It is evaluated only for the
// documents that are similar enough to be among the top, which are few unless it rejects nearly all. It is not safe for
// concurrent use.
type Filter struct {
	snapshot *Snapshot
	matcher  *condition.Matcher
	kept     []int // for each column of the condition, its position among the kept ones

	cells []table.Column // the columns of the condition in one batch
	batch int            // the number of that batch, or -1
}

// Filter parses a condition. The error says what is wrong with it, or which column is not kept.
func (s *Snapshot) Filter(text string) (*Filter, error) {
	parsed, err := condition.ParseUntyped(text)
	if err != nil {
		return nil, fmt.Errorf("where: %w", err)
	}
	f := &Filter{snapshot: s, cells: make([]table.Column, len(parsed.Names)), batch: -1}
	for _, name := range parsed.Names {
		at := slices.Index(s.Columns, name)
		if at < 0 {
			at = slices.IndexFunc(s.Columns, func(column string) bool { return strings.EqualFold(column, name) })
		}
		if at < 0 {
			return nil, s.notKept(name)
		}
		f.kept = append(f.kept, at)
	}
	f.matcher = parsed.Matcher(parsed.Names, condition.Notation{NoNull: !s.hasNull, NoJob: true})
	return f, nil
}

func (s *Snapshot) notKept(name string) error {
	if len(s.Columns) == 0 {
		return fmt.Errorf("where: the column %s is not kept, nor is any other: start the server with --keep", table.Quote(name))
	}
	return fmt.Errorf("where: the column %s is not kept: use one of %s, or add it to --keep", table.Quote(name), strings.Join(s.Columns, ", "))
}

// matches evaluates the condition for a document. The error says which of its cells cannot be compared.
func (f *Filter) matches(row uint32) (bool, error) {
	if batch := int(row / offline.BatchRows); batch != f.batch {
		columns, _ := f.snapshot.cellsOf(row)
		for i, at := range f.kept {
			f.cells[i] = columns[at]
		}
		f.batch = batch
	}
	return f.matcher.Matches(f.cells, int(row%offline.BatchRows))
}

// admitter returns the function by which a search applies the filter. It admits a document whose cells cannot be compared,
// so that check fails exactly if the answer depends on one. Once ctx has ended it admits all, which ends the search soon.
func (f *Filter) admitter(ctx context.Context) func(row uint32) bool {
	const checkEvery = 256 // documents, which take some milliseconds with the longest conditions
	calls, ended := 0, false
	return func(row uint32) bool {
		calls++
		if calls%checkEvery == 0 {
			ended = ctx.Err() != nil
		}
		if ended {
			return true
		}
		ok, err := f.matches(row)
		return ok || err != nil
	}
}

// check returns an error unless all hits of a search match.
func (f *Filter) check(ctx context.Context, hits []Hit) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	for _, hit := range hits {
		if _, err := f.matches(hit.Item); err != nil {
			return fmt.Errorf("where: row %d of the corpus: %w", int64(hit.Item)+1, err)
		}
	}
	return nil
}
