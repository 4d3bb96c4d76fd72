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
	Rejected int64   `json:",omitempty"` // messages that could not be decoded into rows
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

// Changes lists the columns in which some rows differ from the stream's head, the first rows, to which the features
// were fitted.
type Changes struct {
	Added    []string `json:",omitempty"` // not in the head, so the model does not use them
	Lacking  []string `json:",omitempty"` // used by the model, but absent from the rows
	Clipped  []string `json:",omitempty"` // they had no scale in the head, and have values beyond their limits
	Metadata []string `json:",omitempty"` // used by the model, though they are metadata of Debezium change events
	Encoded  []string `json:",omitempty"` // their values look like base64-encoded decimals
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
	Place   string // where a recently clipped row is in the stream
}

// Prediction is listed in Outliers.Columns if a predicted mean was clipped.
const Prediction = "the prediction"

// With returns the sum of o and later ones.
func (o Outliers) With(later Outliers) Outliers {
	return Outliers{o.Rows + later.Rows, union(o.Columns, later.Columns), cmp.Or(later.Place, o.Place)}
}

// Order asks a node for one thing. The node responds with a Report that has the same Ticket. Prefetch and Step get no
// response.
type Order struct {
	Ticket uint64

	Fit      *FitHead    `json:",omitempty"`
	Cut      *Cut        `json:",omitempty"`
	Prefetch *Entry      `json:",omitempty"` // a step will soon need this segment
	Step     *Step       `json:",omitempty"`
	Score    []plan.Unit `json:",omitempty"` // the rows of the current step, by worker; one Report for each
	Test     bool        `json:",omitempty"` // score data.test
	Stage    bool        `json:",omitempty"` // write the model to the node's data directory
	Install  *Install    `json:",omitempty"`
}

// Origin says where in the stream a job begins and ends. The node that gets it determines the fields that are nil, and
// returns them in its Report.
type Origin struct {
	Start *segment.Position `json:",omitempty"`
	End   *segment.Position `json:",omitempty"` // stays nil with run.until forever
	Head  *segment.Segment  `json:",omitempty"` // the rows that features and scales are fitted to
	// HeadRest are the further segments of the head, if the first one has too few rows.
	HeadRest []segment.Segment `json:",omitempty"`
}

// FitHead asks a trainer for the manifest of the head of the stream. It returns none for fewer than MinRows rows.
type FitHead struct {
	Origin
	MinRows int64
}

// Cut asks a trainer to cut the segment that follows a position, and to count its rows.
type Cut struct {
	Number      int64
	From        segment.Position
	End         *segment.Position `json:",omitempty"` // as in Origin
	Rows, Bytes int64             // upper bounds on the size of the segment
}

// Step tells a trainer which rows the following Score orders and worker assignments refer to.
type Step struct {
	plan.Step
	Entry   Entry
	History outlier.History `json:",omitempty"` // the outlier history of all earlier steps
}

// Install asks the node that has staged a model to publish it.
type Install struct {
	Report json.RawMessage // report.json, without the details of the model, which the node adds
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
	// Waiting marks an interim report: the node has met the error that accompanies it, and is retrying the order.
	Waiting bool `json:",omitempty"`

	Origin   Origin         `json:",omitzero"`  // for FitHead and Cut orders
	Manifest *plan.Manifest `json:",omitempty"` // for FitHead
	Entry    *Entry         `json:",omitempty"` // for Cut; for FitHead, it has the head's row count
	Unit     *plan.Unit     `json:",omitempty"` // for Score
	Scored   Scored         `json:",omitzero"`  // for Score and Test
	Version  int            `json:",omitempty"` // for Install; 0 if a newer model is published
	// Bad has the first few bad rows for a Score order, and the first few rejected messages for a Cut order.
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
	// Empty counts, for each field of JSON that nearly all rows of the head have, the usable rows of the shards in which
	// it has no value at all. Only a trainer's report has it, and no sum.
	Empty map[string]int64 `json:",omitempty"`
	// Terms counts the text terms that were looked up in the vocabulary, and Dropped those that were not found.
	Terms, Dropped int64           `json:",omitempty"`
	Summary        *metric.Summary `json:",omitempty"`
	Drift          drift.Counts    `json:",omitzero"`
	Outliers       Outliers        `json:",omitzero"`
	History        outlier.History `json:",omitempty"` // what the rows add to Step.History
}

// NewSummary returns an empty summary for scores of a stream. It keeps 16 bits of a score, so that its size is
// bounded, and margins closer than 1 part in 128 count as ties.
func NewSummary() *metric.Summary { return &metric.Summary{Bits: 16} }
