package scoring

import (
	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// KeptTypes are the types with which the kept columns of a dataset are written as JSON.
type KeptTypes []columnar.Field

// KeptTypesOf returns the types that KeptValues would use, given the kept cells of all rows of a dataset.
func KeptTypesOf(d *offline.Dataset, all []table.Batch) (KeptTypes, error) {
	return keptFields(d, "jsonl", func(each func(*table.Batch) error) error {
		for at := range all {
			if err := each(&all[at]); err != nil {
				return err
			}
		}
		return nil
	})
}

// AppendJSON appends a cell of the kept column i as a JSON value.
func (t KeptTypes) AppendJSON(dst []byte, i int, c *table.Column, row int) ([]byte, error) {
	f := cellFormatter{fields: t}
	return f.appendJSON(dst, i, c, row)
}
