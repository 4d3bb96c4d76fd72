package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/condition"
	"parley/internal/rows/table"
)

// Rules are the settings of a source that select its partitions.
type Rules struct {
	Where string // a condition on rows, of which only the parts about partition keys apply here
	Last  int    // how many of the greatest values of the outermost key are kept; 0 for all
	Pin   string // from PinOf; it replaces Last
	// Missing and Read say how values are written, as data.missing and data.read do.
	Missing []string
	Read    map[string]cell.Reading
}

// Selector decides which partitions are read. A nil Selector selects all.
type Selector struct {
	rules Rules
	where *condition.Untyped // or nil
	pin   *pin               // or nil
	empty []string           // values of the outermost key whose files have no rows
}

// NewSelector returns nil if the rules select all partitions. A malformed condition counts as none: the reader of the
// rows reports it.
func NewSelector(r Rules) *Selector {
	s := &Selector{rules: r, pin: decodePin(r.Pin)}
	if r.Where != "" {
		s.where, _ = condition.ParseUntyped(r.Where)
	}
	if s.where == nil && r.Last == 0 && s.pin == nil {
		return nil
	}
	return s
}

// Without returns a selector that also passes over some values of the outermost key, whose files have no rows. s must not
// be nil.
func (s *Selector) Without(values []string) *Selector {
	without := *s
	without.empty = slices.Concat(s.empty, values)
	return &without
}

// last returns how many of the greatest values are still to be chosen, or 0 for all.
func (s *Selector) last() int {
	if s == nil || s.pin != nil {
		return 0
	}
	return s.rules.Last
}

// Outlook returns what the condition says of the rows of a partition. Only names that equal a key count, since a name
// in another case may be that of a column in the files.
func (s *Selector) Outlook(p Path) condition.Outlook {
	if s == nil || s.where == nil {
		return condition.AllRows
	}
	known := make([]*table.Column, len(s.where.Names))
	for i, name := range s.where.Names {
		if value, found := p.Value(name); found {
			known[i] = new(Cells(value, 1))
		}
	}
	// Whether NA and the like are null depends on the format, which is detected from the files that are selected.
	notation := condition.Notation{Missing: s.rules.Missing, Read: s.rules.Read}
	outlook := s.where.Matcher(s.where.Names, notation).Given(known)
	if slices.ContainsFunc(p.Values, func(v string) bool { return cell.SpellsMissing([]byte(v)) }) {
		notation.NoNull = true
		if s.where.Matcher(s.where.Names, notation).Given(known) != outlook {
			return condition.SomeRows
		}
	}
	return outlook
}

// admits reports whether the name of a partition lets it have selected rows.
func (s *Selector) admits(p Path) bool {
	if s != nil && s.pin != nil && len(p.Keys) > 0 && !s.pin.values[shortHash(p.Values[0])] {
		return false
	}
	return !s.isEmpty(p) && s.Outlook(p) != condition.NoRow
}

func (s *Selector) isEmpty(p Path) bool {
	return s != nil && len(p.Keys) > 0 && slices.Contains(s.empty, p.Values[0])
}

// sort is Sort for values of a key.
func (s *Selector) sort(key string, values []string) ([]string, Order) {
	if s == nil {
		return Sort(values, cell.Undecided)
	}
	return Sort(values, s.rules.Read[key])
}

// File is a data file that is not empty.
type File struct {
	Name string // its path or URL
	Path Path
}

// Choice is the files that a Selector has chosen.
type Choice struct {
	Keep   []bool   // by file
	Key    string   // the outermost one; empty if the files are not partitioned
	Values []string // those of Key in the chosen files, as Sort returns them
}

// Choose selects among files with the same keys. Errors are Invalid, and name the dataset. If no file is selected, the
// error wraps ErrNone.
func (s *Selector) Choose(dataset string, files []File) (c Choice, err error) {
	c.Keep = slices.Repeat([]bool{true}, len(files))
	if len(files) == 0 {
		return c, nil
	}
	if len(files[0].Path.Keys) == 0 {
		if s.last() > 0 {
			err = param.Errorf(param.Invalid, "%s: is not partitioned, so last_partitions cannot apply: give a "+
				"directory whose subdirectories are named key=value, such as dt=2026-03-04, or use where", dataset)
		}
		return c, err
	}
	c.Key = files[0].Path.Keys[0]
	for i, f := range files {
		c.Keep[i] = s.admits(f.Path)
	}
	if s != nil && s.pin != nil {
		s.pin.restrict(c.Keep, files)
	}
	var all, kept []string
	for i, f := range files {
		all = append(all, f.Path.Values[0])
		if c.Keep[i] {
			kept = append(kept, f.Path.Values[0])
		}
	}
	var order Order
	c.Values, order = s.sort(c.Key, kept)
	if s.last() > 0 {
		if err := s.keepLast(&c, files, order); err != nil {
			return c, param.Errorf(param.Invalid, "%s: last_partitions: %w", dataset, err)
		}
	}
	if !slices.Contains(c.Keep, true) {
		return c, s.noneError(dataset, c.Key, all)
	}
	return c, nil
}

// keepLast reduces a choice to the greatest values.
func (s *Selector) keepLast(c *Choice, files []File, order Order) error {
	if name := s.inOtherCase(files[0].Path.Keys); name != "" {
		return fmt.Errorf("where names %s, which is a partition key only in another case: "+
			"spell it as the directories do", table.Quote(name))
	}
	if order == Ambiguous && len(c.Values) > s.last() {
		return fmt.Errorf("the dates of %s, such as %s, may have the day or the month first: set data.read.%[1]s to "+
			"d/m/y or m/d/y", c.Key, c.Values[0])
	}
	if order == Mixed && len(c.Values) > s.last() {
		if odd, usual := strayValue(c.Values); odd != "" {
			return fmt.Errorf("%s=%s cannot be ordered among values such as %s: rename its directory, or leave it out "+
				"with where: \"%[1]s != '%[2]s'\"", c.Key, odd, usual)
		}
	}
	c.Values = c.Values[max(0, len(c.Values)-s.last()):]
	last := table.NewIndex(c.Values)
	for i, f := range files {
		c.Keep[i] = c.Keep[i] && last.Has(f.Path.Values[0])
	}
	return nil
}

// inOtherCase returns a name of the condition that equals one of the keys only if case is ignored, or "".
func (s *Selector) inOtherCase(keys []string) string {
	if s.where == nil {
		return ""
	}
	for _, name := range s.where.Names {
		alike := slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, name) })
		if alike && !slices.Contains(keys, name) {
			return name
		}
	}
	return ""
}

// ErrNone reports that a Selector has left no partition with data.
var ErrNone = errors.New("no partition with data")

// noneError says that nothing is selected, and which values the outermost key has.
func (s *Selector) noneError(dataset, key string, values []string) error {
	there := Describe(key, values)
	switch {
	case s.pin != nil:
		return param.Errorf(param.Invalid, "%s: %w is left of those that the job began with (%s): "+
			"restore them, or train again with --force", dataset, ErrNone, there)
	case len(s.empty) > 0:
		return param.Errorf(param.Invalid, "%s: %w is selected, since the files of %s=%s have no rows: wait for the data",
			dataset, ErrNone, key, Abbreviate(s.empty))
	case s.where != nil:
		return param.Errorf(param.Invalid, "%s: %w meets the condition %s (%s): correct it, or wait for the data",
			dataset, ErrNone, s.rules.Where, there)
	}
	return param.Errorf(param.Invalid, "%s: %w has a value for last_partitions to order (%s)", dataset, ErrNone, there)
}

// Describe says for a message which values a key has.
func Describe(key string, values []string) string {
	existing, _ := Sort(values, cell.Undecided)
	if slices.Contains(values, Null) {
		existing = append(existing, nullName)
	}
	return "the partitions are " + key + "=" + Abbreviate(existing)
}

// Abbreviate lists values for a message: all of a few, and otherwise the first and the last ones.
func Abbreviate(values []string) string {
	const atEachEnd = 4
	if len(values) <= 2*atEachEnd+2 {
		return strings.Join(values, ", ")
	}
	first, last := values[:atEachEnd], values[len(values)-atEachEnd:]
	return fmt.Sprintf("%s, ..., %s; %d in all", strings.Join(first, ", "), strings.Join(last, ", "), len(values))
}
