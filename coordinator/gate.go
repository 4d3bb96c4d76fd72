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
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/require"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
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

// compares reports whether a trainer has anything to do for the gate: rows to measure the model of this fit on, or a
// current version to check the new rows against. The second fit of data.refit keeps the comparison of the first.
func (t *trainingWorkflow) compares() bool {
	hasRows := t.data.test != nil || t.data.plan.HeldOut > 0
	return t.job.Publishes() && t.firstFit == nil && (hasRows || t.job.Current() != nil)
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
	t.model.ask(t.members.find(trainers[0]))
}

// repeatSaveOrder repeats the order of the phase Saving, whose node or servers have changed.
func (m *Machine) repeatSaveOrder() {
	if t, trains := m.flow.(*trainingWorkflow); trains && m.model.comparing {
		t.askToCompare()
		return
	}
	m.model.askToSave()
}

// compared takes the JSON of the comparison that askToCompare has asked for, and goes on with the job. endFit has the
// model written, or starts the second fit of data.refit.
func (t *trainingWorkflow) compared(text []byte) {
	comparison := new(artifact.Comparison)
	if err := json.Unmarshal(text, comparison); err != nil {
		t.fail(t.errorAt(t.model.saver.Node, param.Errorf(param.Invalid, "malformed comparison: %w", err)))
		return
	}
	t.model.comparing = false
	t.model.comparison = comparison
	t.endFit()
}

// comparesAlike reports whether the comparison of a stored first fit still holds for this job. It does not if another
// version has become the current one since. A resumed job asks this before it skips its first fit.
func (t *trainingWorkflow) comparesAlike(first *FirstFit) bool {
	if !t.job.Publishes() {
		return true
	}
	return first.Comparison != nil && first.Comparison.IsAgainst(t.job.Current())
}

// publication returns the verdict on the model of a batch job, or nil if the job does not publish. warnings are all
// that the job has about its model.
func (t *trainingWorkflow) publication(checked *selfcheck.Result, warnings []param.Warning) *artifact.Publication {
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
	if c := p.Comparison; c != nil {
		standing, isKnown := selfcheck.StandingOn(checked, c.Set)
		if isKnown {
			p.Gain = &standing.Gain
		}
		if current := t.job.Current(); current != nil {
			p.Faults = slices.Concat(constantFaults(current, c, standing, warnings), inputFaults(current, c))
		}
	}
	// Judge checks the requirements against the comparison, and records in p whether the model is rejected.
	p.Judge(t.job.Run.Publish.Requirements())
	return p
}

// constantFaults returns the fault of a model that is worse than a constant, unless the current version is no better. A
// weak model falls behind a constant on hard days, and so does its predecessor. A version that was far ahead of a constant
// on its own rows counts as better in any case, since broken labels make both models look bad. The
// constant of a recommender is the most popular items.
func constantFaults(current *job.CurrentVersion, c *artifact.Comparison, s selfcheck.Standing,
	warnings []param.Warning) []string {
	at := slices.IndexFunc(warnings, func(w param.Warning) bool {
		return w.Code == selfcheck.WorseThanNull || w.Code == selfcheck.NotAbovePopularity
	})
	if at < 0 && hasCollapsed(current, c, s) {
		return []string{fmt.Sprintf("unlike with version %d, the %s %s is %.4g, no better than the %.4g of a constant",
			current.Version, c.Set, s.Metric, s.Model, s.Null)}
	}
	if at < 0 || !current.BeatsConstant && !currentIsAhead(c, s) {
		return nil
	}
	return []string{faultUnlike(current.Version, warnings[at])}
}

// faultUnlike turns a warning into the fault of a model, for a version that did not have it.
func faultUnlike(version int, w param.Warning) string {
	finding, _, _ := strings.Cut(w.Message, ": ") // the advice follows
	return fmt.Sprintf("unlike with version %d, %s", version, finding)
}

// hasCollapsed reports whether a model is as good as a constant, on enough rows to show a gain like that of the current
// version. Validation shrinks a model to a constant when some days contradict the others.
func hasCollapsed(current *job.CurrentVersion, c *artifact.Comparison, s selfcheck.Standing) bool {
	const (
		noGain = 0.01
		// A gain is about three standard errors once its product with the rows is this large.
		visibleGain = 30
	)
	isVisible := current.BeatsConstant && current.Gain*c.Measures["rows"] >= visibleGain
	return isVisible && s.Null > 0 && s.Model >= (1-noGain)*s.Null
}

// currentIsAhead reports whether the current version beats both the model and the constant on the rows of a comparison.
// Two weak models often lie just on either side of the constant, so one of the two leads must be clear.
func currentIsAhead(c *artifact.Comparison, s selfcheck.Standing) bool {
	const overConstant, overModel = 0.03, 0.1 // shares of the constant's loss
	name := "difference." + s.Metric
	difference, isMeasured := c.Measures[name]
	lead := s.Null - (s.Model - difference)
	isClear := lead >= overConstant*s.Null || difference >= overModel*s.Null
	return isMeasured && c.Measures[name+".low"] > 0 && lead >= 0 && isClear
}

// inputFaults returns a fault for each input that has changed, unless the current version was published with that change.
func inputFaults(current *job.CurrentVersion, c *artifact.Comparison) (faults []string) {
	const mostListed = 5
	for _, name := range slices.Sorted(maps.Keys(c.ChangedInputs)) {
		if !slices.Contains(current.ChangedInputs, name) && len(faults) < mostListed {
			faults = append(faults, fmt.Sprintf("the column %s looks broken or has another unit: %s",
				table.Quote(name), c.ChangedInputs[name]))
		}
	}
	return faults
}

// announceVerdict logs whether the model of a batch job, which has just been saved, may be published.
func (t *trainingWorkflow) announceVerdict(p *artifact.Publication) {
	if len(p.Skipped) > 0 {
		t.emit(Event{Kind: "publish", Message: p.WhySkipped() + ", so this is not required: " + strings.Join(p.Skipped, ", ")})
	}
	if p.Rejected() {
		t.emit(Event{Kind: "publish", Code: artifact.CodeRejected, Message: "the model is rejected: " + p.Refusal})
	} else if len(p.Requirements) > 0 {
		met := buffer.Map(p.Requirements, require.Result.String)
		t.emit(Event{Kind: "publish", Message: "the model meets the requirements: " + strings.Join(met, ", ")})
	}
}
