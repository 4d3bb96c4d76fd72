package trainer

import (
	"slices"

	"parley/internal/batch"
	"parley/internal/metric"
	"parley/internal/plan"
)

// measure adds the rows of a set for which keep holds to a summary. Test rows of a class that the
// model does not have count as errors.
func (h *Host) measure(set plan.Set, rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	model, p := h.config.Model, h.config.Plan
	// The weights of training rows include those of their classes.
	into.ByCount = p.Train.Counted && (set == plan.SetTest || set == plan.SetHoldout || p.Job.Model.ClassWeight == "")
	if set != plan.SetTest || !h.unseen {
		model.Evaluate(rows, keep, weights, into)
		return
	}
	classes := h.config.Plan.Train.LabelValues()
	known := func(i int) bool {
		_, ok := slices.BinarySearch(classes, rows.Labels[i])
		return ok
	}
	model.Evaluate(rows, func(i int) bool { return keep(i) && known(i) }, weights, into)
	asFirst, unseen := *rows, metric.NewSummary(0)
	unseen.ByCount = into.ByCount
	if !h.config.Plan.Job.Model.ExpectedLabel { // whose errors are of the labels as they are
		asFirst.Labels = slices.Repeat(classes[:1], rows.Rows())
	}
	model.Evaluate(&asFirst, func(i int) bool { return keep(i) && !known(i) }, weights, unseen)
	into.AddUnseen(unseen, len(classes))
}
