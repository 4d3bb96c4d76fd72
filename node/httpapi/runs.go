package httpapi

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/internal/report/comparison"
)

// maxRuns is how many of the latest runs the page compares.
const maxRuns = 500

type runsView struct {
	pageData
	Shown, Done int // jobs
	Selected    bool
	Body        chart.HTML
}

// runsPage compares the finished jobs that the query names, or the latest ones.
func (a *api) runsPage(w http.ResponseWriter, q *http.Request) {
	s, err := a.status(q)
	if err != nil {
		a.showProblem(w, q, "runs.html", err)
		return
	}
	wanted, selected := q.URL.Query()["job"]
	p := runsView{pageData: a.page(q), Selected: selected}
	var ids []string
	for _, j := range slices.Backward(s.Jobs) {
		if !j.Done() {
			continue
		}
		p.Done++
		if len(ids) < maxRuns && (!selected || slices.Contains(wanted, j.ID)) {
			ids = append(ids, j.ID)
		}
	}
	runs, err := a.runs.get(q.Context(), a.Reporter, ids)
	if err != nil {
		a.showProblem(w, q, "runs.html", err)
		return
	}
	p.Shown, p.Body = len(runs), comparison.Page{Link: func(id string) string { return "/jobs/" + url.PathEscape(id) }}.HTML(runs)
	show(w, http.StatusOK, "runs.html", p)
}

// runCache keeps the runs that were compared, since a finished job does not change. The zero value is empty.
type runCache struct {
	mu   sync.Mutex
	byID map[string]*comparison.Run
}

// get returns the runs of finished jobs, without those that were removed meanwhile.
func (c *runCache) get(ctx context.Context, from StatusReporter, ids []string) ([]*comparison.Run, error) {
	runs := make([]*comparison.Run, len(ids))
	c.mu.Lock()
	for i, id := range ids {
		runs[i] = c.byID[id]
	}
	c.mu.Unlock()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(4)
	for i, id := range ids {
		if runs[i] == nil {
			group.Go(func() (err error) { runs[i], err = fetchRun(ctx, from, id); return err })
		}
	}
	err := group.Wait()
	runs = slices.DeleteFunc(runs, func(r *comparison.Run) bool { return r == nil })
	c.put(runs)
	return runs, err
}

// put adds runs, and drops the others if there are too many.
func (c *runCache) put(runs []*comparison.Run) {
	byID := map[string]*comparison.Run{}
	for _, r := range runs {
		byID[r.Name] = r
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byID) <= maxRuns {
		maps.Copy(byID, c.byID)
	}
	c.byID = byID
}

// fetchRun returns nil for a job that the coordinator does not know.
func fetchRun(ctx context.Context, from StatusReporter, id string) (*comparison.Run, error) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorTimeout)
	defer cancel()
	j, err := from.Job(ctx, id)
	if param.KindOf(err) == param.Invalid {
		return nil, nil
	}
	result := &artifact.Report{}
	if err == nil {
		err = json.Unmarshal(j.Report, result)
	}
	if err != nil {
		return nil, err
	}
	run, err := comparison.New(id, j.Spec, result)
	if err != nil {
		return nil, err
	}
	run.History.Curves = curvesOf(j)
	run.History.AddWindows(result.Stream)
	result.Decisions, result.Stream, result.Evaluation = nil, nil, artifact.Evaluations{} // large, and not compared
	return run, nil
}

// curvesOf returns the curves of a job.
func curvesOf(j *Job) map[comparison.CurveID][]comparison.Point {
	var digest report.Digest
	json.Unmarshal(j.History, &digest)
	curves := map[comparison.CurveID][]comparison.Point{}
	for name, c := range digest.Curves {
		id := comparison.CurveID{Metric: name}
		if set, metric, ok := strings.Cut(name, "."); ok {
			id = comparison.CurveID{Set: set, Metric: metric}
		}
		for _, xy := range c.Points {
			curves[id] = append(curves[id], comparison.Point{Step: int64(xy[0]), Value: xy[1]})
		}
	}
	return curves
}

// Done reports whether the job has a model.
func (j *Job) Done() bool { return coordinator.Phase(j.Phase) == coordinator.Done && j.Task == "" }

// jobResult is the report and the metrics table on a job's page.
type jobResult struct {
	artifact.Report
	Sets  []string // that there are metrics of
	Table []comparison.Row
}

// resultOf returns nil for a job that is not done.
func resultOf(j *Job) *jobResult {
	r := &jobResult{}
	if j.Report == nil || j.Task != "" || json.Unmarshal(j.Report, &r.Report) != nil {
		return nil
	}
	r.Sets, r.Table = comparison.Metrics(&r.Report.Metrics)
	return r
}
