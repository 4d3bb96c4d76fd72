package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"parley/datashard"
	"parley/datashard/connector/feed"
	"parley/datashard/connector/stage"
	"parley/datashard/connector/stream"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
)

// streamState is this node's state for a stream job.
type streamState struct {
	opening sync.Mutex
	feed    *feed.Feed // nil before the source is opened
	test    *feed.Part // nil before data.test is read
	step    *stepRows  // the current one; used only by the order loop
	// publishing is held while a model is staged or installed. cancel, which is used only by the order loop, ends that.
	publishing sync.Mutex
	cancel     context.CancelFunc
}

func (s *streamState) close() {
	if s.test != nil {
		s.test.Close()
	}
	if s.feed != nil {
		s.feed.Close()
	}
}

// openFeed returns the feed of a job, and opens its source on first use.
func (w *jobRunner) openFeed(j *job.Job) (*feed.Feed, error) {
	s, config := &w.stream, &w.agent.config
	s.opening.Lock()
	defer s.opening.Unlock()
	if s.feed != nil {
		return s.feed, nil
	}
	options := datashard.Options{TempDir: config.DataDir, Remote: config.Remote, Permit: config.Permit, Progress: func() { w.data.decodeTicks.Add(1) }}
	source, err := stream.Open(w.ctx, feed.ConfigOf(j, options))
	if err != nil {
		return nil, cmp.Or(w.data.checkPaths(j, j.Data.Train), err)
	}
	s.feed = feed.New(w.ctx, source, options)
	return s.feed, nil
}

// openStream opens the source of a stream job, and returns the manifest of its head.
func (w *jobRunner) openStream(j *job.Job, packed []byte) (*plan.Manifest, error) {
	head, err := rpc.UnpackManifest(packed)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	f, err := w.openFeed(j)
	if err == nil {
		err = f.Use(j, head)
	}
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	if j.Data.Test != nil {
		return head, wrap("data.test", w.openTest(j, f))
	}
	return head, nil
}

func (w *jobRunner) openTest(j *job.Job, f *feed.Feed) error {
	config, source := &w.agent.config, *j.Data.Test
	table, err := w.data.resolveTable(source, j.Data.Stage)
	if err != nil {
		return err
	}
	options := datashard.Options{TempDir: config.DataDir, Remote: config.Remote, Permit: config.Permit, MemoryLimit: clusterDecodedBytes, CacheBytes: -1}
	if table != nil {
		source = table.Pin(source)
	}
	if stage.Wrote(j.Data.Stage, source.Path.Full()) {
		options.Permit = options.Permit.Also(source.Path.Full())
	}
	w.stream.test, err = f.Test(w.ctx, source, options)
	return err
}

// streamOrder follows an order of a stream job.
func (w *jobRunner) streamOrder(m *parleyv1.StreamOrder) {
	var o streamjob.Order
	err := json.Unmarshal(m.GetOrder(), &o)
	host := w.trainer()
	switch {
	case err != nil:
		w.streamReport(streamjob.Report{Ticket: o.Ticket}, param.Errorf(param.Invalid, "malformed order: %w", err))
	case o.Fit != nil:
		w.respond(o.Ticket, func() (streamjob.Report, error) { return w.fitHead(m.GetSpec(), o.Fit) })
	case o.Stage || o.Install != nil:
		w.publish(&o, m)
	case host == nil:
		w.streamReport(streamjob.Report{Ticket: o.Ticket}, w.unprepared())
	case o.Cut != nil:
		w.respond(o.Ticket, func() (streamjob.Report, error) { return w.stream.feed.Cut(w.ctx, o.Cut) })
	case o.Prefetch != nil:
		w.stream.feed.Prefetch(*o.Prefetch)
	case o.Step != nil:
		w.beginStep(host, o.Step)
	case o.Score != nil:
		step := w.stream.step
		w.group.Go(func() { step.score(host, o.Ticket, o.Score) })
	case o.Test:
		w.respond(o.Ticket, func() (streamjob.Report, error) { return w.scoreTest(host) })
	}
}

// respond does slow work in the background, and reports its result.
func (w *jobRunner) respond(ticket uint64, work func() (streamjob.Report, error)) {
	w.group.Go(func() {
		r, err := work()
		r.Ticket = ticket
		w.streamReport(r, err)
	})
}

func (w *jobRunner) streamReport(r streamjob.Report, err error) {
	text, invalid := json.Marshal(r)
	if invalid != nil { // only a NaN or infinite sum of scores cannot be encoded
		r.Scored, err = streamjob.Scored{}, param.Errorf(param.Diverged, "the loss on new rows is not finite: the model has diverged: lower optimizer.rate, or check the rows for extreme values")
		text, _ = json.Marshal(r)
	}
	w.send(&parleyv1.StreamReport{Report: text, Fault: parleyv1.FaultOf(err)})
}

// fitHead fits the features and the scales of a job to the head of its stream.
func (w *jobRunner) fitHead(spec []byte, order *streamjob.FitHead) (streamjob.Report, error) {
	j, err := job.Decode(spec)
	if err != nil {
		return streamjob.Report{}, err
	}
	f, err := w.openFeed(j)
	if err != nil {
		return streamjob.Report{}, err
	}
	return f.Head(w.ctx, j, method.HooksOf(j), order, func(d *datashard.Loader, m *plan.Manifest) error {
		if !j.Model.About().Supervised() {
			return nil
		}
		found, err := w.data.statistics(d, j, m, nil)
		if err != nil {
			return err
		}
		m.Statistics, m.Warnings = found.Statistics, append(m.Warnings, found.Warnings...)
		baseline, err := d.Baseline(w.ctx)
		if baseline != nil {
			m.Baseline = baseline
		}
		return err
	})
}
