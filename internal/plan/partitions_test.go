package plan

import "testing"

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
