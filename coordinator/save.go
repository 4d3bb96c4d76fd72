package coordinator

// This file runs the phase Saving, for training and stream jobs. The modelSaver derives from the final evaluation what
// is stored with the model, and orders one node to collect the ranges and write it. That node's response ends the job.
//
// The evaluation has a metric.Summary for each set of rows (train, holdout, test): the sums from which its metrics
// follow. The same order Save has three other uses, which do not end the job. With Compare, the node measures the
// model beside the output's current version, for run.publish. With MeasureOnly, it returns only the statistics of the
// model of the first fit of data.refit, which is followed by a second fit on all rows. With Ahead, it begins to write
// early. A member with Home is the coordinator's own node.

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/numeric/conformal"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	parleyv1 "parley/proto/parley/v1"
)

// modelSaver holds the final evaluation, and has the model written.
type modelSaver struct {
	*jobContext
	// ranges are where the parameters are collected from.
	ranges *rangeSet
	// sums has the final evaluation of each set of rows. It is nil until record.
	sums map[plan.Set]*metric.Summary
	// threshold is the decision threshold that model.threshold has chosen from it.
	threshold choice.Threshold
	// intervals calibrates the prediction intervals of a regression, and is otherwise nil.
	intervals *conformal.Calibration
	// saver is the node that got the last order, to write or to compare the model.
	saver Member
	// saved is its response, once the model is written, and nil before.
	saved *parleyv1.Saved
	// trainers has the address of each worker's trainer, if the workers hold parts of the model, such as the users'
	// vectors of als. Otherwise it is nil.
	trainers []string
	// measureOnly says that the model is that of a first fit, and is not written.
	measureOnly bool
	// aheadSent says that saveAhead was called in this evaluation.
	aheadSent bool
	// lostParts counts how often a trainer has failed to deliver its part of the model, or to compare it.
	lostParts int

	// comparing says that the pending order is parleyv1.Save.Compare.
	comparing bool
	// comparison is the result of that order, or nil.
	comparison *artifact.Comparison
}

// record keeps an evaluation, and derives the decision threshold and the prediction intervals from it. The second fit
// of data.refit has the holdout of the first.
func (o *modelSaver) record(sums map[plan.Set]*metric.Summary) {
	o.sums = sums
	o.threshold = choice.ApplyThreshold(o.job, sums)
	if o.firstFit != nil {
		sums[plan.SetHoldout] = decodeSummary(o.firstFit.Holdout)
		o.intervals = o.firstFit.Intervals
	} else if held := cmp.Or(sums[plan.SetTest], sums[plan.SetHoldout]); held != nil && held.Residuals != nil {
		// Only a regression has Residuals, which are a sample of its errors on the held-out rows.
		// If the smallest label, Least, is not negative, no interval should reach below 0. Labels that are too far from
		// 0 for float32 have LabelOffset subtracted, in Least and in the model.
		var floor *float64
		if train := o.data.train; train.Least != nil && float64(train.Least.Value)+train.LabelOffset >= 0 {
			floor = new(0 - train.LabelOffset)
		}
		fit := conformal.Fit
		// With a split by time, the held-out rows follow the training rows, so their residuals are those of a forecast.
		if o.job.Data.Split.ByTime() && o.job.Model.PredictsMean() {
			fit = conformal.FitForecast
		}
		o.intervals = fit(held.Residuals, floor)
		held.Residuals = nil // the summary outlives the job
	}
	// An additive model may have a backtest: the errors of forecasts from several points within the training range.
	if additive := o.data.train.Additive; additive != nil {
		o.intervals = o.intervals.With(additive.Backtest)
	}
}

// save logs the metrics after the given number of epochs, and has the model written.
func (o *modelSaver) save(epochs int) {
	metrics := o.metrics()
	for _, set := range []plan.Set{plan.SetTrain, plan.SetTest, plan.SetHoldout} {
		// A recommender's rankings exclude the items that a user has in the training data. So the training set has no
		// metrics, and other sets may have none.
		if metrics[set] != nil && (len(metrics[set]) > 0 || !o.job.Model.About().Recommends) {
			o.emit(Event{
				Kind:    "evaluation",
				Code:    artifact.CodeFinal,
				Epoch:   epochs,
				Set:     set,
				Metrics: metrics[set],
				Message: describeMetrics(set, metrics[set]),
			})
		}
	}
	o.askToSave()
}

// metrics returns the metrics of each set of rows in the recorded evaluation.
func (o *modelSaver) metrics() map[plan.Set]map[string]float64 {
	metrics := map[plan.Set]map[string]float64{}
	for set, sum := range o.sums {
		metrics[set] = sum.Metrics()
	}
	return metrics
}

// askToSave has the coordinator's own node write the model, so that it stays available whichever servers leave. If that
// node is no member at the moment, the server of the first range writes it.
func (o *modelSaver) askToSave() {
	saver := o.members.find(o.ranges.servers[0])
	if home := slices.IndexFunc(o.members, func(x *member) bool { return x.Home }); home >= 0 {
		saver = o.members[home]
	}
	o.ask(saver)
}

// ask has a node write, measure or compare the model, as the fields of o say.
func (o *modelSaver) ask(saver *member) {
	o.saver = saver.Member
	order := NewOrder(&parleyv1.Save{
		Ranges:   o.ranges.addresses(),
		Trainers: o.trainers,
		Compare:  o.comparing,
		Era:      o.ranges.era,
	})
	order.Model = ModelRequest{Metrics: o.metrics(), MeasureOnly: o.measureOnly && !o.comparing, Home: saver.Home}
	o.sendOrder(saver.Node, order)
}

// saveAhead has the coordinator's node begin to write the final parameters while they are evaluated, since all other
// nodes would wait for that afterwards. Small models are not worth it. Very large ones are left out, because that node
// may also be a trainer, and would need the memory for both.
func (o *modelSaver) saveAhead() {
	const (
		// leastKeys is the number of parameters below which writing takes too little time to matter.
		leastKeys = 1 << 17
		// mostKeys keeps the float32 parameters within 128 MiB.
		mostKeys = 1 << 25
	)
	home := slices.IndexFunc(o.members, func(x *member) bool { return x.Home })
	if keys := o.data.plan.Keys; !o.aheadSent && home >= 0 && keys >= leastKeys && keys <= mostKeys {
		order := NewOrder(&parleyv1.Save{Ranges: o.ranges.addresses(), Era: o.ranges.era, Ahead: true})
		order.Model.Home = true
		o.sendOrder(o.members[home].Node, order)
	}
	o.aheadSent = true
}

// describeMetrics returns the metrics of a set of rows as one line, sorted by name.
func describeMetrics(set plan.Set, metrics map[string]float64) string {
	text := string(set) + " data:"
	for _, name := range slices.Sorted(slices.Values(artifact.MetricNames(metrics))) {
		text += fmt.Sprintf(" %s %.4f", name, metrics[name])
	}
	return text
}

// applySaved ends the job when its model is written. The workflow gets the responses that only measure or compare the
// model, and the errors after which it must be evaluated again. Other errors fail the job after a last checkpoint.
func applySaved(m *Machine, from *member, s *parleyv1.Saved) {
	err := s.Fault.Err()
	switch {
	case m.phase != Saving || from.Node != m.model.saver.Node:
	case err == nil && m.model.comparing != (len(s.Comparison) > 0): // it answers an order that has been repeated
	// An error is transient unless it lies in the data, the model or a server's memory. Tries bounds the retries.
	case m.model.comparing && err != nil && isTransient(err) && m.model.lostParts < m.limits.Tries:
		m.model.lostParts++
		m.logf("failure", from.Node, "measure the model for run.publish: %v; the model is evaluated again", err)
		m.flow.handle(from, s)
	case m.model.comparing && err != nil:
		err = fmt.Errorf("measure the model for run.publish: %w", err)
		m.checkpoints.failAfterCheckpoint(m.errorAt(from.Node, err))
	// A trainer has not delivered its part of the model. Evaluating again rebuilds that part.
	case param.KindOf(err) == param.NotOwner && m.model.trainers != nil && m.model.lostParts < m.limits.Tries:
		m.model.lostParts++
		m.logf("failure", from.Node, "write the model: %v; the model is evaluated again", err)
		m.flow.handle(from, s)
	case err != nil:
		m.checkpoints.failAfterCheckpoint(m.errorAt(from.Node, fmt.Errorf("write the model: %w", err)))
	case m.model.measureOnly || m.model.comparing:
		m.flow.handle(from, s)
	default:
		m.model.saved = s
		t, trains := m.flow.(*trainingWorkflow)
		var verdict *artifact.Publication
		if trains {
			r := t.result()
			if !t.acceptModel(&r) {
				return
			}
			verdict = r.Publication
		}
		m.emit(Event{Kind: "saved", Node: from.Node, ModelSHA256: s.Sha256, Message: "model " + s.Sha256})
		if verdict != nil {
			t.announceVerdict(verdict)
		}
		// If the job has checkpoints, one server marks them as those of a finished job.
		var marker param.NodeID
		if m.checkpoints.offReason == "" {
			marker = m.ranges.servers[0]
		}
		m.end(Done, "done", marker)
	}
}

// Threshold returns the decision threshold of the model from Saving on, nil without model.threshold.
func (m *Machine) Threshold() *float64 { return m.model.threshold.Value }

// Intervals returns the calibration of prediction intervals from Saving on. Only a regression with held-out rows has
// one.
func (m *Machine) Intervals() *conformal.Calibration { return m.model.intervals }

// LargestLabel returns the largest numeric label of the training rows from Saving on, for artifact.Model.LargestLabel.
// It is 0 if only a sample was evaluated. It is also 0 with an exposure or an offset, since labels then do not show how
// large a prediction may be.
func (m *Machine) LargestLabel() float64 {
	train := m.model.sums[plan.SetTrain]
	data := &m.model.job.Data
	if train == nil || !train.Kind.IsNumeric() || data.Exposure != nil || data.Offset != nil ||
		train.Rows < m.model.data.plan.TrainRows {
		return 0
	}
	return train.Largest
}

// ModelAt returns the address of the node that has the model, or "" for the coordinator's own.
func (m *Machine) ModelAt() string {
	if m.model.saver.Home {
		return ""
	}
	return m.model.saver.Bind
}
