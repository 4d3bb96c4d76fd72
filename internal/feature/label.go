package feature

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// BadLabelCode is the error code of rows without a usable label.
const BadLabelCode = "label"

// LabelValue parses the label of a row, and marks the row as bad if it is invalid. isNumber is false for a class name,
// which is only possible without data.label.above and data.label.map.
func (b *Binding) LabelValue(in *Parser, row int) (value float32, isNumber bool) {
	l, column := b.Label, b.LabelAt
	if in.Column(column).IsMissing(row) {
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is missing", l.Column))
		return 0, true
	}
	if l.Map != nil {
		return b.mapped(in, row), true
	}
	if b.Readings[column] == cell.AsCategory {
		return 0, false
	}
	n := in.Numbers(column)
	switch x := n.Values[row]; {
	case n.States[row] == CellAbsent && b.Readings[column].IsNumber():
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is missing: it is %s", l.Column, table.Quote(in.Cell(column, row))))
		return 0, true
	case n.States[row] != CellPresent && b.Readings[column].IsNumber():
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is not a number, as nearly all others are: correct it, or use data.label.map",
			table.Quote(in.Cell(column, row))))
		return 0, true
	case n.States[row] != CellPresent: // None or NA may be the name of a class
		if l.Above != nil {
			in.mark(row, BadLabelCode, in.notNumber("label", column, row))
			return 0, true
		}
		return 0, false
	case l.Above != nil && x > *l.Above:
		value = 1
	case l.Above != nil:
	case math.Abs(x) > math.MaxFloat32:
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is beyond the range of 32-bit floats", in.Cell(column, row)))
	default:
		value = float32(x) + 0 // -0 is 0
	}
	b.allowed(in, row, value)
	return value, true
}

// booleanLabel reads false and true for a model of numeric labels, and marks a row with any other text as bad.
func (a *Applier) booleanLabel(in *Parser, row int) float32 {
	b := &a.binding
	value := slices.Index([]string{"false", "true"}, string(cell.AppendCanonical(nil, in.Cell(b.LabelAt, row))))
	if value < 0 || a.recodes() || b.Options.Spelling != cell.BooleanDigits {
		in.mark(row, BadLabelCode, in.notNumber("label", b.LabelAt, row))
		return 0
	}
	b.allowed(in, row, float32(value))
	return float32(value)
}

// asInTraining returns the name of a class as the training data spells it: csv has True where Parquet has true.
func (a *Applier) asInTraining(name []byte) []byte {
	if _, known := a.classes[string(name)]; known {
		return name
	}
	if class, ok := a.spellings.Find(string(name)); ok {
		return []byte(class)
	}
	if len(a.classes) != 2 || a.binding.Options.Spelling != cell.BooleanDigits {
		return name
	}
	for _, other := range Spellings(string(name)) {
		if _, known := a.classes[other]; known {
			return []byte(other)
		}
	}
	return name
}

// mapped reads a label through data.label.map.
func (b *Binding) mapped(in *Parser, row int) float32 {
	cell := in.Cell(b.LabelAt, row)
	key, ok := MapKey(b.Label.Map, b.LabelKeys, cell)
	v := b.Label.Map[key]
	if !ok {
		in.mark(row, BadLabelCode, fmt.Sprintf("label %s is not in data.label.map: add it, or * for all others", table.Quote(cell)))
		return 0
	}
	b.allowed(in, row, float32(v))
	return float32(v) + 0
}

// allowed marks a row whose label data.quality.labels does not list.
func (b *Binding) allowed(in *Parser, row int, value float32) {
	if reason := b.Config.NotAllowed(value); reason != "" && !in.Bad[row] {
		in.mark(row, BadLabelCode, reason)
	}
}

// NotAllowed says why a label is not allowed, if it is not.
func (r *Config) NotAllowed(value float32) string {
	if len(r.Labels) == 0 || slices.ContainsFunc(r.Labels, func(l float64) bool { return float32(l) == value }) {
		return ""
	}
	texts := buffer.Map(r.Labels, func(l float64) string { return strconv.FormatFloat(l, 'g', -1, 64) })
	return fmt.Sprintf("label %v is not one of %s, which data.quality.labels allows", value, strings.Join(texts, ", "))
}

// spellings indexes the classes or the keys of the map.
func (l *LabelRule) spellings(names []string) *coltype.Spellings {
	s := coltype.NewSpellings(names)
	s.KeepsCase = l.Case == coltype.KeepCase
	return s
}
