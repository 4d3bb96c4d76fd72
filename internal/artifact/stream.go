package artifact

import (
	"slices"
	"time"

	"parley/internal/plan"
)

// Stream is the state of a stream job, in its status and its reports. Counts include those of the earlier jobs that
// it continues, unless they say otherwise.
type Stream struct {
	// Began is when the first of those jobs began. Models with the same time continue each other.
	Began    time.Time `json:"began"`
	Rows     int64     `json:"rows"`     // the number of rows that the model has learned from
	NewRows  int64     `json:"new_rows"` // how many of them this job has added
	Segments int64     `json:"segments"`
	// Clipped counts the learned rows in which an outlier was clipped.
	Clipped int64 `json:"clipped_rows"`
	// Offsets has, for each partition of the source, the position before which all rows have been learned from.
	Offsets map[string]int64 `json:"offsets,omitempty"`
	// Lag is how far the source was ahead of the newest segment at the last poll, in LagUnit: messages, milliseconds,
	// versions or bytes. Pending counts the rows that are in segments but have not been learned from yet.
	Lag     int64  `json:"lag"`
	LagUnit string `json:"lag_unit,omitempty"`
	Pending int64  `json:"pending_rows"`
	// Unavailable says why the source or some of its partitions cannot be read.
	Unavailable string `json:"unavailable,omitempty"`
	// Version is the number of the newest published model, or 0. It has learned from PublishedRows rows.
	Version       int       `json:"version"`
	PublishedRows int64     `json:"published_rows"`
	Published     time.Time `json:"published,omitzero"`
	// Versions are the newest published models that are kept, oldest first: at most RecentVersions.
	Versions []StreamVersion `json:"versions,omitempty"`
	// Adapted counts the versions that this job has published with StreamVersion.Adapted set.
	Adapted int64 `json:"adapted,omitempty"`
	// Rollbacks lists the rollbacks in the history of the current model, oldest first.
	Rollbacks []StreamRollback `json:"rollbacks,omitempty"`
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

// RecentVersions is how many versions a status lists, and how many keep their optimizer state for a rollback.
const RecentVersions = 20

// StreamVersion is a published model of a stream job.
type StreamVersion struct {
	Version   int       `json:"version"`
	Published time.Time `json:"published"`
	Began     time.Time `json:"began"` // when the first job of the stream began
	Rows      int64     `json:"rows"`
	// Metrics are measured on data.test if the job has it, and otherwise by progressive validation on the latest rows.
	Metrics MetricValues `json:"metrics,omitempty"`
	// Adapted says that it passed run.publish.require only after adapting to rows that failed it.
	Adapted bool `json:"adapted,omitempty"`
	// WorseThanNull says that a constant prediction did better on the rows of Metrics.
	WorseThanNull bool `json:"worse_than_null,omitempty"`
	// RollbackOf is the version that it is a copy of, or 0.
	RollbackOf int `json:"rollback_of,omitempty"`
}

// AddVersion returns a copy of list that ends with v, without any versions of the same or a higher number, and cut to
// the newest keep entries, or RecentVersions if that is less. If list already ends with that version, its entry is kept
// instead of v.
func AddVersion(list []StreamVersion, v StreamVersion, keep int) []StreamVersion {
	if n := len(list); n > 0 && list[n-1].Version == v.Version && list[n-1].Rows == v.Rows {
		v = list[n-1]
	}
	list = slices.DeleteFunc(slices.Clone(list), func(x StreamVersion) bool { return x.Version >= v.Version })
	list = append(list, v)
	return list[max(0, len(list)-min(keep, RecentVersions)):]
}

// Newest describes the published version whose report contains s. It also works for reports of release 0.2.1, which
// list no versions.
func (s *Stream) Newest() StreamVersion {
	if n := len(s.Versions); n > 0 {
		return s.Versions[n-1]
	}
	v := StreamVersion{Version: s.Version, Began: s.Began, Rows: s.PublishedRows}
	if n := len(s.Windows); n > 0 { // a window ends with each publication
		v.Published, v.Metrics = s.Windows[n-1].End, s.Windows[n-1].Metrics
	}
	if s.Test != nil {
		v.Metrics = s.Test
	}
	return v
}

// StreamRollback records that version To was published again as Version, and where training went on.
type StreamRollback struct {
	Time    time.Time `json:"time"`
	To      int       `json:"to"`
	Version int       `json:"version"`
	// DiscardedRows is how many more rows the abandoned model had learned from.
	DiscardedRows int64 `json:"discarded_rows"`
	// Start is where the source was read from afterwards: "latest", a time, or "" for right after the rows of version
	// To.
	Start string `json:"start,omitempty"`
	// SkippedRows lie between FromOffsets and ToOffsets, and are in no later model. It is nil if they were not counted.
	SkippedRows *int64           `json:"skipped_rows"`
	FromOffsets map[string]int64 `json:"from_offsets,omitempty"`
	ToOffsets   map[string]int64 `json:"to_offsets,omitempty"`
	// OptimizerReset says that only the weights of version To were left, so training continued as a warm start.
	OptimizerReset bool `json:"optimizer_reset,omitempty"`
}

// StreamWindow is the progressive validation of consecutive rows of a stream: each was scored before it was
// learned from.
type StreamWindow struct {
	End         time.Time    `json:"end"`
	FirstRow    int64        `json:"first_row"`
	Rows        int64        `json:"rows"`
	Quarantined int64        `json:"quarantined"`
	Clipped     int64        `json:"clipped"`
	Metrics     MetricValues `json:"metrics"`
	// Drift has the columns that differ most from the head of the stream, by falling drift.Score.Shift.
	Drift []ColumnDrift `json:"drift,omitempty"`
}

// ColumnDrift is drift.Report without its bins.
type ColumnDrift struct {
	Column  string  `json:"column"`
	PSI     float64 `json:"psi"`
	Chance  bool    `json:"chance,omitempty"`
	Unseen  *int64  `json:"unseen"`
	Missing int64   `json:"missing"`
}
