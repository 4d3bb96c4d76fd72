package feature

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

func same(t *testing.T, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// textBatch returns rows of cells as a batch of Text columns. An empty cell is missing.
func textBatch(columns int, rows [][]string) *table.Batch {
	b := &table.Batch{Rows: len(rows), Columns: make([]table.Column, columns)}
	for i := range b.Columns {
		c := &b.Columns[i]
		for row, cells := range rows {
			c.Start = append(c.Start, uint32(len(c.Text)))
			c.Text = append(c.Text, cells[i]...)
			c.End = append(c.End, uint32(len(c.Text)))
			if cells[i] == "" {
				c.Missing = buffer.Resize(c.Missing, len(rows))
				c.Missing[row] = true
			}
		}
	}
	return b
}

// hashing returns an Applier that hashes features of one column each. Numeric ones get a missing indicator.
func hashing(rules compat.DataRules, bits int, features ...Feature) *Applier {
	def := Definition{Config: Config{Rules: rules, HashBits: bits, Scale: 1, Features: features}}
	var columns []string
	for _, f := range features {
		def.States = append(def.States, State{Deviation: 1, Indicator: f.Kind == NumericKind})
		columns = append(columns, f.Name())
	}
	return panics.Must(panics.Must(def.Build(nil, false)).Bind(columns))
}

func categorical(column string) Feature {
	return Feature{Kind: CategoryKind, Parts: []Part{{Name: column, Column: column}}, MinCount: 1}
}
