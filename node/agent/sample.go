package agent

import (
	"context"
	"encoding/json"
	"fmt"

	"parley/datashard"
	"parley/datashard/feed"
	"parley/internal/choice"
	"parley/internal/datastats"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/outlier"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rpc"
	"parley/internal/scaling"
	"parley/internal/selfcheck"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
)

// sample sends the result of the unit plan.SetSample or plan.SetBaseline.
func (w *jobRunner) sample(ctx context.Context, j *job.Job, rows *datashard.Loader, train *plan.Manifest, u *parleyv1.Unit) (err error) {
	var result []byte
	var found plan.SampleStatistics
	if plan.Set(u.GetSet()) == plan.SetBaseline {
		result, err = rows.Baseline(ctx)
	} else if found, err = w.statistics(rows, j, train); err == nil {
		result, err = json.Marshal(found)
	}
	if err != nil {
		return fmt.Errorf("data.train: %w", err)
	}
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: &parleyv1.Fitted{Job: string(w.id), Unit: u, Fit: result, Bad: rpc.Pack(nil)}}})
	return nil
}

// requireForSample returns an error unless there is memory for the index of a sample, and then for its statistics.
func (w *jobRunner) requireForSample(sample *scaling.Sample) error {
	const purpose, advice, indexBytesPerValue = "the statistics of a sample of the rows", "use fewer features", 12
	if err := w.memory.Require(indexBytesPerValue*int64(len(sample.Rows.Values)), purpose, advice); err != nil {
		return err
	}
	return w.memory.Require(selfcheck.SampleBytes(sample), purpose, advice)
}

// maxLogOffsetRange is about where the ratio of two means leaves the range of float32.
const maxLogOffsetRange = 80

// statistics samples a dataset that uses the manifest train.
func (w *jobRunner) statistics(d *datashard.Loader, j *job.Job, train *plan.Manifest) (found plan.SampleStatistics, err error) {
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
	if sample.Power, sample.Quantile = shaped.Model.VariancePower(), j.Model.Quantile; j.Data.Offset != nil {
		if least, greatest := sample.RemoveOffset(labels == kind.Numbers); labels == kind.Counts && greatest-least > maxLogOffsetRange {
			return found, param.Errorf(param.Invalid, "the values of data.offset are from %g to %g, but with the log link they are logarithms, and would scale the mean by e^%.0f: "+
				"take the logarithm, or use data.exposure for a duration or a size", least, greatest, greatest-least)
		}
	}
	if err := w.requireForSample(sample); err != nil {
		return found, err
	}
	found.Statistics, found.Warnings = selfcheck.OfSample(sample, labels, d)
	if train.Sparse && !j.Model.RawPenalty && !j.IsStream() {
		found.Warnings = append(found.Warnings, datastats.WarnOfCounts(sample.Rows)...)
	}
	s := found.Statistics
	if s == nil {
		return found, nil
	}
	s.WeakTrends = scaling.WeakTrends(sample, train.Fields, labels == kind.Classes)
	s.Optimum = selfcheck.Optimum(shaped, sample, s)
	if h, ok := hooks.(preparer); ok {
		err = h.Prepare(w.ctx, &choice.Sample{Sample: sample, Job: shaped, Train: train, Transform: d.Transform(),
			MaxRows: datashard.SampleRows, Resample: draw}, &found)
	}
	return found, err
}
