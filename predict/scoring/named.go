package scoring

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
	"parley/predict"
	"parley/predict/offline"
)

// checkNamed is Check for a model with named outputs.
func (o *Options) checkNamed(s *predict.Scorer) error {
	refuse := func(what, advice string) error {
		return param.Errorf(param.Invalid, "%s does not apply to %s, which is a %s model and predicts %s: %s",
			what, s.Stored.Dir(), s.Stored.Kind, s.DescribeOutput(), advice)
	}
	const omit = "omit the flag"
	switch {
	case o.Vectors:
		return refuse("parley transform", "use parley predict, which also writes vectors")
	case o.Recommend != nil:
		return refuse("parley recommend", "use parley predict")
	case o.Explain != 0:
		return refuse("--explain", omit)
	case o.SHAP:
		return refuse("--shap", omit)
	case o.Probabilities:
		return refuse("--probabilities", omit)
	case o.Threshold != nil:
		return refuse("--threshold", omit)
	case o.Interval != nil:
		return refuse("--interval", omit)
	case o.Format == NumPy && len(s.Outputs) > 1:
		return refuse("an .npy file", "write a table, or name a method that returns a single array with --method")
	case !o.IsTable() && (o.Format != NumPy || o.Directory):
		return refuse(fmt.Sprintf("the output format %q", o.Format), "write one of "+strings.Join(TableFormats, ", "))
	}
	return nil
}

// hasLists reports whether an array takes one column. Otherwise each element has its own, as Parley reads vectors.
func (s *scorer) hasLists() bool { return isTyped(s.Format) || s.Format == "jsonl" }

// namedFields returns the columns of a model's named outputs.
func (s *scorer) namedFields() (all []columnar.Field) {
	for _, o := range s.model.Outputs {
		switch {
		case len(o.Shape) == 0:
			all = append(all, field(o.Name, float32Type))
		case s.hasLists():
			all = append(all, field(o.Name, columnar.Type{ID: columnar.VectorType}))
		default:
			for i := range usermodel.Elements(o.Shape) {
				all = append(all, field(table.Element(o.Name, i), float32Type))
			}
		}
	}
	return all
}

// namedValues returns the number of values in the named outputs of a row.
func (s *scorer) namedValues() (n int) {
	for _, o := range s.model.Outputs {
		n += usermodel.Elements(o.Shape)
	}
	return n
}

// errorName returns the name of the column with the reasons for bad rows. An output may be named error itself, as that
// of an autoencoder often is.
func (s *scorer) errorName() string {
	name := errorColumn
	for slices.ContainsFunc(s.model.Outputs, func(o usermodel.Output) bool { return strings.EqualFold(o.Name, name) }) {
		name = "row_" + name
	}
	return name
}

// checkOutputNames rejects outputs that would share a column, such as the array a and the number a.0.
func (s *scorer) checkOutputNames() error {
	seen := map[string]bool{}
	for _, f := range s.namedFields() {
		if seen[f.Name] {
			return param.Errorf(param.Invalid, "two outputs of the model would have the column %q: "+
				"write parquet, arrow or jsonl, in which an array is one column", f.Name)
		}
		seen[f.Name] = true
	}
	return nil
}

// addNamed adds the cells of namedFields.
func (t *tableBuilder) addNamed(scores *predict.Scores, row int) {
	for k, o := range t.s.model.Outputs {
		if len(o.Shape) == 0 || !t.s.hasLists() {
			for _, x := range scores.Values(k, row) {
				t.number(float64(x))
			}
			continue
		}
		t.vector = t.vector[:0]
		if t.s.Format == "jsonl" {
			t.vector = scores.AppendOutput(t.vector, k, row)
		} else {
			for _, x := range scores.Values(k, row) {
				t.vector = binary.LittleEndian.AppendUint32(t.vector, math.Float32bits(x))
			}
		}
		t.Columns[t.next].AddText(t.vector)
		t.next++
	}
}

// noteNotFinite counts the good rows of a batch in which a named output is NaN or infinite.
func noteNotFinite(notes *offline.Notes, b *offline.Batch, scores *predict.Scores) {
	for row := 0; scores.Named != nil && row < scores.Rows; row++ {
		what := scores.NotFinite(row)
		if what == "" || b.BadRow(row) != nil {
			continue
		}
		if notes.NotFinite == 0 {
			notes.FirstNotFinite = fmt.Sprintf("row %d, where %s", b.Features.FirstRow+int64(row)+1, what)
		}
		notes.NotFinite++
	}
}
