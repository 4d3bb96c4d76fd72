package agent

import (
	"cmp"
	"syscall"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/permit"
)

const sharedStorageHint = "files are not uploaded, so give a URL, or a path on shared storage that all nodes see"

// checkPaths rejects a job whose source or scoring output this node does not see, before anything is read or staged.
func (w *jobData) checkPaths(j *job.Job, s job.Source) (err error) {
	if j.Task != nil && j.Output != "" {
		_, _, err = w.scoringOutput(j)
	}
	return cmp.Or(w.agent.checkVisible(w.agent.config.Permit, s.Path, s.Labels, s.Vocab), err)
}

// checkVisible explains a path that is missing on a node of a cluster, although the user may see it.
func (a *Agent) checkVisible(policy *permit.Policy, paths ...string) error {
	for _, path := range paths {
		if !a.config.Embedded && policy.Missing(path) {
			return param.Errorf(param.Invalid, "%s: %w on this node: %s", path, syscall.ENOENT, sharedStorageHint)
		}
	}
	return nil
}
