package coordinator

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/require"
)

// checkAdaptation marks a model that passes the requirements if it has adapted. It also marks the successors of such a
// model, while an earlier version is kept to roll back to.
func (m *Machine) checkAdaptation() {
	p := &m.stream.publish
	if warning := m.adaptation(); warning != "" {
		p.candidate.Adapted = true
		p.adaptation = warning
		return
	}
	last := p.newest()
	if m.job.Data.Test != nil || !last.Adapted || !last.Began.Equal(m.stream.Lineage) {
		return
	}
	for _, v := range slices.Backward(p.versions) {
		if !v.Adapted {
			p.candidate.Adapted = true
			p.adaptation = cmp.Or(p.adaptation, m.adaptationWarning(v.Version, "see stream.windows"))
			return
		}
	}
}

func (m *Machine) adaptationWarning(version int, evidence string) string {
	return fmt.Sprintf("the model passes run.publish.require only by adapting to rows that failed it after version %d: %s. "+
		"If these rows are wrong, stop the job and run parley model rollback %s --to %[1]d --start latest; "+
		"data.test keeps such models from being published", version, evidence, job.Shown(m.job.Output))
}

// adaptation returns a warning if the model, which passes the requirements on the latest rows, has learned from rows that
// failed them since the last publication. Each row was scored before it was learned from, so the first of these windows
// measures a model that was still like the published one.
func (m *Machine) adaptation() string {
	s := m.stream
	last := s.publish.newest()
	if m.job.Data.Test != nil || !last.Began.Equal(s.Lineage) {
		return ""
	}
	for _, w := range s.at.Windows {
		first := s.history.Init.Rows + w.FirstRow
		for _, r := range m.job.Run.Publish.Requirements() {
			if first >= last.Rows && clearlyFails(r, w) {
				evidence := fmt.Sprintf("%s was %.4g on rows %d to %d", r.Metric, w.Metrics[r.Metric], first+1, first+w.Rows)
				return m.adaptationWarning(last.Version, evidence)
			}
		}
	}
	return ""
}

// clearlyFails reports whether a window misses a requirement by more than about three standard errors. Metrics with a
// lower bound are proportions, such as auc. Those with an upper bound are mean losses, whose error grows with them.
func clearlyFails(r require.Requirement, w artifact.StreamWindow) bool {
	value, known := w.Metrics[r.Metric]
	margin := 3 / math.Sqrt(float64(w.Rows))
	if strings.HasPrefix(r.Operator, ">") {
		return known && r.Bound-value > margin/2
	}
	return known && value-r.Bound > margin*math.Abs(r.Bound)
}
