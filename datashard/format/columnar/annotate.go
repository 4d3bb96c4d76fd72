package columnar

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/rows/table"
)

// applyPandasMetadata marks the columns that were the index of a data frame, or had the categorical or a period dtype.
func (f *File) applyPandasMetadata(pandas string) {
	var metadata struct {
		Index   []any `json:"index_columns"`
		Columns []struct {
			Name  any    `json:"field_name"`
			Type  string `json:"pandas_type"`
			DType string `json:"numpy_type"`
		} `json:"columns"`
	}
	if json.Unmarshal([]byte(pandas), &metadata) != nil { // the file is readable without it
		return
	}
	categorical, period := map[string]bool{}, map[string]bool{}
	for _, c := range metadata.Columns {
		categorical[fmt.Sprint(c.Name)] = c.Type == "categorical"
		period[fmt.Sprint(c.Name)] = strings.HasPrefix(c.DType, "period[")
	}
	for i := range f.schema.Fields {
		field := &f.schema.Fields[i]
		// pandas lists a RangeIndex as an object instead of a name, so it matches no column.
		field.Index = slices.ContainsFunc(metadata.Index, func(name any) bool { return name == field.Name })
		field.Categorical = field.Categorical || categorical[field.Name]
		field.Period = period[field.Name]
	}
}

// arrowFields returns the columns as an Arrow-based writer of Parquet had them, or nil if the metadata does not say.
func arrowFields(metadata func(key string) (string, bool)) []Field {
	text, ok := metadata("ARROW:schema")
	message, err := base64.StdEncoding.DecodeString(text)
	if !ok || err != nil {
		return nil
	}
	f := &File{in: &inputFile{r: bytes.NewReader(message), size: int64(len(message))}}
	if f.guard(func() error { return openArrow(f) }) != nil {
		return nil
	}
	defer f.Close() // it has no rows
	return f.schema.Fields
}

// markDictionaries sets Field.Dictionary for the strings of a Parquet file, which has no such type itself.
func (f *File) markDictionaries(written func() []Field) {
	if !slices.ContainsFunc(f.schema.Fields, func(c Field) bool { return c.Kind == table.Text }) {
		return
	}
	isDictionary := map[string]bool{}
	for _, c := range written() {
		isDictionary[c.Name] = c.Dictionary
	}
	for i := range f.schema.Fields {
		f.schema.Fields[i].Dictionary = isDictionary[f.schema.Fields[i].Name]
	}
}

// nameAll makes the names of all supported columns unique and nonempty, which Arrow and Parquet do not require.
// Duplicates become NAME.1, NAME.2, …, and unnamed columns column.1, column.2, ….
func (f *File) nameAll() {
	taken := map[string]bool{}
	for _, field := range f.schema.Fields {
		taken[field.Name] = taken[field.Name] || !field.Unsupported
	}
	seen := map[string]bool{}
	for i := range f.schema.Fields {
		field := &f.schema.Fields[i]
		if field.Unsupported || field.Name != "" && !seen[field.Name] {
			seen[field.Name] = seen[field.Name] || !field.Unsupported
			continue
		}
		for n, name := 1, cmp.Or(field.Name, "column"); taken[field.Name]; n++ {
			field.Name = fmt.Sprintf("%s.%d", name, n)
		}
		taken[field.Name] = true
	}
}

// markBytes sets Field.Bytes for the binary columns that are not valid UTF-8. Old writers store text in binary columns
// too, so the cells have to be read to tell. open opens the file again for that.
func (f *File) markBytes(open func() (*File, error)) error {
	for i := range f.schema.Fields {
		field := &f.schema.Fields[i]
		if !f.bytes[i] || field.Unsupported {
			continue
		}
		again, err := open()
		if err != nil {
			return err
		}
		if field.Bytes, err = again.hasBytes(i); err != nil {
			return err
		}
		if field.Bytes {
			field.Type = "bytes"
		}
		if err := again.Close(); err != nil {
			return err
		}
	}
	return nil
}

// hasBytes reports whether a column has a cell that is not valid UTF-8. It returns only I/O errors. Decoding errors are
// left for a later read of the column, so that a damaged column that is not used does no harm.
func (f *File) hasBytes(column int) (bool, error) {
	var b table.Batch
	for {
		if err := f.NextTable(&b, []int{column}); f.in.err != nil {
			return false, err
		} else if err != nil {
			return false, nil
		}
		c := &b.Columns[0]
		for row := range b.Rows {
			if !utf8.Valid(c.Cell(row)) {
				return true, nil
			}
		}
	}
}

// inHex writes the cells of a column in hexadecimal digits.
func inHex(c *table.Column) {
	c.Text = hex.AppendEncode(nil, c.Text)
	for i := range c.Start {
		c.Start[i], c.End[i] = 2*c.Start[i], 2*c.End[i]
	}
}
