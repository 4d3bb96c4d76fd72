package agent

import (
	"cmp"
	"encoding/json"
	"fmt"

	"golang.org/x/sync/errgroup"

	"parley/datashard"
	"parley/internal/choice"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/plan"
	"parley/internal/rpc"
	"parley/internal/scaling"
	"parley/internal/selfcheck"
	parleyv1 "parley/proto/parley/v1"
)

// sample tells the statistics of the training data, and what is suspicious in it.
func (w *jobRunner) sample(j *job.Job, train *plan.Manifest, u *parleyv1.Unit) error {
	found, err := w.statistics(w.train, j, train)
	if err != nil {
		return fmt.Errorf("data.train: %w", err)
	}
	text, err := json.Marshal(found)
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: &parleyv1.Fitted{Job: string(w.id), Unit: u, Fit: text, Bad: rpc.Pack(nil), Fault: rpc.Fault(err)}}})
	return nil
}

// statistics samples a dataset that uses the manifest train.
func (w *jobRunner) statistics(d *datashard.Dataset, j *job.Job, train *plan.Manifest) (found plan.SampleStatistics, err error) {
	sample, err := d.Sample(w.ctx, &j.Data)
	if err != nil {
		return found, err
	}
	var baseline []byte
	var background errgroup.Group // the rest takes one core
	background.Go(func() (err error) {
		baseline, err = d.Baseline(w.ctx)
		return err
	})
	shaped, _ := choice.Shape(j, train)
	labels := shaped.Model.RowLoss().Labels
	if sample.Power, sample.Quantile = shaped.Model.VariancePower(), j.Model.Quantile; j.Data.Offset != nil {
		sample.RemoveOffset(labels == kind.Numbers)
	}
	found.Statistics, found.Warnings = selfcheck.OfSample(sample, labels, d)
	if s := found.Statistics; s != nil {
		s.WeakTrends = scaling.WeakTrends(sample, train.Fields, labels == kind.Classes)
		if j.Model.Inference {
			s.Roles = d.Transform().Roles(train.Columns)
		}
		s.Optimum = selfcheck.Optimum(shaped, sample, s)
	}
	if found.Statistics != nil && j.Additive() {
		found.Additive, err = w.searchAdditive(d, shaped, *train, sample, found.Statistics)
	}
	if err := cmp.Or(background.Wait(), err); err != nil {
		return found, err
	}
	found.Baseline = baseline
	return found, nil
}
