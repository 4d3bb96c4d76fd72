package fitting

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// labelStats counts labels. If there are too many distinct ones (param.TooManyLabels), it drops the
// counts.
type labelStats struct {
	numbers        map[uint32]*labelCount // by bits
	names          map[string]*labelCount
	fractions      bool // some number is not an integer
	tooManyNumbers bool // the counts of numbers were dropped
	tooManyNames   bool // the counts of names were dropped
	firstNumber    labelExample
	firstName      labelExample
	least          locatedNumber // the smallest number, if there is one

	last      *labelCount // caches the count of the previous label, which often repeats
	lastValue float32
}

// labelCount is one distinct label.
type labelCount struct {
	rows  int64
	first rowLocation
}

// locatedNumber is a numeric label and where it first occurs.
type locatedNumber struct {
	value float32
	at    rowLocation
}

// less orders by value, then by location.
func (n locatedNumber) less(m locatedNumber) bool {
	return n.value < m.value || n.value == m.value && n.at.compare(m.at) < 0
}

// labelExample is the first numeric or the first string label, for messages.
type labelExample struct {
	text string // "": none
	at   rowLocation
}

func newLabelStats() labelStats {
	return labelStats{numbers: map[uint32]*labelCount{}, names: map[string]*labelCount{}}
}

// compare orders locations by row.
func (s rowLocation) compare(t rowLocation) int {
	return cmp.Or(cmp.Compare(s.row, t.row), cmp.Compare(s.file, t.file), cmp.Compare(s.line, t.line))
}

// number counts n labels of a value, the first of them in a row of a batch.
func (l *labelStats) number(value float32, n int64, first BatchOrigin, row int) {
	if l.firstNumber.text == "" || value < l.least.value || value == l.least.value && first.position(row) < l.least.at.row {
		l.least = locatedNumber{value, first.of(row)}
	}
	if at := first.position(row); l.firstNumber.text == "" || at < l.firstNumber.at.row {
		l.firstNumber = labelExample{strconv.FormatFloat(float64(value), 'g', -1, 32), first.of(row)}
	}
	if l.tooManyNumbers {
		return
	}
	if l.last == nil || value != l.lastValue {
		l.lastValue, l.last = value, l.numbers[math.Float32bits(value)]
		if l.last == nil {
			l.insert(value, labelCount{n, first.of(row)})
			return
		}
	}
	l.last.add(n, first, row)
}

func (c *labelCount) add(n int64, first BatchOrigin, row int) {
	c.rows += n
	if first.position(row) < c.first.row {
		c.first = first.of(row)
	}
}

// insert adds a new numeric label.
func (l *labelStats) insert(value float32, c labelCount) {
	l.lastValue, l.last = value, &c
	l.numbers[math.Float32bits(value)] = l.last
	l.fractions = l.fractions || float64(value) != math.Trunc(float64(value))
	if param.TooManyLabels(len(l.numbers), !l.fractions) {
		l.tooManyNumbers = true
		l.numbers = nil
		l.last = nil
	}
}

// name counts n labels that are not a number.
func (l *labelStats) name(cell []byte, n int64, first BatchOrigin, row int) {
	if at := first.position(row); l.firstName.text == "" || at < l.firstName.at.row {
		l.firstName = labelExample{table.Quote(cell), first.of(row)}
	}
	if c := l.names[string(cell)]; c != nil {
		c.add(n, first, row)
		return
	}
	l.insertName(string(cell), labelCount{n, first.of(row)})
}

func (l *labelStats) insertName(name string, c labelCount) {
	switch {
	case l.tooManyNames:
	case len(l.names) == param.MaxLabels:
		l.tooManyNames, l.names = true, nil
	default:
		l.names[name] = &c
	}
}

func (l *labelStats) merge(m *labelStats) {
	if l.firstNumber.text == "" || m.firstNumber.text != "" && m.least.less(l.least) {
		l.least = m.least
	}
	l.firstNumber, l.firstName = l.firstNumber.first(m.firstNumber), l.firstName.first(m.firstName)
	l.last = nil
	if m.tooManyNumbers {
		l.tooManyNumbers, l.numbers = true, nil
	}
	for bits, c := range m.numbers {
		if have := l.numbers[bits]; have != nil {
			have.merge(c)
		} else if !l.tooManyNumbers {
			l.insert(math.Float32frombits(bits), *c)
		}
	}
	if m.tooManyNames {
		l.tooManyNames, l.names = true, nil
	}
	for name, c := range m.names {
		if have := l.names[name]; have != nil {
			have.merge(c)
		} else {
			l.insertName(name, *c)
		}
	}
}

func (c *labelCount) merge(d *labelCount) {
	c.rows += d.rows
	if d.first.compare(c.first) < 0 {
		c.first = d.first
	}
}

// first returns the example that comes first.
func (e labelExample) first(f labelExample) labelExample {
	if e.text == "" || f.text != "" && cmp.Or(f.at.compare(e.at), cmp.Compare(f.text, e.text)) < 0 {
		return f
	}
	return e
}

// classes returns the names of the classes, or nil where labels are numbers.
func (l *labelStats) classes() ([]string, error) {
	switch {
	case l.firstName.text == "":
		return nil, nil
	case l.firstNumber.text != "":
		return nil, param.Errorf(param.Invalid, "%w", &MixedLabelsError{l.firstNumber, l.firstName})
	case l.tooManyNames:
		return nil, param.Errorf(param.Invalid, "the label has more than %d distinct values: is it the right column?", param.MaxLabels)
	}
	return sortedKeys(l.names), nil
}

// MixedLabelsError reports labels that are partly numbers and partly strings, with the first example of each.
type MixedLabelsError struct{ number, name labelExample }

// Error returns the message, with files given by their numbers. Text can give their names.
func (e *MixedLabelsError) Error() string {
	return e.Text(func(file int, line int64) string { return fmt.Sprintf("line %d of file %d", line, file+1) })
}

// Text returns the message with locations formatted by where. Files count from 0.
func (e *MixedLabelsError) Text(where func(file int, line int64) string) string {
	return fmt.Sprintf("mixed label kinds: label %s (%s) is a number, but label %s (%s) is a name: use one kind, or "+
		"data.label.map; data.read.COLUMN=category makes each a class, and data.missing declares a missing label",
		e.number.text, where(e.number.at.file, e.number.at.line), e.name.text, where(e.name.at.file, e.name.at.line))
}

// list returns the distinct labels, by value, and whether there are too many.
func (l *labelStats) list() (labels []plan.Label, more bool) {
	if l.tooManyNumbers || l.tooManyNames || param.TooManyLabels(len(l.numbers)+len(l.names), !l.fractions) {
		return nil, true
	}
	for i, name := range sortedKeys(l.names) {
		labels = append(labels, l.names[name].label(float32(i), name))
	}
	for bits, c := range l.numbers {
		labels = append(labels, c.label(math.Float32frombits(bits), ""))
	}
	slices.SortStableFunc(labels, func(a, b plan.Label) int {
		return cmp.Or(cmp.Compare(a.Value, b.Value), cmp.Compare(a.Name, b.Name))
	})
	return labels, false
}

// smallest returns the smallest numeric label, or nil.
func (l *labelStats) smallest() *plan.Label {
	if l.firstNumber.text == "" {
		return nil
	}
	n := l.least
	return &plan.Label{Value: n.value, File: n.at.file, Line: n.at.line}
}

func (c *labelCount) label(value float32, name string) plan.Label {
	return plan.Label{Value: value, Name: name, Rows: c.rows, File: c.first.file, Line: c.first.line}
}
