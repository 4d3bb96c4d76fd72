package feed

import (
	"context"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/internal/job"
	"parley/internal/param"
)

// Count returns how many rows of a job's stream, including bad ones, lie between a position and a result of Latest.
func Count(ctx context.Context, source stream.Source, j *job.Job, from, end stream.Position, options datashard.Options) (rows int64, err error) {
	h := headFit{ctx: ctx, feed: New(ctx, source, options), source: lenient(sourceOf(j.Data.Train, j, true))}
	for {
		s, err := source.Cut(ctx, from, &end, stream.Limit{})
		switch {
		case err != nil || s.Empty() && s.Last:
			return rows, err
		case s.Empty():
			return rows, param.Errorf(param.Retryable, "%s cannot be read to its end", j.Data.Train.Path)
		}
		data, err := source.Read(ctx, s)
		if err != nil {
			return rows, err
		}
		var n int64
		if !data.Empty() {
			n, err = h.count(data)
		}
		rows += n + int64(len(data.Rejected))
		_ = data.Close() // read only
		if err != nil || s.Last {
			return rows, err
		}
		from = from.After(s)
	}
}
