package custom

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
	"parley/internal/usermodel/modelprocess"
	"parley/ps/optim"
	"parley/trainer"
)

// This file has the rounds of a job whose only worker takes the optimizer's steps in its model process
// (docs/adr/0069-steps-on-the-worker.md). The process gets the rows of the tables that any batch of the round uses. As
// in every job, the module sees only the rows of one batch. So ids are numbered twice: they index the batch's rows, and
// these are positions among the round's.

// Stepper is the trainer.Stepper of a plan.
type Stepper struct {
	*Learner
	layout   *message.Layout
	schedule optim.Schedule
}

// Stepper returns the model of a job with job.Job.StepsOnWorker, whose optimizer has the given settings.
func (l *Learner) Stepper(s optim.Settings) *Stepper {
	o := &l.plan.Job.Optimizer
	layout := &message.Layout{Inputs: l.module.Encoding.Inputs, Tables: []string{},
		Parameters: l.keys.namesOf(usermodel.Parameter), Buffers: l.keys.namesOf(usermodel.Buffer)}
	for _, t := range l.keys.tables {
		layout.Tables = append(layout.Tables, t.Name)
	}
	layout.Optimizer = message.Optimizer{
		Kind:        s.Kind,
		Rate:        s.Rate,
		TableRate:   cmp.Or(o.TableRate, s.Rate),
		Momentum:    s.Momentum,
		Nesterov:    s.Nesterov,
		Beta1:       s.Beta1,
		Beta2:       s.Beta2,
		Epsilon:     cmp.Or(s.Epsilon, optim.Default(s.Kind).Epsilon),
		ClipNorm:    o.ClipNorm,
		L2:          s.L2,
		WeightDecay: s.Decay,
	}
	return &Stepper{Learner: l, layout: layout, schedule: s.Schedule}
}

// NewRound implements trainer.Stepper.
func (s *Stepper) NewRound(first param.Round, steps int) trainer.StepRound {
	return &stepRound{model: s, first: first, steps: make([]step, steps)}
}

// stepRound implements trainer.StepRound.
type stepRound struct {
	model *Stepper
	first param.Round
	steps []step
	// sections has the shapes of the round's state, as in modelprocess.State.
	sections [][]int64
}

// step is one batch of a round.
type step struct {
	modelprocess.Step
	// rows is the number of training rows. Step.Rows is 2 if it is 1, as in modelBatch.
	rows int
	// tableRows is modelBatch.tableRows, until Offsets replaces these rows by their positions among the round's.
	tableRows [][]uint32
	// missing has the inputs that have NaN, for the advice of an error.
	missing []usermodel.Input
}

// modelBatches is a pool of *modelBatch, which a step needs only while it is prepared.
var modelBatches = sync.Pool{New: func() any { return new(modelBatch) }}

// Prepare implements trainer.StepRound.
func (r *stepRound) Prepare(i int, block *batch.Block) {
	if block.Rows() == 0 {
		return
	}
	b := modelBatches.Get().(*modelBatch)
	defer modelBatches.Put(b)
	e := r.model.module.Encoding
	b.set(e, block.Values, block.Offsets[:block.Rows()])
	s := &r.steps[i]
	s.rows = block.Rows()
	s.Rows = b.rows
	s.Seed = block.Seed
	s.Number = int64(r.first) + int64(i)
	s.Schedule = r.model.schedule.At(s.Number)
	s.tableRows = buffer.Map(b.tableRows, slices.Clone)
	s.missing = b.withMissingNumbers(e)
	s.Floats = make([]float32, 0, b.rows*e.Elements(usermodel.Float))
	s.Integers = make([]int64, 0, b.rows*e.Elements(usermodel.Integer))
	s.IDs = make([]int32, 0, b.rows*e.Elements(usermodel.ID))
	for at, in := range b.inputs {
		switch e.Inputs[at].Type {
		case usermodel.Float:
			s.Floats = append(s.Floats, in.Floats...)
		case usermodel.Integer:
			s.Integers = append(s.Integers, in.Integers...)
		case usermodel.ID:
			for _, id := range in.Integers {
				s.IDs = append(s.IDs, int32(id))
			}
		}
	}
}

// Offsets implements trainer.StepRound.
func (r *stepRound) Offsets() [][]uint32 {
	keys := r.model.keys
	// The work is in proportion to the ids, which the first batch stands for.
	work := len(r.steps) * len(r.steps[0].IDs)
	tableRows := make([][]uint32, len(r.model.module.Encoding.Dictionaries))
	parallel.Do(len(tableRows), work, func(d int) { tableRows[d] = r.numberRows(d) })

	firsts := make([]int32, len(keys.tables)) // the position of each table's first row in its section
	sectionOf := make([]int, len(keys.tables))
	for i, t := range keys.tables {
		if i == 0 || t.Width != keys.tables[i-1].Width {
			r.sections = append(r.sections, []int64{0, int64(t.Width)})
		}
		sectionOf[i] = len(r.sections) - 1
		firsts[i] = int32(r.sections[sectionOf[i]][0])
		r.sections[sectionOf[i]][0] += int64(len(tableRows[t.dictionary]))
	}
	spares := buffer.Map(sectionOf, func(section int) int32 { return int32(r.sections[section][0]) })
	r.sections = append(r.sections, []int64{int64(keys.trained)}, []int64{int64(keys.changing - keys.trained)})
	parallel.Do(len(r.steps), work, func(i int) { r.place(&r.steps[i], firsts, spares) })
	return r.model.offsetsOf(tableRows)
}

// numberRows returns the rows of a dictionary that any step uses, and replaces those of each step by their positions.
func (r *stepRound) numberRows(dictionary int) []uint32 {
	used := [][]uint32{{usermodel.PaddingRow}} // so that even a round without rows has one
	for i := range r.steps {
		if s := &r.steps[i]; s.rows > 0 {
			used = append(used, s.tableRows[dictionary])
		}
	}
	all := batch.Block{Index: slices.Concat(used...)}
	new(batch.Builder).Number(&all, uint32(usermodel.FirstIDRow+r.model.module.Encoding.Dictionaries[dictionary].IDs))
	positions := all.Index[1:]
	for i := range r.steps {
		if s := &r.steps[i]; s.rows > 0 {
			positions = positions[copy(s.tableRows[dictionary], positions):]
		}
	}
	return all.Columns
}

// place sets the positions of a step's rows. firsts has the position of each table's first row, and spares that of the
// row with which it is padded.
func (r *stepRound) place(s *step, firsts, spares []int32) {
	if s.rows == 0 {
		return
	}
	tables := r.model.keys.tables
	s.Sizes = make([]int, len(tables))
	total := 0
	for i := range tables {
		s.Sizes[i] = r.model.tableSize(&tables[i], s)
		total += s.Sizes[i]
	}
	s.Positions = make([]int32, total)
	rest := s.Positions
	for i, t := range tables {
		rows := s.tableRows[t.dictionary]
		for at, position := range rows {
			rest[at] = firsts[i] + int32(position)
		}
		buffer.Fill(rest[len(rows):s.Sizes[i]], spares[i])
		rest = rest[s.Sizes[i]:]
	}
	s.tableRows = nil
}

// tableSize returns the number of rows with which the module sees a table in a step. A CUDA graph has fixed shapes, so
// on a GPU that is the most that such a batch can use. It must not depend on the round, since it affects the bits.
func (s *Stepper) tableSize(t *tableKeys, of *step) int {
	if s.plan.Job.Model.Device != job.CUDA {
		return len(of.tableRows[t.dictionary])
	}
	ids := 1 // the padding row
	for _, in := range s.layout.Inputs {
		if in.Type == usermodel.ID && in.Dictionary == t.dictionary {
			ids += of.Rows * in.Elements()
		}
	}
	return min(ids, t.Len()/t.Width)
}

// Bytes implements trainer.StepRound.
func (r *stepRound) Bytes() (bytes int64) {
	for i := range r.steps {
		s := &r.steps[i]
		bytes += 4 * int64(len(s.Floats)+2*len(s.Integers)+len(s.IDs)+len(s.Positions))
	}
	return bytes
}

// Run implements trainer.StepRound.
func (r *stepRound) Run(ctx context.Context, servers trainer.ServerClient, state, result []float32,
	begin func(step int) bool) (done trainer.StepsDone, err error) {
	frozen, err := r.model.frozenTensors(ctx, servers)
	if err != nil {
		return done, err
	}
	before := modelprocess.State{Sections: r.sections, Values: state}
	after := before
	after.Values = result
	r.model.runner.trained.Store(true)
	err = r.model.use(ctx, func(p *modelprocess.Process, has *processState) (err error) {
		// Only a careful round says what is wrong, but it waits for each step. So it is only a repetition.
		for _, careful := range []bool{false, true} {
			round := message.Round{Layout: r.model.layout, Careful: careful}
			if err := has.load(ctx, p, round, &before, frozen); err != nil {
				return err
			}
			done, err = r.takeSteps(ctx, p, &after, begin)
			if err != nil || linalg.FiniteScalar(done.Loss) {
				break
			}
		}
		return err
	})
	return done, r.explainFull(ctx, err)
}

// explainFull makes the error of a full GPU retryable, and returns any other as it is. The coordinator then restarts the
// worker a few times, which begins with short rounds unless the job has run.steps.
func (r *stepRound) explainFull(ctx context.Context, err error) error {
	modelError, ok := errors.AsType[*modelprocess.ModelError](err)
	if !ok || !modelError.Full {
		return err
	}
	modelprocess.AwaitGPUMemory(ctx)
	return param.Errorf(param.Retryable, "with run.batch %d and run.steps %d: %s", r.model.plan.Job.Run.Batch, len(r.steps), modelError.Message)
}

// load begins a round, and sends the process the frozen tensors only if it lacks them.
func (s *processState) load(ctx context.Context, p *modelprocess.Process, round message.Round, state *modelprocess.State,
	frozen *tensorSet) error {
	var tensors [][]float32
	if s.frozen != frozen {
		tensors = frozen.values
	}
	s.all = nil
	if err := p.Load(ctx, round, state, tensors); err != nil {
		return err
	}
	s.frozen = frozen
	return nil
}

// takeSteps takes the steps of a round that the process has loaded, as long as begin allows, and stores their result.
func (r *stepRound) takeSteps(ctx context.Context, p *modelprocess.Process, result *modelprocess.State,
	begin func(step int) bool) (done trainer.StepsDone, err error) {
	var rows []int // of the steps that have any
	for ; done.Steps < len(r.steps) && begin(done.Steps); done.Steps++ {
		s := &r.steps[done.Steps]
		if s.rows == 0 {
			continue
		}
		name, err := p.Step(ctx, &s.Step)
		if err != nil {
			return done, err
		}
		if name != "" {
			return done, diverged("the model gives NaN or Inf for "+name, s.missing)
		}
		rows = append(rows, s.rows)
	}
	losses := make([]float64, len(rows))
	if done.Room, err = p.Store(ctx, result, losses); err != nil {
		return done, err
	}
	for i, n := range rows {
		done.Rows += int64(n)
		done.Loss += float64(losses[i] * float64(n))
	}
	return done, nil
}
