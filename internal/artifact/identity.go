package artifact

import (
	"encoding/json"
	"maps"
)

// Identity returns a hash of all that decides what a model answers: its parameters, its transform and other files, the
// fields of model.json such as the classes and the threshold, and the settings of its job. SHA256 covers only the
// parameters, which stay the same if a category is renamed, for example.
//
// It does not depend on where the model was trained or is stored.
func (m *Model) Identity() string {
	files := map[string]string{}
	maps.Copy(files, m.Files)
	for _, name := range m.parameterNames() {
		delete(files, name)
	}
	files[ParamsFile] = m.SHA256()

	// A field counts unless it is cleared here, so that a new one cannot be forgotten.
	same := *m
	same.Files = files
	same.Job = nil
	if j, err := m.MadeBy(); err == nil { // otherwise the hash of the job's text stands in
		same.JobSHA256 = j.Identity()
	}
	same.Format = 0
	same.Parley = ""
	same.Kernels = ""
	same.PlanSHA256 = ""
	same.Sparse = nil
	same.Metrics = Metrics{}
	same.TrainedFiles = nil
	same.TrainedContents = nil
	text, _ := json.Marshal(&same) // the same fields were read from model.json, or written to it
	return hexSHA256(text)
}

// RowsHash identifies the rows of a dataset.
type RowsHash struct {
	Cells      string // the hash of what is in the files
	Partitions string // the hash of the values that the rows get from key=value directories, or ""
}

// TrainingRows returns the hash of data.train.
func (r *Report) TrainingRows() RowsHash { return RowsHash{r.DataSHA256, r.PartitionsSHA256} }

// TestRows returns the hash of data.test, which is zero without such data.
func (r *Report) TestRows() RowsHash { return RowsHash{r.TestSHA256, r.TestPartitionsSHA256} }

// Matches reports whether some rows are those of an earlier report. Those of releases up to 0.7.0 have no hash of the
// partitions.
func (h RowsHash) Matches(earlier RowsHash) bool {
	return h.Cells == earlier.Cells && (earlier.Partitions == "" || h.Partitions == earlier.Partitions)
}
