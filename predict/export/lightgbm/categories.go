package lightgbm

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/feature"
	"parley/internal/parse/cell"
	"parley/method/gbdt"
)

// otherCategory stands for the unseen and rare categories where they differ from missing values.
const otherCategory = "(other)"

// levels are the values of a categorical input. Their positions are LightGBM's codes.
type levels struct {
	values     []json.RawMessage
	categories []uint32 // of each value, as in gbdt.Node.Categories
	listed     map[string]bool
}

// add appends a value with its category, unless it equals an earlier value in Python, where True == 1.
func (l *levels) add(value any, category uint32) {
	text, err := json.Marshal(value)
	key := string(cell.BooleanDigit(text))
	if err == nil && !l.listed[key] {
		l.values, l.categories, l.listed[key] = append(l.values, text), append(l.categories, category), true
	}
}

func newLevels() *levels { return &levels{values: []json.RawMessage{}, listed: map[string]bool{}} }

// levelsInput returns the categorical input with the values of l. NaN and all unlisted values are treated as the
// category rest.
func (e *exporter) levelsInput(l *levels, name string, rest uint32) input {
	codes := []string{"-1"}
	for code := range l.values {
		codes = append(codes, strconv.Itoa(code))
	}
	convert := func(n *gbdt.Node) condition {
		c := condition{decision: categorical, bitset: make([]uint32, len(l.values)/32+1), swapped: e.GoesLeft(n, rest)}
		for code, category := range l.categories {
			if e.GoesLeft(n, category) != c.swapped {
				c.bitset[code/32] |= 1 << (code % 32)
			}
		}
		// LightGBM sends the codes beyond a bitset right, so its trailing zeros are left out.
		for len(c.bitset) > 1 && c.bitset[len(c.bitset)-1] == 0 {
			c.bitset = c.bitset[:len(c.bitset)-1]
		}
		return c
	}
	return input{name: name, info: strings.Join(codes, ":"), categories: l.values, convert: convert}
}

// indexOf returns a function that maps a category's name to its index in names. An unknown name gets len(names). That
// is the column for rare and unseen categories if the feature has one, and otherwise an index that no split lists.
func indexOf(names []string) func(string) uint32 {
	index := map[string]uint32{}
	for i, name := range names {
		index[name] = uint32(i)
	}
	return func(name string) uint32 {
		if i, ok := index[name]; ok {
			return i
		}
		return uint32(len(names))
	}
}

// categoryInput lists the categories of a column, and then their other spellings and types, since a model does not know
// whether a data frame has 3 or "3".
func (e *exporter) categoryInput(name string, f feature.Fitted, rules *feature.CellRules) input {
	known := f.Categories()
	l, find := newLevels(), indexOf(known)
	for _, value := range known {
		l.add(value, find(value))
	}
	missing, unseen := find(feature.MissingCategory), uint32(len(known))
	if missing != unseen {
		l.add(otherCategory, unseen)
	}
	values := slices.Clone(known)
	for _, alias := range f.Aliases(0) {
		values = append(values, alias[0])
	}
	for _, value := range values {
		for _, text := range feature.Spellings(value) {
			l.add(text, find(f.Category(0, text, rules)))
		}
		if literal := literalOf(value); literal != "" {
			l.add(json.RawMessage(literal), find(f.Category(0, literal, rules)))
		}
	}
	for n := range e.Splits {
		if int(n.Feature) == len(e.inputs) && e.GoesLeft(n, missing) != e.GoesLeft(n, unseen) {
			e.note("LightGBM takes unseen and rare categories of %s for missing values, which the model treats differently: "+
				"replace those that are not in pandas_categorical by %q", name, otherCategory)
			break
		}
	}
	if i := slices.IndexFunc(known, misreadByPandas.MatchString); i >= 0 {
		e.note("by default, pandas reads the category %q of %s as a missing value or a number: read the column "+
			"with dtype=str and keep_default_na=False, as in docs/guides/models.md", known[i], name)
	}
	return e.levelsInput(l, name, missing)
}

// misreadByPandas matches the missing value markers of pandas.read_csv, and codes whose leading zeros it drops.
var misreadByPandas = regexp.MustCompile(`^(#N/A( N/A)?|#?NA|<NA>|N/A|n/a|NULL|null|None|-?(NaN|nan|1\.#IND|1\.#QNAN)|0\d+)$`)

// literalOf returns the number or boolean that a category spells, in JSON, or "".
func literalOf(category string) string {
	if n, err := strconv.ParseInt(category, 10, 64); err == nil && category == strconv.FormatInt(n, 10) {
		return category // it may have more digits than a float64
	}
	return string(cell.AppendCanonical(nil, []byte(category)))
}

// timePartInput returns the categorical input for a part of a datetime, such as the hour. It also lists the values that
// training has not seen, so that they are not taken for missing ones.
func (e *exporter) timePartInput(name string, f feature.Fitted, rules *feature.CellRules) input {
	l, find, part := newLevels(), indexOf(f.Categories()), f.Parts[0]
	first, end, about := 0, 60, part.Time
	switch part.Time {
	case "year":
		first, end = 1900, 2200
	case "week":
		about = "ISO week"
	case "weekday":
		about += " (Monday is 0)"
	}
	for n := first; n < end; n++ {
		l.add(n, find(strconv.Itoa(n)))
	}
	for _, value := range f.Categories() {
		if n, err := strconv.Atoi(value); err == nil {
			l.add(n, find(value))
		}
	}
	e.note("pass %s as a category: the %s of %s, %s", name, about, part.Column, clockOf(part.Column, rules))
	return e.levelsInput(l, name, find(feature.MissingCategory))
}

// crossInput returns the categorical input for a crossed feature. Its values are the combinations of categories,
// spelled as in the names of the feature's model columns.
func (e *exporter) crossInput(name string, f feature.Fitted, columns []string) input {
	l := newLevels()
	for i, column := range columns {
		l.add(strings.TrimPrefix(column, f.Name()+"="), uint32(i))
	}
	e.note("pass %s as a category: its parts joined as in %s, with %s for a missing one", name, l.values[0], feature.MissingCategory)
	return e.levelsInput(l, name, uint32(len(f.Categories())/len(f.Parts)))
}
