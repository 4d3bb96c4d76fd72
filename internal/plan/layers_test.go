package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// TestLayersTile: the parts of the tail follow each other without gaps.
func TestLayersTile(t *testing.T) {
	l := Layers{7, 5, 4, 3}
	next := 0
	for i := 1; i < l.Count(); i++ {
		from, to := l.Weights(i)
		if from != next || to-from != l[i]*l[i+1] {
			t.Errorf("weights of layer %d: %d to %d", i, from, to)
		}
		next = to
	}
	if next != l.TailWeights() {
		t.Errorf("%d weights, want %d", l.TailWeights(), next)
	}
	for i := range l.Count() {
		from, to := l.Biases(i)
		if from != next || to-from != l[i+1] {
			t.Errorf("biases of layer %d: %d to %d", i, from, to)
		}
		next = to
	}
	if next != l.Tail() || l.Width(0) != 5 || l.Width(4) != 7 || l.Count() != 3 {
		t.Errorf("a tail of %d, want %d", l.Tail(), next)
	}
}

// TestEmbeddedPlan: the layers on embeddings have the last range to themselves, which
// alone is dense.
func TestEmbeddedPlan(t *testing.T) {
	for _, ranges := range []int{1, 2, 7} {
		j := newJob(2, 16, 0)
		j.Model.Kind, j.Model.Dim, j.Model.Layers, j.Run.Ranges = "wide_deep", 3, []int{5}, ranges
		m := manifest(200)
		m.Fields = []batch.Field{{}, {First: 40, Number: true}, {First: 41}}
		p := New(j, m)
		if want := (Layers{100, 7, 5, 1}); !slices.Equal(p.Layers, want) || p.Width != 4 || p.Whole {
			t.Fatalf("layers %v, %d keys a column", p.Layers, p.Width)
		}
		next := param.Key(0)
		for i, s := range p.Ranges {
			if s.Lo != next || s.Dense != (i == len(p.Ranges)-1) || s.Dense == (s.Width == 4) {
				t.Errorf("%d ranges: range %d is %v", ranges, i, s)
			}
			next = s.Hi
		}
		if last := p.Ranges[len(p.Ranges)-1]; next != p.Keys || last.Lo != p.Bias() || len(p.Ranges) != max(2, ranges) {
			t.Errorf("ranges %v of %d keys", p.Ranges, p.Keys)
		}
		if p.Penalized() != p.Bias()+param.Key(p.Layers.TailWeights()) {
			t.Errorf("l2 is for keys below %d", p.Penalized())
		}
	}
}

// TestLayersLieInLayout: the table of kinds has the tensors of layers where Layers says.
func TestLayersLieInLayout(t *testing.T) {
	l := Layers{7, 5, 4, 3}
	layout := kind.Of("mlp").Layout(kind.ModelSizes{Columns: 7, Layers: l})
	if layout.Width != l.Width(0) || layout.Tail != l.Tail() || layout.Weights != l.TailWeights() {
		t.Errorf("%+v", layout)
	}
	for _, x := range layout.Stored() {
		var i, from int
		var what string
		if _, err := fmt.Sscanf(strings.Replace(x.Name, ".", " ", 1), "layer%d %s", &i, &what); err != nil {
			t.Fatal(err)
		}
		if what == "bias" {
			from, _ = l.Biases(i)
		} else if i > 0 {
			from, _ = l.Weights(i)
		}
		if x.First != from {
			t.Errorf("%s begins at %d, want %d", x.Name, x.First, from)
		}
	}
}
