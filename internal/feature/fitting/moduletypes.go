package fitting

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/report/display"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// An input of a user's model has integers if all rows say so, which is known only after a pass. That pass reads it as
// floats, and notes whether integers would have made more rows bad. Only then are the rows read again (see Fit.Settle).

// inputStats describes the cells of an input, in all rows that the format's parser has accepted.
type inputStats struct {
	integers, floats bool // some cell, or the schema of its file, has this type
	declaresStrings  bool // the schema of some file says that the cells are no numbers
	unlikeInteger    bool // some cell would make a bad row if the input had integers
	// values counts the cells, or the elements of lists, that are not missing. strings counts those of them that are
	// not numbers, and example is the least of these.
	values, strings int64
	example         string
	// cells counts the cells that are not missing in a column of lists or ids, and lists those that look like lists.
	cells, lists int64

	separators separatorStats
	padding    paddingStats
	rounding   roundingStats
}

func (s *inputStats) merge(t *inputStats) {
	s.integers = s.integers || t.integers
	s.floats = s.floats || t.floats
	s.declaresStrings = s.declaresStrings || t.declaresStrings
	s.unlikeInteger = s.unlikeInteger || t.unlikeInteger
	if s.strings == 0 || t.strings > 0 && t.example < s.example {
		s.example = t.example
	}
	s.values += t.values
	s.strings += t.strings
	s.cells += t.cells
	s.lists += t.lists
	s.separators.merge(&t.separators)
	s.padding.merge(&t.padding)
	s.rounding.merge(&t.rounding)
}

func (s *inputStats) code(c *stats.Codec) {
	s.integers = c.Flag(s.integers)
	s.floats = c.Flag(s.floats)
	s.declaresStrings = c.Flag(s.declaresStrings)
	s.unlikeInteger = c.Flag(s.unlikeInteger)
	s.example = c.Text(s.example)
	c.Counts(&s.values, &s.strings, &s.cells, &s.lists)
	s.separators.code(c)
	s.padding.code(c)
	s.rounding.code(c)
}

func (s *inputStats) addString(text []byte) {
	const longest = 60
	if text = text[:min(len(text), longest)]; s.strings == 0 || string(text) < s.example {
		s.example = string(text)
	}
	s.strings++
}

// addText counts a cell or an element whose text is not in a special notation.
func (s *inputStats) addText(text []byte, declared table.Declared) {
	_, isInteger, _ := cell.Integer(text)
	x, isNumber := 0.0, isInteger
	if !isInteger {
		x, isNumber = feature.ParseFloat(text)
	}
	switch {
	case x != x:
		return
	case !isNumber || declared == table.NoNumbers:
		s.addString(text)
	case declared == table.Undeclared:
		s.integers = s.integers || isInteger
		s.floats = s.floats || !isInteger
	}
	s.values++
}

// describe updates the inputStats, before any row is marked as bad.
func (m *moduleStats) describe(in *profile.Counter) {
	for i := range m.encoder.Columns {
		c := &m.encoder.Columns[i]
		s, declared := &m.inputs[c.InputAt], in.Batch.Columns[c.Column].Declared
		s.integers = s.integers || declared == table.Integers
		s.floats = s.floats || declared == table.Floats
		s.declaresStrings = s.declaresStrings || declared == table.NoNumbers
		switch {
		case c.List:
			s.addLists(in, c, m.encoder)
		case c.Type == usermodel.ID:
			s.addIDs(in, c.Column)
		case c.FeatureAt < 0:
			s.addNumbers(in, c)
		}
	}
}

func (s *inputStats) addIDs(in *profile.Counter, column int) {
	values, rows := in.Frequencies(column)
	cells := values.Column(column)
	for i := range values.Batch.Rows {
		if !values.Bad[i] && !cells.IsMissing(i) {
			s.cells += rows.Of(i)
			s.lists += rows.Of(i) * int64(bit(cells.Kind == table.Text && cell.IsBracketed(cells.Cell(i))))
		}
	}
}

func (s *inputStats) addLists(in *profile.Counter, c *feature.InputColumn, e *feature.WordEncoder) {
	cells := in.Column(c.Column)
	for row, bad := range in.Bad {
		if bad || cells.IsMissing(row) {
			continue
		}
		s.cells++
		// Until the column's separator is known, the cell's own tells the type of the elements.
		separator := c.Separator
		if text := in.Cell(c.Column, row); cell.LooksLikeList(text) {
			s.lists++
		} else {
			separator = cmp.Or(separator, s.separators.add(text))
		}
		if e.ParseList(cells, row, separator) != nil {
			continue
		}
		if c.Type == usermodel.ID {
			s.padding.add(&e.List)
			continue
		}
		declared := cells.Declared
		if c.Type == usermodel.Float { // data.read overrides the schema
			declared = table.Undeclared
		}
		for i := range e.List.Len() {
			s.addText(e.Element(&in.Parser, i), declared)
			if x, ok := decimal.Float64(e.Element(&in.Parser, i)); ok {
				s.rounding.add(x)
			}
			if !s.unlikeInteger {
				_, fault := feature.IntegerOfText(e.Element(&in.Parser, i))
				s.unlikeInteger = fault != feature.NoFault && fault != feature.NoValue
			}
		}
	}
}

func (s *inputStats) addNumbers(in *profile.Counter, c *feature.InputColumn) {
	cells := in.Column(c.Column)
	for row := 0; row < in.Batch.Rows && !s.unlikeInteger; row++ {
		_, fault := c.Integer(cells, row)
		s.unlikeInteger = fault != feature.NoFault && !in.Bad[row]
	}
	if cells.Kind == table.Number && cells.Declared != table.NoNumbers {
		for row, x := range cells.Numbers[:in.Batch.Rows] {
			if !cells.IsMissing(row) {
				s.rounding.add(x)
			}
		}
		return
	}
	numbers := in.Numbers(c.Column)
	for row, state := range numbers.States {
		if state == feature.CellPresent {
			s.rounding.add(numbers.Values[row])
		}
		switch {
		case state == feature.CellAbsent:
		case state == feature.CellPresent && cells.Declared != table.NoNumbers && (s.floats || c.Type != ""):
			s.values++
		case state == feature.CellPresent && in.Binding.Readings[c.Column].IsFormattedNumber():
			s.values++
		case c.Type == usermodel.Float && cells.Declared == table.NoNumbers: // data.read overrides the schema
			s.addText(in.Cell(c.Column, row), table.Undeclared)
		default:
			s.addText(in.Cell(c.Column, row), cells.Declared)
		}
	}
}

// reading returns the type and notation of a column of a user's model. ok is false for other columns, and for
// standardized ones, which are read like any numeric feature.
func (m *moduleStats) reading(f *Fit, name string) (r cell.Reading, ok bool) {
	column := f.plan.index.Of(name)
	if m.encoder == nil || m.inputAt[column] == nil || m.inputAt[column].FeatureAt >= 0 {
		return cell.Undecided, false
	}
	c := m.inputAt[column]
	return m.elementReading(f, c).SeparatedBy(separatorOf(f, c.InputAt)), true
}

// separatorOf returns what is between the elements of an input's lists, or "" for brackets and bars.
func separatorOf(f *Fit, input int) string {
	if in := &f.plan.config.Inputs[input]; in.Separator != "" || f.plan.config.Rules.IsFrozen() {
		return in.Separator
	}
	s := &f.AllRows().module.inputs[input]
	return s.separators.choose(s.lists)
}

// elementReading is reading without the separator of lists.
func (m *moduleStats) elementReading(f *Fit, c *feature.InputColumn) cell.Reading {
	name, column := c.ColumnName, f.plan.index.Of(c.ColumnName)
	if given := f.plan.config.Read[name]; given != cell.Undecided && given != cell.AsNumber || c.Type == usermodel.ID {
		return given
	}
	s := &f.AllRows().module.inputs[c.InputAt]
	if s.declaresStrings && c.Type == "" { // a second pass must not take them for numbers
		return cell.Undecided
	}
	if p := &f.columns.Columns[column]; f.columns.modes[column] == profileNumbers {
		switch r := p.DecideWithoutLimits(cell.Undecided, coltype.CategoryStats{}); r {
		case cell.PointNumber, cell.CommaNumber, cell.PointPercent, cell.CommaPercent:
			return r
		}
	}
	if c.Type == "" && !s.floats && (s.integers || c.List) {
		return cell.AsInteger
	}
	return cell.AsNumber
}

// settles reports whether the same rows are bad if the inputs have the given types.
func (m *moduleStats) settles(readings map[string]cell.Reading) bool {
	return m.encoder == nil || !slices.ContainsFunc(m.encoder.Columns, func(c feature.InputColumn) bool {
		r, separator := readings[c.ColumnName].CutSeparator()
		return separator != c.Separator ||
			r == cell.AsInteger && c.Type != usermodel.Integer && m.inputs[c.InputAt].unlikeInteger ||
			r != cell.AsInteger && c.Type == usermodel.Integer
	})
}

// CheckInputs returns an Invalid error if whole columns do not suit a user's model, such as strings that index no
// table. That error says more than those of their bad rows.
func (f *Fit) CheckInputs() error {
	var faults []string
	for i, in := range f.plan.config.Inputs {
		if in.Separator != separatorOf(f, i) { // the lists have yet to be read
			continue
		}
		s := &f.AllRows().module.inputs[i]
		fault := s.fault(&in)
		if fault == "" && !f.plan.config.Rules.IsFrozen() {
			fault = s.distortion(&in)
		}
		if fault != "" {
			faults = append(faults, fault)
		}
	}
	if faults == nil {
		return nil
	}
	return param.Errorf(param.Invalid, "%s", display.Join(faults))
}

// distortion says why the model would get other values than those of the cells, or returns "".
func (s *inputStats) distortion(in *feature.ModuleInput) string {
	if in.Type == usermodel.Float || in.Type == "" && s.floats {
		return s.rounding.fault(in.Name)
	}
	return s.padding.fault(in, s.cells)
}

// fault says why the cells do not suit an input, or returns "".
func (s *inputStats) fault(in *feature.ModuleInput) string {
	example := []byte(s.example)
	_, isTime := cell.ParseTime(example, cell.AsTime)
	switch hasStrings := 2*s.strings > s.values; {
	case in.List && s.cells > 0 && s.lists == 0 && in.Separator == "":
		return fmt.Sprintf("model.lengths.%s: the column has single values, and no lists such as [1, 2] or a|b: remove it",
			in.Name)
	case !in.List && (s.cells > 0 && s.lists == s.cells || hasStrings && cell.IsBracketed(example)):
		return fmt.Sprintf("column %s has lists: say how many of their last elements the model gets, such as "+
			"model.lengths: {%[1]s: 20}", in.Name)
	case hasStrings && isTime && cell.HasDateShape(example):
		return fmt.Sprintf("column %s has datetimes, such as %s, but a model gets only numbers: list it in data.features as "+
			"{numeric: %[1]s} for standardized days, or name it in model.tables as the ids of an embedding",
			in.Name, table.Quote(example))
	case hasStrings:
		return fmt.Sprintf("column %s has strings, such as %s, which index no table: name it in model.tables as the ids of an "+
			"embedding, such as {TABLE: [%[1]s]}, or set data.read: {%[1]s: number} if they are numbers",
			in.Name, table.Quote(example))
	}
	return ""
}
