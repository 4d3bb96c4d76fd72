package agent

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/clock"
	"parley/internal/process/memory"
	"parley/internal/storage/diskspace"
	"parley/internal/storage/scratch"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
)

// save gathers the ranges of a job from all servers and writes the model into
// this node's data directory, where Fetch finds it.
func (w *jobRunner) save(m *parleyv1.Save) {
	if m.GetCompare() {
		w.compare(m)
		return
	}
	if early := w.ahead; early.isCompletedBy(m) {
		w.ahead = nil
		early.complete(m)
		return
	}
	early := newEarlySave(m)
	w.ahead = early
	ctx, cancel := context.WithCancel(w.ctx)
	if w.saving != nil {
		w.saving() // cancel the earlier save, which reads from servers that were lost
	}
	w.saving = cancel
	w.group.Go(func() {
		defer cancel()
		w.writing.Lock()
		defer w.writing.Unlock()
		saved, dir := &parleyv1.Saved{}, filepath.Join(modelDir(w.agent.config.DataDir), string(w.id))
		w.agent.models.moved.Delete(string(w.id)) // an earlier save may have been of other parameters
		var model *artifact.Model
		var g *parameterWriter
		var err error
		if early != nil {
			model, g = w.writeAhead(ctx, early, dir)
			m, err = early.wait(ctx)
		}
		writeTo := func(dir string) (err error) {
			model, g, err = w.writeModel(ctx, m, dir)
			return err
		}
		write := func() error { return writeTo(dir) }
		writeAnywhere := func() error {
			err := diskspace.Retry(dir, write)
			if diskspace.IsFull(err) {
				return w.agent.models.writeElsewhere(string(w.id), err, writeTo)
			}
			return err
		}
		if model == nil && (err == nil || diskspace.IsFull(err)) {
			err = writeAnywhere()
		}
		// The checkpoints of a launch give way to its model. Other machines have their second copies.
		if held := w.storage.onNodes(); held != nil && w.agent.config.Unattended && diskspace.IsFull(err) {
			_ = held.RemoveOwn() // if this fails, so does the write
			err = diskspace.Retry(dir, write)
		}
		for !w.agent.config.Unattended && w.agent.isDiskFull(err) { // wait for free space instead of losing the trained model
			if err = w.agent.checkWaitCanEnd(g.leastBytes()); err != nil {
				continue // to withdraw the report of a full disk
			}
			clock.Sleep(ctx, diskFullRetry)
			scratch.FreeUnneeded()
			err = writeAnywhere()
		}
		if share := w.agent.config.Share; err == nil && model != nil && share != nil {
			share(ctx, w.id)
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = g.summarize(saved, model)
		}
		saved.Fault = parleyv1.FaultOf(err)
		w.send(saved)
	})
}

// summarize completes the response about a model that was written, or about nil, one that was only measured.
func (g *parameterWriter) summarize(saved *parleyv1.Saved, model *artifact.Model) (err error) {
	if saved.Measured = g.measured; model == nil {
		return nil
	}
	saved.Sha256, saved.Penalty = model.SHA256(), g.penalty()
	saved.Bytes, err = model.Bytes()
	if h, ok := method.HooksOf(g.job).(measurer); ok && err == nil {
		saved.Measured, saved.Terms, err = h.Measure(model)
	}
	return err
}

// diskFullRetry is the time between two tries to write a model to a full disk.
const diskFullRetry = 5 * time.Second

// isDiskFull reports whether an error says that a disk is full. The node then tells the coordinator that it
// waits for room.
func (a *Agent) isDiskFull(err error) bool {
	is := diskspace.IsFull(err)
	a.diskFull.Store(is)
	return is
}

// saveProgress is the share of a model's parameters that is written. A nil saveProgress counts nothing.
type saveProgress struct{ billionths atomic.Int64 }

// add notes that some of all parts were written.
func (p *saveProgress) add(some, all int) {
	if p != nil && all > 0 {
		p.billionths.Add(int64(1e9 * float64(some) / float64(all)))
	}
}

func (p *saveProgress) share() float64 { return min(1, float64(p.billionths.Load())/1e9) }

// beginSave returns the writer of the parameters of an order's model, and its further files.
func (w *jobRunner) beginSave(ctx context.Context, m *parleyv1.Save) (g *parameterWriter, files map[string][]byte, err error) {
	if g, err = w.agent.parametersOf(w.id, m); err != nil {
		return nil, nil, err
	}
	g.progress = new(saveProgress)
	w.saved.Store(g.progress)
	if g.described.MeasureOnly {
		return g, map[string][]byte{}, nil
	}
	if own := w.agent.config.ModelFiles; own != nil && len(m.GetFiles()) == 0 {
		var prepared *artifact.Prepared
		if prepared, err = own(w.id); err == nil {
			files = prepared.For(g.described.Model)
		}
	} else {
		files, err = rpc.UnpackFiles(m.GetFiles())
	}
	if err == nil && g.job.Model.About().RunsCode {
		files[artifact.CodeFile], err = w.agent.codeOf(ctx, &g.job.Model, g.described.CodeUpload)
	}
	for _, text := range files {
		g.fileBytes += int64(len(text))
	}
	return g, files, wrap("model", err)
}

// leastBytes returns a lower bound of the size of the saved model. g may be nil.
func (g *parameterWriter) leastBytes() int64 {
	if g == nil {
		return 0
	}
	if g.described.Sparsely != nil || g.job.Model.About().VariableSize {
		return g.fileBytes
	}
	return g.fileBytes + 4*int64(g.layout.Keys())
}

// addFiles has the kind's hooks complete files and g.further. m must be the final order.
func (w *jobRunner) addFiles(ctx context.Context, m *parleyv1.Save, g *parameterWriter, files map[string][]byte) error {
	hooks := method.HooksOf(g.job)
	if h, ok := hooks.(finisher); ok {
		result := func(id param.RangeID) ([]float32, error) { return g.client.Result(ctx, id) }
		if err := h.Finish(files, g.job, g.described, result); err != nil {
			return err
		}
	}
	if h, ok := hooks.(workerModeler); ok {
		stream, err := h.Gather(files, g.job, w.agent.partsOf(ctx, m))
		g.further = append(g.further, stream)
		return err
	}
	return nil
}

// writeModel writes the model to output/model. It returns no model if the order only asks to measure it.
func (w *jobRunner) writeModel(ctx context.Context, m *parleyv1.Save, output string) (*artifact.Model, *parameterWriter, error) {
	g, files, err := w.beginSave(ctx, m)
	if err != nil {
		return nil, nil, err
	}
	if err := w.addFiles(ctx, m, g, files); err != nil {
		return nil, nil, err
	}
	if err := g.assemble(ctx); err != nil {
		return nil, nil, err
	}
	if g.described.MeasureOnly {
		return nil, g, nil
	}
	if g.described.Sparsely != nil {
		sparse := &sparseSaver{parameterWriter: *g, plan: g.described.Sparsely, order: m, dial: w.agent.dialer.data}
		if saved, err := sparse.save(ctx, output, g.described.Model, files); !errors.Is(err, errMostlyStored) {
			return saved, &sparse.parameterWriter, err
		}
	}
	defer w.agent.models.follow(w.id, g.described.Model)()
	model, err := artifact.Save(output, g.described.Model, files,
		// Overwrite an existing model, since a restarted coordinator repeats the order.
		func(to *artifact.Writer) error { return g.write(ctx, to) }, true, g.further...)
	return model, g, err
}

// parametersOf returns what writes the parameters of an order's model.
func (a *Agent) parametersOf(id param.JobID, m *parleyv1.Save) (*parameterWriter, error) {
	model := &artifact.Model{}
	described := artifact.ModelDescription{Model: model}
	if err := rpc.Unpack(m.GetModel(), &described); err != nil {
		return nil, fmt.Errorf("model: %w", err)
	}
	if s := described.Sparsely; len(m.GetRanges()) == 0 || s != nil && len(s.Ends) != len(m.GetRanges()) {
		return nil, param.Errorf(param.Invalid, "a model without ranges, or with others than the servers have")
	}
	client := psclient.New(psclient.Config{Job: id, Pass: m.GetPass(), Servers: m.GetRanges(), Dial: a.dialer.data, Logger: a.config.Logger})
	j, err := job.Decode(model.Job)
	if err != nil {
		return nil, err
	}
	g := &parameterWriter{job: j, described: described, client: client, ranges: len(m.GetRanges()), layout: model.Layout(),
		scaling: described.Scaling, finisher: conversionOf(j), correction: plan.Correction(j)}
	g.require = func(bytes int64) error {
		return a.config.Memory.Require(bytes, func(u memory.Usage) error {
			return u.Errorf(a.config.Node, id, bytes, "node %s needs %d MB more to save the model, and %v: "+
				"give it more memory, and resume the job", a.config.Node, bytes/1e6, u)
		})
	}
	// Leave the penalty out of the objective where it cannot be computed here: that of ftrl is not on the scale of a
	// mean loss, and a prior is no longer on the servers. Some methods already include it in their loss.
	if solver := j.Run.Solver; j.Optimizer.Kind != "ftrl" && !j.Method().LossHasPenalty && (solver == nil || !solver.Prior) {
		g.factors = g.scaling.Penalty(param.Key(g.layout.Keys()))
		g.l1, g.l2 = g.factors.L1(j.Model.L1), j.Model.L2
	}
	return g, nil
}
