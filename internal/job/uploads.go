package job

import (
	"strings"

	"parley/internal/param"
)

// Uploads says what the nodes use in place of the paths of a job that only the submitting machine sees. That machine
// sets it. The paths stay in the job, for messages and for a later resume. See package node/upload for the names.
type Uploads struct {
	// Inputs are by job key, such as data.test.labels. The models of a task are data.train.model and data.test.model.
	Inputs map[string]Upload `json:"inputs,omitempty"`
	// Results names the scores of a task, if the trainers keep them for the client to download.
	Results string `json:"results,omitempty"`
	// Checkpoints names a directory in the nodes' data directories, if that replaces run.checkpoint.to.
	Checkpoints string `json:"checkpoints,omitempty"`
}

// Upload is the uploaded files of one input.
type Upload struct {
	Name string `json:"name"`
	Path string `json:"path"`
	// The remaining fields hold what the client found when it listed the dataset.
	Format   string          `json:"format,omitempty"`
	Table    string          `json:"table,omitempty"` // Delta or Iceberg
	Warnings []param.Warning `json:"warnings,omitempty"`
}

// Has reports whether a path was uploaded. For a table it also accepts paths below it, since the job may have been
// pinned to one of its metadata files.
func (u Uploads) Has(path string) bool {
	for _, in := range u.Inputs {
		if in.Path == path || in.Table != "" && strings.HasPrefix(path, in.Path) {
			return true
		}
	}
	return false
}

// HasData reports whether any input was uploaded because the nodes do not see it. Code is uploaded in any case.
func (u Uploads) HasData() bool {
	_, hasCode := u.Inputs[CodeKey]
	return len(u.Inputs) > 1 || len(u.Inputs) == 1 && !hasCode
}

// Names returns the names of all that the nodes keep for the job.
func (u Uploads) Names() (names []string) {
	for _, in := range u.Inputs {
		names = append(names, in.Name)
	}
	for _, name := range []string{u.Results, u.Checkpoints} {
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// WithUploads returns a copy of the job with other uploads.
func (j *Job) WithUploads(u Uploads) *Job {
	other := *j
	other.Uploads = u
	return &other
}
