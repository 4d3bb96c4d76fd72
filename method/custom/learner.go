package custom

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
	"parley/trainer"
)

// Learner is the trainer.UserModel of a plan.
type Learner struct {
	runner *Runner
	plan   *plan.Plan
	module *usermodel.Module
	keys   *keyMap
	probe  *probeBatch

	catalog catalogCache

	frozen struct {
		sync.Mutex // held while they are read
		set        *tensorSet
	}
}

// Learner returns the model of the plan's workers. rows are the training data, from which it takes the probe batch.
func (r *Runner) Learner(ctx context.Context, p *plan.Plan, rows trainer.ShardLoader) (*Learner, error) {
	module := p.Job.Model.Module
	if module == nil || module.Encoding == nil || p.Train.Probe == nil {
		return nil, param.Errorf(param.Invalid, "the job does not describe its model: install the same version on all nodes")
	}
	r.renew()
	probe, err := newProbeBatch(ctx, p.Job, p.Train, rows)
	if err != nil {
		return nil, err
	}
	return &Learner{runner: r, plan: p, module: module, keys: probe.keys, probe: probe}, nil
}

// Start waits until one process is ready, so that a node on which the model cannot run gets no workers.
func (l *Learner) Start(ctx context.Context) error {
	return l.use(ctx, func(*modelprocess.Process, *processState) error { return nil })
}

// use lends a process. A new one first computes the probe batch, which shows whether it gives the same bits as the others.
func (l *Learner) use(ctx context.Context, use func(*modelprocess.Process, *processState) error) error {
	return l.runner.use(ctx, l.module, func(p *modelprocess.Process, state *processState) error {
		if !state.probed {
			cause, err := l.probe.reproduce(ctx, p, l.plan.Train.Probe)
			if err != nil {
				return err
			}
			if differs := l.runner.environment.Differs; cause != "" && differs != nil {
				differs(cause)
			}
			state.probed = true
		}
		return use(p, state)
	})
}

// Prepare implements trainer.BatchPreparer.
func (l *Learner) Prepare(b *batch.Block) {
	ready, ok := b.Ready.(*modelBatch)
	if !ok {
		ready = new(modelBatch)
		b.Ready = ready
	}
	if b.Rows() > 0 {
		ready.set(l.module.Encoding, b.Values, b.Offsets[:b.Rows()])
	}
}

// Offsets implements trainer.UserModel.
func (l *Learner) Offsets(b *batch.Block) [][]uint32 {
	return l.offsetsOf(b.Ready.(*modelBatch).tableRows)
}

// offsetsOf returns, for each range, the offsets of some rows of the tables. tableRows is as in modelBatch.
func (l *Learner) offsetsOf(tableRows [][]uint32) [][]uint32 {
	ranges := l.plan.Ranges
	total := 0
	for _, t := range l.keys.tables {
		total += len(tableRows[t.dictionary])
	}
	offsets, all := make([][]uint32, len(ranges)), make([]uint32, 0, total)
	id, begin := 0, 0 // the current range, and where its offsets begin in all
	for _, t := range l.keys.tables {
		width := int64(t.Width)
		for rows := tableRows[t.dictionary]; len(rows) > 0; {
			for ranges[id].Hi <= t.Lo+param.Key(int64(rows[0])*width) {
				id, begin = id+1, len(all)
			}
			// The table's row 0 has this offset in the range, which is negative if the table begins before the range.
			shift := (int64(t.Lo) - int64(ranges[id].Lo)) / width
			n, _ := slices.BinarySearch(rows, uint32(min(int64(ranges[id].Columns())-shift, math.MaxUint32)))
			for _, row := range rows[:n] {
				all = append(all, uint32(int64(row)+shift))
			}
			offsets[id], rows = all[begin:len(all):len(all)], rows[n:]
		}
	}
	for id := range offsets {
		if offsets[id] == nil { // nil would stand for all columns
			offsets[id] = []uint32{}
		}
	}
	return offsets
}

// Gradients implements trainer.UserModel.
func (l *Learner) Gradients(ctx context.Context, servers trainer.ServerClient, b *batch.Block, state, change []float32) (float64, error) {
	frozen, err := l.frozenTensors(ctx, servers)
	if err != nil {
		return 0, err
	}
	ready := b.Ready.(*modelBatch)
	request := ready.request(modelprocess.Gradients, b.Seed)
	var result modelprocess.Result
	var dense, denseChange []float32
	request.Tables, dense = l.keys.splitTables(state, ready)
	result.Tables, denseChange = l.keys.splitTables(change, ready)
	result.Tensors = l.keys.tensors(denseChange)
	l.runner.trained.Store(true)
	err = l.use(ctx, func(p *modelprocess.Process, has *processState) error {
		request.Tensors = l.keys.tensors(dense)
		for i, values := range frozen.values {
			if has.frozen != frozen && values != nil {
				request.Tensors[i] = values
			}
		}
		has.all = nil
		if err := p.Compute(ctx, request, &result); err != nil {
			return err
		}
		has.frozen = frozen
		return nil
	})
	if err != nil {
		return 0, err
	}
	buffers := denseChange[l.keys.trained:]
	subtractOld(buffers, dense[l.keys.trained:])
	// The servers divide the sum of all contributions by the rows of the round, and the model has given means.
	linalg.Scale(change, float32(b.Rows()))
	if ready.isFaulty(result.Loss, l.module.Encoding) || !linalg.Finite(change) {
		return 0, notFinite(l.module, ready, &result)
	}
	if math.IsNaN(result.Loss) { // the batch has no loss (undefined.go)
		result.Loss = 0
	}
	trainer.Clip(change[:len(change)-len(buffers)], b.Rows(), l.plan.Job.Optimizer.ClipNorm)
	return float64(result.Loss * float64(b.Rows())), nil
}

// subtractOld turns the new values of buffers into their changes. An infinite value that has stayed has the change 0.
func subtractOld(values, old []float32) {
	for i, x := range values {
		if math.Float32bits(x) == math.Float32bits(old[i]) {
			values[i] = 0
		} else {
			values[i] = x - old[i]
		}
	}
}

// notFinite returns the error for a result with NaN or Inf, which names where they are and their likely cause.
func notFinite(module *usermodel.Module, b *modelBatch, result *modelprocess.Result) error {
	what := fmt.Sprintf("the model's loss is %v", result.Loss)
	if linalg.FiniteScalar(result.Loss) {
		what = "the model gives NaN or Inf for " + firstNotFinite(module, result)
	}
	return diverged(what, b.withMissingNumbers(module.Encoding))
}

// diverged returns the error for NaN or Inf, with advice. missing has the inputs of the batch that have missing numbers.
func diverged(what string, missing []usermodel.Input) error {
	advice := "lower optimizer.rate, scale the inputs, or guard the model's logarithms and divisions"
	// A label must not be filled like a feature: that would standardize it, and with it the predictions.
	if i := slices.IndexFunc(missing, func(in usermodel.Input) bool { return in.LossOnly }); i >= 0 {
		advice = fmt.Sprintf("the batch has missing numbers in %s, which arrive as NaN: mask them in the loss, or leave these "+
			"rows out with the filter where: %[1]s is not null", missing[i].Name)
	} else if missing != nil {
		names := buffer.Map(missing, func(in usermodel.Input) string { return in.Name })
		advice = fmt.Sprintf("the batch has missing numbers in %s, which arrive as NaN: handle them in the model, or have them "+
			"filled with data.features: [{numeric: %s}]", strings.Join(names, ", "), names[0])
	}
	return param.Errorf(param.Diverged, "%s: %s", what, advice)
}

// firstNotFinite names the first gradient or buffer with NaN or Inf, and returns "" if there is none.
func firstNotFinite(module *usermodel.Module, result *modelprocess.Result) string {
	for i, values := range result.Tables {
		if !linalg.Finite(values) {
			return "the gradient of " + module.Tables[i].Name
		}
	}
	for _, role := range []usermodel.Role{usermodel.Parameter, usermodel.Buffer} {
		for i, values := range result.Tensors {
			switch t := &module.Tensors[i]; {
			case t.Role != role || linalg.Finite(values):
			case role == usermodel.Buffer:
				return "the buffer " + t.Name
			default:
				return "the gradient of " + t.Name
			}
		}
	}
	return ""
}

// frozenTensors reads the frozen tensors from the servers, once. No round pulls them. Each process has made its own, but
// only those of the servers are certain to be the ones that are saved.
func (l *Learner) frozenTensors(ctx context.Context, servers trainer.ServerClient) (*tensorSet, error) {
	l.frozen.Lock()
	defer l.frozen.Unlock()
	if l.frozen.set != nil {
		return l.frozen.set, nil
	}
	values := make([]float32, l.keys.all)
	if err := l.readDense(ctx, servers, values, l.keys.changing); err != nil {
		return nil, err
	}
	set := &tensorSet{l.keys.tensors(values)}
	for i, t := range l.module.Tensors {
		if t.Role != usermodel.Frozen {
			set.values[i] = nil
		}
	}
	l.frozen.set = set
	return set, nil
}

// readDense fills values, which begin with the first dense key, from the position from to their end.
func (l *Learner) readDense(ctx context.Context, servers trainer.ServerClient, values []float32, from int) error {
	reader, first := trainer.Config{Servers: servers}, l.keys.dense
	for id, r := range l.plan.Ranges {
		if r.Lo >= first+param.Key(from) && r.Hi <= first+param.Key(len(values)) {
			if err := reader.ReadRange(ctx, values[r.Lo-first:r.Hi-first], param.RangeID(id)); err != nil {
				return fmt.Errorf("read the model: %w", err)
			}
		}
	}
	return nil
}

// Evaluation implements trainer.UserModel.
func (l *Learner) Evaluation(ctx context.Context, servers trainer.ServerClient,
	training trainer.RowScanner) (trainer.BatchObserver, error) {
	targets, err := Targets(l.plan.Job, l.module.Outputs)
	if err != nil {
		return nil, err
	}
	frozen, err := l.frozenTensors(ctx, servers)
	if err != nil {
		return nil, err
	}
	changing := make([]float32, l.keys.changing)
	if err := l.readDense(ctx, servers, changing, 0); err != nil {
		return nil, err
	}
	set := &tensorSet{l.keys.tensors(changing)}
	for i, values := range frozen.values {
		if values != nil {
			set.values[i] = values
		}
	}
	l.runner.trained.Store(true)
	items := func(of methodWords) (*catalog, error) { return l.catalog.get(of, training) }
	ranker := newRanker(l.plan.Job, targets, l.methodBatch(ctx, servers, set), items)
	return func(ctx context.Context, of plan.Set, b *batch.Block, into *metric.Summary) error {
		result, err := l.evaluate(ctx, servers, set, b)
		var ranks []int
		if err == nil && ranker != nil && of != plan.SetTrain {
			ranks, err = ranker.Ranks(b.Offsets, b.Values)
		}
		if err != nil {
			return err
		}
		into.AddRanks(ranks)
		into.AddBatch(b.Rows(), result.Loss)
		into.AddReported(b.Rows(), result.Reported)
		return observeTargets(into, targets, b, result.Outputs)
	}, nil
}

// pullTables returns the rows of each of Module.Tables that a batch uses, as the servers have them.
func (l *Learner) pullTables(ctx context.Context, servers trainer.ServerClient, b *modelBatch) ([][]float32, error) {
	rows, err := servers.Values(ctx, l.offsetsOf(b.tableRows))
	if err != nil {
		return nil, fmt.Errorf("read the model: %w", err)
	}
	if want := l.keys.tableValues(b); len(rows) != want {
		return nil, param.Errorf(param.Invalid, "the servers returned %d of %d parameters", len(rows), want)
	}
	tables, _ := l.keys.splitTables(rows, b)
	return tables, nil
}

// evaluate returns the loss of a prepared block, which is NaN if it has none, and its outputs if the job has targets.
// It uses the dense tensors of set, and the tables that the servers have.
func (l *Learner) evaluate(ctx context.Context, servers trainer.ServerClient, set *tensorSet,
	b *batch.Block) (result modelprocess.Result, err error) {
	ready := b.Ready.(*modelBatch)
	request := ready.request(modelprocess.Loss, b.Seed)
	if request.Tables, err = l.pullTables(ctx, servers, ready); err != nil {
		return result, err
	}
	err = l.use(ctx, func(p *modelprocess.Process, has *processState) (err error) {
		result, err = has.loss(ctx, p, set, l.keys, ready, request)
		if err != nil || len(l.plan.Job.Model.Targets) == 0 {
			return err
		}
		predicting := ready.call(l.module.Encoding, l.module.Forward(), b.Seed)
		predicting.Tables = request.Tables
		return has.computeWith(ctx, p, set, predicting, &result)
	})
	return result, err
}
