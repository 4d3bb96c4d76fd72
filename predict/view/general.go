package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/report/display"
	"parley/internal/report/effects"
	"parley/internal/report/explain"
)

// general shows the weights of a linear model and the effects of an additive one. The other views build on it.
type general struct{}

func (general) Words(j *job.Job, _ *artifact.Report) Words {
	return Words{Model: describeModel(j), Kind: describeKind(j), Columns: "encoded features",
		Use: "predict", Show: "model show",
		NoHoldout: "No rows were held out (data.holdout), so expect worse metrics on new rows."}
}

// describeKind names the kind of a model. An additive model is a "gam", as it is among the candidates of a draft.
func describeKind(j *job.Job) string {
	m, name := &j.Model, j.Model.Kind
	if j.Additive() || m.Basis.Effects() != 0 { // the kind linear would only confuse, whereas the others name the loss
		name = strings.TrimPrefix(name+" gam", "linear ")
		if m.Basis != nil && m.Basis.Effects() == 0 {
			name += " without curves"
		}
	}
	return name
}

func describeModel(j *job.Job) string {
	nouns := map[objective.LabelType]string{objective.TwoClasses: "binary classifier", objective.Classes: "multiclass classifier"}
	text := fmt.Sprintf("a %s (%s)", cmp.Or(nouns[j.Model.RowLoss().Labels], "regression model"), describeKind(j))
	l := j.Data.Label
	if l == nil || l.Column == "" {
		return text
	}
	text += " that predicts " + l.Column
	if l.Above != nil {
		text += fmt.Sprintf(" > %v", *l.Above)
	} else if len(l.Map) == 2 {
		values := slices.Sorted(maps.Keys(l.Map))
		text += fmt.Sprintf(" (%s is %v, %s is %v)", values[0], l.Map[values[0]], values[1], l.Map[values[1]])
	}
	return text
}

// describeUnits says which weights of a linear model are not per unit of their column. It is empty if all are.
func describeUnits(m *artifact.Model) string {
	t, _ := m.UnindexedTransform() // the weights can be shown without it
	if t == nil || t.Rescaled() == nil {
		return ""
	}
	return fmt.Sprintf("The weights of %s apply after standardization, scaling or logarithms, and not to raw values. "+
		"parley model export --to npz has the means and scales.", display.Abbreviate(t.Rescaled(), 5))
}

func (general) Read(m *artifact.Model, top int, draw bool) (l Learned, err error) {
	if m.IsLinear() {
		l.Heaviest, err = explain.Heaviest(m, top)
		l.Units = describeUnits(m)
	}
	for _, o := range l.Heaviest {
		table, title := l.newTable(), "heaviest weights"
		if o.Class != "" {
			title += " of class " + display.Printable(o.Class)
		}
		display.Fprintf(table, "\n%s (bias %+.6g)\n", title, o.Bias)
		for _, name := range slices.Sorted(maps.Keys(o.Vectors)) {
			display.Fprintf(table, "  %.6g\t%s (the norm of its weights)\n", o.Vectors[name], display.Printable(name))
		}
		for _, weight := range slices.Concat(o.Positive, o.Negative) {
			display.Fprintf(table, "  %+.6g\t%s\n", weight.Weight, display.Printable(weight.Feature))
		}
	}
	if err != nil || !draw && !m.IsAdditive() {
		return l, err
	}
	read, err := effects.Read(m)
	if err == nil && draw {
		l.Subject, l.Page = "Effects", read.Parts()
	}
	if err == nil && m.IsAdditive() {
		l.Effects = read.Effects
		table := l.newTable()
		display.Fprintf(table, "\nimportance (mean absolute effect)\n")
		for _, e := range l.Effects[:min(len(l.Effects), 2*top)] {
			display.Fprintf(table, "  %.4g\t%s\t%s\n", e.Importance, e.Type, display.Printable(e.Name))
		}
	}
	return l, err
}
