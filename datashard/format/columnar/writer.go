package columnar

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Writer writes a file, a batch at a time. Table is for tables and Sparse for
// sparse files; both keep nothing of their argument. Close completes the file
// and must be called; it does not close what is written to. After an error the
// file is of no use.
type Writer interface {
	// Table writes the rows of a batch that are not bad. Its columns are those of
	// the schema, in order.
	Table(b *table.Batch) error
	// Sparse writes rows. Weights and exposures that are nil are written as 1 if
	// the schema has them, and must be nil if it has not.
	Sparse(rows *batch.CSR) error
	Close() error
}

// writerState is the state that the Arrow and Parquet writers share.
type writerState struct {
	schema           Schema
	weight, exposure bool
	rows             int64          // written so far, for messages
	types            []*writeColumn // by field
}

// newWriterState validates a schema. For a sparse schema, the fields only determine whether the columns weight and
// exposure are written.
func newWriterState(s Schema) (writerState, error) {
	p := writerState{schema: s}
	for _, field := range s.Fields {
		p.types = append(p.types, newWriteColumn(&field))
		if s.Sparse {
			p.weight = p.weight || field.Name == "weight"
			p.exposure = p.exposure || field.Name == "exposure"
		} else if field.Unsupported {
			return p, param.Errorf(param.Invalid, "column %s: cannot write values of type %s: exclude the column", table.Quote(field.Name), field.Type)
		}
	}
	if !s.Sparse && len(s.Fields) == 0 {
		return p, param.Errorf(param.Invalid, "a table needs at least one column")
	}
	return p, nil
}

// metadata returns the keys and values to store, in order.
func (p *writerState) metadata() (keys, texts []string) {
	if !p.schema.Sparse {
		add := func(key string, n int, v any) {
			if text, err := json.Marshal(v); n > 0 && err == nil { // of texts it never fails
				keys, texts = append(keys, key), append(texts, string(text))
			}
		}
		var index []string
		var categorical []map[string]string
		for _, field := range p.schema.Fields {
			if field.Index {
				index = append(index, field.Name)
			}
			if field.Categorical {
				categorical = append(categorical, map[string]string{"field_name": field.Name, "pandas_type": "categorical"})
			}
		}
		add(indexKey, len(index)+len(categorical), struct { // as pandas writes it
			Index   []string            `json:"index_columns,omitempty"`
			Columns []map[string]string `json:"columns,omitempty"`
		}{index, categorical})
		add(cellsKey, len(p.schema.Cells), p.schema.Cells)
		add(truthsKey, len(p.schema.Truths), p.schema.Truths)
		add(zonesKey, len(p.schema.Zones), p.schema.Zones)
		return keys, texts
	}
	keys, texts = []string{zeroBasedKey}, []string{strconv.FormatBool(p.schema.ZeroBased)}
	if p.schema.Columns > 0 {
		keys, texts = append(keys, columnsKey), append(texts, strconv.FormatInt(p.schema.Columns, 10))
	}
	return keys, texts
}

// base is the index of the first column.
func (p *writerState) base() uint32 {
	if p.schema.ZeroBased {
		return 0
	}
	return 1
}

// checkTable checks that a batch is of the schema.
func (p *writerState) checkTable(b *table.Batch) error {
	if p.schema.Sparse {
		return param.Errorf(param.Invalid, "a table cannot be written to a file of sparse rows")
	}
	if len(b.Columns) != len(p.schema.Fields) {
		return param.Errorf(param.Invalid, "rows of %d columns, but the file has %d", len(b.Columns), len(p.schema.Fields))
	}
	for i, c := range b.Columns {
		if field := p.schema.Fields[i]; c.Kind != field.Kind && field.Exact == nil {
			return param.Errorf(param.Invalid, "column %s: its type differs from the schema", table.Quote(field.Name))
		}
	}
	return nil
}

// checkSparse checks that rows are of the schema.
func (p *writerState) checkSparse(rows *batch.CSR) error {
	switch {
	case !p.schema.Sparse:
		return param.Errorf(param.Invalid, "sparse rows cannot be written to a table")
	case rows.Weights != nil && !p.weight:
		return param.Errorf(param.Invalid, "the rows have weights, but the schema has no weight column")
	case rows.Exposure != nil && !p.exposure:
		return param.Errorf(param.Invalid, "the rows have exposures, but the schema has no exposure column")
	}
	for _, column := range rows.Columns {
		if !p.schema.ZeroBased && column == math.MaxUint32 {
			return param.Errorf(param.Invalid, "column %d is too large for one-based indices: write zero-based indices", column)
		}
	}
	return nil
}

// errCellType says that a cell is not of the type of column i.
func (p *writerState) errCellType(i int, c *table.Column, row int) error {
	field := &p.schema.Fields[i]
	at := fmt.Sprintf("row %d: column %s", p.rows+int64(row)+1, table.Quote(field.Name))
	name := field.Type
	if field.Exact != nil {
		name = field.Exact.String()
	} else if c.Kind == table.Number {
		return param.Errorf(param.Invalid, "%s: %v is not an integer of at most 2^53: write the column as floats", at, c.Numbers[row])
	}
	return param.Errorf(param.Invalid, "%s: %s is not a valid %s: write the column as text", at, table.Quote(c.AppendText(nil, row)), name)
}

// scalarNames returns the float32 columns of a sparse file, which precede its indices and values.
func (p *writerState) scalarNames() []string {
	names := []string{"label"}
	if p.weight {
		names = append(names, "weight")
	}
	if p.exposure {
		names = append(names, "exposure")
	}
	return names
}
