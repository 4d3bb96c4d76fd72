package columnuse

import (
	"cmp"
	"context"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/vectorcell"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// ScoresSparseRows reports whether the rows are read for a model of sparse rows.
func (p *Policy) ScoresSparseRows() bool {
	fitted := p.Fitted
	return fitted != nil && fitted.Trained != nil && (p.Transform() == nil || p.Transform().TakesSparse())
}

// HasSparseRows reports whether a typed file is read as sparse rows instead of a table.
func (p *Policy) HasSparseRows(c *columnar.File) bool {
	return p.ReadWide(c).Vector != "" || c.Schema().Sparse
}

// HasWideStrings is mayHaveWideText for a typed file. It reads its first rows, and leaves errors to the scan.
func (p *Policy) HasWideStrings(ctx context.Context, c columnar.Source) bool {
	found, _ := p.MeasureTyped(ctx, c, p.MayBeVector)
	return len(found.Widths) > 0
}

// ReadWide makes a file sparse if a wide vector of Spark's own type holds its features.
func (p *Policy) ReadWide(c *columnar.File) vectorcell.WideColumns {
	w := p.chooseWide(c.Schema().Fields, c.Schema().Sparse)
	if w.Vector != "" {
		c.ReadWide(w.Vector, w.Label, p.Keep)
	}
	return w
}

// chooseWide returns the columns of a file if a wide vector holds its features. That is so if the model takes sparse
// rows, if the job lists just that vector, or if nothing else could be a feature. A draft also prefers the vector to
// other columns. isPair says that the file has only the vector and one numeric column.
func (p *Policy) chooseWide(fields []columnar.Field, isPair bool) (w vectorcell.WideColumns) {
	s := p.Request
	if !slices.ContainsFunc(fields, func(f columnar.Field) bool { return f.Width > 0 }) || s.Spec.Module != nil {
		return w
	}
	scores := s.Fitted != nil && s.Fitted.Trained != nil
	if scores {
		s = s.Fitted.Trained
	}
	listed := slices.DeleteFunc(slices.Clone(s.Spec.Features), func(f job.Feature) bool { return f.Ignore != "" })
	var vectors, others, numeric []string
	for _, f := range fields {
		w.All = append(w.All, f.Name)
		ignored := s.Ignores(f.Name) || s.Spec.Read[f.Name] == cell.AsIgnored || s.GivenRead[f.Name] == "ignore"
		switch {
		case ignored || !s.Selects(f.Name):
			continue
		case f.Width > 0 && (len(listed) == 0 || len(listed) == 1 && isUnchanged(listed[0], f.Name)):
			vectors = append(vectors, f.Name)
		case f.Width > 0 || !f.Unsupported && !f.Index && !coltype.IsIDName(f.Name):
			others = append(others, f.Name)
		case !isPair: // a single numeric column may be a label such as class_id
			continue
		}
		if f.Kind == table.Number {
			numeric = append(numeric, f.Name)
		}
	}
	given := s.Spec.Label != nil && s.Spec.Label.Column != ""
	w.Label = datastats.UsualLabel(fitting.Spec{}, numeric)
	if given {
		w.Label = s.Spec.Label.Column
	} else if len(numeric) == 1 && len(others) <= 1 { // any other column might be the label as well
		w.Label = numeric[0]
	}
	others = slices.DeleteFunc(others, func(name string) bool { return name == w.Label })
	wanted := len(vectors) == 1 && (len(listed) > 0 || len(others) == 0)
	switch {
	case scores:
		wanted = len(vectors) == 1 && p.ScoresSparseRows()
	case s.ShowTypes: // a mere profile shows the table
		prefers := given && slices.Contains(numeric, w.Label) && s.Where == "" && s.Spec.Text == nil
		wanted = len(vectors) > 0 && s.Spec.Label != nil && (prefers || len(listed) > 0 || len(others) == 0)
	}
	if !wanted {
		return vectorcell.WideColumns{}
	}
	// a pipeline of Spark appends the result of each stage
	w.Vector = vectors[len(vectors)-1]
	w.Unused = others
	if p.Unlabeled {
		w.Label = ""
	}
	return w
}

// ChooseWideText is chooseWide for vectors in text. A job that lists one that it cannot have is an error.
func (p *Policy) ChooseWideText(fields []columnar.Field, path string) (vectorcell.WideColumns, error) {
	wide := p.chooseWide(fields, len(fields) == 2)
	if spec := &p.Spec; spec.Mentions(wide.Vector) && !p.asksForNumbers(wide.Vector) { // it is text or a category
		wide = vectorcell.WideColumns{}
	}
	for _, f := range fields {
		if f.Width > 0 && f.Name != wide.Vector && p.asksForNumbers(f.Name) && p.Transform() == nil {
			return wide, param.Errorf(param.Invalid, "%s: the vectors of column %s have %d elements, too many to be "+
				"transformed or combined with other features: set data.features=[{numeric: %s}], or leave them out",
				path, table.Quote(f.Name), f.Width, f.Name)
		}
	}
	return wide, nil
}

// isUnchanged reports whether a feature is just the numbers of a column, since sparse rows cannot follow its options.
func isUnchanged(f job.Feature, column string) bool {
	return f.Numeric == column && len(f.More)+len(f.Transform)+f.Bins+f.Spline == 0 && f.Monotone == "" &&
		cmp.Or(f.Scale, 1) == 1
}

// CheckWideLabels returns an error if labels are needed, but the first rows of a wide file have none. A column that the
// job does not name is an id and no label, if its values are distinct, and it is named like one or counts the rows.
func (r *Request) CheckWideLabels(w vectorcell.WideColumns, path string, labels []float32) error {
	if w.Vector == "" || r.Unlabeled || r.Spec.Target == fitting.NoTarget && !r.Evaluation {
		return nil
	}
	n := len(labels)
	distinct := n > 2 && len(slices.Compact(slices.Sorted(slices.Values(labels)))) == n
	isID := distinct && (coltype.IsIDName(w.Label) || n > 20 && labels[n-1]-labels[0] == float32(n-1))
	if w.Label == "" || r.Spec.Label == nil && isID {
		return param.Errorf(param.Invalid, "%s: has no label beside the vectors of column %s: name a numeric column "+
			"with --label or data.label.column", path, table.Quote(w.Vector))
	}
	return nil
}
