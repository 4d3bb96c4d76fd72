package custom

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan/choice"
	"parley/internal/usermodel"
)

// StartsItself says that the ranges of a warm start get the earlier parameters with their plan.Seed, from a WarmStart.
func (Hooks) StartsItself(*job.Job) bool { return true }

// Offer implements warmstart.Offerer. A job that leaves run.epochs to a search takes the result of the earlier search,
// and no parameters: its trials validate on rows that the earlier model has usually learned, and epochs that suit a
// start from scratch would overfit a warm start. Any other job takes only the parameters.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) (o warmstart.Offer) {
	if j.Search == nil {
		o.Parameters = job.OnServers
		return o
	}
	o.Searched.Epochs = warmstart.Chosen[int](earlier, "run.epochs")
	was, is := &earlier.Model, &j.Model
	o.Same("the model's code", was.CodeSHA256, is.CodeSHA256)
	o.Same("the model's entry point", was.EntryPoint(), is.EntryPoint())
	o.Same("model.lengths", was.Lengths, is.Lengths)
	o.Same("model.l2", was.L2, is.L2)
	o.Same("model.weight_decay", was.WeightDecay, is.WeightDecay)
	o.Same("optimizer.kind", earlier.Optimizer.Kind, j.Optimizer.Kind)
	hasChosen := func(key string) bool { return j.AutoRounds && warmstart.Chosen[int](earlier, key) > 0 }
	if !hasChosen("run.batch") { // the rate and the schedule are chosen with it
		o.Same("run.batch", earlier.Run.Batch, j.Run.Batch)
		o.Same("optimizer", earlier.Optimizer, j.Optimizer)
	}
	if !hasChosen("run.workers") {
		o.Same("run.workers", earlier.Run.Workers, j.Run.Workers)
	}
	return o
}

// describeInit tells the user that a job continues model.init, if it does.
func describeInit(j *job.Job) []choice.Decision {
	if j.Model.Init == "" {
		return nil
	}
	why := fmt.Sprintf("the earlier model is %.12s; the rows of its tables are matched by id, and its other tensors by "+
		"name", j.Model.InitSHA256)
	return []choice.Decision{choice.Decide("model.init", "parameters", why)}
}

// WarmStart reads the parameters of an earlier model as the initial ones of a job: the rows of tables by their ids, and
// dense tensors by their names. It runs none of that model's code, and holds none of its tables in memory. It is not
// safe for concurrent use.
type WarmStart struct {
	file     *artifact.TensorFile
	keys     *keyMap
	was      *usermodel.Module
	from, to *feature.Transform
	// sources has the earlier row of each row of a table, or -1. It gets a table when a range needs it.
	sources map[string][]int32
}

// OpenWarmStart opens a verified model for a job whose rows have the transform t. The error is param.Invalid if a table
// or a tensor has another shape now. The caller must close the result.
func OpenWarmStart(earlier *artifact.Model, j *job.Job, t *feature.Transform) (*WarmStart, error) {
	madeBy, err := earlier.MadeBy()
	if err != nil {
		return nil, err
	}
	w := &WarmStart{keys: newKeyMap(j.Model.Module), was: madeBy.Model.Module, to: t, sources: map[string][]int32{}}
	if !describesTensors(w.was, earlier) {
		return nil, param.Errorf(param.Corrupt, "the model's job does not match its tensors: copy the model again")
	}
	if err := checkShapes(w.was, w.keys.module); err != nil {
		return nil, err
	}
	if w.from, err = earlier.UnindexedTransform(); err != nil {
		return nil, err
	}
	if w.file, err = earlier.Params(); err != nil {
		return nil, err
	}
	return w, nil
}

// checkShapes returns an error if a name has two shapes, or if the models have no name in common.
func checkShapes(was, is *usermodel.Module) error {
	const advice = "use the same model.args and layers, or train with model.start_from"
	earlier, now := was.Shapes(), is.Shapes()
	isShared := false
	for _, name := range slices.Sorted(maps.Keys(now)) {
		shape, found := earlier[name]
		if found && shape != now[name] {
			return param.Errorf(param.Invalid, "%s has the shape %s in that model, and %s now: %s",
				name, shape, now[name], advice)
		}
		isShared = isShared || found
	}
	if !isShared {
		return param.Errorf(param.Invalid, "that model has no tensor with the name of one of the job's: %s", advice)
	}
	return nil
}

// Set reads the initial parameters from the key lo on. Those that the earlier model lacks are left as they are.
func (w *WarmStart) Set(values []float32, lo param.Key) error {
	span, earlier := param.Span{Lo: lo, Hi: lo + param.Key(len(values))}, w.was.Shapes()
	for i := range w.keys.tables {
		t := &w.keys.tables[i]
		first, end := max(span.Lo, t.Lo), min(span.Hi, t.Hi)
		if first < end && earlier[t.TensorName()] != "" {
			if err := w.setRows(values[first-lo:end-lo], t, int(first-t.Lo)); err != nil {
				return err
			}
		}
	}
	for i, t := range w.keys.module.Tensors {
		begin := w.keys.dense + param.Key(w.keys.tensorAt[i])
		first, end := max(span.Lo, begin), min(span.Hi, begin+param.Key(usermodel.Elements(t.Shape)))
		if first < end && earlier[t.Name] != "" {
			if err := w.file.ReadFloat32(values[first-lo:end-lo], t.Name, int64(first-begin)); err != nil {
				return err
			}
		}
	}
	return w.file.CheckUnchanged()
}

// setRows is Set for whole rows of a table, which begin with its value number from.
func (w *WarmStart) setRows(values []float32, t *tableKeys, from int) error {
	if w.sources[t.Name] == nil {
		w.sources[t.Name] = w.to.RowsIn(w.from, t.Name)
		if t.Padded { // it may not have been before
			w.sources[t.Name][usermodel.PaddingRow] = -1
		}
	}
	sources := w.sources[t.Name][from/t.Width:][:len(values)/t.Width]
	for first, end := 0, 0; first < len(sources); first = end {
		end = first + 1
		if sources[first] < 0 {
			continue
		}
		for end < len(sources) && sources[end] == sources[end-1]+1 { // both models have sorted ids, so runs are long
			end++
		}
		at := int64(sources[first]) * int64(t.Width)
		if err := w.file.ReadFloat32(values[first*t.Width:end*t.Width], t.TensorName(), at); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the file of the parameters.
func (w *WarmStart) Close() { w.file.Close() } // it was only read
