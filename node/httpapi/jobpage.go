package httpapi

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/report/chart"
	"parley/predict/evaluate"
	"parley/predict/scoring"
)

type jobView struct {
	pageData
	Tab     string // overview, model, file or clone
	Job     *Job
	History report.History
	Result  *jobResult // of a training job that is done

	Joined      bool // the curves include those of the jobs that this one resumes
	Nodes       []jobNode
	Model       *modelView
	File        string
	FileIsExact bool
	Run         string // the Idempotency-Key of a clone
}

func (a *api) jobPageOf(q *http.Request, tab string) (*jobView, error) {
	j, err := a.find(q)
	if err != nil {
		return nil, err
	}
	p := &jobView{pageData: a.page(q), Tab: tab, Job: j, Result: resultOf(j)}
	_ = json.Unmarshal(j.History, &p.History) // without it the page has no charts
	slices.Reverse(p.History.Groups)
	return p, nil
}

func (a *api) jobPage(w http.ResponseWriter, q *http.Request) {
	p, err := a.jobPageOf(q, "overview")
	s := new(Status)
	if err == nil && !p.Job.Over() {
		s, err = a.status(q)
	}
	if err != nil {
		a.showProblem(w, q, "job.html", err)
		return
	}
	p.Nodes = nodesOf(p.Job.ID, p.History.Timing, s.Members)
	a.joinCurves(q.Context(), p)
	show(w, http.StatusOK, "job.html", p)
}

// joinCurves completes the curves of a resumed job by those of the jobs before it, as far as these can be had.
func (a *api) joinCurves(ctx context.Context, p *jobView) {
	const most = 8 // each is a call to the coordinator, with every refresh of the page
	ctx, cancel := context.WithTimeout(ctx, coordinatorTimeout)
	defer cancel()
	id := p.History.Resumes
	for n := 0; n < most && id != "" && p.Job.Round > 0; n++ {
		var earlier report.History
		j, err := a.Reporter.Job(ctx, string(id))
		if err != nil || json.Unmarshal(j.History, &earlier) != nil {
			return
		}
		if p.History.Prepend(earlier.Digest, p.Job.Epoch) {
			p.Joined = true
		}
		id = earlier.Resumes
	}
}

func (a *api) filePage(w http.ResponseWriter, q *http.Request)  { a.showFile(w, q, "file") }
func (a *api) clonePage(w http.ResponseWriter, q *http.Request) { a.showFile(w, q, "clone") }

// showFile shows the job file. A clone is that file with an output of its own, which the page submits like any other.
func (a *api) showFile(w http.ResponseWriter, q *http.Request, tab string) {
	p, err := a.jobPageOf(q, tab)
	if err != nil {
		a.showProblem(w, q, "job.html", err)
		return
	}
	if j, err := job.Decode(p.Job.Spec); err == nil && j.Task == nil {
		j.Origin.Text = p.Job.File
		if tab == "clone" {
			p.Run = rand.Text()
			j = j.WithOutput(j.Name + "-" + strings.ToLower(p.Run[:6]))
		}
		p.File, p.FileIsExact = j.File()
	}
	show(w, http.StatusOK, "job.html", p)
}

// MayStop reports whether the job runs, and the coordinator would let the viewer stop it.
func (p *jobView) MayStop() bool {
	return !p.Job.Over() && p.MayChange() && (p.Caller == nil || p.Job.User == "" || p.Job.User == p.Caller.Name || p.Caller.May(allowedRoles[accessAdmin]...))
}

// MayResume reports whether the job can be resumed by the viewer.
func (p *jobView) MayResume() bool {
	return p.MayChange() && p.Job.isInterrupted() && !p.Job.Publishes() && p.History.ResumedAs == ""
}

// ResumesByCommand reports whether the job can be resumed, but not over HTTP.
func (p *jobView) ResumesByCommand() bool { return p.Job.isInterrupted() && p.Job.Publishes() }

// isInterrupted reports whether the job trains, and has failed or was stopped.
func (j *Job) isInterrupted() bool { return j.Over() && !j.Done() && j.Task == "" }

// Warnings returns all that the user should know about the job and its model.
func (p *jobView) Warnings() (all []string) {
	if p.Job.Warning != "" {
		all = append(all, p.Job.Warning)
	}
	if p.Result != nil {
		for _, w := range p.Result.Warnings {
			all = append(all, w.Message)
		}
	} else if p.Job.Quarantined > 0 {
		all = append(all, count(p.Job.Quarantined)+" invalid rows were skipped")
	}
	if s := p.Scored(); s != nil {
		all = append(all, s.Warnings...)
	}
	return all
}

// failureSummary is what the top of a job's page says of its failures.
type failureSummary struct {
	Events  []artifact.Event // the latest failures and the last recovery from one, oldest first
	Omitted int              // the other failures
}

// Failures returns the latest failures of the latest groups, so that a recurring one does not hide the others.
func (p *jobView) Failures() (s failureSummary) {
	const mostGroups, mostEach = 3, 3
	var groups int
	var recovery artifact.Event
	for _, g := range p.History.Groups {
		switch last := g.Last(); {
		case last.Kind == artifact.EventRecovery && last.Time.After(recovery.Time):
			recovery = last
		case last.Kind == artifact.EventFailure:
			s.Omitted += g.Count
			groups++
			if groups <= mostGroups {
				s.Events = append(s.Events, g.Latest[max(0, len(g.Latest)-mostEach):]...)
			}
		}
	}
	s.Omitted -= len(s.Events)
	if slices.ContainsFunc(s.Events, func(e artifact.Event) bool { return !e.Time.After(recovery.Time) }) {
		s.Events = append(s.Events, recovery)
	}
	slices.SortStableFunc(s.Events, func(a, b artifact.Event) int { return a.Time.Compare(b.Time) })
	return s
}

// longWait is the shortest wait, in seconds, that is shown. During training a job always waits for some node.
const longWait = 2

// Waits reports whether the page says whom the job waits for.
func (j *Job) Waits() bool {
	return j.Owner != "" && !j.Over() && (j.Since >= longWait || coordinator.Phase(j.Phase) != coordinator.Training)
}

// Scored returns the result of parley predict, transform or recommend, and nil for other jobs.
func (p *jobView) Scored() *scoring.Result {
	r := new(scoring.Result)
	if p.Job.Task == "" || p.Job.Task == "evaluate" || json.Unmarshal(p.Job.Report, r) != nil {
		return nil
	}
	return r
}

// Output returns where the job writes its result.
func (p *jobView) Output() string {
	var spec struct{ Output string }
	json.Unmarshal(p.Job.Spec, &spec) // without it the page names none
	return spec.Output
}

// Applies returns the paths of the models that a scoring job reads.
func (p *jobView) Applies() (paths []string) {
	var spec struct{ Task job.Task }
	json.Unmarshal(p.Job.Spec, &spec) // without it the page names none
	for _, m := range spec.Task.Models {
		paths = append(paths, m.Path.String())
	}
	return paths
}

// Evaluation returns the report of parley evaluate, and nothing for other jobs.
func (p *jobView) Evaluation() []chart.HTML {
	r, err := evaluate.DecodeResult(p.Job.Report)
	if p.Job.Task != "evaluate" || err != nil {
		return nil
	}
	return r.Parts(p.Job.DataName())
}

// rowNames are what the pages call the sets of rows.
var rowNames = map[string]string{"train": "training", "holdout": "validation", "test": "test",
	"validation": "cross-validation"}

// Rows names the rows that the score is of.
func (s *Score) Rows() string { return rowNames[s.Set] }

// Quality returns a classifier's charts for the test set, or else the validation set, or else the training set.
func (p *jobView) Quality() chart.HTML {
	set, metrics := report.MainSet(&p.Result.Report.Metrics)
	e := p.Result.Evaluation
	return evaluate.TrainingCharts(metrics, map[plan.Set]*artifact.Evaluation{plan.SetTrain: e.Train, plan.SetTest: e.Test, plan.SetHoldout: e.Holdout}[set], p.History.Scores, p.Result.Threshold)
}

// firstTopics is how many topics the overview lists.
const firstTopics = 10

// Topics returns the first topics of a topic model.
func (p *jobView) Topics() []artifact.Topic {
	return p.Result.Topics[:min(len(p.Result.Topics), firstTopics)]
}
