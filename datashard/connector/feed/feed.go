// Package feed turns the segments of a stream into the rows that a stream job scores and learns from.
//
// A [Feed] belongs to one job on one trainer, and node/agent calls it. [Feed.Head] describes the first rows of the
// stream, which fix the features of the job. After [Feed.Use], all segments are read with these features, and a [Part]
// returns their rows without the bad ones. A Feed keeps only the few segments that are in use or come next.
//
// Both types are safe for concurrent use.
package feed

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/datashard/connector/stream"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/stream/streamjob"
)

// Feed reads the stream of a job. Close ends its use.
type Feed struct {
	ctx     context.Context // of the job: it bounds what is read ahead
	source  stream.Source
	options datashard.Options
	format  *rowFormat // set by Use
	group   panics.WaitGroup

	mu    sync.Mutex
	parts map[partKey]*lazyPart
}

type partKey struct {
	number int64
	digest string
}

// lazyPart is a segment that is being read, or has been.
type lazyPart struct {
	ready    chan struct{}
	part     *Part
	err      error
	panicked *panics.Panic // a panic during the read, which Feed.Part raises again
}

// New returns the feed of a source, which it takes over. ctx ends with the job.
func New(ctx context.Context, source stream.Source, options datashard.Options) *Feed {
	options.Blocks, options.CacheBytes = nil, -1
	return &Feed{ctx: ctx, source: source, options: options, parts: map[partKey]*lazyPart{}}
}

// Close releases the source and the segments, after the job's context has ended and all other calls have returned.
func (f *Feed) Close() {
	f.keep(func(int64) bool { return false })
	f.group.Wait()
	_ = f.source.Close() // it was only read
}

// sourceOf describes a dataset of a job.
func sourceOf(s job.Source, j *job.Job, stream bool) datashard.Source {
	source := stage.DatasetSource(s, &j.Data)
	source.Spec = datastats.SpecFor(j)
	source.Spec.Stream = stream
	source.Spec.AnyScale = j.Optimizer.Kind == "adagrad" && j.Model.About().IsConvex() && j.Model.Adapts()
	return source
}

// Use sets the completed job and the manifest of the head. It precedes all calls but Head.
func (f *Feed) Use(j *job.Job, head *plan.Manifest) (err error) {
	f.format, err = newRowFormat(j, head)
	return err
}

// end returns the position at which a job stops: known if that is set, else the current end of the stream with
// run.until now, and else nil.
func (f *Feed) end(ctx context.Context, j *job.Job, known *stream.Position) (*stream.Position, error) {
	if known != nil || j.Run.Until != job.UntilNow {
		return known, nil
	}
	latest, err := f.source.Latest(ctx)
	return &latest, err
}

// Cut cuts a segment, and reads it unless it is empty.
func (f *Feed) Cut(ctx context.Context, c *streamjob.Cut) (r streamjob.Report, err error) {
	if r.Origin.End, err = f.end(ctx, f.format.job, c.End); err != nil {
		return streamjob.Report{}, err
	}
	r.Entry = &streamjob.Entry{Number: c.Number}
	if r.Entry.Segment, err = f.cut(ctx, c.From, r.Origin.End, stream.Limit{Rows: c.Rows, Bytes: c.Bytes}); err != nil || r.Entry.Segment.Empty() {
		return r, err
	}
	part, err := f.read(r.Entry.Segment)
	if err != nil {
		return r, err
	}
	r.Entry.Rows, r.Entry.Digest, r.Entry.Rejected = part.rows, part.digest, int64(len(part.data.Rejected))
	r.Bad, r.Entry.Changed = rejectedRows(part.data.Rejected), part.changes()
	done := &lazyPart{ready: make(chan struct{}), part: part}
	close(done.ready)
	f.mu.Lock()
	defer f.mu.Unlock()
	if key := (partKey{c.Number, part.digest}); f.parts[key] == nil {
		f.parts[key] = done
		// The same rows were cut again after a rollback. Their offsets may differ, but that only affects messages.
	} else {
		part.Close()
	}
	return r, nil
}

func rejectedRows(all []stream.Rejected) (rows []plan.BadRow) {
	for _, x := range all[:min(len(all), streamjob.MaxExamples)] {
		rows = append(rows, at(plan.BadRow{Code: "message", Reason: x.Reason, Excerpt: x.Text}, x.Place))
	}
	return rows
}

// at returns a bad row with its place in the stream.
func at(row plan.BadRow, place stream.Place) plan.BadRow {
	row.Set, row.File, row.Place, row.Row, row.Offset, row.Line = plan.SetTrain, place.Partition, place.Name, 0, 0, 0
	// Line gets the offset if it fits. A Kinesis sequence number does not, and appears only in Place.
	_ = json.Unmarshal([]byte(place.Offset), &row.Line)
	return row
}

// read reads and scans a segment.
func (f *Feed) read(s stream.Segment) (*Part, error) {
	s.Layout = layoutOf(f.format.head)
	data, err := f.source.Read(f.ctx, s)
	if err != nil {
		return nil, err
	}
	p := &Part{format: f.format, data: data}
	if !data.Empty() {
		err = p.scan(f.ctx, func(s datashard.Source) (*datashard.Scanner, error) { return data.Start(f.ctx, s, f.options) }, sourceOf(f.format.job.Data.Train, f.format.job, true))
	}
	if err != nil && !errors.Is(err, datashard.ErrNoRows) {
		p.Close()
		return nil, data.Explain(err)
	}
	return p, nil
}

// Prefetch begins to read a segment.
func (f *Feed) Prefetch(e streamjob.Entry) { f.lazy(e) }

func (f *Feed) lazy(e streamjob.Entry) *lazyPart {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := partKey{e.Number, e.Digest}
	if l := f.parts[key]; l != nil {
		return l
	}
	l := &lazyPart{ready: make(chan struct{})}
	f.parts[key] = l
	f.group.Go(func() {
		defer close(l.ready)
		defer func() { l.panicked = panics.From(recover()) }()
		if l.part, l.err = f.read(e.Segment); l.err == nil && (l.part.rows != e.Rows || l.part.digest != e.Digest) {
			l.part.Close()
			l.part, l.err = nil, param.Errorf(param.Corrupt, "%s: segment %d has other rows than when it was cut: give all trainers the same stream, and do not rewrite it", f.format.job.Data.Train.Path, e.Number)
		}
		if l.err != nil { // the next caller tries again
			f.mu.Lock()
			defer f.mu.Unlock()
			if f.parts[key] == l {
				delete(f.parts, key)
			}
		}
	})
	return l
}

// Part returns the rows of a segment. They are valid until Advance drops them.
func (f *Feed) Part(ctx context.Context, e streamjob.Entry) (*Part, error) {
	l := f.lazy(e)
	select {
	case <-l.ready:
		if l.panicked != nil {
			panic(l.panicked)
		}
		return l.part, l.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Advance says which segment is learned from now. It drops all others but the next two.
func (f *Feed) Advance(number int64) {
	f.keep(func(n int64) bool { return number <= n && n <= number+2 })
}

func (f *Feed) keep(needed func(number int64) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, l := range f.parts {
		if needed(key.number) {
			continue
		}
		delete(f.parts, key)
		f.group.Go(func() {
			if <-l.ready; l.part != nil {
				l.part.Close()
			}
		})
	}
}

// Test returns the rows of a dataset that is no stream, read like those of the stream. The caller closes them.
func (f *Feed) Test(ctx context.Context, test job.Source, options datashard.Options) (*Part, error) {
	p := &Part{format: f.format, data: new(stream.Data)}
	if err := p.scan(ctx, func(s datashard.Source) (*datashard.Scanner, error) { return datashard.Start(ctx, s, options) }, sourceOf(test, f.format.job, false)); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// ConfigOf describes the source of a stream job.
func ConfigOf(j *job.Job, options datashard.Options) stream.Config {
	s := &j.Data.Train
	c := stream.Config{Path: s.Path, Format: s.Format, Encoding: s.Encoding, Columns: s.Columns,
		SkipGone: s.OnGap == "skip", Options: options}
	c.Exclude = []string{j.Output, j.Run.Checkpoint.To}
	if j.Data.Test != nil {
		c.Exclude = append(c.Exclude, j.Data.Test.Path.Full())
	}
	return c
}
