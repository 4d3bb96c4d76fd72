package agent

import (
	"parley/datashard"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/plan"
	"parley/internal/scaling"
	"parley/method/gam"
)

// searchAdditive chooses the terms of an additive model. sample is the one that stats are of, whose offsets are applied already. It returns nil if the
// labels do not suit the job, which the coordinator then rejects.
func (w *jobRunner) searchAdditive(d *datashard.Dataset, j *job.Job, train plan.Manifest, sample *scaling.Sample, stats *scaling.Statistics) (*plan.AdditiveSearch, error) {
	switch labels, classes := j.Model.RowLoss().Labels, len(train.Labels); {
	case labels == kind.TwoClasses && classes != 2, labels == kind.Classes && classes < 2, labels == kind.Counts && train.Least != nil && (train.Least.Value < 0 || train.Least.Value == 0 && j.Model.RowLoss().Positive):
		return nil, nil
	}
	open := *j // one that is resumed from its checkpoints alone has the basis, but not the starting point
	open.Model.Basis, train.Statistics = nil, stats
	p := plan.New(&open, &train)
	if rows := gam.SampleRows(p); sample.Offset != nil || rows != datashard.SampleRows && min(rows, datashard.SampleRows) < int(p.TrainRows) {
		var err error
		if sample, err = d.SampleOf(w.ctx, &j.Data, train.Expansion, rows); err != nil {
			return nil, err
		}
	}
	return gam.Search(w.ctx, &gam.Sample{Plan: p, Rows: sample.Rows, Spans: d.Transform().Spans(), Raw: sample.Raw})
}
