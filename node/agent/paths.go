package agent

import (
	"cmp"
	"slices"
	"syscall"

	"parley/datashard/connector/objectstore"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/permit"
)

const sharedStorageHint = "it was not uploaded, so check the path, or use a URL or shared storage that all nodes see"

// checkPaths rejects a job whose source or scoring output this node does not see, before anything is read or staged.
func (w *jobData) checkPaths(j *job.Job, s job.Source) (err error) {
	if j.Task != nil && j.Output != "" {
		_, _, err = w.scoringOutput(j)
	}
	paths := slices.DeleteFunc([]string{s.Path.Full(), s.Labels.Full(), s.Vocab.Full()}, j.Uploads.Has)
	return cmp.Or(w.agent.checkVisible(w.agent.config.Permit, paths...), err)
}

// openUploads opens the uploads of a dataset, and completes its source with what the client has found.
func (w *jobData) openUploads(j *job.Job, set string, s *job.Source) (all []*objectstore.Uploaded, err error) {
	inputs, at := j.Uploads.Inputs, "data."+set
	s.Format = cmp.Or(inputs[at+".path"].Format, s.Format)
	s.Vocab = cmp.Or(job.Location(inputs[at+".vocab"].Path), s.Vocab)
	// The labels of the training data also name the classes of the test data.
	for _, key := range slices.Compact([]string{at + ".path", at + ".vocab", at + ".labels", "data.train.labels"}) {
		if u, ok := inputs[key]; ok {
			opened, err := w.agent.config.Uploads.Open(w.ctx, u)
			if err != nil {
				return nil, wrap(u.Path, err)
			}
			all = append(all, opened)
		}
	}
	return all, nil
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
