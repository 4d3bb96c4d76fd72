// Package segment has the positions and segments of a stream. Package datashard/connector/stream cuts and reads
// segments, and the coordinator records them. All types are plain values that encode as JSON.
package segment

import (
	"encoding/json"
	"maps"
	"time"

	"parley/internal/param"
)

// Offset is a place between two rows of a partition.
type Offset struct {
	// At is a Kafka offset, the number of records of a Kinesis shard that were read, a version of a Delta
	// table, or a byte offset in a file.
	At int64 `json:"at"`
	// Token is whatever else the source needs to continue there, such as a sequence number.
	Token string `json:"token,omitempty"`
}

// Position says how far each partition has been read. The partitions of a directory are its newest files.
// Its size does not grow with the age of the stream. Positions are never modified.
type Position struct {
	Offsets map[string]Offset `json:"offsets,omitempty"`
	// State is the source's own, such as the ID of a topic.
	State json.RawMessage `json:"state,omitempty"`
}

// Numbers returns the offsets as reports show them.
func (p Position) Numbers() map[string]int64 {
	numbers := map[string]int64{}
	for partition, offset := range p.Offsets {
		numbers[partition] = offset.At
	}
	return numbers
}

// Range is the rows of one partition from an offset up to another.
type Range struct {
	Partition string `json:"partition"`
	From      Offset `json:"from"`
	To        Offset `json:"to"`
}

// Segment is a finite part of a stream: the rows of its ranges, in order. A range may have fewer rows than it spans
// offsets, or none at all, as in a compacted Kafka topic.
type Segment struct {
	Ranges []Range `json:"ranges,omitempty"`
	// Forget lists the partitions that are removed from the position after this segment, which keeps positions small.
	Forget []string `json:"forget,omitempty"`
	// State becomes Position.State after the segment.
	State json.RawMessage `json:"state,omitempty"`
	// Rules is the version of the rules by which messages are decoded. It is 0 in segments logged by Parley 0.2.1,
	// which are decoded without message headers, schema registry subjects and Layout, so that their rows still match
	// the logged digest. Layout is not stored: the caller sets it before it reads the segment.
	Rules  int    `json:"rules,omitempty"`
	Layout Layout `json:"-"`
	// Skipped describes rows that the source deleted before they were read, and that Config.SkipGone allowed to skip.
	Skipped []GoneError `json:"skipped,omitempty"`
	// Lag is how far the end of the segment was behind the end of the stream when the segment was cut.
	Lag Lag `json:"lag,omitzero"`
	// Last says that the segment, which may be empty, reaches the end position that was passed to Source.Cut.
	Last bool `json:"last,omitempty"`
	// Searching says that the source is still skipping a period without rows. Even if the segment is empty, the next
	// Cut will make progress.
	Searching bool `json:"-"`
}

// UsesLayout reports whether the segment's messages are decoded with their headers, subjects and Layout.
func (s Segment) UsesLayout() bool { return s.Rules > 0 }

// Lag is how far a position is behind the end of its stream.
type Lag struct {
	Behind int64  `json:"behind"`
	Unit   string `json:"unit"` // messages (Kafka), milliseconds (Kinesis), versions (Delta) or bytes (directory)
	// Held is the amount that cannot be read until an open transaction ends. It is not included in Behind.
	Held int64 `json:"held,omitempty"`
	// Unavailable are partitions that were left out, because their server did not respond.
	Unavailable []string `json:"unavailable,omitempty"`
}

// Total returns the lag that users see.
func (l Lag) Total() int64 { return l.Behind + l.Held }

// CaughtUp reports whether nothing is left, or only as much as a line that is still being written.
func (l Lag) CaughtUp() bool { return l.Behind == 0 || l.Unit == "bytes" && l.Behind < 64<<10 }

// Empty reports whether nothing was new. Such a segment need not be read or stored.
func (s Segment) Empty() bool { return len(s.Ranges) == 0 }

// After returns the position that follows a segment which was cut at p.
func (p Position) After(s Segment) Position {
	next := Position{Offsets: make(map[string]Offset, len(p.Offsets)), State: p.State}
	maps.Copy(next.Offsets, p.Offsets)
	for _, r := range s.Ranges {
		next.Offsets[r.Partition] = r.To
	}
	for _, name := range s.Forget {
		delete(next.Offsets, name)
	}
	if s.State != nil {
		next.State = s.State
	}
	return next
}

// GoneError says that a source has deleted rows before they were read. Its kind is Invalid.
type GoneError struct {
	Source    string `json:"source"`
	Partition string `json:"partition"`
	Offset    string `json:"offset"`   // the offset that was to be read next
	Earliest  string `json:"earliest"` // the earliest offset that the source still has; "" if none
	// Message is the text of the error, in the terms of the source.
	Message string `json:"message"`
}

// Error returns the message.
func (e *GoneError) Error() string { return e.Message }

// Unwrap gives the error its kind.
func (e *GoneError) Unwrap() error { return param.Errorf(param.Invalid, "%s", e.Message) }

// Layout says how the messages of a stream become rows. Like the features, it is derived from the stream's first rows,
// and then stays fixed.
type Layout struct {
	// Connect enables the conventions of Kafka Connect: its encoded decimals are decoded to numbers, and Debezium's
	// delete events are skipped.
	Connect bool `json:"connect,omitempty"`
	// Records has the fields of each Avro record, and serves as the Avro reader schema. The key is the prefix of the
	// record's column names: "" for the top level, or "user." for a nested record in the field user.
	Records map[string][]Field `json:"records,omitempty"`
}

// Field is a field of an Avro record.
type Field struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases,omitempty"`
	// Default is the field's value in a message that lacks it, if the record's type name is Record. It is nil for null.
	Default json.RawMessage `json:"default,omitempty"`
	Record  string          `json:"record,omitempty"`
}

// Start says where in a stream a job begins. At most one field is set, and the zero value is the earliest row.
type Start struct {
	// Latest begins after the newest row.
	Latest bool `json:"latest,omitempty"`
	// Time begins with the rows that the source received at or after it.
	Time time.Time `json:"time,omitzero"`
	// Offsets has the first offset to read, by partition, as the report of a job shows them. Other partitions begin
	// at their earliest row.
	Offsets map[string]string `json:"offsets,omitempty"`
}

// IsEarliest reports whether s is the zero value.
func (s Start) IsEarliest() bool { return !s.Latest && s.Time.IsZero() && len(s.Offsets) == 0 }
