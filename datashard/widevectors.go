package datashard

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// WideColumns names the columns of a file that is read as sparse rows, because its features are one of Spark's
// vectors with too many elements for a column each. It is the zero value for other data.
type WideColumns struct {
	Vector, Label string
	Unused        []string // other columns that could be features
	all           []string // the columns of the file
}

// hasSparseRows reports whether a typed file is read as sparse rows instead of a table.
func (p *columnPolicy) hasSparseRows(c *columnar.File) bool {
	return p.readWide(c).Vector != "" || c.Schema().Sparse
}

// readWide makes a file sparse if a wide vector of Spark's own type holds its features.
func (p *columnPolicy) readWide(c *columnar.File) WideColumns {
	w := p.chooseWide(c.Schema().Fields, c.Schema().Sparse)
	if w.Vector != "" {
		c.ReadWide(w.Vector, w.Label, p.Keep)
	}
	return w
}

// chooseWide returns the columns of a file if a wide vector holds its features. That is so if the model takes sparse
// rows, if the job lists just that vector, or if nothing else could be a feature. A draft also prefers the vector to
// other columns. isPair says that the file has only the vector and one numeric column.
func (p *columnPolicy) chooseWide(fields []columnar.Field, isPair bool) (w WideColumns) {
	s := p.request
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
		w.all = append(w.all, f.Name)
		ignored := s.ignores(f.Name) || s.Spec.Read[f.Name] == cell.AsIgnored || s.GivenRead[f.Name] == "ignore"
		switch {
		case ignored || !s.selects(f.Name):
			continue
		case f.Width > 0 && (len(listed) == 0 || len(listed) == 1 && isUnchanged(listed[0], f.Name)):
			vectors = append(vectors, f.Name)
		case f.Width > 0 || !f.Unsupported && !f.Index && !coltype.IsIDName(f.Name, feature.Rules):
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
		wanted = len(vectors) == 1 && p.scoresSparseRows()
	case s.ShowTypes: // a mere profile shows the table
		prefers := given && slices.Contains(numeric, w.Label) && s.Where == "" && s.Spec.Text == nil
		wanted = len(vectors) > 0 && s.Spec.Label != nil && (prefers || len(listed) > 0 || len(others) == 0)
	}
	if !wanted {
		return WideColumns{}
	}
	w.Vector, w.Unused = vectors[len(vectors)-1], others // a pipeline of Spark appends the result of each stage
	if p.Unlabeled {
		w.Label = ""
	}
	return w
}

// isUnchanged reports whether a feature is just the numbers of a column, since sparse rows cannot follow its options.
func isUnchanged(f job.Feature, column string) bool {
	return f.Numeric == column && len(f.More)+len(f.Transform)+f.Bins+f.Spline == 0 && f.Monotone == "" &&
		cmp.Or(f.Scale, 1) == 1
}

// checkLabels returns an error if labels are needed, but the first rows of a wide file have none. A column that the job
// does not name is an id and no label, if its values are distinct, and it is named like one or counts the rows.
func (r *request) checkLabels(w WideColumns, path string, labels []float32) error {
	if w.Vector == "" || r.Unlabeled || r.Spec.Target == fitting.NoTarget && !r.Evaluation {
		return nil
	}
	n := len(labels)
	distinct := n > 2 && len(slices.Compact(slices.Sorted(slices.Values(labels)))) == n
	isID := distinct && (coltype.IsIDName(w.Label, feature.Rules) || n > 20 && labels[n-1]-labels[0] == float32(n-1))
	if w.Label == "" || r.Spec.Label == nil && isID {
		return param.Errorf(param.Invalid, "%s: has no label beside the vectors of column %s: name a numeric column "+
			"with --label or data.label.column", path, table.Quote(w.Vector))
	}
	return nil
}

// keptMark precedes each cell of Source.Keep in a line of libsvm text, which so has them in its comment. The cells are
// in hexadecimal, since they may have any bytes.
const keptMark = " #"

// appendKept appends the kept cells of a row to its line.
func appendKept(line []byte, columns []table.Column, row int) []byte {
	for i := range columns {
		line = append(line[:len(line)-1], keptMark...)
		line = append(hex.AppendEncode(line, columns[i].AppendText(nil, row)), '\n')
	}
	return line
}

// keptCells returns the columns that appendKept has added to some lines.
func keptCells(text []byte, n int) []table.Column {
	columns := make([]table.Column, n)
	for line := range bytes.Lines(text) {
		for i, digits := range bytes.Split(line[:len(line)-1], []byte(keptMark))[1:] {
			value, _ := hex.AppendDecode(nil, digits) // appendKept has encoded them
			columns[i].AddText(value)
			columns[i].Missing[len(columns[i].Missing)-1] = len(value) == 0
		}
	}
	return columns
}
