package coordserver

import (
	"cmp"
	"encoding/json"
	"time"

	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// eventDigest returns the digest of the job's events. That of a job which was loaded is built on first use, so that
// a new coordinator does not parse the events of all retained jobs.
func (r *jobRecord) eventDigest() *report.Digest {
	if r.digest == nil {
		r.digest = new(report.Digest)
		for _, line := range r.events {
			if e := (artifact.Event{}); json.Unmarshal(line, &e) == nil {
				r.digest.Replay(e)
			}
		}
	}
	return r.digest
}

// history returns the job's report.History as JSON.
func (r *jobRecord) history(now time.Time) []byte {
	h := report.History{Digest: *r.eventDigest(), Timeline: r.machine.Timeline(now), Timing: r.machine.Timing()}
	json.Unmarshal(r.outcome.GetScores(), &h.Scores) // most jobs have none
	return mustMarshal(h)
}

// scoreOf returns the main metric in the report of a job or an evaluation, or nil.
func scoreOf(o *parleyv1.Outcome) *parleyv1.JobScore {
	var trained struct{ Metrics artifact.Metrics }
	var evaluated struct {
		Result struct{ Metrics artifact.MetricValues }
	}
	if json.Unmarshal(o.GetReport(), &trained) != nil || o.GetTask() && json.Unmarshal(o.GetReport(), &evaluated) != nil {
		return nil
	}
	set, metrics := report.MainSet(&trained.Metrics)
	if o.GetTask() {
		set, metrics = plan.SetTest, evaluated.Result.Metrics
	}
	if name := report.MainMetric(metrics); name != "" {
		return &parleyv1.JobScore{Set: string(set), Metric: name, Value: metrics[name]}
	}
	return nil
}

// dataOf names the rows of a job, without secrets.
func dataOf(j *job.Job) string {
	source := &j.Data.Train
	name := job.Shown(cmp.Or(source.Path, source.Catalog))
	if source.Table != "" {
		name += " " + source.Table
	}
	return name
}
