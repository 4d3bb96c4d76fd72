// Package streamjob has the orders and reports that the coordinator exchanges with the nodes of a stream job, in
// addition to those of all jobs (docs/adr/0041-streams.md). They are plain values that travel as JSON.
package streamjob

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/internal/diagnostics/drift"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/stream/outlier"
	"parley/internal/stream/segment"
)

// Entry is a segment in the log of a job.
type Entry struct {
	Number   int64 // from 0
	Segment  segment.Segment
	Rows     int64   // including bad ones
	Rejected int64   `json:",omitempty"` // messages that are no rows
	Digest   string  // the data hash of the rows
	Changed  Changes `json:",omitzero"`
}

// Offsets says where the segment is in the stream.
func (e *Entry) Offsets() string {
	var all []string
	for _, r := range e.Segment.Ranges {
		all = append(all, fmt.Sprintf("offsets %d to %d of partition %s", r.From.At, r.To.At, r.Partition))
	}
	if len(all) > maxNames {
		all = append(all[:maxNames], "and others")
	}
	return strings.Join(all, ", ")
}

// Changes are the columns by which some rows differ from the head of their stream.
type Changes struct {
	Added    []string `json:",omitempty"` // the model does not use them
	Lacking  []string `json:",omitempty"` // the model uses them
	Clipped  []string `json:",omitempty"` // they had no scale in the head, and have values beyond their limits
	Metadata []string `json:",omitempty"` // the model uses them, but they describe change events
	Encoded  []string `json:",omitempty"` // they look like decimals in base64
}

// With returns the union of both, sorted, with a bounded number of columns.
func (c Changes) With(more Changes) Changes {
	return Changes{union(c.Added, more.Added), union(c.Lacking, more.Lacking), union(c.Clipped, more.Clipped),
		union(c.Metadata, more.Metadata), union(c.Encoded, more.Encoded)}
}

// maxNames bounds the columns or partitions that a message names.
const maxNames = 20

func union(a, b []string) []string {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
	return all[:min(len(all), maxNames)]
}

// Outliers describes the rows that were clipped.
type Outliers struct {
	Rows    int64
	Columns []string
	Place   string // of a recent one
}

// Prediction is listed in Outliers.Columns if a predicted mean was clipped.
const Prediction = "the prediction"

// With returns the sum of o and later ones.
func (o Outliers) With(later Outliers) Outliers {
	return Outliers{o.Rows + later.Rows, union(o.Columns, later.Columns), cmp.Or(later.Place, o.Place)}
}

// Order asks a node for one thing. A Report with its Ticket is the response, except to Prefetch and Step.
type Order struct {
	Ticket uint64

	Fit      *Fit        `json:",omitempty"`
	Cut      *Cut        `json:",omitempty"`
	Prefetch *Entry      `json:",omitempty"` // a step will soon need this segment
	Step     *Step       `json:",omitempty"`
	Score    []plan.Unit `json:",omitempty"` // the rows of the current step, by worker; one Report for each
	Test     bool        `json:",omitempty"` // score data.test
	Stage    bool        `json:",omitempty"` // write the model to the node's data directory
	Install  *Install    `json:",omitempty"`
}

// Origin says where a job begins and ends. A node fills in what is nil.
type Origin struct {
	Start *segment.Position `json:",omitempty"`
	End   *segment.Position `json:",omitempty"` // stays nil with run.until forever
	Head  *segment.Segment  `json:",omitempty"` // the rows that features and scales are fitted to
	// HeadRest are the further segments of the head, if the first one has too few rows.
	HeadRest []segment.Segment `json:",omitempty"`
}

// Fit asks a trainer for the manifest of the head of the stream. It returns none for fewer than MinRows rows.
type Fit struct {
	Origin
	MinRows int64
}

// Cut asks a trainer to cut the segment that follows a position, and to count its rows.
type Cut struct {
	Number      int64
	From        segment.Position
	End         *segment.Position `json:",omitempty"` // as in Origin
	Rows, Bytes int64             // at most
}

// Step tells a trainer which rows the next units and assignments are about.
type Step struct {
	plan.Step
	Entry   Entry
	History outlier.History `json:",omitempty"` // of the steps before
}

// Install asks the node that has staged a model to publish it.
type Install struct {
	Report json.RawMessage // report.json, but for what the node knows of the model
	// Checkpoint is the directory of the checkpoint that has the same parameters.
	Checkpoint string `json:",omitempty"`
}

// CheckpointExtra is what the coordinator stores in the manifest of a stream job's checkpoint.
type CheckpointExtra struct {
	Stream json.RawMessage `json:"stream,omitempty"` // offsets and metrics
	Head   []byte          `json:"head,omitempty"`   // the packed manifest of the head
}

// Report is the response to an Order. The fields that the order does not ask for are zero.
type Report struct {
	Ticket uint64
	// Waiting says that this is no response yet: the node retries after the error that comes with the report.
	Waiting bool `json:",omitempty"`

	Origin   Origin         `json:",omitzero"`  // of Fit and Cut
	Manifest *plan.Manifest `json:",omitempty"` // of Fit
	Entry    *Entry         `json:",omitempty"` // of Cut; of Fit, with the row count of the head
	Unit     *plan.Unit     `json:",omitempty"` // of Score
	Scored   Scored         `json:",omitzero"`  // of Score and Test
	Version  int            `json:",omitempty"` // of Install; 0 if a newer model is published already
	// Bad are the first few bad rows, of Score, and the first few rejected messages, of Cut.
	Bad []plan.BadRow `json:",omitempty"`
}

// MaxExamples bounds Report.Bad.
const MaxExamples = 100

// Scored is the result of progressive validation: rows are scored before the model learns from them.
type Scored struct {
	Rows    int64 // usable ones
	Bad     int64
	Unknown int64   // values of features that the model has no parameters for
	Changed Changes `json:",omitzero"`
	// Terms were looked up in a vocabulary, and Dropped are those of them that it lacks.
	Terms, Dropped int64           `json:",omitempty"`
	Summary        *metric.Summary `json:",omitempty"`
	Drift          drift.Counts    `json:",omitzero"`
	Outliers       Outliers        `json:",omitzero"`
	History        outlier.History `json:",omitempty"` // what the rows add to Step.History
}

// NewSummary returns an empty summary for scores of a stream. It keeps 16 bits of a score, so that its size is
// bounded, and margins closer than 1 part in 128 count as ties.
func NewSummary() *metric.Summary { return &metric.Summary{Bits: 16} }
