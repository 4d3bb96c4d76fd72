package survey

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"unicode/utf8"

	"parley/internal/cell"
	"parley/internal/coltype"
	"parley/internal/decimal"
	"parley/internal/feature"
	"parley/internal/stats"
	"parley/internal/table"
)

// Column is the profile of one column. Bad rows are excluded.
type Column struct {
	Name     string `json:"name"`
	Type     Type   `json:"type"`
	Values   int64  `json:"values"`  // cells that are not missing
	Missing  int64  `json:"missing"` // cells without a value
	Distinct int64  `json:"distinct"`
	// About says that Distinct is an estimate (off by about 1 %), and that Top,
	// Quartiles and Histogram are of what could be counted.
	About bool `json:"about,omitempty"`
	// NotNumbers counts the values that are no numbers, in a column where most are, and
	// NotNumber is the most frequent of them.
	NotNumbers int64  `json:"not_numbers,omitempty"`
	NotNumber  string `json:"not_number,omitempty"`
	// MissingTexts stand for no value in a column of numbers, such as NA: these cells
	// count as missing.
	MissingTexts []string      `json:"missing_texts,omitempty"`
	Numbers      *NumericStats `json:"numbers,omitempty"` // of integer, number and time, and where all names are numbers
	Times        *TimeStats    `json:"times,omitempty"`   // of time
	Texts        *TextStats    `json:"texts,omitempty"`   // of text, category, boolean and id
	Top          []ValueCount  `json:"top"`               // most frequent first
	Histogram    []Bin         `json:"histogram,omitempty"`
	// Characters are those of all values together, in Unicode code points.
	Characters int64 `json:"characters"`

	sample   sampledColumn
	code     string                   // which numbers may stand for no value
	whole    bool                     // all numbers are whole, also if written as 3.0
	mixed    bool                     // some values are numbers, and some are not
	decision *coltype.Decision        // nil for a column that is plain
	sizes    stats.MagnitudeHistogram // of numbers
	strays   int64                    // values that are not what the column is: bad rows in training
}

// NumericStats describe the distribution of a numeric column. Datetimes count as seconds since
// 1970.
type NumericStats struct {
	Min       float64    `json:"min"`
	Mean      float64    `json:"mean"`
	Max       float64    `json:"max"`
	Sum       float64    `json:"sum"`
	Std       float64    `json:"std"`       // of the population
	Quartiles [3]float64 `json:"quartiles"` // a value of the column each, or within 0.2 % if About
}

// TimeStats describe a datetime column.
type TimeStats struct {
	First string `json:"first"`
	Last  string `json:"last"`
	// Clock says that some are not at midnight.
	Clock bool `json:"clock"`
}

// TextStats describe the lengths of the values of a text column.
type TextStats struct {
	Bytes float64 `json:"mean_bytes"`
	Words float64 `json:"mean_words"` // between blanks; two characters of Chinese, Japanese or Thai count as one
	Most  int64   `json:"most_bytes"`
}

// ValueCount is a value and the number of rows that have it.
type ValueCount struct {
	Text string `json:"text"` // its first 64 bytes
	Rows int64  `json:"rows"`

	size int64 // of the whole
}

// cellInfo holds the parsed forms and the length of a cell.
type cellInfo struct {
	number     float64 // of a number; else the seconds of a time
	bytes      uint32
	words      uint32
	characters uint32
	is         cellFlags
}

// cellFlags says as which types a cell can be parsed.
type cellFlags uint8

const (
	isNumber cellFlags = 1 << iota
	isInteger
	isTime
	isBoolean
)

// columnAccumulator accumulates the cells of a column. All statistics follow from its value counts;
// loose sums up the values that these have no room for.
type columnAccumulator struct {
	name    string
	kindOf  cell.Reading // what the schema of a typed file says
	missing int64
	tally   valueCounter
	rising  bool    // each new number is above the one before it
	first   float64 // number
	last    float64
	loose   cellStats
	looked  coltype.Profile // at the cells in loose; in the end at all
	reading cell.Reading
	lost    int64 // cells in loose that stand for no value in a column of numbers
}

func newColumnAccumulator(name string, room *memoryBudget) *columnAccumulator {
	return &columnAccumulator{name: name, tally: valueCounter{room: room}, rising: true, last: math.Inf(-1)}
}

// addCells adds the cells of the rows that are not to be skipped.
func (c *columnAccumulator) addCells(cells *table.Column, skip []bool) {
	for i, s := range skip {
		switch {
		case s:
		case cells.IsMissing(i):
			c.missing++
		default:
			c.add(cell.LocalTime(cells.Cell(i), cells.Zone))
		}
	}
}

func (c *columnAccumulator) add(cell []byte) {
	hash := hashOf(cell)
	if c.tally.count(hash) {
		return
	}
	a := parseCell(cell)
	if a.is&isNumber != 0 {
		if math.IsInf(c.last, -1) {
			c.first = a.number
		}
		c.rising = c.rising && a.number > c.last
		c.last = a.number
	}
	if !c.tally.insert(hash, cell, a) {
		c.loose.add(&a, 1)
		c.look(cell, &a, 1)
	}
}

// look has the cells looked at as training does.
func (c *columnAccumulator) look(cell []byte, a *cellInfo, rows int64) {
	if a.is&isNumber != 0 {
		c.looked.AddNumber(cell, a.number, rows)
	} else {
		c.looked.Add(cell, rows)
	}
}

// parseCell reads a cell in all ways.
func parseCell(text []byte) cellInfo {
	a := cellInfo{bytes: uint32(min(len(text), math.MaxUint32))}
	if x, ok := decimal.Float64(text); ok {
		a.number, a.is = x, isNumber
		if x == math.Trunc(x) && !bytes.ContainsAny(text, ".eE") {
			a.is |= isInteger
		}
	}
	if len(text) >= 10 && text[0]-'0' <= 9 && text[3]-'0' <= 9 { // as all times do, and few texts
		if seconds, ok := cell.AsTime.Time(text); ok {
			a.is |= isTime
			if a.is&isNumber == 0 {
				a.number = float64(seconds)
			}
		}
	}
	if len(text) <= 5 {
		switch string(bytes.ToLower(text)) {
		case "true", "false", "yes", "no", "t", "f", "y", "n":
			a.is |= isBoolean
		}
	}
	a.words, a.characters = uint32(coltype.Words(text)), uint32(min(utf8.RuneCount(text), math.MaxUint32))
	return a
}

// finish says what the column is.
func (c *columnAccumulator) finish() Column {
	names := c.decide()
	if c.kindOf == cell.OfLists {
		values := c.looked.Values()
		return Column{Name: c.name, Type: Unread, Missing: c.missing, Values: values, Top: []ValueCount{}, decision: coltype.UnsupportedColumn(c.name, c.kindOf, values+c.missing)}
	}
	c.dropMissingTokens()
	out := Column{Name: c.name, Missing: c.missing, Top: c.top()}
	out.Distinct, out.About = c.tally.distinct()
	all := c.loose // counts alone; spread adds the numbers
	for i := range c.tally.entries {
		all.count(&c.tally.entries[i].about, c.tally.entries[i].rows)
	}
	out.Values, out.Characters = all.rows, all.characters
	out.Distinct = min(out.Distinct, max(out.Values, 0))
	out.strays = c.countMismatches()
	if out.Values > 0 && out.strays == out.Values { // no number or time can be read
		c.reading, out.strays = cell.AsCategory, 0
	}
	out.sizes, out.code = c.looked.Magnitudes, c.looked.WhyCode()
	out.decision = c.looked.Decision(c.name, c.kindOf, c.reading, names)
	if c.reading != cell.AsCategory && out.decision != nil {
		out.MissingTexts = out.decision.Spelled
	}
	fits := all
	fits.rows -= out.strays
	out.Type = c.kind(&fits, out.Distinct, names)
	c.describe(&out, &all)
	if c.reading.IsTime() && out.Type == Time {
		out.decision.NoteRange(int64(out.Numbers.Min), int64(out.Numbers.Max))
	}
	if d := c.ignored(&out, names); d != nil {
		out.decision = d
	}
	return out
}

// ignored returns the decision about a column that training ignores for the range or the number
// of its values, or nil.
func (c *columnAccumulator) ignored(out *Column, names coltype.CategoryStats) *coltype.Decision {
	rows := out.Values + out.Missing
	switch {
	case c.reading.IsNumber() && out.Numbers != nil && out.Missing == 0:
		return feature.Constant(c.name, out.Numbers.Min, out.Numbers.Max, rows)
	case c.reading == cell.AsCategory:
		return feature.TooManyIDs(c.name, names, rows)
	}
	return nil
}

// describe adds what there is to say of a column of its type.
func (c *columnAccumulator) describe(out *Column, all *cellStats) {
	switch out.Type {
	case Integer, Number, Time:
		out.Numbers, out.Histogram = c.spread(out.Type)
		out.whole = !slices.ContainsFunc(c.tally.entries, func(e valueEntry) bool { return e.about.number != math.Trunc(e.about.number) })
	case ID, Category:
		if all.numbers == all.rows {
			out.Numbers, _ = c.spread(Number)
		}
	}
	if out.Type == Time {
		out.Times = timesOf(out.Numbers, c.clock())
	}
	out.mixed = 0 < all.numbers && all.numbers < all.rows && !c.reading.IsNumber()
	if n := all.rows - all.numbers; n > 0 && 2*n < all.rows && out.Type != Time {
		out.NotNumbers, out.NotNumber = n, c.topNonNumeric()
	}
	if out.Values > 0 && out.Type != Integer && out.Type != Number && out.Type != Time {
		out.Texts = &TextStats{Bytes: float64(all.bytes) / float64(all.rows), Words: float64(all.words) / float64(all.rows), Most: all.longest}
	}
}

// decide finds out how training would read the column, and reads its values so.
func (c *columnAccumulator) decide() coltype.CategoryStats {
	names := coltype.CategoryStats{Words: c.loose.words, Bytes: c.loose.bytes}
	c.lost = c.looked.SpelledMissing()
	for i := range c.tally.entries {
		e := &c.tally.entries[i]
		text := c.tally.text[e.start : e.start+e.size]
		c.look(text, &e.about, e.rows)
		names.Add(text, int64(e.about.bytes), e.rows)
	}
	names.Distinct, _ = c.tally.distinct()
	names.RowNumbers = c.counts(c.looked.Numbers) && c.looked.Values() == c.looked.Numbers
	names.IDName = coltype.IsIDName(c.name, feature.Rules)
	names.CodeName = coltype.IsCodeName(c.name)
	c.looked.Missing = c.missing
	c.reading = c.looked.Decide(c.kindOf, names)
	if !c.reading.IsNumber() && !c.reading.IsTime() || c.reading == cell.AsNumber {
		return names
	}
	for i := range c.tally.entries {
		e := &c.tally.entries[i]
		e.about.read(c.tally.text[e.start:e.start+e.size], c.reading)
	}
	return names
}

// read reads a value as the column has it.
func (a *cellInfo) read(text []byte, r cell.Reading) {
	a.is &^= isNumber | isInteger | isTime
	if r.IsTime() {
		if seconds, ok := r.Time(text); ok {
			a.number, a.is = float64(seconds), a.is|isTime
		}
		return
	}
	if x, ok := r.Number(text); ok {
		if a.number, a.is = x, a.is|isNumber; x == math.Trunc(x) {
			a.is |= isInteger
		}
	}
}

// wanted is what the values of the column are, 0 for names.
func (c *columnAccumulator) wanted() cellFlags {
	switch {
	case c.reading.IsNumber(), c.looked.Values() == 0: // or all of them stand for no value
		return isNumber
	case c.reading.IsTime():
		return isTime
	}
	return 0
}

// dropMissingTokens takes out the texts that stand for no value, where all else is numbers or times.
func (c *columnAccumulator) dropMissingTokens() {
	if c.wanted() == 0 {
		return
	}
	c.tally.entries = slices.DeleteFunc(c.tally.entries, func(e valueEntry) bool {
		lost := e.about.is&c.wanted() == 0 && cell.SpellsMissing([]byte(c.tally.textOf(&e)))
		if lost {
			c.missing += e.rows
		}
		return lost
	})
	c.missing += c.lost
	c.loose.rows -= c.lost
}

// countMismatches counts the values that are not what the column is, as far as they are known.
func (c *columnAccumulator) countMismatches() (n int64) {
	if c.wanted() == 0 {
		return 0
	}
	for i := range c.tally.entries {
		if e := &c.tally.entries[i]; e.about.is&c.wanted() == 0 {
			n += e.rows
		}
	}
	if c.reading == cell.AsNumber {
		n += c.loose.rows - c.loose.numbers
	}
	return n
}

// topNonNumeric returns the most frequent value that is no number.
func (c *columnAccumulator) topNonNumeric() (text string) {
	most := int64(0)
	for i := range c.tally.entries {
		if e := &c.tally.entries[i]; e.about.is&isNumber == 0 && e.rows > most {
			most, text = e.rows, c.tally.textOf(e)
		}
	}
	return text
}

// topValues is how many of the most frequent values are told.
const topValues = 10

func (c *columnAccumulator) top() []ValueCount {
	order := make([]int, len(c.tally.entries))
	for i := range order {
		order[i] = i
	}
	at := func(i int) *valueEntry { return &c.tally.entries[i] }
	slices.SortFunc(order, func(a, b int) int {
		if o := cmp.Compare(at(b).rows, at(a).rows); o != 0 {
			return o
		}
		return bytes.Compare(c.tally.text[at(a).start:][:at(a).size], c.tally.text[at(b).start:][:at(b).size])
	})
	top := []ValueCount{}
	for _, i := range order[:min(len(order), topValues)] {
		top = append(top, ValueCount{Text: c.tally.textOf(at(i)), Rows: at(i).rows, size: int64(at(i).about.bytes)})
	}
	return top
}
