// Package drift compares the distribution of each input column of a model in new data with that in its training data.
//
// Training uses a [Builder] to make a [Baseline], which is stored with the model. Evaluation counts rows into the bins of
// that baseline with a [Counter], merges the [Counts], and gets a [Report] for each column.
//
// A Baseline and a Counter are immutable, so goroutines may share them. A Builder and Counts are not safe for
// concurrent use.
package drift

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"parley/internal/diagnostics/related"
	"parley/internal/process/panics"
)

// Limits of the size of a Baseline.
const (
	maxValues      = 1000 // listed categories of a column
	maxValueBytes  = 128  // of one of them
	maxFeatures    = 1000 // columns of sparse rows
	numericBins    = 10   // of equal frequency, before frequent numbers get their own
	baselineFormat = 1
)

// Baseline has a histogram of each input column in the training data. docs/formats/model.md describes its JSON.
type Baseline struct {
	Format  int      `json:"format"`
	Columns []Column `json:"columns"`
	// Rows lets a warm start recognize the training rows. It is nil for streams, and for the models of earlier releases.
	Rows *related.Sketch `json:"rows,omitempty"`
}

// WithRows returns an encoded baseline with Rows, which may be nil. A malformed one is left for its readers to report.
func WithRows(encoded []byte, rows *related.Sketch) []byte {
	b := new(Baseline)
	if rows == nil || json.Unmarshal(encoded, b) != nil {
		return encoded
	}
	b.Rows = rows
	return b.Encode()
}

// Column is the histogram of one input column, or of one feature of sparse rows.
type Column struct {
	Name string `json:"name"`
	// Vector names the vector as which the column is reported, if any.
	Vector string `json:"vector,omitempty"`
	// Type is that of feature.Input. A time is binned by its hour of the week, and a text or a list by its length.
	Type string `json:"type"`
	// Feature is the model's column, of sparse rows.
	Feature *uint32 `json:"feature,omitempty"`
	// Edges are the upper bounds, inclusive, of all bins but the last one. Categories have none.
	Edges []float64 `json:"edges,omitempty"`
	// Values are the most frequent categories, each with a bin. The last bin has all others.
	Values  []string `json:"values,omitempty"`
	Counts  []int64  `json:"counts"` // rows in each bin
	Missing int64    `json:"missing"`
	// Median is that of a time, in seconds since 1970. It serves as an example, and is not compared.
	Median *int64 `json:"median,omitempty"`
	// Complete says that Values are taken to be all categories of the training data.
	Complete bool `json:"complete,omitempty"`
}

func (c *Column) categorical() bool { return c.Type == "category" }

// Categories returns the listed categories of each column, the most frequent first.
func (b *Baseline) Categories() map[string][]string {
	all := map[string][]string{}
	for _, c := range b.Columns {
		all[c.Name] = c.Values
	}
	return all
}

// Encode returns the JSON of a baseline, or nil if it has no columns.
func (b *Baseline) Encode() []byte {
	if len(b.Columns) == 0 {
		return nil
	}
	return panics.Must(json.Marshal(Baseline{baselineFormat, b.Columns, b.Rows})) // edges are finite
}

// Decode reads the result of Encode.
func Decode(text []byte) (*Baseline, error) {
	b := new(Baseline)
	if len(text) == 0 {
		return b, nil
	}
	if err := json.Unmarshal(text, b); err != nil {
		return nil, err
	}
	if b.Format != baselineFormat {
		return nil, errors.New("unsupported format: use a later version of Parley")
	}
	for _, c := range b.Columns {
		bins := len(c.Edges) + 1
		if c.categorical() {
			bins = len(c.Values) + 1
		}
		if len(c.Counts) != bins || !slices.IsSorted(c.Edges) || min(slices.Min(c.Counts), c.Missing) < 0 {
			return nil, fmt.Errorf("the histogram of column %q is corrupt", c.Name)
		}
	}
	return b, nil
}
