package corpus

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"parley/datashard/rowfilter"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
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

	asked    int      // how many documents searches have asked about
	verdicts []uint64 // see admits; nil while these are few
}

// Filter parses a condition. The error says what is wrong with it, or which column is not kept.
func (s *Snapshot) Filter(text string) (*Filter, error) {
	parsed, err := condition.ParseUntyped(text)
	if err != nil {
		return nil, fmt.Errorf("where: %w", err)
	}
	f := &Filter{snapshot: s, cells: make([]table.Column, len(parsed.Names)), batch: -1}
	declared := map[string]condition.Kind{}
	for _, name := range parsed.Names {
		at := slices.Index(s.Columns, name)
		if at < 0 {
			at = slices.IndexFunc(s.Columns, func(column string) bool { return strings.EqualFold(column, name) })
		}
		if at < 0 {
			return nil, s.notKept(name)
		}
		f.kept = append(f.kept, at)
		if s.hasNull { // csv has no types, and those of its hits are only inferred
			declared[name] = rowfilter.DeclaredKind(*s.types[at].Exact)
		}
	}
	f.matcher = parsed.Matcher(parsed.Names, condition.Notation{Declared: declared, NoNull: !s.hasNull, NoJob: true})
	return f, nil
}

func (s *Snapshot) notKept(name string) error {
	if len(s.Columns) == 0 {
		return fmt.Errorf("where: the column %s is not kept, nor is any other: start the server with --keep", table.Quote(name))
	}
	return fmt.Errorf("where: the column %s is not kept: use one of %s, or add it to --keep",
		table.Quote(name), strings.Join(s.Columns, ", "))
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

// admitter returns the function by which a search applies the filter. Once ctx has ended it admits all documents, which
// ends the search soon.
func (f *Filter) admitter(ctx context.Context) func(row uint32) bool {
	const checkEvery = 256 // documents, which take some milliseconds with the longest conditions
	ended := false
	return func(row uint32) bool {
		f.asked++
		if f.asked%checkEvery == 0 {
			ended = ctx.Err() != nil
		}
		return ended || f.admits(row)
	}
}

// admits reports whether a document matches, or has cells that cannot be compared. So check fails exactly if the answer
// depends on such a cell.
//
// A filter that rejects nearly all documents is asked about most of them, and its columns usually have few distinct values.
// It therefore remembers its verdicts by a hash of the cells, whose lowest bit the verdict replaces. A later hash
// overwrites an earlier one in the same slot.
func (f *Filter) admits(row uint32) bool {
	const few, slots = 4096, 1 << 16 // the slots take 512 KiB, which costs as much to clear as 200 evaluations
	if f.asked < few {
		ok, err := f.matches(row)
		return ok || err != nil
	}
	if f.verdicts == nil {
		f.verdicts = make([]uint64, slots)
	}
	hash := f.hashCells(row)
	slot := &f.verdicts[hash>>1%slots]
	if *slot|1 != hash|1 || *slot == 0 {
		ok, err := f.matches(row)
		*slot = hash&^1 | uint64(linalg.OneIf(ok || err != nil))
	}
	return *slot&1 == 1
}

// hashCells returns a hash of a document's cells in the columns of the condition.
func (f *Filter) hashCells(row uint32) (hash uint64) {
	columns, at := f.snapshot.cellsOf(row)
	for _, kept := range f.kept {
		c := &columns[kept]
		var content []byte
		switch {
		case c.IsMissing(at):
			hash = ^hash
		case c.Kind == table.Number:
			content = buffer.View[byte](c.Numbers[at : at+1])
		case c.Kind == table.Time:
			content = buffer.View[byte](c.Times[at : at+1])
		default:
			content = c.Cell(at)
			hash += uint64(linalg.OneIf(len(c.Plain) > 0 && c.Plain[at])) << 8 // the number 7 is not the string "7"
		}
		hash = xxh3.HashSeed(content, hash+uint64(c.Kind))
	}
	return hash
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
