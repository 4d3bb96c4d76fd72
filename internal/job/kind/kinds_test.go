package kind

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/numeric/objective"
)

// TestRows: what a row names is there, and no two rows have one name.
func TestRows(t *testing.T) {
	names := Names(All)
	for i, k := range kinds {
		if k.Name == "" || k.For == "" || slices.Contains(names[:i], k.Name) || Of(k.Name) != &kinds[i] {
			t.Errorf("row %d: %q for %q", i, k.Name, k.For)
		}
		if len(k.Losses) == 0 && k.Method == "" && !k.RunsCode || k.Method != "" && k.MethodFor("newton").Name != k.Method {
			t.Errorf("%s: the losses %q, and the method %q", k.Name, k.Losses, k.Method)
		}
		for _, loss := range k.Losses {
			if l := k.Loss(loss); l.Labels == objective.Ignored || len(l.Metrics) == 0 {
				t.Errorf("%s: nothing is known of the loss %s", k.Name, loss)
			}
		}
		for _, loss := range k.Adapts {
			if !slices.Contains(k.Losses, loss) {
				t.Errorf("%s adapts to %s, which is none of its losses", k.Name, loss)
			}
		}
	}
	if k := Of("none"); k.Name != "" || k.IsConvex() || k.Loss("").Labels != objective.Ignored {
		t.Errorf("an unknown kind is %+v", k)
	}
}

// TestMethodFor: optimizer.kind selects a method only if that is an optimizer, and the model kind has
// none of its own.
func TestMethodFor(t *testing.T) {
	for _, c := range [][3]string{{"logistic", "adagrad", "minibatch"}, {"logistic", "newton", "newton"}, {"fm", "gibbs", "gibbs"},
		{"logistic", "lanczos", "minibatch"}, {"lsi", "adagrad", "lanczos"}, {"lsi", "newton", "lanczos"}, {"", "", "minibatch"}} {
		if got := Of(c[0]).MethodFor(c[1]).Name; got != c[2] {
			t.Errorf("%s with %s: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

// some are sizes that have no number twice, so that none can stand for another.
var some = ModelSizes{Columns: 11, Classes: 3, Factors: 4, Components: 6, Layers: []int{11, 7, 5, 2}}

// TestLayouts: every key belongs to one tensor, and the shapes say how many there are.
func TestLayouts(t *testing.T) {
	for _, k := range kinds {
		if k.RunsCode { // it has no columns; TestSections covers it
			continue
		}
		l := k.Layout(some)
		column, tail := make([]int, l.Width), make([]int, l.Tail)
		for _, x := range l.Tensors {
			keys, n := tail, x.Elements()
			if x.Width > 0 {
				keys, n = column, x.Width
				if x.Elements() != n*int(some.Columns) {
					t.Errorf("%s: %s has the shape %v for %d keys a column", k.Name, x.Name, x.Shape, n)
				}
			}
			for i := range n {
				keys[x.First+i]++
			}
		}
		for _, times := range append(column, tail...) {
			if times != 1 {
				t.Errorf("%s: keys of a column are in %v tensors, those behind them in %v", k.Name, column, tail)
				break
			}
		}
		if l.Width == 0 || l.Keys() != uint64(11*l.Width+l.Tail) {
			t.Errorf("%s: %d keys, %d a column", k.Name, l.Keys(), l.Width)
		}
	}
}

// TestRead: the sizes that the tensors of a file say lead to the same tensors.
func TestRead(t *testing.T) {
	for _, k := range kinds {
		read := ModelSizes{Columns: some.Columns, Classes: some.Classes, Layers: []int{11}}
		want := k.Layout(some).Stored()
		for _, x := range want {
			read.Read(&k, x.Name, x.Shape)
		}
		got := k.Layout(read).Stored()
		if !slices.EqualFunc(want, got, func(a, b Tensor) bool { return a.Name == b.Name && slices.Equal(a.Shape, b.Shape) }) {
			t.Errorf("%s: the file has %v, and is read as %v", k.Name, want, got)
		}
	}
}

func TestGuide(t *testing.T) {
	got := Guide()
	if !strings.HasPrefix(got, "logistic or hinge for binary classification, softmax for multiclass classification, linear for regression, ") {
		t.Error(got)
	}
	last := kinds[len(kinds)-1]
	if !strings.HasSuffix(got, " or "+last.Name+" for "+last.For+".") {
		t.Error(got)
	}
}
