package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
)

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
