package model

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/internal/rows/batch"
	"parley/predict"
)

// ErrExecNotAllowed is wrapped by the error of opening a model that contains code without [Options.AllowExec].
var ErrExecNotAllowed = errors.New("the model contains code, which would run with your permissions")

// Options are the options of [OpenWith].
type Options struct {
	// AllowExec is the consent to running the code that a model of the kind custom contains, like --allow-exec of the
	// commands. The code runs in child processes, which are no sandbox. Set it only for models that you trust.
	AllowExec bool
	// Print, unless it is nil, gets each line that the code prints. It may be called from several goroutines at once.
	Print func(line string)
}

// OpenWith is [Open] with options. For a model that contains code it starts the first process, and the caller must call
// [Model.Close].
func OpenWith(dir string, o Options) (*Model, error) {
	m, err := predict.Open(dir)
	if err != nil {
		return nil, err
	}
	m.OnPrint = o.Print
	if o.AllowExec {
		m.AllowExec()
	}
	if err = m.Start(context.Background()); err == nil {
		return &Model{m}, nil
	}
	m.Close()
	if errors.Is(err, predict.ErrExecNotAllowed) {
		err = fmt.Errorf("%s: %w: use OpenWith and Options.AllowExec if you trust its author", dir, ErrExecNotAllowed)
	}
	return nil, err
}

// Close ends the processes of a model that contains code, whose predictions fail from then on. For other models it does
// nothing. The error is always nil.
func (m *Model) Close() error {
	m.m.Close()
	return nil
}

// Output describes a named output of a custom model.
type Output struct {
	Name string
	// Shape is that of the array for one row. It is empty for a single number.
	Shape []int64
}

// Outputs describes the outputs of a custom model. It is nil for other kinds.
func (m *Model) Outputs() (outputs []Output) {
	for _, o := range m.m.Outputs {
		outputs = append(outputs, Output{o.Name, slices.Clone(o.Shape)})
	}
	return outputs
}

// Named has the outputs of a custom model for one row, by name. A single number is a slice of one, and an array is in
// row-major order.
type Named map[string][]float32

// PredictNamed returns the outputs of a custom model for each row. One call with many rows is far faster than a call for
// each. An invalid row, an exception in the model's code, or an output that is NaN or infinite fails the whole call.
func (m *Model) PredictNamed(ctx context.Context, rows ...Row) ([]Named, error) {
	if m.m.Output != predict.Named {
		return nil, fmt.Errorf("this %s model has no named outputs: it predicts %s", m.Kind(), m.m.DescribeOutput())
	}
	c := &scratch{rows: m.m.Rows()}
	defer c.rows.Release()
	all := make([]Named, 0, len(rows))
	for i, row := range rows {
		c.setRow(m.m, row)
		if err := c.rows.End(); err != nil {
			return nil, err
		}
		take := c.rows.Batch
		if i == len(rows)-1 {
			take = c.rows.Last
		} else if !c.rows.Full() {
			continue
		}
		features, err := take()
		if err == nil {
			all, err = m.appendNamed(ctx, all, features)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// appendNamed appends the outputs for a batch.
func (m *Model) appendNamed(ctx context.Context, dst []Named, features *batch.CSR) ([]Named, error) {
	var scores predict.Scores
	if err := m.m.ScoreContext(ctx, &scores, features, false); err != nil {
		return nil, err
	}
	for row := range scores.Rows {
		named := make(Named, len(m.m.Outputs))
		for k, o := range m.m.Outputs {
			named[o.Name] = slices.Clone(scores.Values(k, row))
		}
		dst = append(dst, named)
	}
	return dst, scores.CheckNamed(features.FirstRow)
}
