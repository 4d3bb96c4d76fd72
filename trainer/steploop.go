package trainer

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// This file runs the only worker of a job whose model takes the optimizer's steps itself
// (docs/adr/0069-steps-on-the-worker.md). The plan counts steps, so a param.Round is the number of a step here, and a
// round has many. The worker pulls the parameters that all its batches use, with the optimizer's state, and pushes the
// values that they have after its last step. How the steps are divided into rounds changes no result.
//
// While the model computes a round, the worker pushes the one before it and prepares the one after it:
//
//	model      | steps of round n                                | steps of round n+1
//	servers    | push n-1           | pull what n+1 adds to n |  | push n
//	batches    | build n+1       |                               | build n+2
//
// The parameters that two consecutive rounds share are copied from the result of the first.

// Stepper is a user's own model that takes the optimizer's steps itself.
type Stepper interface {
	// NewRound returns a round of so many steps, which has no batches yet.
	NewRound(first param.Round, steps int) StepRound
}

// StepRound is a round of a Stepper. Its methods are called in the order in which they stand here.
type StepRound interface {
	// Prepare takes the batch of a step, which counts from 0. It keeps no reference to the block, and may be called for
	// several steps at a time.
	Prepare(step int, b *batch.Block)
	// Offsets is UserModel.Offsets for all batches together. It is called once.
	Offsets() [][]uint32
	// Bytes returns the memory of the batches.
	Bytes() int64
	// Run takes the steps. state has the slot-major parameters before them, and result gets those after them. Before
	// each step it calls begin, and ends the round if that returns false. If its process is lost, it starts over.
	Run(ctx context.Context, servers ServerClient, state, result []float32, begin func(step int) bool) (StepsDone, error)
}

// StepsDone is the outcome of StepRound.Run.
type StepsDone struct {
	// Steps is the number of steps that were taken, Rows that of their rows, and Loss the sum of the losses of these.
	Steps int
	Rows  int64
	Loss  float64
	// Room is how many bytes of state the model's GPU can hold, or 0 if it has none.
	Room int64
}

// stepLoop runs the rounds of a Stepper, on the goroutine that Host.Assign starts for its worker.
type stepLoop struct {
	*workerLoop
	model  Stepper
	source *batchSource
	length roundLength
}

func newStepLoop(loop *workerLoop) *stepLoop {
	config := &loop.host.config
	source := newBatchSource(config.Plan, config.Train, loop.worker.ID)
	source.loaded = func() { loop.assignment.ticks.Add(1) }
	source.loaders = runtime.GOMAXPROCS(0)
	return &stepLoop{workerLoop: loop, model: config.Stepper, source: source, length: roundLength{host: loop.host}}
}

// preparedRound is a StepRound with its parameters.
type preparedRound struct {
	StepRound
	// first is its first step, and end the one after its last.
	first, end param.Round
	// isRepeat says that some ranges have the round already, so it must not end early.
	isRepeat bool
	columns  *ColumnPartition
	// state has the slot-major parameters of the columns before the steps, and after them once the round is computed.
	state []float32
	done  StepsDone
	took  time.Duration
}

// runRounds is minibatchLoop.runRounds for a Stepper.
func (s *stepLoop) runRounds(ctx context.Context) (released bool, err error) {
	defer s.host.buffers.Clear() // the evaluation needs the memory
	current, err := s.firstRound(ctx)
	var finished *preparedRound // is computed, but not pushed
	for current != nil && err == nil {
		var next *preparedRound
		next, err = s.computeBeside(ctx, finished, current)
		finished, current = current, next
	}
	if err == nil {
		err = s.push(ctx, finished)
	}
	return s.worker.Round() < s.until, err
}

// firstRound prepares the round with which the assignment begins, or returns nil if it has none. If the worker's
// predecessor has pushed that round to some ranges, it has the same steps as then.
func (s *stepLoop) firstRound(ctx context.Context) (*preparedRound, error) {
	if err := s.pull(ctx, s.host.ranges.None()); err != nil {
		return nil, err
	}
	first := s.worker.Round()
	ahead := s.worker.stepsAhead()
	end := first + ahead
	if ahead == 0 {
		end = s.endOfRound(first)
	}
	r, err := s.build(ctx, first, end)
	s.lap(reading)
	if r == nil {
		return nil, err
	}
	r.isRepeat = ahead > 0
	return r, s.pullBeyond(ctx, r, s.host.ranges.None())
}

// endOfRound returns the step before which a round ends. That is first if the worker is to take no more steps.
func (s *stepLoop) endOfRound(first param.Round) param.Round {
	if first >= s.until || s.assignment.leaves(first) {
		return first
	}
	perEpoch := s.host.config.Plan.PerEpoch
	return min(first+s.length.next(), first-first%perEpoch+perEpoch, s.until)
}

// computeBeside computes a round. Meanwhile it pushes the round before it, which may be nil, and prepares the next. It
// returns that, or nil if there is none or the worker is to leave.
func (s *stepLoop) computeBeside(ctx context.Context, finished, current *preparedRound) (next *preparedRound, err error) {
	end := s.endOfRound(current.end)
	s.assignment.roundEnd.Store(uint64(current.end))
	s.assignment.nextRoundEnd.Store(uint64(end))
	group, ctx := panics.WithContext(ctx)
	s.overlapped.Store(true)
	group.Go(func() error {
		defer s.overlapped.Store(false)
		return s.compute(ctx, current)
	})
	group.Go(func() (err error) {
		next, err = s.pushAndPrepare(ctx, finished, current, end)
		return err
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if current.first+param.Round(current.done.Steps) < current.end || next == nil {
		s.assignment.clock.lap(computing)
		return nil, nil
	}
	s.length.note(current)
	s.host.ranges.copyShared(next.state, next.columns, current.state, current.columns)
	s.assignment.clock.lap(computing)
	return next, nil
}

// pushAndPrepare pushes the finished round, and prepares the one from the end of current up to end.
func (s *stepLoop) pushAndPrepare(ctx context.Context, finished, current *preparedRound,
	end param.Round) (next *preparedRound, err error) {
	group, both := panics.WithContext(ctx)
	group.Go(func() error { return s.push(both, finished) })
	group.Go(func() (err error) {
		next, err = s.build(both, current.end, end)
		return err
	})
	if err := group.Wait(); err != nil || next == nil {
		return nil, err
	}
	s.lap(reading)
	return next, s.pullBeyond(ctx, next, current.columns)
}

// build returns the round of some steps with its batches, or nil if there are no steps.
func (s *stepLoop) build(ctx context.Context, first, end param.Round) (*preparedRound, error) {
	if first == end {
		return nil, nil
	}
	r := &preparedRound{StepRound: s.model.NewRound(first, int(end-first)), first: first, end: end}
	group, ctx := panics.WithContext(ctx)
	// Each core prepares a batch, while this goroutine cuts the next one.
	blocks := make(chan *batch.Block, runtime.GOMAXPROCS(0)+1)
	for range cap(blocks) {
		blocks <- new(batch.Block)
	}
	var err error
	for step := first; step < end && err == nil; step++ {
		block := <-blocks
		s.host.config.Slow(func() { err = cmp.Or(context.Cause(ctx), s.source.batch(ctx, step, block)) })
		s.assignment.ticks.Add(1)
		if err == nil {
			group.Go(func() error {
				defer func() { blocks <- block }()
				r.Prepare(int(step-first), block)
				return nil
			})
		}
	}
	if err := cmp.Or(group.Wait(), err); err != nil {
		return nil, err
	}
	r.columns = s.host.ranges.listed(r.Offsets())
	return r, s.host.admitSteps(r)
}

// pullBeyond gives a round its state, except for the known columns. Only these may have changed since the version that
// the servers have.
func (s *stepLoop) pullBeyond(ctx context.Context, r *preparedRound, known *ColumnPartition) error {
	buffers := &s.host.buffers
	slots := s.host.config.Pulled
	missing := s.host.ranges.without(r.columns, known)
	s.worker.state = buffers.Get(missing.keyCount() * slots)
	defer func() {
		buffers.Put(s.worker.state)
		s.worker.state = nil
	}()
	if err := s.pull(ctx, missing); err != nil {
		return err
	}
	r.state = buffers.Get(r.columns.keyCount() * slots)
	s.host.ranges.copyShared(r.state, r.columns, s.worker.state, missing)
	return nil
}

// compute has the model take the steps of a round, and replaces its state by their result.
func (s *stepLoop) compute(ctx context.Context, r *preparedRound) (err error) {
	host := s.host
	var started time.Time
	step := r.first
	begin := func(i int) bool {
		step = r.first + param.Round(i)
		// The coordinator chooses cuts and checkpoints ahead of this step, and not ahead of the last push.
		s.assignment.round.Store(uint64(step))
		s.assignment.ticks.Add(1)
		if i == 0 {
			started = s.assignment.clock.read()
		}
		return r.isRepeat || !s.assignment.leaves(step)
	}
	result := host.buffers.Get(len(r.state))
	host.config.Slow(func() {
		host.compute(func() { r.done, err = r.Run(ctx, host.config.Servers, r.state, result, begin) })
	})
	host.buffers.Put(r.state)
	r.state = result
	r.took = s.assignment.clock.read().Sub(started)
	return host.withProvenance(err, s.worker.ID, step)
}

// push sends the result of a round, which may be nil, and waits until all ranges have it. So no range is ever more than
// one round ahead of another.
func (s *stepLoop) push(ctx context.Context, r *preparedRound) error {
	if r == nil || r.done.Steps == 0 {
		return nil
	}
	columns, values := r.columns, r.state
	if r.done.Rows == 0 {
		columns, values = s.host.ranges.None(), nil
	}
	requests := s.worker.pushSteps(columns, values, r.done)
	s.host.buffers.Put(r.state) // the requests have a copy
	s.host.send(ctx, requests, s.replies)
	s.assignment.clock.rounds.Add(uint64(r.done.Steps))
	s.assignment.waiting.Store(true)
	defer s.assignment.waiting.Store(false)
	return s.await(ctx, s.worker.Settled)
}
