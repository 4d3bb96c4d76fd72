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
	kept, err := keptColumns(d, "jsonl")
	if err != nil {
		return nil, err
	}
	var types KeptTypes
	for i, k := range kept {
		var evidence typeSet
		for at := 0; at < len(all) && k.fits != nil; at++ {
			evidence = k.observe(evidence, &all[at].Columns[i], all[at].Rows)
		}
		types = append(types, field(k.name, k.typeFor(evidence)))
	}
	return types, nil
}

// AppendJSON appends a cell of the kept column i as a JSON value.
func (t KeptTypes) AppendJSON(dst []byte, i int, c *table.Column, row int) ([]byte, error) {
	f := cellFormatter{fields: t}
	return f.appendJSON(dst, i, c, row)
}
