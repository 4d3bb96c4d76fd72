package coordinator

// This file guards the publications of a stream job against bad data. A model that keeps learning soon fits corrupt
// rows too, and then passes run.publish.require again. The publisher (publish.go) calls these checks to flag such a
// model, and to log the warnings of an endless job.
//
// The candidate is the model that is about to be published, and p.versions are the published ones that are still kept,
// oldest first. A rollback here is the user's command that returns the output to an earlier version, from which the job
// then continues. It is not the ranges' recovery from a failure. A window is a run of consecutive rows, with the
// metrics that they got before they were learned from. A requirement bounds one metric, as in "auc > 0.8".

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/diagnostics/selfcheck"
)

// checkConstant returns an error if the candidate is worse than a constant, while the newest version was not.
func (p *publisher) checkConstant() error {
	last := p.newest()
	for _, w := range selfcheck.OfStream(p.data.plan, p.run.learned.recent(), p.test, "") {
		if w.Code != selfcheck.WorseThanNull {
			continue
		}
		p.candidate.WorseThanNull = true
		if last.Version > 0 && !last.WorseThanNull {
			return errors.New(faultUnlike(last.Version, w))
		}
	}
	return nil
}

// checkAdaptation flags the candidate as Adapted if it meets run.publish.require only because it was trained on rows on
// which the published model failed. Such rows may be corrupt. Later models stay flagged for as long as an unflagged
// version is kept to roll back to. Jobs with data.test are not checked.
func (p *publisher) checkAdaptation() {
	last := p.newest()
	// With test data, the requirements are checked on rows that the stream cannot corrupt. A lineage is the run of
	// checkpoints and versions since the last start from scratch or rollback, and a version's Began identifies it. A
	// version of another lineage says nothing about the rows of this one. Before the first publication last is zero,
	// and so of none.
	if p.job.Data.Test != nil || !last.Began.Equal(p.run.Lineage) {
		return
	}
	target := last.Version // the version to suggest for a rollback
	for _, v := range slices.Backward(p.versions) {
		if !v.Adapted {
			target = v.Version
			break
		}
	}
	// A version's Rows counts all rows that it has learned from. p.adaptation keeps the latest warning about a flagged
	// model.
	if evidence := p.failedWindowAfter(last.Rows); evidence != "" {
		p.candidate.Adapted = true
		p.adaptation = p.adaptationWarning(target, evidence)
	} else if last.Adapted && target != last.Version {
		p.candidate.Adapted = true
		p.adaptation = cmp.Or(p.adaptation, p.adaptationWarning(target, "see stream.windows"))
	}
}

// adaptationWarning words the warning about a flagged model. version is the one to roll back to.
func (p *publisher) adaptationWarning(version int, evidence string) string {
	return fmt.Sprintf("the model passes run.publish.require only by adapting to rows that failed it after version "+
		"%d: %s. If these rows are wrong, stop the job and run parley model rollback %s --to %[1]d --start latest; "+
		"data.test keeps such models from being published", version, evidence, p.job.Output)
}

// failedWindowAfter describes the first window after the rows of a published version that fails the requirements, if
// any. Each row was scored before it was learned from, so that window measures a model that was still like the
// published one.
func (p *publisher) failedWindowAfter(rows int64) string {
	s := p.run
	for _, w := range s.learned.Windows {
		// Windows count rows from the start of the lineage. A version also counts Init.Rows, those of the model that
		// the lineage was warm-started from.
		first := s.history.Init.Rows + w.FirstRow
		for _, r := range p.job.Run.Publish.Requirements() {
			if first >= rows && clearlyFails(r, w) {
				return fmt.Sprintf("%s was %.4g on rows %d to %d", r.Metric, w.Metrics[r.Metric], first+1, first+w.Rows)
			}
		}
	}
	return ""
}

// clearlyFails reports whether a window misses a requirement by more than about three standard errors. Metrics with a
// lower bound are proportions, such as auc. Those with an upper bound are mean losses, whose error grows with them.
func clearlyFails(r require.Requirement, w artifact.StreamWindow) bool {
	value, known := w.Metrics[r.Metric]
	// The standard error of a proportion of n rows is at most 1/(2√n). That of a mean loss is taken as its size over
	// √n.
	margin := 3 / math.Sqrt(float64(w.Rows))
	if strings.HasPrefix(r.Operator, ">") {
		return known && r.Bound-value > margin/2
	}
	return known && value-r.Bound > margin*math.Abs(r.Bound)
}

// announceWarnings emits each kind of warning once, since a job that goes on has no final report to show them. They are
// about the stream's head, to which the features were fitted, about changes of the stream since then, and about where
// it was read from.
func (p *publisher) announceWarnings() {
	for _, w := range slices.Concat(p.data.train.Warnings, p.run.outgrownHead(p.test), p.run.historyWarnings()) {
		if !slices.Contains(p.warned, w.Code) {
			p.warned = append(p.warned, w.Code)
			p.emit(Event{Kind: "publish", Round: p.run.learned.Round, Message: "warning: " + w.Message})
		}
	}
}
