package survey

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"unicode/utf8"

	"parley/internal/diagnostics/related"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// Column is the profile of one column. Bad rows are excluded.
type Column struct {
	Name     string `json:"name"`
	Type     Type   `json:"type"`
	Values   int64  `json:"values"`  // cells that are not missing
	Missing  int64  `json:"missing"` // cells without a value
	Distinct int64  `json:"distinct"`
	// About says that Distinct (within about 1%), Top, Quartiles and Histogram are estimates.
	About bool `json:"about,omitempty"`
	// NotNumbers counts the non-numeric values of a mostly numeric column. NotNumber is the most frequent one.
	NotNumbers int64  `json:"not_numbers,omitempty"`
	NotNumber  string `json:"not_number,omitempty"`
	// MissingTexts are the spellings of missing values, such as NA, that a numeric column has.
	MissingTexts []string      `json:"missing_texts,omitempty"`
	Numbers      *NumericStats `json:"numbers,omitempty"` // also of datetimes, and of categories that are all numbers
	Times        *TimeStats    `json:"times,omitempty"`   // of time
	Texts        *TextStats    `json:"texts,omitempty"`   // of text, category, boolean and id
	Top          []ValueCount  `json:"top"`               // most frequent first
	Histogram    []Bin         `json:"histogram,omitempty"`
	// Characters is the total length of the values, in Unicode code points.
	Characters int64 `json:"characters"`
	// Length is that of the vector to which the column belongs, or 0.
	Length int `json:"length,omitempty"`

	vector  string // the name of that vector
	hasTags bool   // the file has lists of strings

	sample     sampledColumn
	position   int // in Survey.Columns
	reading    cell.Reading
	code       string                   // describes the likely missing value codes
	whole      bool                     // all numbers are integers, even if written as 3.0
	mixed      bool                     // some values are numbers, and some are not
	decision   *coltype.Decision        // nil if the type is obvious
	magnitudes stats.MagnitudeHistogram // of numbers
	mismatches int64                    // values that do not match the type, and make bad rows in training
	rarest     int64                    // the rows of the least frequent value
	negatives  int64                    // numbers below 0
	infinite   [2]int64                 // the cells -inf and inf of a numeric column, which Numbers leaves out
	unit       string                   // of measures such as 74 bhp
	// unlistedAs is the data.read, if any, that gives the column its type where data.features does not list it.
	unlistedAs cell.Reading
	isLevels   bool         // the file marks it as categorical
	dateless   bool         // its times have no date
	values     *labelValues // nil once it is the label
	keepsCase  bool         // as the label, it has classes that differ only in case, and clearly in their rows
	marked     bool         // its markers, such as #DIV/0!, count as missing values
	// asQuantity returns the column with its numbers read as such, if only the label can show that they are a quantity.
	asQuantity func() Column
	isMeasured bool             // the label has shown that its numbers are a quantity
	overruled  string           // a warning that the label contradicts what the column looks like
	idLabels   related.Relation // how the labels of equal values are related; zero unless testIDs has tested that
	isLargeID  bool             // a job uses it only if data.features lists it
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

	size int64 // the full length in bytes
}

// cellInfo holds the parsed forms and the length of a cell.
type cellInfo struct {
	number     float64 // the number, or else the seconds of a datetime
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

// columnAccumulator accumulates the cells of a column. Its statistics are computed from the count of each distinct
// value, plus a summary of the cells that arrived after the value counter was full.
type columnAccumulator struct {
	name           string
	schemaType     cell.Reading // the type in the schema of a typed file
	isString       bool         // that type is a string, so the cells are read as in csv
	scale          float64      // as in Survey
	missing        int64
	counter        valueCounter
	rising         bool    // the numbers, in order of first occurrence, ascend
	first          float64 // the first and the last new number
	last           float64
	overflow       cellStats       // the cells that did not fit into counter
	profile        coltype.Profile // of the overflow, until decide adds the counted values
	reading        cell.Reading
	spelledMissing int64      // cells in overflow such as NA
	infinite       int64      // cells in overflow such as inf
	summarizes     bool       // further numbers only count towards the range and the type: see wide.go
	wide           *wideTable // nil unless the column is an input of a wide table
	isLabel        bool
	marked         bool             // as in Column
	measured       bool             // its integers are a quantity, even if they look like ids
	lateMarkers    map[string]int64 // the markers in overflow, up to one more than a column may have
}

func newColumnAccumulator(name string, room *memoryBudget) *columnAccumulator {
	c := &columnAccumulator{name: name, counter: valueCounter{room: room}, rising: true, last: math.Inf(-1)}
	c.overflow.sketch.Relative = true
	c.overflow.sketch.Coarsen(sketchDroppedBits)
	return c
}

// addCells adds the cells of the rows that are not to be skipped. hashes is the result of cellHashes.
func (c *columnAccumulator) addCells(cells *table.Column, hashes []uint64, skip []bool) {
	if !c.summarizes {
		c.counter.prefetch(hashes)
	}
	for i, s := range skip {
		c.counter.cells++
		switch {
		case s:
		case cells.IsMissing(i):
			c.missing++
		case c.summarizes && c.collectNumber(cells, i, c.wide):
		case cells.Kind != table.Number && cells.Zone != "":
			c.add(cell.LocalTime(cells.Cell(i), cells.Zone))
		case c.counter.count(hashes[i]):
		case cells.Kind == table.Number:
			c.addNew(hashes[i], cells.AppendText(nil, i))
		default:
			c.addNew(hashes[i], cells.Cell(i))
		}
	}
	if c.summarizes {
		c.summarize(c.wide, cells.Kind == table.Number)
	}
}

func (c *columnAccumulator) add(cell []byte) {
	if hash := hashOf(cell); !c.counter.count(hash) {
		c.addNew(hash, cell)
	}
}

// addNew adds a cell whose value the counter does not have.
func (c *columnAccumulator) addNew(hash uint64, cell []byte) {
	a := parseCell(cell)
	if a.is&isNumber != 0 {
		if math.IsInf(c.last, -1) {
			c.first = a.number
		}
		c.rising = c.rising && a.number > c.last
		c.last = a.number
	}
	if !c.counter.insert(hash, cell, a) {
		c.overflow.add(&a, 1)
		c.addToProfile(cell, &a, 1)
		c.countLateMarker(cell, &a)
	} else if c.wide != nil && len(c.counter.entries) == leastEntries {
		c.summarizes = c.isQuantity(c.wide)
	}
}

// countLateMarker counts a cell that did not fit into the counter, if it may be a marker.
func (c *columnAccumulator) countLateMarker(text []byte, a *cellInfo) {
	if a.is&isNumber != 0 || len(c.lateMarkers) > coltype.MostMarkers || !coltype.IsMarker(text) {
		return
	}
	if c.lateMarkers == nil {
		c.lateMarkers = map[string]int64{}
	}
	c.lateMarkers[string(text)]++
}

// addToProfile adds a value to the profile for type inference.
func (c *columnAccumulator) addToProfile(cell []byte, a *cellInfo, rows int64) {
	if a.is&isNumber != 0 {
		c.profile.AddNumber(cell, a.number, rows)
	} else {
		c.profile.Add(cell, rows)
	}
}

// parseCell parses a cell as each type that it may have.
func parseCell(text []byte) cellInfo {
	a := cellInfo{bytes: uint32(min(len(text), math.MaxUint32))}
	if x, ok := decimal.Float64(text); ok {
		a.number, a.is = x, isNumber
		if x == math.Trunc(x) && !bytes.ContainsAny(text, ".eE") {
			a.is |= isInteger
		}
	}
	if len(text) >= 10 && text[0]-'0' <= 9 && text[3]-'0' <= 9 { // a quick test that most other texts fail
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

// finish infers the type of the column, and returns its profile.
func (c *columnAccumulator) finish() Column {
	names := c.decide()
	out := c.column(names)
	if r := c.quantityReading(&out, names); r != cell.Undecided {
		out.asQuantity = func() Column {
			c.reading = r
			c.measured = true
			c.marked = c.profile.Others > 0
			names.IDName, names.RowNumbers = false, false
			return c.column(names)
		}
	}
	return out
}

// column returns the profile of the column under its reading.
func (c *columnAccumulator) column(names coltype.CategoryStats) Column {
	if c.schemaType.IsUnread() {
		values := c.profile.Values()
		return Column{Name: c.name, Type: Unread, Missing: c.missing, Values: values, Top: []ValueCount{},
			decision: coltype.UnsupportedColumn(c.name, c.schemaType, values+c.missing)}
	}
	c.dropMissingTokens()
	out := Column{Name: c.name, Missing: c.missing, Top: c.counter.top(), dateless: c.reading == cell.TimeOfDay}
	out.Distinct, out.About = c.counter.distinct()
	out.About = out.About || c.summarizes
	all := c.overflow // only its counts are used
	for i := range c.counter.entries {
		all.count(&c.counter.entries[i].info, c.counter.entries[i].rows)
		if rows := c.counter.entries[i].rows; i == 0 || rows < out.rarest {
			out.rarest = rows
		}
	}
	out.Values, out.Characters, out.negatives = all.rows, all.characters, all.negatives
	out.Distinct = min(out.Distinct, max(out.Values, 0))
	if c.reading.IsNumber() {
		out.infinite = c.profile.Infinite
	}
	out.mismatches = c.countMismatches()
	if out.Values > 0 && out.mismatches == out.Values { // no number or time can be read
		c.reading, out.mismatches = cell.AsCategory, 0
	}
	out.isLevels = c.schemaType == cell.OfLevels
	_, out.unit = c.reading.CutUnit()
	out.marked, out.isMeasured = c.marked, c.measured
	if out.unit != "" || (c.isString || c.measured) && c.reading.IsNumber() {
		out.unlistedAs = cell.AsNumber
	} else if c.reading.IsTime() && c.profile.Numbers > c.profile.Others {
		out.unlistedAs = c.reading
	}
	out.magnitudes, out.code = c.profile.Magnitudes, c.profile.WhyCode()
	out.decision = c.profile.Decision(c.name, c.schemaType, c.reading, names)
	if c.marked {
		out.decision.Why = coltype.WhyMarked(c.name, names.MarkerRows, c.markers())
	}
	if c.reading != cell.AsCategory && out.decision != nil {
		out.MissingTexts = out.decision.Spelled
	}
	fits := all
	fits.rows -= out.mismatches + out.infinities()
	out.Type = c.kind(&fits, out.Distinct, names)
	if c.scale > 1 && out.Distinct > maxClasses && (!c.isLabel || c.reading != cell.AsCategory) {
		// Values that are unique in an excerpt may recur in the data, so the type follows the estimate.
		out.Distinct, out.About = c.counter.estimateDistinct(out.Distinct, out.Values, c.scale), true
		names.Distinct = int64(math.Round(float64(out.Distinct) / c.scale))
		out.Type = c.kind(&fits, names.Distinct, names)
		names.Distinct = out.Distinct
	}
	c.describe(&out, &all)
	out.values = c.labelValues(&out)
	if c.reading.IsTime() && out.Type == Time {
		out.decision.NoteRange(int64(out.Numbers.Min), int64(out.Numbers.Max))
	}
	if d := c.ignored(&out, names); d != nil {
		out.decision, out.isLargeID = d, out.Type == Category && c.reading == cell.AsCategory
	}
	return out
}

// infinities returns the number of infinite cells. Features accept them, but labels and weights do not.
func (c *Column) infinities() int64 { return c.infinite[0] + c.infinite[1] }

// ignored returns the decision to ignore a column if training would, because it is constant or has too many distinct
// ids. Otherwise it returns nil.
func (c *columnAccumulator) ignored(out *Column, names coltype.CategoryStats) *coltype.Decision {
	rows := out.Values + out.Missing
	switch {
	case c.reading.IsNumber() && out.Numbers != nil && out.Missing+out.infinities() == 0 && c.scale <= 1:
		return fitting.Constant(c.name, out.Numbers.Min, out.Numbers.Max, rows)
	case c.reading == cell.AsCategory:
		return fitting.TooManyIDs(c.name, names, rows)
	}
	return nil
}

// describe adds the statistics that apply to the column's type.
func (c *columnAccumulator) describe(out *Column, all *cellStats) {
	switch out.Type {
	case Integer, Number, Time:
		out.Numbers, out.Histogram = c.distribution(out.Type)
		out.whole = !slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool { return e.info.number != math.Trunc(e.info.number) })
	case ID, Category:
		if all.numbers == all.rows {
			out.Numbers, _ = c.distribution(Number)
		}
	}
	if out.Type == Time {
		out.Times = &TimeStats{Clock: c.clock()}
		out.Times.First, out.Times.Last = out.writeTime(out.Numbers.Min), out.writeTime(out.Numbers.Max)
	}
	out.mixed = 0 < all.numbers && all.numbers < all.rows && !c.reading.IsNumber()
	if n := all.rows - all.numbers - out.infinities(); n > 0 && 2*n < all.rows && out.Type != Time {
		out.NotNumbers, out.NotNumber = n, c.topNonNumeric()
	}
	if out.Values > 0 && out.Type != Integer && out.Type != Number && out.Type != Time {
		out.Texts = &TextStats{Bytes: float64(all.bytes) / float64(all.rows), Words: float64(all.words) / float64(all.rows), Most: all.longest}
	}
}

// markers returns the number of cells of each marker.
func (c *columnAccumulator) markers() map[string]int64 {
	counts := map[string]int64{}
	maps.Copy(counts, c.lateMarkers)
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		if text := c.counter.textOf(e); coltype.IsMarker(text) {
			counts[string(text)] += e.rows
		}
	}
	return counts
}

// decide infers the column's type as training would, and parses its values again in that notation.
func (c *columnAccumulator) decide() coltype.CategoryStats {
	names := coltype.CategoryStats{Words: c.overflow.words, Bytes: c.overflow.bytes}
	c.spelledMissing, c.infinite = c.profile.SpelledMissing(), c.profile.Infinite[0]+c.profile.Infinite[1]
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		text := c.counter.textOf(e)
		c.addToProfile(text, &e.info, e.rows)
		names.Add(text, int64(e.info.bytes), e.rows)
	}
	for text, rows := range c.lateMarkers {
		names.AddMarker([]byte(text), rows)
	}
	names.Distinct, _ = c.counter.distinct()
	names.RowNumbers = c.numbersRows(c.profile.Numbers) && c.profile.Values() == c.profile.Numbers
	names.IDName = coltype.IsIDName(c.name, feature.Rules)
	names.CodeName = coltype.IsCodeName(c.name)
	names.RatioName = coltype.IsRatioName(c.name)
	names.DurationName = coltype.IsDurationName(c.name)
	c.profile.Missing = c.missing
	c.isString = c.schemaType == cell.AsCategory
	// A data frame and its csv file must get the same draft.
	if c.isString || names.IDName && c.schemaType == cell.AsNumber {
		c.schemaType = cell.Undecided
	}
	c.reading = c.profile.Decide(c.schemaType, names)
	if r := c.profile.LikelyMeasure(names); c.reading == cell.AsCategory && r != cell.Undecided && c.allParse(r) {
		c.reading = r
	}
	// A label has no label to tell codes from quantities, and a classifier would not have so many classes.
	c.reading, c.marked = c.profile.WithMarkers(c.reading, c.schemaType, names, c.isLabel)
	if r := c.digitTimes(names); r != cell.Undecided {
		c.reading = r
	}
	if !c.reading.IsNumber() && !c.reading.IsTime() || c.reading == cell.AsNumber {
		return names
	}
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		e.info.read(c.counter.textOf(e), c.reading)
	}
	return names
}

// allParse reports whether all counted values are numbers in the notation r, or missing. A draft reads measures as
// numbers only then, since it would otherwise lose rows that it can use as categories.
func (c *columnAccumulator) allParse(r cell.Reading) bool {
	return !slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool {
		_, ok := r.Number(c.counter.textOf(&e))
		return !ok && !r.IsMissing(c.counter.textOf(&e))
	})
}

// read parses a value as a number or datetime in the notation r.
func (a *cellInfo) read(text []byte, r cell.Reading) {
	a.is &^= isNumber | isInteger | isTime
	if r.IsTime() {
		if seconds, ok := r.Time(text); ok {
			a.number = float64(seconds)
			a.is |= isTime
		}
		return
	}
	if x, ok := r.Number(text); ok {
		a.number = x
		a.is |= isNumber
		if x == math.Trunc(x) {
			a.is |= isInteger
		}
	}
}

// wanted returns the flag that valid values have, or 0 for a categorical column.
func (c *columnAccumulator) wanted() cellFlags {
	switch {
	case c.reading.IsNumber(), c.profile.Values() == 0: // the latter if all cells are NA or the like
		return isNumber
	case c.reading.IsTime():
		return isTime
	}
	return 0
}

// dropMissingTokens counts NA and the like as missing, if the column is numeric or datetime.
func (c *columnAccumulator) dropMissingTokens() {
	if c.wanted() == 0 {
		return
	}
	c.counter.entries = slices.DeleteFunc(c.counter.entries, func(e valueEntry) bool {
		lost := e.info.is&c.wanted() == 0 && c.reading.IsMissing(c.counter.textOf(&e))
		if lost {
			c.missing += e.rows
		}
		return lost
	})
	c.missing += c.spelledMissing
	c.overflow.rows -= c.spelledMissing
}

// countMismatches returns a lower bound on the number of values that do not match the column's type.
func (c *columnAccumulator) countMismatches() (n int64) {
	if c.wanted() == 0 {
		return 0
	}
	for i := range c.counter.entries {
		if e := &c.counter.entries[i]; e.info.is&c.wanted() == 0 && !c.isInfinite(e) {
			n += e.rows
		}
	}
	if c.reading == cell.AsNumber {
		return n + c.overflow.rows - c.overflow.numbers - c.infinite
	}
	for _, rows := range c.lateMarkers {
		n += rows
	}
	return n
}

// isInfinite reports whether a value is an infinity in a numeric column.
func (c *columnAccumulator) isInfinite(e *valueEntry) bool {
	return c.reading.IsNumber() && cell.Infinity(c.counter.textOf(e)) != 0
}

// topNonNumeric returns the most frequent value that is no number.
func (c *columnAccumulator) topNonNumeric() (text string) {
	most := int64(0)
	for i := range c.counter.entries {
		if e := &c.counter.entries[i]; e.info.is&isNumber == 0 && !c.isInfinite(e) && e.rows > most {
			most, text = e.rows, string(c.counter.textOf(e))
		}
	}
	return text
}
