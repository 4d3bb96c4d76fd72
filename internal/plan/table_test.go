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

func TestWindowOfPartitions(t *testing.T) {
	var none *Window
	early, late := &Window{Key: "day", First: "8", Last: "9"}, &Window{Key: "day", First: "10", Last: "10"}
	if got := none.String() + " " + early.String() + " " + late.String(); got != " day=8..9 day=10" {
		t.Errorf("got %q", got)
	}
	if !early.EndsBefore(late) || late.EndsBefore(early) || early.EndsBefore(early) {
		t.Error("the windows are not ordered by their last numbers")
	}
	other := &Window{Key: "hour", First: "10", Last: "10"}
	if none.EndsBefore(late) || early.EndsBefore(none) || early.EndsBefore(other) {
		t.Error("windows that cannot be compared are ordered")
	}
}
