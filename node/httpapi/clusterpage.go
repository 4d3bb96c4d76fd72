package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/job/kind"
)

// The first page lists jobsPerPage jobs, and the firstNodes nodes that need attention most.
const jobsPerPage, firstNodes = 20, 10

type clusterView struct {
	pageData
	nodeTable
	listQuery
	States            []stateFilter
	Running, Queued   int    // of all jobs
	All               int    // jobs
	Jobs              []*Job // on this page
	Matches, From, To int    // jobs that match the query, and the numbers of those on this page
	Previous, Next    string // links, or empty
	ShowsUsers        bool
}

// stateFilter is a link to the jobs in some phases.
type stateFilter struct {
	Name, Link string
	Count      int
	Current    bool
}

// listQuery is the query of a page with a table: q, state, sort and page.
type listQuery struct {
	path   string
	values url.Values
}

// Query returns a parameter.
func (l listQuery) Query(key string) string { return l.values.Get(key) }

// With returns the link to the first page of the table, with another value of a parameter.
func (l listQuery) With(key, value string) string {
	values := maps.Clone(l.values)
	values.Del("page")
	values.Set(key, value)
	maps.DeleteFunc(values, func(_ string, v []string) bool { return v[0] == "" })
	return strings.TrimSuffix(l.path+"?"+values.Encode(), "?")
}

// sortLink is a column header by which a table can be sorted.
type sortLink struct {
	Title, Link string
	Current     bool
}

// Sort returns the header that sorts by a key, or back to the default order if the table is sorted so.
func (l listQuery) Sort(title, key string) sortLink {
	if l.Query("sort") == key {
		return sortLink{title, l.With("sort", ""), true}
	}
	return sortLink{title, l.With("sort", key), false}
}

func (a *api) clusterPage(w http.ResponseWriter, q *http.Request) {
	s, err := a.status(q)
	if err != nil {
		a.showProblem(w, q, "cluster.html", err)
		return
	}
	p := &clusterView{pageData: a.page(q), nodeTable: newNodeTable(s, "load", firstNodes), listQuery: listQuery{"/", q.URL.Query()}, All: len(s.Jobs)}
	found := p.filter(s.Jobs)
	slices.SortStableFunc(found, jobOrder(p.Query("sort")))
	number, _ := strconv.Atoi(p.Query("page"))
	number = max(1, min(number, (len(found)+jobsPerPage-1)/jobsPerPage))
	p.Matches, p.From, p.To = len(found), (number-1)*jobsPerPage+1, min(len(found), number*jobsPerPage)
	p.Jobs = found[p.From-1 : p.To]
	if number > 1 {
		p.Previous = p.With("page", strconv.Itoa(number-1))
	}
	if p.To < p.Matches {
		p.Next = p.With("page", strconv.Itoa(number+1))
	}
	show(w, http.StatusOK, "cluster.html", p)
}

// filter counts the jobs, and returns those that match the query, the newest first.
func (p *clusterView) filter(all []Job) (found []*Job) {
	words, wanted, counts := strings.Fields(strings.ToLower(p.Query("q"))), cmp.Or(p.Query("state"), "all"), map[string]int{}
	for i := range slices.Backward(all) {
		j := &all[i]
		state := j.state()
		p.ShowsUsers = p.ShowsUsers || j.User != ""
		switch state {
		case "running":
			p.Running++
		case "queued":
			p.Queued++
		}
		if data := p.Query("data"); data != "" && data != j.Data || !j.matches(words) {
			continue
		}
		counts["all"]++
		counts[state]++
		if wanted == "all" || wanted == state {
			found = append(found, j)
		}
	}
	for _, name := range []string{"all", "running", "queued", "done", rejectedState, "failed", "stopped"} {
		if name == rejectedState && counts[name] == 0 && name != wanted { // most clusters never have one
			continue
		}
		p.States = append(p.States, stateFilter{name, p.With("state", strings.TrimPrefix(name, "all")), counts[name], name == wanted})
	}
	return found
}

// Badge is the word for the job's state on the pages. It is the phase, unless that would mislead.
func (j *Job) Badge() string {
	switch {
	case j.Rejected():
		return rejectedState
	case j.Stopping():
		return "stopping"
	case j.LacksNode():
		return string(coordinator.Waiting)
	}
	return j.Phase
}

// Stopping reports whether the job was asked to stop, and waits for its final checkpoint.
func (j *Job) Stopping() bool { return j.Stage == coordinator.StageStopping }

// LacksNode reports whether the job has begun, and stands still until a node joins the cluster.
func (j *Job) LacksNode() bool {
	return j.Owner == "cluster" && !j.Over() && coordinator.Phase(j.Phase) != coordinator.Queued
}

// state returns the job's badge if it is queued or over, and otherwise "running".
func (j *Job) state() string {
	if j.Over() || coordinator.Phase(j.Phase) == coordinator.Queued {
		return j.Badge()
	}
	return "running"
}

func (j *Job) matches(words []string) bool {
	if len(words) == 0 {
		return true
	}
	fields := []string{j.ID, j.Badge(), j.Kind, j.Method, j.Task, j.User, j.Data, j.Window.String(), j.Cause, j.Refusal}
	text := strings.ToLower(strings.Join(fields, " "))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

// jobOrder returns the order of the table. Scores are ranked only within one dataset, set of rows and metric.
func jobOrder(key string) func(a, b *Job) int {
	rank := func(j *Job) int { return slices.Index([]string{"queued", "running"}, j.state()) }
	return func(a, b *Job) int {
		switch x, y := a.Score, b.Score; {
		case key == "time":
			return cmp.Compare(b.Seconds, a.Seconds)
		case key != "score" || x == nil && y == nil:
			return cmp.Or(rank(b)-rank(a), a.Place-b.Place)
		case x == nil:
			return 1
		case y == nil:
			return -1
		default:
			better := cmp.Compare(x.Value, y.Value)
			if job.HigherIsBetter(x.Metric) {
				better = -better
			}
			return cmp.Or(cmp.Compare(a.Data, b.Data), cmp.Compare(x.Set, y.Set), cmp.Compare(x.Metric, y.Metric), better)
		}
	}
}

// Failed reports whether the job has failed.
func (j *Job) Failed() bool { return coordinator.Phase(j.Phase) == coordinator.Failed }

// causeNoise matches the node that a cause begins with, and the directories of its paths.
var causeNoise = regexp.MustCompile(`^node \S+: +(?:/\S+/)?|(^| )/\S+/`)

// ShortCause is the cause of a job's end, for the list.
func (j *Job) ShortCause() string { return causeNoise.ReplaceAllString(j.Cause, "$1") }

// Recommends reports whether the model of a job ranks items.
func (j *Job) Recommends() bool { return kind.Of(j.Kind).Recommends }

// RunsCode reports whether the model of a job is the user's own program.
func (j *Job) RunsCode() bool { return kind.Of(j.Kind).RunsCode }

// Model names the kind of a job's model and its method, or what a task does.
func (j *Job) Model() string {
	if j.Task != "" || j.Method == "" || j.Method == j.Kind {
		return cmp.Or(j.Task, j.Kind)
	}
	return j.Kind + " · " + j.Method
}

// DataName is the end of the path of the job's data. It has the directory too where the file's name says little.
func (j *Job) DataName() string {
	dir, name := path.Split(strings.TrimRight(j.Data, "/"))
	if dir != "" && (strings.ContainsAny(name, "*?") || strings.HasPrefix(name, "train.") || strings.HasPrefix(name, "data.")) {
		return path.Base(dir) + "/" + name
	}
	return name
}

// Share returns the job's progress, which must be known.
func (j *Job) Share() float64 { return *j.Progress }
