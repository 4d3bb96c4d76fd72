package custom

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
	"parley/internal/usermodel/modelprocess"
	"parley/trainer"
)

// NotReproducible is the code of the warning that the model's bits may differ from run to run.
const NotReproducible = "not_reproducible"

// The probe batch has up to probeRows rows, which is enough for ids to recur and for the usual kernels to run.
const probeRows, probeSeed = 256, 1

// probeBatch is a fixed batch of the data, with the initial rows of the tables. It runs with the initial dense tensors,
// so only a process that has not trained yet can compute it.
type probeBatch struct {
	module *usermodel.Module
	keys   *keyMap
	init   func(values []float32, lo param.Key)
	rows   batch.CSR
	batch  modelBatch
	tables [][]float32 // by Module.Tables
}

// newProbeBatch takes the batch from the first shards of the sample. j must have the encoding of its rows.
func newProbeBatch(ctx context.Context, j *job.Job, train *plan.Manifest, loader trainer.ShardLoader) (*probeBatch, error) {
	module := j.Model.Module
	p := &probeBatch{module: module, keys: newKeyMap(module), init: Hooks{}.Init(j, nil, 0)}
	p.rows.Reserve(0, 0)
	want := min(j.Run.Batch, probeRows)
	for _, s := range plan.SampleOrder(train) {
		rows, err := loader.Load(ctx, s.ID, new(batch.RowBuffer))
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		for i := 0; i < rows.Rows() && p.rows.Rows() < want; i++ {
			if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; lo < hi { // a bad row has no words
				p.rows.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
			}
		}
		if p.rows.Rows() == want {
			break
		}
	}
	if p.rows.Rows() == 0 {
		return nil, param.Errorf(param.Invalid, "there are no usable rows")
	}
	p.batch.set(module.Encoding, p.rows.Values, p.rows.Offsets[:p.rows.Rows()])
	p.tables = p.initialRows(&p.batch)
	return p, nil
}

// initialRows returns the rows of each table that a batch uses, as the servers draw them.
func (p *probeBatch) initialRows(b *modelBatch) [][]float32 {
	tables, _ := p.keys.splitTables(make([]float32, p.keys.tableValues(b)), b)
	for _, t := range p.keys.tables {
		for i, row := range b.tableRows[t.dictionary] {
			p.init(tables[t.position][i*t.Width:][:t.Width], t.Lo+param.Key(row)*param.Key(t.Width))
		}
	}
	return tables
}

// gradients computes a batch in training mode. The result has memory of its own.
func (p *probeBatch) gradients(ctx context.Context, process *modelprocess.Process, b *modelBatch, tables [][]float32) (*modelprocess.Result, error) {
	request := b.request(modelprocess.Gradients, probeSeed)
	request.Tables = tables
	result := p.keys.newResult(tables)
	return result, process.Compute(ctx, request, result)
}

// outputs computes the outputs of a batch.
func (p *probeBatch) outputs(ctx context.Context, process *modelprocess.Process, b *modelBatch, tables [][]float32) ([]modelprocess.Output, error) {
	request := b.call(p.module.Encoding, p.module.Forward(), probeSeed)
	request.Tables = tables
	var result modelprocess.Result
	err := process.Compute(ctx, request, &result)
	return result.Outputs, err
}

// digestOf hashes the loss and the gradients.
func digestOf(result *modelprocess.Result) string {
	hash := sha256.New()
	hash.Write(buffer.View[byte]([]float64{result.Loss}))
	for _, values := range slices.Concat(result.Tables, result.Tensors) {
		hash.Write(buffer.View[byte](values))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// reproduce computes the batch in a new process. It returns why the result may differ from the first one, or "". Another
// runtime counts even if this batch has the same bits, since other batches may not.
func (p *probeBatch) reproduce(ctx context.Context, process *modelprocess.Process, first *plan.Probe) (cause string, err error) {
	result, err := p.gradients(ctx, process, &p.batch, p.tables)
	switch {
	case err != nil:
		return "", err
	case process.Runtime() != first.Runtime:
		return fmt.Sprintf("it runs %s, but the job began with %s: install the same version on all nodes, and use "+
			"processors with the same instruction set", process.Runtime(), first.Runtime), nil
	case first.Digest != "" && digestOf(result) != first.Digest:
		return fmt.Sprintf("its model process gives other bits for a probe batch than the first one did, although both run %s: "+
			"use the same processors and libraries on all nodes, and in the model only the random numbers that Parley seeds",
			first.Runtime), nil
	}
	return "", nil
}

// Probe checks the model on a batch of the training data, before any training. It finds the model's outputs and its
// initial tensors. j must have the encoding of its rows.
func (r *Runner) Probe(ctx context.Context, j *job.Job, train *plan.Manifest, rows trainer.ShardLoader) (found plan.SampleStatistics, err error) {
	r.renew()
	p, err := newProbeBatch(ctx, j, train, rows)
	if err != nil {
		return found, err
	}
	if p.keys.trained == 0 && len(p.keys.tables) == 0 {
		return found, param.Errorf(param.Invalid, "the model has no parameters to train: unfreeze some of them")
	}
	err = r.use(ctx, p.module, func(process *modelprocess.Process, _ *processState) error {
		found = plan.SampleStatistics{Probe: &plan.Probe{Runtime: process.Runtime()}}
		if err := p.inspect(ctx, process, j); err != nil {
			return err
		}
		if err := p.run(ctx, process, &found); err != nil {
			return err
		}
		found.Probe.Retrieval, err = p.retrieval(ctx, process, j.Model.Retrieval)
		return err
	})
	if err != nil {
		return found, err
	}
	return found, checkTargets(j, found.Probe.Outputs, &p.rows)
}

// inspect refuses a PyTorch module that would not train as in PyTorch.
func (p *probeBatch) inspect(ctx context.Context, process *modelprocess.Process, j *job.Job) error {
	if j.Model.Torch == "" || isEarlier(j) {
		return nil
	}
	request := p.batch.request(modelprocess.Gradients, probeSeed)
	request.Tables = p.tables
	of := message.Inspection{Single: j.StepsOnWorker(), Penalizes: j.Model.WeightDecay > 0 || j.Model.L2 > 0,
		Targets: map[string]string{}}
	for output, target := range j.Model.Targets {
		of.Targets[output] = target.Kind
	}
	return process.Inspect(ctx, request, of)
}

func (p *probeBatch) run(ctx context.Context, process *modelprocess.Process, found *plan.SampleStatistics) (err error) {
	if found.Probe.Start, err = p.start(ctx, process); err != nil {
		return err
	}
	first, err := p.observe(ctx, process, nil)
	if err != nil {
		return err
	}
	if result := first.gradients; p.batch.isFaulty(result.Loss, p.module.Encoding) || !p.hasFiniteGradients(result) {
		return param.Errorf(param.Invalid, "before any training, %s", notFinite(p.module, &p.batch, result))
	}
	second, err := p.observe(ctx, process, nil)
	if err != nil {
		return err
	}
	found.Probe.Digest = digestOf(first.gradients)
	if operation := cmp.Or(second.gradients.Nondeterministic, first.gradients.Nondeterministic); operation != "" {
		found.Probe.Digest = ""
		found.Warnings = append(found.Warnings, param.Warningf(NotReproducible, "the model uses %s, for which PyTorch has no "+
			"deterministic algorithm on a GPU, so another run may train another model: replace that operation", operation))
	} else if digestOf(second.gradients) != found.Probe.Digest {
		found.Probe.Digest = ""
		found.Warnings = append(found.Warnings, param.Warningf(NotReproducible, "the model gives other gradients when it "+
			"computes a batch again, so another run will train another model, and not all uses of its ids could be checked: "+
			"keep no state outside its buffers, and use only the random numbers that Parley seeds"))
	}
	if err := p.checkNumbering(ctx, process, first, second); err != nil {
		return err
	}
	if found.Probe.Outputs, err = p.rowOutputs(ctx, process); err != nil {
		return err
	}
	isSum, err := p.sumsItsLoss(ctx, process)
	if isSum {
		found.Warnings = append(found.Warnings, param.Warningf("summed_loss", "the model's loss is a sum over the batch, but "+
			"Parley takes it for a mean, so the reported loss and the size of the gradients depend on the batch size: "+
			"return the mean"))
	}
	return err
}

// sumsItsLoss reports whether three copies of some rows have three times their loss. Two copies would not tell, since a
// softmax over a batch of four rows has twice the loss of one over two.
func (p *probeBatch) sumsItsLoss(ctx context.Context, process *modelprocess.Process) (bool, error) {
	const copies, tolerance = 3, 0.05
	some := p.batch.starts[:max(2, p.batch.rows/copies)]
	var losses []float64
	for _, starts := range [][]uint32{some, slices.Repeat(some, copies)} {
		var b modelBatch
		b.set(p.module.Encoding, p.rows.Values, starts)
		request := b.request(modelprocess.Loss, probeSeed)
		request.Tables = p.initialRows(&b)
		var result modelprocess.Result
		err := process.Compute(ctx, request, &result)
		if _, refuses := errors.AsType[*modelprocess.ModelError](err); refuses { // it may need more rows, or distinct ones
			return false, nil
		}
		if err != nil {
			return false, err
		}
		losses = append(losses, result.Loss)
	}
	return math.Abs(losses[1]/losses[0]-copies) < tolerance, nil
}

func (p *probeBatch) hasFiniteGradients(result *modelprocess.Result) bool {
	for i, t := range p.module.Tensors {
		if t.Role == usermodel.Parameter && !linalg.Finite(result.Tensors[i]) {
			return false
		}
	}
	return !slices.ContainsFunc(result.Tables, func(values []float32) bool { return !linalg.Finite(values) })
}

// start returns the initial values of the dense tensors by their keys.
func (p *probeBatch) start(ctx context.Context, process *modelprocess.Process) (plan.SparseWeights, error) {
	initial, err := process.Initial(ctx)
	if err != nil {
		return nil, err
	}
	values := make([]float32, p.keys.all)
	for i, t := range p.module.Tensors {
		if t.Role == usermodel.Parameter && !linalg.Finite(initial[i]) {
			return nil, param.Errorf(param.Invalid, "the parameter %s starts with NaN or Inf: initialize it, since torch.empty does not", t.Name)
		}
		copy(values[p.keys.tensorAt[i]:], initial[i])
	}
	var weights plan.WeightEncoder
	for i, x := range values {
		weights.Add(p.keys.dense+param.Key(i), x)
	}
	return weights.Weights, nil
}

// rowOutputs returns the outputs that have a part for each row. Others, such as a penalty or the in-batch logits, are
// only for the loss. The model must have computed the batch before.
func (p *probeBatch) rowOutputs(ctx context.Context, process *modelprocess.Process) ([]usermodel.Output, error) {
	forward := p.module.Forward()
	err := findOutputs(p.methodBatch(ctx, process), forward, p.rows.Values, p.batch.starts)
	if modelError, ok := errors.AsType[*modelprocess.ModelError](err); ok {
		return nil, param.Errorf(param.Invalid, "the model must take batches of any size, but with %d rows: %w",
			p.batch.rows+1, modelError)
	}
	return forward.Outputs, err
}
