package plan

import (
	"testing"

	"parley/internal/param"
)

// TestSetTable: the warnings of a table's records reach the job.
func TestSetTable(t *testing.T) {
	doubt := []param.Warning{{Code: "doubt"}}
	for name, c := range map[string]struct {
		read, before *TableVersion
		want         int
	}{
		"files":   {nil, nil, 1},
		"folder":  {&TableVersion{Warnings: doubt}, nil, 2},
		"catalog": {&TableVersion{Warnings: doubt}, &TableVersion{Records: "v1.metadata.json"}, 2},
	} {
		m := Manifest{Table: c.read, Warnings: []param.Warning{{Code: "other"}}}
		if m.SetTable(c.before); len(m.Warnings) != c.want {
			t.Errorf("%s: %v", name, m.Warnings)
		}
	}
}
