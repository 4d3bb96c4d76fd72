package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/comparison"
)

// Runs that are put side by side: as many as a screen has room for, and fewer when
// nobody has chosen.
const (
	maxRuns     = 8
	defaultRuns = 4
)

// runOption is a completed job that can be added to the comparison page or removed from it.
type runOption struct {
	ID     string
	Chosen bool
	Link   string // to the page with the job, or without it if it is there
}

// runsPage compares the finished jobs that the query names, or the last ones.
func (a *api) runsPage(w http.ResponseWriter, q *http.Request) {
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	s, err := a.Reporter.Status(ctx)
	if err != nil {
		a.showProblem(w, q, "runs.html", err)
		return
	}
	p := a.page(q)
	var done []string // in the order of their submission
	for _, j := range s.Jobs {
		if j.Done() {
			done = append(done, j.ID)
		}
	}
	wanted, named := q.URL.Query()["job"]
	if !named {
		wanted = done[max(0, len(done)-defaultRuns):]
	}
	chosen := slices.DeleteFunc(slices.Clone(done), func(id string) bool { return !slices.Contains(wanted, id) })
	chosen = chosen[max(0, len(chosen)-maxRuns):]
	p.Choices = runOptions(done, chosen)
	for _, id := range chosen {
		run, err := a.run(ctx, id)
		if err != nil {
			a.showProblem(w, q, "runs.html", err)
			return
		}
		p.Runs = append(p.Runs, run)
	}
	if len(p.Runs) > 0 {
		p.Table = comparison.Table(p.Runs)
	}
	show(w, http.StatusOK, "runs.html", p)
}

func runOptions(done, chosen []string) (list []runOption) {
	for _, id := range slices.Backward(done) {
		c := runOption{ID: id, Chosen: slices.Contains(chosen, id)}
		next := slices.DeleteFunc(slices.Clone(chosen), func(other string) bool { return other == id })
		if !c.Chosen {
			next = append(next, id)
		}
		if len(next) == 0 {
			next = []string{""} // nobody: not those that are shown at first
		}
		c.Link = "/runs?" + url.Values{"job": next}.Encode()
		list = append(list, c)
	}
	return list
}

// run returns a finished job to compare.
func (a *api) run(ctx context.Context, id string) (*comparison.Run, error) {
	j, err := a.Reporter.Job(ctx, id)
	if err != nil {
		return nil, err
	}
	report := &artifact.Report{}
	if err := json.Unmarshal(j.Report, report); err != nil {
		return nil, err
	}
	return comparison.New(id, j.Spec, report)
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
