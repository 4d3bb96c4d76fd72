package coordinator

// This file logs the metrics of validation rows after an epoch, and keeps the main one for the Status. They come from
// an evaluation by the trainers, or from a method that validates within its rounds.
//
// The trainingWorkflow calls emitValidation for the former. For the latter, rangeSet.emitEpochs calls emitValidations
// with the Step that the first range has reported, the outcome of a full-batch method's epoch. Its Validation is JSON
// with the metrics by set of rows. plan.SetValidation is training rows that the method has set aside itself, as to
// choose the number of trees. plan.StopSet is the user's: the test data if there is any, and otherwise the holdout.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"parley/internal/artifact"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// Validation is the main validation metric of an epoch: that of run.stop, or else that of the loss.
type Validation struct {
	// Set names the rows that were measured.
	Set plan.Set
	// Metric is the name of the metric, such as "auc".
	Metric string
	// Value is its value after the last validated epoch.
	Value float64
}

// emitValidations logs the metrics that a method has measured itself in an epoch. step may be nil.
func (r *rangeSet) emitValidations(epoch int, step *parleyv1.Step) {
	var sets map[plan.Set]map[string]float64
	if step == nil || json.Unmarshal([]byte(step.Validation), &sets) != nil {
		return
	}
	// The user's own validation rows come last, so that the status shows them.
	for _, set := range []plan.Set{plan.SetValidation, plan.StopSet(r.job)} {
		if len(sets[set]) > 0 {
			r.emitValidation(epoch, set, sets[set])
		}
	}
}

// emitValidation logs the metrics of some validation rows after an epoch, and keeps the main one for the status.
func (r *rangeSet) emitValidation(epoch int, set plan.Set, metrics map[string]float64) {
	// Routine marks an event that recurs throughout a job, which the status leaves out of its recent events.
	r.emit(Event{
		Kind:    "evaluation",
		Code:    artifact.CodeEpoch,
		Routine: true,
		Epoch:   epoch,
		Set:     set,
		Metrics: metrics,
		Message: fmt.Sprintf("epoch %d, %s", epoch, describeMetrics(set, metrics)),
	})
	// The main metric is the first of these that was measured: that of run.stop with class weights, the same without,
	// those that suit the loss, and then any.
	var preferred []string
	if stop := r.job.Run.Stop; stop != nil {
		preferred = []string{"weighted_" + stop.Metric, stop.Metric}
	}
	for _, name := range slices.Concat(preferred, r.job.Model.Metrics(), slices.Sorted(maps.Keys(metrics))) {
		if value, ok := metrics[name]; ok {
			r.validation = &Validation{set, name, value}
			return
		}
	}
}
