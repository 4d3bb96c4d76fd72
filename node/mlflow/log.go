package mlflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// Logged says where a job's run is.
type Logged struct {
	URL    string // of its page in MLflow's UI
	Before bool   // the run was complete already
}

// storedRun is a run as the server has it. Its metrics are those of the last step.
type storedRun struct {
	Info struct {
		ID     string `json:"run_id"`
		Status string `json:"status"`
		Stage  string `json:"lifecycle_stage"`
	}
	Data struct {
		Params, Tags []pair
		Metrics      []struct {
			Key  string
			Step json.Number
		}
	}
}

// Log creates or completes the run of a job. The status is set last, so a run that is no longer RUNNING is complete.
// A run that was deleted in MLflow stays deleted if the job is a cluster's, and is logged anew for an output directory.
func (c *Client) Log(ctx context.Context, r *Record) (Logged, error) {
	logged, err := c.log(ctx, r)
	if err != nil {
		c.experiment, r.runID = "", "" // the server may have lost them
	}
	return logged, err
}

func (c *Client) log(ctx context.Context, r *Record) (Logged, error) {
	run, err := c.open(ctx, r)
	if err != nil {
		return Logged{}, err
	}
	r.runID = run.Info.ID
	logged := Logged{URL: c.base + "/#/experiments/" + url.PathEscape(c.experiment) + "/runs/" + url.PathEscape(r.runID)}
	if logged.Before = run.Info.Status != "RUNNING" || run.Info.Stage == "deleted"; logged.Before {
		return logged, nil
	}
	for _, batch := range run.missing(r) {
		batch["run_id"] = r.runID
		if err := c.post(ctx, "runs/log-batch", batch, &struct{}{}); err != nil {
			return logged, err
		}
	}
	if !r.ended() {
		return logged, nil
	}
	return logged, c.post(ctx, "runs/update", map[string]any{"run_id": r.runID, "status": statuses[r.History.Outcome], "end_time": r.History.End.UnixMilli()}, &struct{}{})
}

// retryPauses are the pauses between the attempts of LogWithRetries.
var retryPauses = []time.Duration{time.Second, 2 * time.Second}

// LogWithRetries is Log with up to three attempts, if the server is unreachable or overloaded.
func (c *Client) LogWithRetries(ctx context.Context, r *Record) (Logged, error) {
	for i := 0; ; i++ {
		logged, err := c.Log(ctx, r)
		if param.KindOf(err) != param.Retryable {
			return logged, err
		}
		if i == len(retryPauses) {
			return logged, fmt.Errorf("%w (%d attempts)", err, i+1)
		}
		if !clock.Sleep(ctx, retryPauses[i]) {
			return logged, context.Cause(ctx)
		}
	}
}

// open returns the run of a job, which it creates if there is none.
func (c *Client) open(ctx context.Context, r *Record) (*storedRun, error) {
	if c.experiment == "" {
		if err := c.findExperiment(ctx); err != nil {
			return nil, err
		}
	}
	var reply struct{ Run storedRun }
	if r.runID != "" {
		return &reply.Run, c.get(ctx, "runs/get", "run_id", r.runID, &reply)
	}
	for _, tag := range []pair{{submissionTag, r.Submission}, {runTag, r.identity()}} {
		if run, err := c.search(ctx, tag, r.Submission != ""); run != nil || err != nil {
			return run, err
		}
	}
	tags := r.tags()
	err := c.post(ctx, "runs/create", map[string]any{"experiment_id": c.experiment, "run_name": truncate(r.Name, maxKey), "user_id": r.User, "start_time": r.Start.UnixMilli(), "tags": tags}, &reply)
	if err == nil && reply.Run.Info.ID == "" {
		err = errors.New("runs/create: the response has no run")
	}
	reply.Run.Info.Status, reply.Run.Data.Tags = "RUNNING", tags
	return &reply.Run, err
}

// search returns the run of the experiment that has a tag, or nil. The tag's value is hexadecimal, and needs no quoting.
func (c *Client) search(ctx context.Context, tag pair, deletedToo bool) (*storedRun, error) {
	if tag.Value == "" {
		return nil, nil
	}
	view := "ACTIVE_ONLY"
	if deletedToo {
		view = "ALL"
	}
	var reply struct{ Runs []*storedRun }
	err := c.post(ctx, "runs/search", map[string]any{"experiment_ids": []string{c.experiment}, "filter": fmt.Sprintf("tags.`%s` = '%s'", tag.Key, tag.Value), "run_view_type": view}, &reply)
	for _, run := range reply.Runs {
		if run != nil && slices.Contains(run.Data.Tags, tag) {
			return run, err
		}
	}
	return nil, err
}

// The sizes of a log-batch request. MLflow accepts 1,000 metrics or 100 parameters or tags, in at most 1 MB. batchPairs
// is lower because values can be long, and JSON escaping may turn one byte into six.
const (
	batchMetrics = 1000
	batchPairs   = 25
)

// missing returns the requests of log-batch that add what the stored run lacks.
func (s *storedRun) missing(r *Record) (batches []map[string]any) {
	hasKey := map[string]bool{}
	for _, p := range s.Data.Params {
		hasKey[p.Key] = true
	}
	for part := range slices.Chunk(slices.DeleteFunc(r.params(), func(p pair) bool { return hasKey[p.Key] }), batchPairs) {
		batches = append(batches, map[string]any{"params": part})
	}
	for part := range slices.Chunk(slices.DeleteFunc(r.tags(), func(p pair) bool { return slices.Contains(s.Data.Tags, p) }), batchPairs) {
		batches = append(batches, map[string]any{"tags": part})
	}
	next := map[string]int64{}
	for _, m := range s.Data.Metrics {
		step, _ := m.Step.Int64() // 0 may be left out
		next[m.Key] = step + 1
	}
	for part := range slices.Chunk(slices.DeleteFunc(r.metrics(), func(m metric) bool { return m.Step < next[m.Key] }), batchMetrics) {
		batches = append(batches, map[string]any{"metrics": part})
	}
	return batches
}
