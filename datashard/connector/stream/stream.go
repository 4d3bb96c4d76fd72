// Package stream reads data that keeps growing: a Kafka topic, a Kinesis stream, a Delta table or a
// directory (docs/guides/stream-sources.md).
//
// A [Source] is cut into segments. A [Segment] names its rows by offsets, so any process can read it, at
// any time, and gets the same rows in the same order. A [Position] says how much has been cut:
//
//	segment, err := source.Cut(ctx, position, nil, limit) // on one node
//	position = position.After(segment)
//	data, err := source.Read(ctx, segment)                // on any node
//	scanner, err := data.Start(ctx, spec, options)        // a datashard.Scanner
//
// Positions and segments are plain values that encode as JSON. A Source is safe for concurrent use. No
// call waits for new rows, or longer than Config.Timeout for a server.
//
// Errors are Retryable if the source is unavailable (param.IsUnavailable), a [*GoneError] if it no longer has
// an offset, and otherwise Invalid or Corrupt.
package stream

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"parley/datashard"
	"parley/datashard/connector/lake/delta"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/segment"
)

// Source is a stream of rows in partitions. Rows are ordered within a partition.
type Source interface {
	// Latest returns the position after the newest row.
	Latest(ctx context.Context) (Position, error)
	// Seek returns the position at which a job with a start begins. A time after the newest row is the latest.
	// The zero Start is the oldest row. The error is Invalid if the source has no such partition or offset.
	Seek(ctx context.Context, start segment.Start) (Position, error)
	// Cut returns the segment that follows a position, which is empty if nothing is new. The zero Position
	// is the earliest. until is nil, or a result of Latest that no segment goes beyond.
	Cut(ctx context.Context, from Position, until *Position, limit Limit) (Segment, error)
	// Read returns the rows of a segment. The caller closes them.
	Read(ctx context.Context, segment Segment) (*Data, error)
	// Close ends the connections, after all other calls have returned.
	Close() error
}

// Limit bounds a segment. A source applies the bounds that it can know without decoding, and a segment has
// at least one message, line or indivisible file.
type Limit struct {
	Rows  int64 // 0 means 65,536
	Bytes int64 // as stored; 0 means 32 MiB
}

func (l Limit) withDefaults() Limit {
	return Limit{Rows: cmp.Or(l.Rows, 1<<16), Bytes: cmp.Or(l.Bytes, 32<<20)}
}

// Config describes a source.
type Config struct {
	// Path is a kafka:// or kinesis:// URL, or the path or URL of a Delta table, a directory or a glob.
	Path job.Location
	// Format, Encoding and Columns are as in datashard.Source. Messages are always UTF-8.
	Format   string
	Encoding string
	Columns  []string
	// SkipGone makes Cut continue at the earliest offset where it would return a GoneError.
	// Segment.Skipped reports that.
	SkipGone bool
	// Exclude are paths or globs that have no training rows, although they may be in a subdirectory of Path.
	Exclude []string
	// Options give access to files and URLs: only Remote, Permit and TempDir are used.
	Options datashard.Options
	// Timeout is how long a call waits for a server that makes no progress. 0 means 15 s.
	Timeout time.Duration
	// Getenv reads credentials from the environment. nil means os.Getenv.
	Getenv func(string) string
}

// Open returns the source at a path. It does not connect to a broker yet. The caller closes the source.
func Open(ctx context.Context, c Config) (Source, error) {
	c.Timeout = cmp.Or(c.Timeout, 15*time.Second)
	if c.Getenv == nil {
		c.Getenv = os.Getenv
	}
	if err := c.Options.Permit.Read(c.Path.Full()); err != nil {
		return nil, err
	}
	switch {
	case strings.HasPrefix(c.Path.Full(), "kafka://"):
		return openKafka(c)
	case strings.HasPrefix(c.Path.Full(), "kinesis://"):
		return openKinesis(c)
	}
	table, kind, err := datashard.TableAt(ctx, c.Path.Full(), c.Options)
	switch {
	case err != nil:
		return nil, err
	case kind == "Delta":
		return &deltaTable{Config: c, dir: table, log: delta.NewFollower(table)}, nil
	case table != nil:
		return nil, param.Errorf(param.Invalid, "%s: a table in the %s format cannot be read as a stream: remove run.until to train on one version of it", c.Path, kind)
	}
	return openDirectory(c)
}

// cutFromEarliest is Cut for the zero Position, which stands for the earliest one.
func cutFromEarliest(ctx context.Context, source Source, until *Position, limit Limit) (Segment, error) {
	from, err := source.Seek(ctx, segment.Start{})
	if err != nil {
		return Segment{}, err
	}
	s, err := source.Cut(ctx, from, until, limit)
	for _, name := range slices.Sorted(maps.Keys(from.Offsets)) { // the next position needs all partitions
		if !s.Empty() && !slices.ContainsFunc(s.Ranges, func(r Range) bool { return r.Partition == name }) {
			s.Ranges = append(s.Ranges, Range{Partition: name, From: from.Offsets[name], To: from.Offsets[name]})
		}
	}
	return s, err
}
