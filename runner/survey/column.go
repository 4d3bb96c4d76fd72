package survey

import (
	"slices"
	"strings"
	"sync"

	"parley/internal/diagnostics/related"
	"parley/internal/feature/profile"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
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

	typed         *profile.TypedColumn // what its cells look like, and its type for a job
	sample        profile.Cells
	sampledValues func() []string // see setSample
	position      int             // in Survey.Columns
	reading       cell.Reading
	mixed         bool              // some values are numbers, and some are not
	decision      *coltype.Decision // nil if the type is obvious
	mismatches    int64             // values that do not match the type, and make bad rows in training
	rarest        int64             // the rows of the least frequent value
	negatives     int64             // numbers below 0
	infinite      [2]int64          // the cells -inf and inf of a numeric column, which Numbers leaves out
	unit          string            // of measures such as 74 bhp
	isLevels      bool              // the file marks it as categorical
	dateless      bool              // its times have no date
	values        *labelValues      // nil once it is the label
	keepsCase     bool              // as the label, it has classes that differ only in case, and clearly in their rows
	// asQuantity returns the column again, once the label has shown that its numbers are a quantity.
	asQuantity func() Column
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
	Quartiles [3]float64 `json:"quartiles"` // a value of the column each, of the sampled rows if About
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

// infinities returns the number of infinite cells. Features accept them, but labels and weights do not.
func (c *Column) infinities() int64 { return c.infinite[0] + c.infinite[1] }

// Type is the inferred type of a column.
type Type string

// The types of columns.
const (
	Integer  Type = "integer"
	Number   Type = "number"
	Time     Type = "time"
	Boolean  Type = "boolean"
	Category Type = "category"
	Text     Type = "text"   // documents
	ID       Type = "id"     // nearly all values are unique
	Empty    Type = "empty"  // no value at all
	Vector   Type = "vector" // only in the result of Survey.WithWholeVectors
	Unread   Type = "unread" // structs and other types that are not read
)

// fewRows is the number of values that it takes to recognize an id.
const fewRows = coltype.MinValues

// setSample sets the sampled cells. c.sampledValues then returns up to a few thousand distinct ones from all over the
// sampled rows, sorted. It finds them once, although each variant of a draft asks for them.
func (c *Column) setSample(sample profile.Cells) {
	cells := sample.Texts
	c.sample = sample
	c.sampledValues = sync.OnceValue(func() (values []string) {
		const most = 4000
		for row := 0; row < len(cells); row += 1 + len(cells)/most {
			text := cells[row]
			if end := strings.LastIndexAny(text, "|,;"); len(text) == profile.KeptBytes && end > 0 {
				text = text[:end] // the sample has cut its last item
			}
			if text != "" {
				values = append(values, text)
			}
		}
		slices.Sort(values)
		return slices.Compact(values)
	})
}

// isList reports whether the values of a column are lists such as wifi|pool.
func (c *Column) isList() bool { return c.hasTags || coltype.ListExample(c.sampledValues()) != "" }
