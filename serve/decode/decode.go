// Package decode finds the rows in the bodies of requests: in JSON, tensors, csv, libsvm and Parquet. Each
// form is a Source, which hands the cells of one row after the other to a Sink. No table is built in between.
// Package serve chooses the Source. Errors blame the request, unless they come from Sink.End.
package decode

import "parley/predict"

// Source hands rows to a Sink. It changes nothing, so it can be run again for another model.
type Source func(*Sink) error

// Sink takes the rows of a request. Only one goroutine at a time may use it.
type Sink struct {
	Model *predict.Model
	Rows  *predict.Rows
	// End is called when a row has all its cells. An error ends the Source.
	End func() error

	room [32]byte // for the text of a number
}

// MaxColumns bounds the columns that a request names. Each takes more memory than its name.
const MaxColumns = 1 << 16
