package predict

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/parse/cell"
)

func homes(t *testing.T, change func(*Model)) *Model {
	t.Helper()
	m, err := Open("../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	change(m)
	m.inputContract = newInputContract(m.Inputs, m.columns, m.Job.Data.Train.Columns)
	return m
}

func unchanged(*Model) {}

func TestIncompatible(t *testing.T) {
	for want, change := range map[string]func(*Model){
		"reads none of those":    func(m *Model) { m.Inputs[0].Name, m.Inputs[1].Name = "area", "town" },
		`"city" has type number`: func(m *Model) { m.Inputs[1].Type = "number" },
		"has a different format": func(m *Model) { m.Inputs[0].Written = cell.CommaNumber },
		"its exposure":           func(m *Model) { m.Job.Data.Exposure = &job.Column{Column: "years"} },
		"it expects feature ids": func(m *Model) { m.Sparse = true },
		"different word ids":     func(m *Model) { m.words, m.names = map[string]int{}, artifact.NamesIn([]byte("a\nb")) },
	} {
		if err := homes(t, change).InheritContract(homes(t, unchanged)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// TestContractStays: the order of values stays that of the first version, and the first version can come back.
func TestContractStays(t *testing.T) {
	second := homes(t, func(m *Model) {
		m.Inputs[0].Type, m.Job.Data.Train.Columns = "category", []string{"city", "price", "size"}
	})
	if !slices.Equal(second.Order(), []string{"city", "size"}) {
		t.Errorf("%v is not the order of the file", second.Order())
	}
	if err := second.InheritContract(homes(t, unchanged)); err != nil || !slices.Equal(second.Order(), []string{"size", "city"}) || second.FileColumns() != nil {
		t.Error(err, second.Order(), second.FileColumns())
	}
	if err := homes(t, unchanged).InheritContract(second); err != nil {
		t.Error(err)
	}
}

func TestBag(t *testing.T) {
	r := &RowEncoder{maxRowBytes: maxSparseBytes, schema: &Schema{words: map[string]int{"new": 1, "new_york": 2, "don't": 3, "c++": 4}}}
	if r.bag([]byte(`"Don't," said brand-new New_York in c++. New!`)); string(r.text) != "1:2 2:1 3:1 4:1 " {
		t.Errorf("%s", r.text)
	}
}
