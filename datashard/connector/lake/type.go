package lake

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/datashard/format/columnar"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Type is the type of a column, named as columnar.Field names it for a Parquet file.
type Type string

// The supported column types, besides those that Decimal returns. Any other Type only serves as a name in messages.
const (
	Bool      Type = "boolean"
	Int       Type = "int32"
	Long      Type = "int64"
	Float     Type = "float"
	Double    Type = "double"
	Text      Type = "string"
	Bytes     Type = "bytes"
	Date      Type = "date"
	Time      Type = "timestamp(isadjustedtoutc=true,unit=micros)"
	LocalTime Type = "timestamp(isadjustedtoutc=false,unit=micros)"
	// These have nanoseconds.
	FineTime      Type = "timestamp(isadjustedtoutc=true,unit=nanos)"
	FineLocalTime Type = "timestamp(isadjustedtoutc=false,unit=nanos)"
)

// Decimal is the type of decimals.
func Decimal(digits, scale int) Type { return Type(fmt.Sprintf("decimal(%d,%d)", digits, scale)) }

// TypeOf converts a type from a table's JSON schema. known maps the table format's names of primitive types other than
// decimals. A nested type is named by its kind, such as struct or map.
func TypeOf(written json.RawMessage, known map[string]Type) Type {
	var name string
	if json.Unmarshal(written, &name) != nil {
		var nested struct {
			Type string `json:"type"`
		}
		_ = json.Unmarshal(written, &nested) // it has no name then
		return Type(nested.Type)
	}
	if t, ok := known[name]; ok {
		return t
	}
	return Type(strings.ReplaceAll(name, " ", "")) // decimal(10, 2)
}

// scale returns how many digits a decimal has after its point.
func (t Type) scale() (scale int, ok bool) {
	var digits int
	n, _ := fmt.Sscanf(string(t), "decimal(%d,%d)", &digits, &scale)
	return scale, n == 2
}

// IsDecimal reports whether the type is one of decimals.
func (t Type) IsDecimal() bool {
	_, ok := t.scale()
	return ok
}

// Scaled returns an integer as the decimal of the type that it stands for.
func (t Type) Scaled(x *big.Int) string {
	scale, _ := t.scale()
	return string(decimal.AppendScaled(nil, x, scale))
}

// kind returns the table.Kind of cells of the type, and whether the type is supported.
func (t Type) kind() (table.Kind, bool) {
	switch t {
	case Int, Long, Float, Double:
		return table.Number, true
	case Date, Time, LocalTime, FineTime, FineLocalTime:
		return table.Time, true
	case Bool, Text, Bytes:
		return table.Text, true
	}
	_, ok := t.scale()
	return table.Text, ok
}

func (t Type) field(name string) columnar.Field {
	kind, ok := t.kind()
	return columnar.Field{Name: name, Kind: kind, Type: string(t), Unsupported: !ok, Bytes: t == Bytes}
}

// Scalar is a single value, such as a partition value, a default or a bound. The zero value is
// null.
type Scalar struct {
	There  bool
	Number float64
	Time   int64  // nanoseconds since 1970 in UTC
	Text   string // for other types, and for numbers and times that do not fit the fields above
}

// At returns the cell of a time. Those before 1678 and after 2261 are text, as in Parquet files.
func At(t time.Time) Scalar {
	if year := t.UTC().Year(); year < 1678 || year > 2261 {
		return Scalar{There: true, Text: t.UTC().Format(time.RFC3339Nano)}
	}
	return Scalar{There: true, Time: t.UnixNano()}
}

// Cell parses a value of the type from its text in a table's metadata. ok is false if the text is not such a value.
func (t Type) Cell(text string) (c Scalar, ok bool) {
	kind, ok := t.kind()
	if !ok {
		return c, true // columns of unsupported types are never read
	}
	c.There = true
	switch kind {
	case table.Number:
		if t == Int || t == Long {
			x, err := strconv.ParseInt(text, 10, 64)
			if c.Number = float64(x); x > maxExactInt || x < -maxExactInt {
				c.Text = text
			}
			return c, err == nil
		}
		x, err := strconv.ParseFloat(text, 64)
		c.Number = x
		return c, err == nil
	case table.Time:
		at, err := table.ParseTime(text)
		return At(at), err == nil
	}
	if scale, ok := t.scale(); ok {
		text = string(rescaled(nil, []byte(text), scale))
	}
	if t == Bytes {
		text = fmt.Sprintf("%x", text)
	}
	c.Text = text
	return c, true
}

// maxExactInt is the largest integer up to which float64 has them all.
const maxExactInt = 1 << 53

// column returns a constant column of type t, with the value c in each row.
func (c Scalar) column(t Type, rows int) table.Column {
	kind, _ := t.kind()
	switch {
	case !c.There:
		return table.AllMissing(rows)
	case c.Text != "" || kind == table.Text:
		return table.Constant(c.Text, rows)
	case kind == table.Number:
		return table.Column{Kind: kind, Numbers: slices.Repeat([]float64{c.Number}, rows)}
	}
	return table.Column{Kind: kind, Times: slices.Repeat([]int64{c.Time}, rows)}
}

// rescaled appends a decimal with as many digits after its point as its column has. Files that
// were written before the column had them have fewer.
func rescaled(dst, text []byte, scale int) []byte {
	dst = append(dst, text...)
	behind := -1
	if point := strings.IndexByte(string(text), '.'); point >= 0 {
		behind = len(text) - point - 1
	}
	if behind < 0 && scale > 0 {
		dst, behind = append(dst, '.'), 0
	}
	for ; behind < scale; behind++ {
		dst = append(dst, '0')
	}
	return dst
}

// Partition returns a value of type t as DataFile.Partition has it.
func (c Scalar) Partition(t Type) string {
	kind, _ := t.kind()
	switch {
	case !c.There || kind == table.Text && c.Text == "":
		return partition.Null
	case c.Text != "":
		return c.Text
	case kind == table.Number:
		return strconv.FormatFloat(c.Number, 'f', -1, 64)
	case t == Date:
		return time.Unix(0, c.Time).UTC().Format(time.DateOnly)
	}
	return time.Unix(0, c.Time).UTC().Format("2006-01-02 15:04:05.999999999")
}
