package artifact

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"parley/internal/plan"
)

// Stream is the state of a stream job, in its status and its reports. Counts include those of the earlier jobs that
// it continues, unless they say otherwise.
type Stream struct {
	// Began is when the first of those jobs began. Models with the same time continue each other.
	Began    time.Time `json:"began"`
	Rows     int64     `json:"rows"`     // learned from
	NewRows  int64     `json:"new_rows"` // those of this job
	Segments int64     `json:"segments"`
	// Offsets say, by partition, up to where all rows have been learned from.
	Offsets map[string]int64 `json:"offsets,omitempty"`
	// Lag is what the source had beyond the newest segment when it was last asked, in LagUnit: messages,
	// milliseconds, versions or bytes. Pending are the rows of segments that are cut but not yet learned from.
	Lag     int64  `json:"lag"`
	LagUnit string `json:"lag_unit,omitempty"`
	Pending int64  `json:"pending_rows"`
	// Unavailable says why the source or some of its partitions cannot be read.
	Unavailable string `json:"unavailable,omitempty"`
	// Version is the number of the newest published model, or 0. It has learned from PublishedRows rows.
	Version       int       `json:"version"`
	PublishedRows int64     `json:"published_rows"`
	Published     time.Time `json:"published,omitzero"`
	// Withheld counts the models of this job that did not meet run.publish.require. Refusal is the reason, if
	// the last model was one of them.
	Withheld int64  `json:"withheld"`
	Refusal  string `json:"refusal,omitempty"`
	// Test are the metrics of the last model that was scored on data.test.
	Test    MetricValues   `json:"test,omitempty"`
	Windows []StreamWindow `json:"windows"` // the latest ones, oldest first
	// Quarantine has the latest bad rows of this job.
	Quarantine []plan.BadRow `json:"quarantine,omitempty"`
}

// StreamWindow is the progressive validation of consecutive rows of a stream: each was scored before it was
// learned from.
type StreamWindow struct {
	End         time.Time    `json:"end"`
	FirstRow    int64        `json:"first_row"`
	Rows        int64        `json:"rows"`
	Quarantined int64        `json:"quarantined"`
	Metrics     MetricValues `json:"metrics"`
	// Drift has the columns that differ most from the head of the stream, by falling PSI.
	Drift []ColumnDrift `json:"drift,omitempty"`
}

// ColumnDrift is drift.Report without its bins.
type ColumnDrift struct {
	Column  string  `json:"column"`
	PSI     float64 `json:"psi"`
	Unseen  *int64  `json:"unseen"`
	Missing int64   `json:"missing"`
}

// VersionsDir is the directory, in the output of a stream job, that has a numbered directory for each published model.
const VersionsDir = "versions"

// VersionOf returns the number that a name in VersionsDir stands for, if any.
func VersionOf(name string) (int, bool) {
	n, err := strconv.Atoi(name)
	return n, err == nil && n > 0 && strconv.Itoa(n) == name
}

// newestVersion returns the model with the highest number in a directory of versions, or "" if there is none.
func newestVersion(path string) (dir string) {
	entries, _ := os.ReadDir(path) // the caller reports that there is no model
	newest := 0
	for _, e := range entries {
		if n, ok := VersionOf(e.Name()); ok && n > newest {
			if _, err := os.Stat(filepath.Join(path, e.Name(), ModelFile)); err == nil {
				newest, dir = n, filepath.Join(path, e.Name())
			}
		}
	}
	return dir
}
