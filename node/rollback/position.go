package rollback

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/coordinator"
	"parley/datashard"
	"parley/datashard/connector/feed"
	"parley/datashard/connector/stream"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/segment"
)

// countWithin limits the time spent counting the rows that a rollback skips, since the bad model is still being served
// meanwhile.
const countWithin = 30 * time.Second

// reposition sets where training continues from a checkpoint. It contacts the source only if the checkpoint cannot tell.
func (r *rollback) reposition(ctx context.Context, c *coordinator.StreamCheckpoint) error {
	r.record.FromOffsets, r.record.ToOffsets = r.report.Stream.Offsets, r.report.Stream.Offsets
	r.record.SkippedRows = new(int64)
	if r.Start == "" && !r.record.OptimizerReset {
		return nil
	}
	const nameKey = "data.train.path"
	name := r.job.StreamSettings()[nameKey]
	r.job.Data.Train.Path = cmp.Or(job.Location(r.Source), r.job.Data.Train.Path)
	if r.job.StreamSettings()[nameKey] != name {
		return param.Errorf(param.Invalid, "--source %s is another stream: give the new address of %s", job.Location(r.Source), name)
	}
	config := feed.ConfigOf(r.job, datashard.Options{Remote: r.Remote})
	source, err := stream.Open(ctx, config)
	if err != nil {
		return fmt.Errorf("data.train: %w", err)
	}
	defer source.Close() // it was only read
	from, pending := c.Position()
	var unknown error // why the offsets of the version cannot be found
	if r.record.OptimizerReset {
		pending = 0
		from, unknown = source.Seek(ctx, startAt(r.record.FromOffsets))
	}
	to := from
	switch {
	case r.Start != "" && unknown != nil:
		to, err = r.skip(ctx, source, nil, 0)
	case r.Start != "":
		to, err = r.skip(ctx, source, &from, pending)
	case unknown != nil:
		err = fmt.Errorf("training cannot continue after the rows of version %d, so give --start (%w)", r.To, unknown)
	}
	if r.record.OptimizerReset {
		c.WarmStart(r.record.Version, r.report, to)
	} else {
		c.SkipTo(to)
	}
	return err
}

func startAt(offsets map[string]int64) segment.Start {
	start := segment.Start{Offsets: map[string]string{}}
	for partition, at := range offsets {
		start.Offsets[partition] = strconv.FormatInt(at, 10)
	}
	return start
}

// skip returns the position that Start names, and records how many rows the rollback skips: those between from and that
// position, plus pending. from is nil if the version's position is unknown, and the count then stays unset.
func (r *rollback) skip(ctx context.Context, source stream.Source, from *segment.Position, pending int64) (segment.Position, error) {
	start, err := r.Start.Parse()
	if err != nil {
		return segment.Position{}, err
	}
	if start.Time.After(time.Now()) {
		return segment.Position{}, param.Errorf(param.Invalid, "--start %s is in the future, and rows that have not arrived "+
			"cannot be skipped: give latest, or an earlier time. A time without an offset is in UTC", r.Start)
	}
	to, err := source.Seek(ctx, start)
	if err != nil {
		return to, fmt.Errorf("--start %s: %w", r.Start, err)
	}
	r.record.ToOffsets, r.record.SkippedRows = to.Numbers(), nil
	published := r.report.Stream.Newest().Published
	overlaps := start.Time.Before(published)
	if from != nil {
		rows, err := r.rowsBetween(ctx, source, *from, to)
		if err == nil { // a failed count is no error: unreadable rows may be why the user skips
			overlaps = rows < 0
		}
		if err == nil && !overlaps {
			r.record.SkippedRows = new(rows + pending)
		}
	}
	if overlaps && !start.Latest {
		return to, param.Errorf(param.Invalid, "--start %s is before the last rows of version %d, which would be learned twice: "+
			"give a time after %s, or omit --start", r.Start, r.To, published.Format(time.RFC3339Nano))
	}
	return to, context.Cause(ctx)
}

// rowsBetween counts the rows from one position to another. The count is negative if that is an earlier one.
func (r *rollback) rowsBetween(ctx context.Context, source stream.Source, from, to segment.Position) (rows int64, err error) {
	if strings.HasPrefix(r.job.Data.Train.Path.Full(), "kafka://") { // whose offsets count messages
		for partition, offset := range to.Offsets {
			n := offset.At - from.Offsets[partition].At
			if n < 0 {
				return n, nil
			}
			rows += n
		}
		return rows, nil
	}
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	end, err := source.Latest(ctx) // the only kind of position that a cut can end at
	if err != nil {
		return 0, err
	}
	options := datashard.Options{Remote: r.Remote}
	all, err := feed.Count(ctx, source, r.job, from, end, options)
	if err != nil {
		return 0, err
	}
	later, err := feed.Count(ctx, source, r.job, to, end, options)
	return all - later, err
}
