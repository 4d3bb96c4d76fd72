package fileheader

import (
	"encoding/json"
	"math/big"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/vectorcell"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// Header is what the beginning or the schema of one file says about its rows. The manifest has the
// distinct headers of a dataset, so that a trainer can parse rows of files that it has never opened.
type Header struct {
	Names []string `json:",omitempty"` // of the columns that are read
	// Cells is the number of cells in a row. For csv it includes skipped columns; for typed rows it excludes the
	// ignored columns at the end of Names, which are not stored.
	Cells     int               `json:",omitempty"`
	Positions CellOrder         `json:",omitempty"` // the cell of each of Names; nil: they are in order
	Dropped   map[string]string `json:",omitempty"` // kinds of the columns that are not read, as in plan.Manifest
	Dialect   csv.Dialect       `json:",omitzero"`  // of a csv file
	Lines     int64             `json:",omitempty"` // the number of lines before the first row
	Blanks    int64             `json:",omitempty"` // empty lines at its very beginning
	CRC       uint32            `json:",omitempty"` // CRC32C of the lines before the first row
	Blank     bool              `json:",omitempty"` // the file is an empty part of a csv dataset
	NoRows    bool              `json:",omitempty"` // it is csv with only a header
	FFM       bool              `json:",omitempty"` // the file is in libffm format
	SharedIDs bool              `json:",omitempty"` // its libffm fields share feature ids
	Colons    bool              `json:",omitempty"` // it has "::" between its cells
	Unpacked  Unpacked          `json:",omitzero"`  // zero for text that is read as it is stored
	Notes     document.Notes    `json:",omitempty"` // of a group of documents
	// Rowless has a bit for each document of a group that was skipped or filtered out. It is nil if there is none.
	Rowless *big.Int `json:",omitempty"`
	// Fields are the fields found in the beginning of a jsonl file. They are only set if the columns may be inferred
	// without scanning all lines.
	Fields                 []string           `json:",omitempty"`
	Twins                  []string           `json:",omitempty"`       // see jsonl.Twins
	Pattern                *csv.HeaderPattern `json:"Header,omitempty"` // as in csv.Layout
	Doubt                  string             `json:",omitempty"`       // the text of a HeaderWarning
	vectorcell.TextVectors                    // the columns whose strings hold vectors

	Encoding   string           `json:"-"` // from which the text was decoded; empty for UTF-8
	AllColumns csv.Layout       `json:"-"` // of a csv file, with the columns that are not read
	Measured   []columnar.Field `json:"-"` // the columns of a text file that has Widths
}

// Fits reports whether a file was read with the dataset's separator. It is false for a nil header.
func (h *Header) Fits(separator byte) bool {
	if h == nil {
		return false
	}
	own := h.Dialect.Comma
	return separator == 0 || h.Blank || own == separator || csv.IsSpace(own) && csv.IsSpace(separator)
}

// WithNames returns a copy of the header whose columns are renamed.
func (h Header) WithNames(rename func(string) string) *Header {
	u := &h.Unpacked
	for _, names := range []*[]string{&h.Names, &u.Schema, &u.Categorical, &u.Periods, &u.Tags} {
		*names = buffer.Map(*names, rename)
	}
	u.Kinds = withKeys(u.Kinds, rename)
	u.Types = withKeys(u.Types, rename)
	u.Zones = withKeys(u.Zones, rename)
	u.Vectors = withKeys(u.Vectors, func(name string) string { return table.VectorOf(rename(table.Element(name, 0))) })
	u.Declared = withKeys(u.Declared, rename)
	h.Lengths = withKeys(h.Lengths, rename)
	h.Widths = withKeys(h.Widths, rename)
	return &h
}

// withKeys returns a copy of a map whose keys are renamed.
func withKeys[V any](byName map[string]V, rename func(string) string) map[string]V {
	renamed := map[string]V{}
	for name, value := range byName {
		renamed[rename(name)] = value
	}
	return renamed
}

// CellOrder holds the position in a row of each column. It is nil if they are in order.
type CellOrder []int

// Of returns the position of a column in a row.
func (o CellOrder) Of(column int) int {
	if o == nil {
		return column
	}
	return o[column]
}

// Set collects distinct headers.
type Set struct {
	List    []*Header       // in the order of their first occurrence
	byText  map[string]int  // the index in List, by the JSON of a header
	byValue map[*Header]int // the same by its address, which saves encoding it
}

// NewSet returns an empty set.
func NewSet() *Set {
	return &Set{byText: map[string]int{}, byValue: map[*Header]int{}}
}

// Add returns the index of the header that equals h.
func (s *Set) Add(h *Header) int {
	i, known := s.byValue[h]
	if known {
		return i
	}
	text, _ := json.Marshal(h) // these types always marshal
	i, known = s.byText[string(text)]
	if !known {
		i = len(s.List)
		s.List = append(s.List, h)
		s.byText[string(text)] = i
	}
	s.byValue[h] = i
	return i
}
