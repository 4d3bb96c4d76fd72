package coordinator

// This file is the gate of a batch job with run.publish: it has the model compared with the current version of the
// output, and decides whether it may be published (docs/adr/0064-versions.md). The trainingWorkflow checks the
// requirements once it has a plan, and asks for the comparison at the beginning of the phase Saving.
//
// The output of such a job keeps numbered versions of the model, and job.Current is the one in use, or nil. These are
// not the versions of ranges. A requirement of run.publish.require bounds a metric of the new model, possibly relative
// to the current version. It may also bound the drift of a column, as psi (population stability index), which is
// measured against the baseline: histograms of the training rows that the manifest stores.
//
// With data.refit, a first fit holds rows out and a second one trains on all rows. firstFit is nil except in the
// second, where it has the results of the first.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/require"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// checkRequirements fails a job before it trains if its requirements name something that will not be measured. Parsing
// the job has checked what is known without the data. It reports whether the job goes on.
func (t *trainingWorkflow) checkRequirements() bool {
	if !t.job.Publishes() || t.firstFit != nil {
		return true
	}
	err := t.job.CheckRequirements()
	for _, r := range t.job.Run.Publish.Requirements() {
		column, isDrift := require.CutDrift(r.Metric)
		switch {
		case err != nil: // keep the first error
		// There is no test data, and HeldOut, the number of rows in the holdout, is 0.
		case t.data.test == nil && t.data.plan.HeldOut == 0:
			err = fmt.Errorf("data.holdout holds out none of the %d rows, so nothing is measured; raise it",
				t.data.train.Rows)
		case isDrift:
			err = checkDrift(t.data.train, column)
		}
	}
	if err != nil {
		t.fail(param.Errorf(param.Invalid, "run.publish.require: %w", err))
	}
	return err == nil
}

// checkDrift returns an error unless the drift of a column will be measured, or of any column for "".
func checkDrift(train *plan.Manifest, column string) error {
	baseline, err := drift.Decode(train.Baseline)
	if err != nil || baseline == nil || len(baseline.Columns) == 0 {
		return errors.New("drift is not measured for these features, so there is no psi; remove it")
	}
	// The elements of a vector may be reported together, under the name in Vector.
	named := func(c drift.Column) bool { return c.Name == column || c.Vector == column }
	if column != "" && !slices.ContainsFunc(baseline.Columns, named) {
		return fmt.Errorf("the model does not read a column %s, so there is no psi.%s; name one of its inputs",
			table.Quote(column), column)
	}
	return nil
}

// comparedSet returns the rows on which the model of this fit is compared with the current version, or "" if it is not.
// The second fit of data.refit has no such rows, and keeps the comparison of the first.
func (t *trainingWorkflow) comparedSet() plan.Set {
	switch {
	case !t.job.Publishes() || t.firstFit != nil:
		return ""
	case t.data.test != nil:
		return plan.SetTest
	case t.data.plan.HeldOut > 0:
		return plan.SetHoldout
	}
	return ""
}

// askToCompare has a trainer assemble the model, and measure it beside the current version. A trainer has the job's
// rows, pinned to the files that were trained on, which the coordinator's node and the client may not even see.
func (t *trainingWorkflow) askToCompare() {
	trainers := t.placement.trainers()
	if len(trainers) == 0 { // an evaluation waits for a trainer, prepares it, and then comes back here
		t.startEvaluation()
		return
	}
	// t.model sends the orders of the phase Saving. With comparing set, the order is to compare and not to write.
	t.model.comparing = true
	t.model.sendOrder(t.members.find(trainers[0]))
}

// repeatSaveOrder repeats the order of the phase Saving, whose node or servers have changed.
func (m *Machine) repeatSaveOrder() {
	if t, trains := m.flow.(*trainingWorkflow); trains && m.model.comparing {
		t.askToCompare()
		return
	}
	m.model.askToSave()
}

// compared takes the response to askToCompare, and goes on with the job. endFit has the model written, or starts the
// second fit of data.refit.
func (t *trainingWorkflow) compared(c *artifact.Comparison) {
	t.model.comparing = false
	// Incomparable is empty if the current version could be measured on these rows.
	if c.Set == plan.SetHoldout && c.Incomparable == "" {
		t.decideOverlapByTime(c)
	}
	t.model.comparison = c
	t.endFit()
}

// decideOverlapByTime settles whether the current version was trained on a holdout, if both jobs are split by the same
// time. That is better evidence than the trainer's, which can take rows that recur every week for the same ones. Folds
// describes this job's data.split, and TrainedUntil is the latest time in the current version's training rows. If the
// holdout is not later, the comparison favors that version, and gets a warning.
func (t *trainingWorkflow) decideOverlapByTime(c *artifact.Comparison) {
	current := t.job.Current()
	folds := t.data.train.Folds
	if current == nil || folds == nil || !folds.ByTime() || folds.Column != current.TimeColumn {
		return
	}
	isLater, ok := folds.HoldsOutAfter(current.TrainedUntil)
	if !ok { // the column has changed its type
		return
	}
	c.Warnings = slices.DeleteFunc(c.Warnings, func(w param.Warning) bool {
		return w.Code == artifact.ComparedOnTrainingRows
	})
	if !isLater {
		c.Warnings = append(c.Warnings, artifact.WarnOfTrainingRows(fmt.Sprint("version ", c.Against)))
	}
}

// comparesAlike reports whether the comparison of a stored first fit still holds for this job. It does not if another
// version has become the current one since. A resumed job asks this before it skips its first fit.
func (t *trainingWorkflow) comparesAlike(first *FirstFit) bool {
	if !t.job.Publishes() {
		return true
	}
	return first.Comparison != nil && first.Comparison.IsAgainst(t.job.Current())
}

// publication returns the verdict on the model of a batch job, or nil if the job does not publish.
func (t *trainingWorkflow) publication() *artifact.Publication {
	if !t.job.Publishes() {
		return nil
	}
	p := &artifact.Publication{JobID: string(t.id), Comparison: t.model.comparison}
	// Identity is a hash of the settings that decide the model. With it a later run can tell that it would only repeat
	// this version.
	if t.job.Publishing != nil {
		p.Identity = t.job.Publishing.Identity
	}
	if t.firstFit != nil {
		p.Comparison = t.firstFit.Comparison
	}
	// Judge checks the requirements against the comparison, and records in p whether the model is rejected.
	p.Judge(t.job.Run.Publish.Requirements())
	return p
}

// announceVerdict logs whether the model that is about to be saved meets the requirements.
func (t *trainingWorkflow) announceVerdict() {
	p := t.publication()
	if p == nil {
		return
	}
	// Skipped has the requirements that need a current version.
	if len(p.Skipped) > 0 {
		t.emit(Event{
			Kind: "publish",
			Message: "there is no version to compare with yet, so this is not required of the " +
				"first: " + strings.Join(p.Skipped, ", "),
		})
	}
	if p.Rejected() {
		t.emit(Event{Kind: "publish", Code: artifact.CodeRejected, Message: "the model is rejected: " + p.Refusal})
	} else if len(p.Requirements) > 0 {
		met := buffer.Map(p.Requirements, require.Result.String)
		t.emit(Event{Kind: "publish", Message: "the model meets the requirements: " + strings.Join(met, ", ")})
	}
}
