package agent

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"parley/datashard/connector/feed"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/stream/outlier"
	"parley/internal/stream/streamjob"
	"parley/trainer"
)

// stepRows are the rows of a step of a stream job. It implements trainer.ShardLoader.
type stepRows struct {
	runner  *jobRunner
	ctx     context.Context // ends with the next step
	cancel  context.CancelFunc
	entry   streamjob.Entry
	first   bool // this is the model's first step, so it is still untrained
	history outlier.History
	bounds  linalg.MeanBounds
	plan    *plan.Plan
	places  []plan.Shard // of the plan's shards, in the segment
	parsed  sync.Map     // of param.ShardID to the *batch.CSR that scoring has left for training
}

func (w *jobRunner) beginStep(host *trainer.Host, o *streamjob.Step) {
	if last := w.stream.step; last != nil {
		last.cancel()
	}
	s := &stepRows{runner: w, entry: o.Entry, first: o.Round == 0, history: o.History}
	s.bounds = w.stream.feed.MeanBounds(o.History)
	s.ctx, s.cancel = context.WithCancel(w.ctx)
	s.plan, s.places = host.Plan().ForStep(o.Step)
	w.stream.step = s
	w.stream.feed.Advance(o.Entry.Number)
	host.SetStep(s.plan, s, s.bounds)
}

// sourceRetry is the pause before a worker asks an unavailable source again.
const sourceRetry = time.Second

// Load returns the usable rows of a shard. A worker that has moved here may have to wait for an unavailable source. The
// wait lasts until the worker's assignment ends, and is reported to the coordinator.
func (s *stepRows) Load(ctx context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	if rows, ok := s.parsed.Load(id); ok {
		return rows.(*batch.CSR), nil
	}
	for waited := false; ; waited = true {
		rows, err := s.readShard(ctx, id)
		if !param.IsUnavailable(err) {
			if waited {
				s.runner.streamReport(streamjob.Report{Waiting: true}, nil)
			}
			return rows, err
		}
		s.runner.data.decodeTicks.Add(1)
		s.runner.streamReport(streamjob.Report{Waiting: true}, err)
		if !clock.Sleep(ctx, sourceRetry) {
			return nil, context.Cause(ctx)
		}
	}
}

// read returns all shards of a worker, and caches them for Load. They are read together because outliers are clipped
// over all of the worker's rows.
func (s *stepRows) read(ctx context.Context, w param.Worker, found *feed.Findings) ([]*batch.CSR, error) {
	ids := s.plan.ShardsOf(w)
	if len(ids) == 0 {
		return nil, nil
	}
	part, err := s.runner.stream.feed.Part(ctx, s.entry)
	if err != nil {
		return nil, err
	}
	places := buffer.Map(ids, func(id param.ShardID) plan.Shard { return s.places[id] })
	shards, err := part.ReadClipped(ctx, places, s.history, found)
	for i, rows := range shards {
		s.parsed.Store(ids[i], rows)
	}
	return shards, err
}

// readShard returns a shard that was not scored on this trainer.
func (s *stepRows) readShard(ctx context.Context, id param.ShardID) (*batch.CSR, error) {
	var w param.Worker
	for !slices.Contains(s.plan.ShardsOf(w), id) {
		w++
	}
	shards, err := s.read(ctx, w, new(feed.Findings))
	if err != nil {
		return nil, err
	}
	return shards[slices.Index(s.plan.ShardsOf(w), id)], nil
}

// score scores the rows of some workers, and reports each.
func (s *stepRows) score(host *trainer.Host, ticket uint64, units []plan.Unit) {
	scorer := sync.OnceValues(func() (*trainer.Scorer, error) {
		return host.NewScorer(s.ctx, plan.SetTrain, s.plan.TrainRows*int64(len(units))/int64(s.plan.Job.Run.Workers))
	})
	group := panics.NewGroup()
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, u := range units {
		group.Go(func() error {
			found, err := s.scoreWorker(param.Worker(u.Number), scorer)
			if s.ctx.Err() == nil {
				s.runner.streamReport(streamjob.Report{Ticket: ticket, Unit: &u, Scored: found.Scored, Bad: found.Examples}, err)
			}
			return nil
		})
	}
	_ = group.Wait() // errors are reported
}

func (s *stepRows) scoreWorker(w param.Worker, scorer func() (*trainer.Scorer, error)) (found feed.Findings, err error) {
	sample := int64(math.MaxInt64)
	if n := s.plan.Job.Model.About().MeasuredRows; n > 0 && s.first {
		sample = 0 // a topic model predicts nothing yet
	} else if n > 0 { // scoring a row takes longer than learning from it
		sample = max(1, n/int64(s.plan.Job.Run.Workers))
	}
	all, err := s.read(s.ctx, w, &found)
	if err != nil {
		return found, err
	}
	var shards []*batch.CSR
	for _, rows := range all {
		if sample > 0 {
			shards = append(shards, rows)
		}
		sample -= int64(rows.Rows())
	}
	found.Summary = streamjob.NewSummary()
	if len(shards) == 0 {
		return found, nil
	}
	model, err := scorer()
	if err != nil {
		return found, err
	}
	found.Summary.Bounds = s.bounds
	err = model.Add(s.ctx, shards, found.Summary)
	if n := found.Summary.Bounded; n > 0 {
		place := cmp.Or(found.Outliers.Place, s.entry.Offsets())
		found.Outliers = found.Outliers.With(streamjob.Outliers{Rows: n, Columns: []string{streamjob.Prediction}, Place: place})
	}
	return found, err
}

// scoreTest scores all rows of data.test.
func (w *jobRunner) scoreTest(host *trainer.Host) (r streamjob.Report, err error) {
	const shardRows = 8192
	test := w.stream.test
	scorer, err := host.NewScorer(w.ctx, plan.SetTest, test.Rows())
	r.Scored.Summary = metric.NewSummary(test.Rows())
	var scores []metric.Histogram
	for first := int64(0); first < test.Rows() && err == nil; first += shardRows {
		var found feed.Findings
		var rows *batch.CSR
		if rows, err = test.Read(w.ctx, plan.Shard{FirstRow: first, Rows: min(shardRows, test.Rows()-first)}, &found); err != nil {
			break
		}
		r.Scored.Bad += found.Bad
		if found.Bad > 0 && r.Scored.Bad > allowedBadRows(host.Plan()) {
			return r, param.Errorf(param.Invalid, "data.test: %s: %s: correct the row, or allow bad rows with data.quality.max_bad_rows",
				found.Examples[0].Place, found.Examples[0].Reason)
		}
		err = scorer.Add(w.ctx, []*batch.CSR{rows}, r.Scored.Summary)
		scores, r.Scored.Summary.Scores = append(scores, r.Scored.Summary.Scores), metric.Histogram{}
	}
	if err != nil {
		return r, fmt.Errorf("data.test: %w", err)
	}
	r.Scored.Summary.Scores = metric.Union(scores)
	return r, nil
}

func allowedBadRows(p *plan.Plan) int64 {
	if q := p.Job.Data.Quality; q != nil {
		return q.MaxBadRows
	}
	return 0
}
