package bow

import (
	"io"
	"maps"
	"slices"

	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// maxClasses limits the number of distinct class names in a file of labels.
const maxClasses = 1 << 16

// ReadClasses reads a file of labels and returns its distinct class names, sorted, or nil if the labels are numbers.
// Malformed input gives param.Invalid, with name as the name of the file.
func ReadClasses(r io.Reader, name string) ([]string, error) {
	in, seen := newLineReader(r, name), map[string]bool{}
	var number, class string // the first numeric label and the first named one
	var numberLine, classLine int64
	for {
		line, err := in.nextEntry("label")
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		if isBinary(line) {
			return nil, in.errorf("%s", explainLabel(string(line)))
		}
		if _, ok := decimal.Float64(line); ok {
			if numberLine == 0 {
				number, numberLine = string(line), in.number
			}
			continue
		}
		if classLine == 0 {
			class, classLine = string(line), in.number
		}
		seen[string(line)] = true
		if len(seen) > maxClasses {
			return nil, in.errorf("the labels have more than %d distinct classes: is it the right file?", maxClasses)
		}
	}
	if classLine > 0 && numberLine > 0 {
		return nil, param.Errorf(param.Invalid, "mixed label types: label %s (%s:%d) is a number, but label %s (%s:%d) is a string: use one type, or data.label.map",
			number, name, numberLine, table.Quote(class), name, classLine)
	}
	return slices.Sorted(maps.Keys(seen)), nil
}
