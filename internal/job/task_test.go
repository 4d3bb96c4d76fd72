package job

import "testing"

// A coordinator that is upgraded keeps the scoring jobs that it has stored.
func TestTaskOfOtherRelease(t *testing.T) {
	j := NewTask(Task{Kind: "predict", Models: []TaskModel{{Path: "/m"}}}, Source{Path: "/rows.csv"}, "", "/out")
	j.Data.Rules, j.Run.Rules = 4, 2
	if _, err := Decode(j.Canonical()); err != nil {
		t.Errorf("a task of release 0.2.1: %v", err)
	}
	j.Run.Rules = RunRules + 1
	if _, err := Decode(j.Canonical()); err == nil {
		t.Error("a task of a later release is accepted")
	}
}
