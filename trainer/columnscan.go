package trainer

import "parley/internal/linalg/buffer"

// This file lets a model compute sums over all its columns although its parameters are not in memory together, as those
// of a large topic model may not be. The evaluation (topicmodel.go) uses it, and so does code that saves or loads such
// a model.
//
// A column is a feature of the model, such as a word, and has width parameters, such as one for each topic. The tail is
// the parameters after the last column. A Finisher converts the parameters that the servers train to those of the saved
// model, as from counts to probabilities, for which it may need such sums.

// ColumnScan passes the parameters of all columns of a model to visit, in order and in runs of whole columns. A run is
// valid only during the call. It lets a model sum over parameters that are not in memory together.
type ColumnScan func(visit func(columns []float32)) error

// ScanAlignment divides the number of columns in each run of ScanColumns, except the last. Models may round their sums
// after so many columns, so it is part of their arithmetic. Changing it would change the bits of such models.
const ScanAlignment = 1024

// ScanColumns returns the ColumnScan of a model with so many columns of a width. read returns the parameters of the
// columns that it is given. Further values, such as the tail, may follow them, and are ignored.
func ScanColumns(columns int64, width int, read func(columns []uint32) ([]float32, error)) ColumnScan {
	// A run has about runKeys parameters, or ScanAlignment columns if those have more. Narrow columns thus come in
	// longer runs, which saves round trips.
	const runKeys = 1 << 16
	step := int64(ScanAlignment * max(1, runKeys/ScanAlignment/width))
	return func(visit func([]float32)) error {
		for first := int64(0); first < columns; first += step {
			run := buffer.Consecutive(nil, first, min(first+step, columns))
			weights, err := read(run)
			if err != nil {
				return err
			}
			visit(weights[:len(run)*width])
		}
		return nil
	}
}

// ColumnSummer is a Model whose result for a row also depends on sums over the columns that the row lacks.
type ColumnSummer interface {
	// WithSums returns a model that has these sums. It takes rows whose columns batch.CSR.Own has renumbered from 0,
	// with only the parameters of these columns and the tail, and gives the same bits as this model does with all
	// parameters. scan must be from ScanColumns.
	WithSums(scan ColumnScan) (Model, error)
}

// FinishAll converts all parameters of the servers to those of the saved model. The last tail of them belong to no
// column.
func FinishAll(f Finisher, parameters []float32, tail int) {
	columns := parameters[:len(parameters)-tail]
	convert, _ := f.Finish(parameters[len(columns):], func(visit func([]float32)) error {
		visit(columns)
		return nil // so Finish cannot fail
	})
	convert(0, columns)
}
