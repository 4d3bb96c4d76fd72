package agent

import (
	"context"
	"encoding/json"
	"fmt"

	"parley/datashard"
	"parley/datashard/connector/feed"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/stream/outlier"
	"parley/method"
	"parley/method/pilot"
	parleyv1 "parley/proto/parley/v1"
	"parley/trainer"
)

// sampleUnits runs the units plan.SetSample and plan.SetBaseline.
func (w *jobData) sampleUnits(j *job.Job, m *parleyv1.Fit) error {
	rows, train, err := w.loader(w.train, m.GetTrain())
	if err != nil {
		return err
	}
	w.parseAhead(j, rows)
	return w.eachUnit(m.GetUnits(), func(ctx context.Context, u plan.Unit) (result []byte, _ any, err error) {
		var found plan.SampleStatistics
		switch {
		case u.Set == plan.SetBaseline:
			result, err = rows.Baseline(ctx)
			return result, nil, wrap("data.train", err)
		case j.Model.About().RunsCode:
			if found, err = w.user.probe(ctx, j, train, rows); err != nil { // the error is the model's, not the data's
				return nil, nil, err
			}
			err = checkHoldout(ctx, rows, j, train, &found)
		case j.Model.About().Tunes:
			found, err = w.tune(ctx, rows, j, train, m.GetResults(), u.Number)
		default:
			found, err = w.statistics(rows, j, train, m.GetTest())
		}
		if err == nil {
			result, err = json.Marshal(found)
		}
		return result, nil, wrap("data.train", err)
	})
}

// checkHoldout is the part of statistics that applies to a user's model.
func checkHoldout(ctx context.Context, d *datashard.Loader, j *job.Job, train *plan.Manifest,
	found *plan.SampleStatistics) error {
	sample, err := d.SampleOf(ctx, &j.Data, nil, datashard.SampleRows)
	if err == nil {
		selfcheck.OfHoldout(j, train, d.Transform(), sample).AddTo(found)
	}
	return err
}

// tune runs a unit of a plan.TuningRound. inputs has that round once for each unit of the order.
func (w *jobData) tune(ctx context.Context, d *datashard.Loader, j *job.Job, train *plan.Manifest, inputs [][]byte, unit int) (found plan.SampleStatistics, err error) {
	var round plan.TuningRound
	if len(inputs) == 0 || json.Unmarshal(inputs[0], &round) != nil {
		return found, param.Errorf(param.Invalid, "the order to tune has no valid round: install the same version on all nodes")
	}
	run, err := w.tuningFunc(d, j, train)
	if err != nil {
		return found, err
	}
	return run(ctx, round, unit)
}

// tuningFunc returns the result of the kind's Tune hook, which it keeps for the later rounds.
func (w *jobData) tuningFunc(d *datashard.Loader, j *job.Job, train *plan.Manifest) (_ plan.TuningFunc, err error) {
	w.tuning.Lock()
	defer w.tuning.Unlock()
	if w.tuning.run == nil {
		w.tuning.run, err = method.HooksOf(j).(tuner).Tune(w.ctx, j, train, &trainer.Config{Train: d, Memory: w.memory, TempDir: w.agent.config.DataDir})
	}
	return w.tuning.run, err
}

// endTuning frees the sample of the trials.
func (w *jobData) endTuning() {
	w.tuning.Lock()
	defer w.tuning.Unlock()
	w.tuning.run = nil
}

// requireForSample returns an error unless there is memory for the index of a sample, and then for its statistics.
func (w *jobData) requireForSample(sample *scaling.Sample) error {
	const purpose, advice, indexBytesPerValue = "the statistics of a sample of the rows", "use fewer features", 12
	if err := w.memory.Require(indexBytesPerValue*int64(len(sample.Rows.Values)), purpose, advice); err != nil {
		return err
	}
	return w.memory.Require(selfcheck.SampleBytes(sample), purpose, advice)
}

// maxLogOffsetRange bounds the spread of data.offset under the log link. Offsets that differ by d scale the means by
// e^d, and e^80 is close to the largest float32.
const maxLogOffsetRange = 80

// sampleTest returns up to some rows of the test data, which has a packed manifest.
func (w *jobData) sampleTest(packed []byte, rows int) (*batch.CSR, error) {
	d, _, err := w.loader(w.test, packed)
	if err != nil {
		return nil, fmt.Errorf("data.test: %w", err)
	}
	sample, err := d.SampleOf(w.ctx, new(job.Data), nil, rows)
	if err != nil {
		return nil, fmt.Errorf("data.test: %w", err)
	}
	return sample.Rows, nil
}

// statistics samples a dataset that uses the manifest train. test is the packed manifest of the test data, if any.
func (w *jobData) statistics(d *datashard.Loader, j *job.Job, train *plan.Manifest,
	test []byte) (found plan.SampleStatistics, err error) {
	if train.Counted {
		expanded := *train
		if expanded.Expansion, err = d.Expand(w.ctx); err != nil {
			return found, err
		}
		train, found.Expansion = &expanded, expanded.Expansion
	}
	draw := func(rows int) (*scaling.Sample, error) { return d.SampleOf(w.ctx, &j.Data, train.Expansion, rows) }
	sample, err := draw(datashard.SampleRows)
	if err != nil {
		return found, err
	}
	hooks := method.HooksOf(j)
	shaped, _ := choice.Shape(hooks, j, train)
	if j.IsStream() {
		train.Limits = outlier.Fit(feed.SchemaOf(shaped, train, d.Transform()), sample)
	}
	labels := shaped.Model.RowLoss().Labels
	sample.Power, sample.Quantile = shaped.Model.VariancePower(), j.Model.Quantile
	raw := sample.Rows
	holdout := selfcheck.OfHoldout(shaped, train, d.Transform(), sample)
	if j.Data.Offset != nil {
		if least, greatest := sample.RemoveOffset(labels == objective.Numbers); labels == objective.Counts && greatest-least > maxLogOffsetRange {
			return found, param.Errorf(param.Invalid, "the values of data.offset are from %g to %g, but with the log link they are logarithms, and would scale the mean by e^%.0f: "+
				"take the logarithm, or use data.exposure for a duration or a size", least, greatest, greatest-least)
		}
	}
	scaled := !j.Method().RawRows
	if !scaled {
		sample.Numbers = nil
	}
	if err := w.requireForSample(sample); err != nil {
		return found, err
	}
	found.Statistics, found.Warnings = selfcheck.OfSample(sample, labels, d)
	holdout.AddTo(&found)
	if train.Sparse && !j.Model.RawPenalty && !j.IsStream() {
		found.Warnings = append(found.Warnings, datastats.WarnOfCounts(sample.Rows)...)
	}
	s := found.Statistics
	if s == nil {
		return found, nil
	}
	s.Drifts = j.StartingPoint != nil && j.Data.Split.ByTime() && scaling.LabelsDrift(sample, train.Rows)
	if scaled {
		s.WeakTrends = scaling.WeakTrends(sample, train.Fields, labels == objective.Classes)
	}
	if !j.IsStream() && scaled {
		counts := sample.Counts()
		s.Frequent, s.Traffic = sample.Frequent(counts), sample.Traffic(counts)
		s.IllConditioned = selfcheck.Conditioning(shaped, train, sample, s)
	}
	s.Optimum = selfcheck.Optimum(shaped, sample, s)
	drawn := &choice.Sample{Sample: sample, Job: shaped, Train: train, Transform: d.Transform(),
		MaxRows: datashard.SampleRows, Resample: draw}
	drawn.StartDir = func() (string, func(), error) { return w.startDir(j) }
	if w.test != nil {
		drawn.SampleTest = func(rows int) (*batch.CSR, error) { return w.sampleTest(test, rows) }
	}
	err = drawn.FitNull(s, raw)
	if h, ok := hooks.(preparer); ok && err == nil {
		err = h.Prepare(w.ctx, drawn, &found)
	}
	if err == nil {
		err = pilot.Run(w.ctx, drawn, raw, &found)
	}
	return found, err
}
