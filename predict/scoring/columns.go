package scoring

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict"
	"parley/predict/offline"
)

const errorColumn = "error"

// hasClassColumn reports whether a decision threshold turns the predicted probabilities into classes.
func (s *scorer) hasClassColumn() bool {
	return s.model.Threshold != nil && s.model.Output == predict.Number
}

func field(name string, t columnar.Type) columnar.Field { return columnar.Field{Name: name, Exact: &t} }

// fields returns the columns of the table.
func (s *scorer) fields(e evidence) (all []columnar.Field) {
	for i, k := range s.kept {
		all = append(all, field(k.name, k.typeFor(e.Kept[i])))
	}
	return append(all, s.outputFields(e.Bad || s.Format == "jsonl")...)
}

// outputFields returns the columns after the kept ones, in the order in which a tableBuilder fills them.
func (s *scorer) outputFields(errors bool) (all []columnar.Field) {
	number := float64Type
	if !isTyped(s.Format) && s.data.Model.LabelOffset == 0 { // text has no more digits than were computed
		number = float32Type
	}
	switch {
	case s.model.Output == predict.Named:
		all = s.namedFields()
	case s.VectorColumn != "":
		all = append(all, field(s.VectorColumn, columnar.Type{ID: columnar.VectorType}))
	case s.Vectors:
		for k := range s.model.Dim {
			all = append(all, field(fmt.Sprint(s.model.Component, "_", k), float32Type))
		}
	case s.model.Output == predict.Class:
		all = append(all, field("prediction", labelType(s.model.Classes)))
	default:
		all = append(all, field("prediction", number))
	}
	if s.Interval != nil {
		all = append(all, field("lower", number), field("upper", number))
	}
	if s.hasClassColumn() {
		all = append(all, field("class", labelType(s.model.Classes)))
	}
	for k := 0; s.Probabilities && k < len(s.model.Classes); k++ {
		all = append(all, field("probability_"+s.model.Classes[k], number))
	}
	for _, name := range s.shap {
		all = append(all, field(name, number))
	}
	for k := range s.Explain {
		all = append(all, field(fmt.Sprint("feature_", k+1), stringType), field(fmt.Sprint("contribution_", k+1), float32Type))
	}
	if errors {
		all = append(all, field(s.errorName(), stringType))
	}
	return all
}

// checkNames rejects kept columns that are named like those of the output. DuckDB and Spark ignore case.
func (s *scorer) checkNames() error {
	output := s.outputFields(s.data.MaxBadRows > 0)
	for _, k := range s.kept {
		if slices.ContainsFunc(output, func(f columnar.Field) bool { return strings.EqualFold(f.Name, k.name) }) {
			hint := ""
			if strings.EqualFold(k.name, s.errorName()) {
				hint = ", or set --max-bad-rows 0"
			}
			return param.Errorf(param.Invalid, "--keep %s: the output has a column of this name already: rename it in the data, or omit it%s", k.name, hint)
		}
	}
	return nil
}

// tableBuilder makes the rows of the table from a batch and its scores.
type tableBuilder struct {
	table.Batch
	s             *scorer
	next          int // the column that gets the next cell
	contributions []predict.Contribution
	vector        []byte // scratch for a cell with a vector
}

func newTableBuilder(s *scorer, e evidence) *tableBuilder {
	t := &tableBuilder{s: s}
	for _, f := range s.fields(e) {
		kind := table.Text
		if f.Exact.ID == columnar.FloatType {
			kind = table.Number
		}
		t.Columns = append(t.Columns, table.Column{Kind: kind})
	}
	return t
}

func (t *tableBuilder) fill(ctx context.Context, b *offline.Batch, scores *predict.Scores) error {
	kept := copy(t.Columns, b.Cells.Columns)
	for i := range t.Columns[kept:] {
		t.Columns[kept+i].Clear()
	}
	t.Rows = scores.Rows
	for row := range t.Rows {
		t.next = kept
		if bad := b.BadRow(row); bad != nil {
			t.nullsUpTo(len(t.Columns) - 1)
			t.text(strings.ToValidUTF8(reason(*bad), "\uFFFD"))
			continue
		}
		t.addPrediction(scores, row)
		if err := t.addExplanation(ctx, b, row); err != nil {
			return err
		}
		t.nullsUpTo(len(t.Columns))
	}
	return nil
}

func (t *tableBuilder) addPrediction(scores *predict.Scores, row int) {
	switch s := t.s; {
	case s.model.Output == predict.Named:
		t.addNamed(scores, row)
	case s.VectorColumn != "":
		t.vector = appendFloat32s(t.vector[:0], scores.Vector(row))
		t.Columns[t.next].AddText(t.vector)
		t.next++
	case s.Vectors:
		for _, x := range scores.Vector(row) {
			t.number(float64(float32(x)))
		}
	case s.model.Output == predict.Class:
		t.text(scores.Class(row))
	default:
		t.number(scores.Number(row))
	}
	if t.s.Interval != nil {
		lower, upper := scores.Bounds(row)
		t.number(lower)
		t.number(upper)
	}
	if t.s.hasClassColumn() {
		t.text(scores.Class(row))
	}
	n := len(scores.Probabilities) / scores.Rows
	for _, p := range scores.Probabilities[row*n : (row+1)*n] {
		t.number(float64(p))
	}
}

func (t *tableBuilder) addExplanation(ctx context.Context, b *offline.Batch, row int) (err error) {
	if t.s.SHAP {
		for _, x := range t.s.model.SHAPRow(&b.Features, row) {
			t.number(x)
		}
	}
	if t.s.Explain == 0 {
		return nil
	}
	if t.contributions, err = t.s.model.Contributions(t.contributions, &b.Features, row, t.s.Explain); err != nil {
		return err
	}
	for _, c := range t.contributions {
		name := t.s.model.FeatureName(c.Column, func() (name string) {
			name, err = b.FeatureOf(ctx, row, c.Column)
			return name
		})
		if err != nil {
			return err
		}
		t.text(name)
		t.number(float64(c.Value))
	}
	return nil
}

func (t *tableBuilder) number(x float64) {
	t.Columns[t.next].AddNumber(x)
	t.next++
}

func (t *tableBuilder) text(x string) {
	t.Columns[t.next].AddText([]byte(x))
	t.next++
}

// nullsUpTo leaves the cells before a column missing.
func (t *tableBuilder) nullsUpTo(end int) {
	for ; t.next < end; t.next++ {
		t.Columns[t.next].AddMissing()
	}
}
