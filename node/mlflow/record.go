package mlflow

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/report/comparison"
)

// Record is a job to be logged.
type Record struct {
	// Run has the job's history. Its Name becomes that of MLflow's run.
	*comparison.Run
	Start time.Time
	User  string // who has submitted it, if that is known
	// Submission identifies a job of a cluster, also before it has events. It is empty for an output directory.
	Submission string

	runID string // MLflow's, once it is known
}

// The tags by which a run is found again.
const (
	submissionTag = "parley.submission"
	runTag        = "parley.run"
)

// MLflow's limits, in characters. Its earlier releases take 5,000 in a tag.
const (
	maxKey   = 250
	maxParam = 6000
	maxTag   = 5000
)

// pair is a parameter or a tag.
type pair struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// metric is one value of a metric.
type metric struct {
	Key       string `json:"key"`
	Value     any    `json:"value"`
	Timestamp int64  `json:"timestamp"`
	Step      int64  `json:"step"`
}

func newMetric(key string, value float64, at time.Time, step int64) metric {
	m := metric{key, value, at.UnixMilli(), step}
	switch { // JSON has no numbers for these
	case math.IsNaN(value):
		m.Value = "NaN"
	case math.IsInf(value, 1):
		m.Value = "Infinity"
	case math.IsInf(value, -1):
		m.Value = "-Infinity"
	}
	return m
}

var statuses = map[comparison.Outcome]string{comparison.Unfinished: "RUNNING", comparison.Done: "FINISHED", comparison.Failed: "FAILED", comparison.Stopped: "KILLED"}

func (r *Record) ended() bool { return r.History.Outcome != comparison.Unfinished }

func digest(parts ...any) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendln(nil, parts...)))
}

// identity returns the value of runTag, which is the same for a job on the cluster and for all copies of its output.
// It is "" before the job has read its data.
func (r *Record) identity() string {
	switch {
	case !r.History.Began.IsZero():
		return digest(r.Setting("name"), r.History.Began.UnixNano())
	case r.Submission != "":
		return ""
	case r.Report != nil: // the events are lost
		return digest(r.Report.Job, r.Report.ModelSHA256, r.Report.Seconds)
	}
	return digest(r.Setting("name"), r.History.Start.UnixNano())
}

// earlySettings are the job keys that are logged while the job runs, because Parley never changes them. MLflow does not
// allow a logged parameter to change, so all others are logged when the job ends.
var earlySettings = []string{"name", "output", "model.kind", "data.train.path", "data.test.path", "data.label.column", "run.seed"}

func (r *Record) params() (all []pair) {
	run := r.Effective()
	for _, key := range slices.Sorted(maps.Keys(run.Settings)) {
		if r.ended() || slices.Contains(earlySettings, key) {
			all = append(all, pair{validKey(key), truncate(run.Setting(key), maxParam)})
		}
	}
	return all
}

func (r *Record) tags() (all []pair) {
	add := func(key, value string) {
		if value != "" {
			all = append(all, pair{key, truncate(value, maxTag)})
		}
	}
	add(submissionTag, r.Submission)
	add(runTag, r.identity())
	add("mlflow.user", r.User)
	add("mlflow.source.name", "parley")
	add("mlflow.source.type", "JOB")
	add("parley.cause", r.History.Cause)
	if x := r.Report; x != nil {
		add("parley.version", x.Parley)
		add("parley.model_sha256", x.ModelSHA256)
		add("parley.data_sha256", x.DataSHA256)
		add("parley.test_sha256", x.TestSHA256)
		add("parley.plan_sha256", x.PlanSHA256)
		add("parley.reproducible", strconv.FormatBool(x.Reproducible))
		warnings := buffer.Map(x.Warnings, func(w param.Warning) string { return w.Code + ": " + w.Message })
		add("parley.warnings", strings.Join(warnings, "\n"))
	}
	return all
}

// metrics returns the curves, each in the order of its steps, and the final values. They have different keys because
// MLflow shows the value of the last step, which with early stopping is not that of the model.
func (r *Record) metrics() (all []metric) {
	for id, points := range r.History.Curves {
		key := id.Metric
		if id.Set == comparison.Window {
			key = "window_" + key
		} else if id.Set != "" {
			key = "epoch_" + id.Set + "_" + key
		}
		for _, p := range points {
			all = append(all, newMetric(key, p.Value, p.Time, p.Step))
		}
	}
	for key, value := range r.finalMetrics() {
		all = append(all, newMetric(key, value, r.History.End, 0))
	}
	slices.SortFunc(all, func(a, b metric) int { return cmp.Or(strings.Compare(a.Key, b.Key), cmp.Compare(a.Step, b.Step)) })
	return all
}

func (r *Record) finalMetrics() map[string]float64 {
	x := r.Report
	if x == nil {
		return nil
	}
	final := map[string]float64{"objective": x.Objective, "epochs": float64(x.Epochs), "rows": float64(x.Rows), "rows_per_second": x.RowsPerSecond,
		"seconds_total": x.Seconds.Total, "seconds_train": x.Seconds.Train, "restarts": float64(x.Restarts)}
	for set, values := range map[string]map[string]float64{"train": x.Metrics.Train, "test": x.Metrics.Test, "holdout": x.Metrics.Holdout} {
		for name, value := range values {
			final[set+"_"+name] = value
		}
	}
	return final
}

// validKey returns a key that MLflow accepts. Some keys contain the name of a column or a label, which may be any
// text. A key that has to change gets a hash of the original, so that two keys remain different.
func validKey(key string) string {
	valid := strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("_-. ", c) {
			return c
		}
		return '_'
	}, key)
	if valid == key && len(key) <= maxKey {
		return key
	}
	const hash = 8
	return strings.ToValidUTF8(valid[:min(len(valid), maxKey-1-hash)], "") + "_" + digest(key)[:hash]
}

// truncate returns a text of at most so many bytes, which ends in … if it was longer.
func truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len("…")], "") + "…"
}
