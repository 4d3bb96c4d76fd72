package csv

// Quotes is the quoting convention of a text.
type Quotes uint8

// The ways in which programs quote cells.
const (
	// Doubled quotes are as in RFC 4180: a cell may be in quotes, and a quote inside of it
	// is written twice.
	Doubled Quotes = iota
	// Backslash quoting is the default of Spark, Hive and MySQL: within a quoted cell, quotes and backslashes are
	// escaped by a backslash.
	Backslash
	// Plain text has no quotes around cells: each line is a record, as the definition of
	// tsv says, and a quote is a character.
	Plain
)

// Dialect is the separator, quoting convention and encoding of a text.
type Dialect struct {
	Comma  byte // the separator between cells, or Blanks
	Quotes Quotes
	// Latin says that the text has the encoding charset.Mixed. It is never detected.
	Latin bool
	// Comments says that lines which begin with "# " are no records. Only tables with spaces have them.
	Comments bool `json:",omitempty"`
	// EmptyRows says that a line with only separators is a row, as pandas writes one of missing values. Otherwise it is
	// skipped, since spreadsheets write such lines below a table. It is never detected.
	EmptyRows bool `json:",omitempty"`
}
