package artifact

import (
	"encoding/json"
	"slices"
	"testing"

	"parley/internal/job/kind"
	"parley/internal/param"
)

// TestKeys: of every kind, a model that begins with an earlier one of the same sizes has
// its parameters, whatever ranges they are asked for in, and each value of the file is
// one of them.
func TestKeys(t *testing.T) {
	sizes := kind.ModelSizes{Columns: 5, Classes: 2, Factors: 3, Components: 4, Layers: []int{5, 6, 2}}
	for _, name := range kind.Names(kind.All) {
		layout := kind.Of(name).Layout(sizes)
		m := &Model{Kind: name, Columns: 5, Job: json.RawMessage("{}"), Labels: []float32{0, 1}, Tensors: TensorsOf(layout)}
		next := float32(0)
		saved, err := Save(t.TempDir(), m, nil, func(w *Writer) error {
			for _, x := range m.Tensors {
				for range x.Elements() {
					next++
					if err := w.Float32([]float32{next}); err != nil {
						return err
					}
				}
			}
			return nil
		}, false)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		keys, err := saved.Keys()
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		sorted := slices.DeleteFunc(slices.Sorted(slices.Values(keys)), func(v float32) bool { return v == 0 })
		if len(sorted) != int(next) || len(slices.Compact(sorted)) != int(next) {
			t.Errorf("%s: %d values in the file, and the keys have %v", name, int(next), keys)
		}
		checkRanges(t, saved, keys)
	}
}

// checkRanges wants Set to return the parameters of ranges of all sizes.
func checkRanges(t *testing.T, m *Model, keys []float32) {
	t.Helper()
	b, err := m.Begin(m, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	for size := 1; size <= len(keys); size++ {
		var got []float32
		for lo := 0; lo < len(keys); lo += size {
			values := make([]float32, min(size, len(keys)-lo))
			if err := b.Set(values, param.Key(lo)); err != nil {
				t.Fatal(err)
			}
			got = append(got, values...)
		}
		if !slices.Equal(got, keys) {
			t.Fatalf("%s, ranges of %d keys: %v, want %v", m.Kind, size, got, keys)
		}
	}
	if err := b.Set(make([]float32, 2), param.Key(len(keys)-1)); param.KindOf(err) != param.Invalid {
		t.Errorf("%s: a key beyond the last one: %v", m.Kind, err)
	}
}
