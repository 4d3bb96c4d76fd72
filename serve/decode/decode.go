// Package decode parses the rows in request bodies: JSON, tensors, csv, libsvm and Parquet. Each format is a
// Source, which passes the cells to a Sink row by row, without building a table. Package serve chooses the Source.
// Errors mean that the request is invalid, unless they come from Sink.End.
package decode

import "parley/predict"

// Source passes rows to a Sink. It does not modify the body, so it can be run again for another model.
type Source func(*Sink) error

// Sink receives the rows of a request. It is not safe for concurrent use.
type Sink struct {
	Model *predict.Model
	Rows  *predict.RowEncoder
	Echo  *Echo // nil unless the rows are recorded
	// End is called when a row has all its cells. An error ends the Source.
	End func() error

	buffer [32]byte // for the text of a number
}

// MaxColumns bounds the columns that a request names. Each takes more memory than its name.
const MaxColumns = 1 << 16
