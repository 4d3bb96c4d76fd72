package coordinator

import (
	"fmt"
	"math"
	"strings"

	"parley/internal/artifact"
	"parley/internal/require"
)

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
				return fmt.Sprintf("the model passes run.publish.require only after adapting to rows that failed it: "+
					"after version %d, %s was %.4g on rows %d to %d. If these rows are wrong, stop the job and run "+
					"parley model rollback OUTPUT --to %d --start latest; data.test keeps such models from being published",
					last.Version, r.Metric, w.Metrics[r.Metric], first+1, first+w.Rows, last.Version)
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
