package httpapi

import (
	"encoding/json"
	"fmt"
	"html"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/param"
)

// checkText fails for each text that a page lacks, and for each one behind a ! that it has.
func checkText(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if text, banned := strings.CutPrefix(text, "!"); strings.Contains(page, text) == banned {
			t.Errorf("%s: found is %t in\n%s", text, banned, page)
		}
	}
}

func TestClusterPage(t *testing.T) {
	w := ask(cluster().handler(), "GET", "/", "")
	if w.Code != 200 || w.Header().Get("Content-Type") != "text/html; charset=utf-8" {
		t.Errorf("%d %v", w.Code, w.Header())
	}
	checkText(t, w.Body.String(), `<dd>1 <small>1 queued`, `<dd>2 <small class="red">1 lost in`, `<span class="phase queued">queued</span>`, `place 1 in the queue`, `failed <small>1<`,
		`<a href="/jobs/j-1" title="j-1">j-1</a>`, `<progress value="0.250"`, `25% · 9 s left`, `logistic · adagrad`, `>clicks.csv</a>`,
		`aria-label="Warning: a warning &lt;b&gt;"`, `>data.train.path: no such file: /&lt;none&gt;</div>`,
		`Memory is nearly full on n2.`, `Only 2 of 3 coordinators`, `id="node-n1" class="live"`, `<b>leader</b>`, `id="node-n2" class="late"`, `silent for 4.0 s`, `workers 0 · ranges 2`)
}

func TestNodesPage(t *testing.T) {
	text := ask(cluster().handler(), "GET", "/nodes?sort=memory", "").Body.String()
	checkText(t, text, `1.9 GB <small>of 2 GB</small><i class="gauge full"`, `1.50 <small>of 4 cores`, `3 GB <small>free of 4 GB`, `3 kB/s <small>in`, `>1.2</div>`,
		`Lost 2 min ago:</b> its connection broke`, `Left on request 5 s ago`, `>follower<`, `>unreachable<`, `none may fail`)
	if got := listed(text, "node"); got != "n3 n4 n2 n1" {
		t.Errorf("the order is %s", got)
	}
	f := cluster()
	f.status.Lost = nil // as a new leader has it
	checkText(t, ask(f.handler(), "GET", "/nodes", "").Body.String(), "a coordinator is missing", "!none lost")
}

// listed returns the jobs or nodes of a page's table.
func listed(page, what string) string {
	var names []string
	for _, row := range regexp.MustCompile(`<tr id="`+what+`-([^"]+)"`).FindAllStringSubmatch(page, -1) {
		names = append(names, row[1])
	}
	return strings.Join(names, " ")
}

// crowded is a cluster with 200 jobs, of which the oldest runs, and 50 nodes.
func crowded() *fakeNode {
	f := cluster()
	f.status.Jobs = []Job{f.job}
	for i := 1; i < 200; i++ {
		f.status.Jobs = append(f.status.Jobs, Job{ID: fmt.Sprint("old-", i), Phase: "done", User: []string{"Ann", "bob"}[i%2], Seconds: float64(i % 150),
			Data: fmt.Sprint("/data/", i%50), Score: &Score{"test", []string{"auc", "rmse"}[i%2], float64(i % 130)}})
	}
	for i := range 48 {
		m := f.status.Members[1]
		m.Node, m.Silent, m.Memory = fmt.Sprint("m", i), 0, &Usage{float64(i), 50}
		f.status.Members = append(f.status.Members, m)
	}
	return f
}

func TestManyJobs(t *testing.T) {
	h := crowded().handler()
	for query, want := range map[string]string{
		"": "j-1 old-199 old-198 ", "page=2": "old-180 old-179 ", "page=99": "old-20 ", "page=-1": "j-1 ", "page=x": "j-1 ",
		"state=running": "j-1$", "state=failed": "$", "q=ANN+old-19": "old-198 old-196 old-194 old-192 old-190$", "sort=time": "old-149 old-148 ",
		"data=/data/2&sort=score": "old-102 old-52 old-152 old-2$", "data=/data/1&sort=score": "old-1 old-151 old-51 old-101$", // by auc, and by rmse
	} {
		if got := listed(ask(h, "GET", "/?"+query, "").Body.String(), "job"); !regexp.MustCompile("^" + want).MatchString(got) {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	text := ask(h, "GET", "/?q=old&page=2", "").Body.String()
	checkText(t, text, "21–40 of 199", `href="/?page=3&amp;q=old" rel="next"`, `href="/?q=old&amp;state=done"`, "42 more nodes", `id="node-m47"`, `!id="node-m1"`)
	if len(text) > 50_000 {
		t.Errorf("the page has %d bytes", len(text))
	}
}

// BenchmarkFirstPage renders the first page of a cluster with 200 jobs and 50 nodes.
func BenchmarkFirstPage(b *testing.B) {
	h, size := crowded().handler(), 0
	for b.Loop() {
		size = ask(h, "GET", "/", "").Body.Len()
	}
	b.ReportMetric(float64(size), "bytes/page")
}

func TestJobPage(t *testing.T) {
	f := cluster()
	f.job.Since = 2.5
	f.addEvent(`{"time":"2026-11-28T20:00:09Z","kind":"recovery","message":"rounds advance <again>"}`)
	text := ask(f.handler(), "GET", "/jobs/j-1", "").Body.String()
	checkText(t, text, `<title>j-1 · Parley</title>`, `<button id="stop"`, `!id="resume"`, `!id="download"`, `data-job="j-1" data-live`, `<dt>Time left</dt><dd>9 s`, `<dd>1 <small>of 4`, `>0.25 <small>this epoch`, `<dd>480`, `<dd>1.05 MB`,
		`<bdi>n2</bdi></strong> (2.5 s): contributes to the round: worker 0`, `<bdi>a warning &lt;b&gt;</bdi>`, `Failure at 20:00:00:</strong> <bdi>node n3 was lost`,
		`<code>n1</code></th><td class="number">0</td><td class="number">2</td>`, `<code>n2</code></th><td class="number">1</td>`, `rounds advance &lt;again&gt;`, `!<svg`)
	if strings.Index(text, "rounds advance") > strings.LastIndex(text, "was lost") {
		t.Error("the newest event is not the first")
	}
	f.job.Left, f.job.LeftAtMost, f.job.Converges = 0, 40_000, true
	checkText(t, ask(f.handler(), "GET", "/jobs/j-1", "").Body.String(), `<dt>Time left</dt><dd>– <small>until the model stops improving`)
	f.job.Phase = "stopped"
	checkText(t, ask(f.handler(), "GET", "/jobs/j-1", "").Body.String(), `!id="stop"`, `id="resume"`, "!Waiting for", "!Time left", "!data-live")
}

func TestJobThatStandsStill(t *testing.T) {
	f := cluster()
	pages := func() string {
		f.status.Jobs = []Job{f.job}
		return ask(f.handler(), "GET", "/", "").Body.String() + ask(f.handler(), "GET", "/jobs/j-1", "").Body.String()
	}
	f.job.Owner, f.job.Why = "cluster", "waits for a node with the role trainer"
	checkText(t, pages(), `class="phase waiting"`, `!class="phase training"`, ">waits for a node with the role trainer</div>")
	f.job.Stage = coordinator.StageStopping
	checkText(t, pages(), `class="phase stopping"`, `!class="phase waiting"`, "data-now>Stop now<", `id="stopping"`)
}

func TestFailuresOnPage(t *testing.T) {
	f := cluster()
	add := func(second int, kind, message string) (failures string) {
		f.addEvent(fmt.Sprintf(`{"time":"2026-11-28T20:00:%02dZ","kind":%q,"message":%q}`, second, kind, message))
		_, page, _ := strings.Cut(ask(f.handler(), "GET", "/jobs/j-1", "").Body.String(), `id="failures">`)
		failures, _, _ = strings.Cut(page, "</p>")
		return regexp.MustCompile("<.*?>").ReplaceAllString(strings.ReplaceAll(failures, "<br>", "|"), "")
	}
	add(1, "failure", "node n4 was lost")
	checkText(t, add(2, "failure", "node n5 was lost"), "node n3 was lost", "n4 was lost|", "n5", "!Recovered", "!Other")
	checkText(t, add(2, "recovery", "training resumed"), "n5 was lost|Recovered")
	checkText(t, add(4, "failure", "node n6 was lost"), "n5 was lost|Recovered at 20:00:02: training resumed|Failure at")
	add(5, "failure", "node n7 was lost")
	checkText(t, add(6, "failure", "node n8 was lost"), "!n5", "Other failures: ")
}

// TestResumedJobs shows the last of three jobs, each of which has begun an epoch before the end of the one before it.
func TestResumedJobs(t *testing.T) {
	f := cluster()
	f.jobs = map[string]*Job{}
	ids := []param.JobID{"", "a", "b", "c", ""}
	for i := 1; i <= 3; i++ {
		h := report.History{Resumes: ids[i-1], ResumedAs: ids[i+1]}
		for epoch := 2*i - 1; epoch <= 2*i+1; epoch++ {
			h.Add(artifact.Event{Kind: "epoch", Epoch: &epoch, Metrics: artifact.MetricValues{"loss": float64(10*i + epoch)}}, true)
		}
		j := f.job
		j.ID, j.Phase, j.Epoch = string(ids[i]), "stopped", 2*i+1
		j.History, _ = json.Marshal(h)
		f.jobs[j.ID] = &j
	}
	checkText(t, ask(f.handler(), "GET", "/jobs/b", "").Body.String(), `resumes <a href="/jobs/a"`, `as <a href="/jobs/c"`, `!id="resume"`)
	page := ask(f.handler(), "GET", "/jobs/c", "").Body.String()
	checkText(t, page, `id="resume"`, "include what came before")
	var losses []string
	for _, tip := range regexp.MustCompile(`<title>(\d\d)[.0]*</title>`).FindAllStringSubmatch(page, -1) {
		losses = append(losses, tip[1])
	}
	if got := strings.Join(losses, " "); got != "11 12 23 24 35 36 37" {
		t.Errorf("the curve is %s", got)
	}
}

// TestJobCharts draws the history of a job whose second node is slow.
func TestJobCharts(t *testing.T) {
	f, h := cluster(), report.History{}
	f.job.Method = "lbfgs"
	for i := 1; i <= 9; i++ {
		h.Add(artifact.Event{Kind: "epoch", Epoch: &i, Metrics: artifact.MetricValues{"loss": 1 / float64(i), "tolerance_ratio": math.Pow10(9 - i)}}, true)
		h.Add(artifact.Event{Kind: "checkpoint", Message: fmt.Sprint("checkpoint at round ", i)}, false)
		at := time.Duration(i) * time.Second / 3
		h.Timeline.Slices = append(h.Timeline.Slices, coordinator.TimeSlice{From: at - time.Second/3, To: at, Rows: 100})
	}
	h.Timeline.Lanes = coordinator.Lanes{Step: time.Second, Omitted: 3, Nodes: []coordinator.Lane{
		{Node: "n1", First: 1, Percents: [][2]int{{10, 30}, {10, 0}}}, {Node: "n2", Percents: [][2]int{{100, 0}}}}}
	h.Timeline.Phases = []coordinator.PhaseStart{{Phase: "profiling"}, {Phase: "training", At: time.Second}}
	h.Timing.Workers = []coordinator.WorkerTiming{{Node: "n1", Spent: param.WorkerTime{Rounds: 9, Compute: time.Second, Wait: 9 * time.Second}},
		{Worker: 1, Node: "n2", Spent: param.WorkerTime{Rounds: 9, Compute: 10 * time.Second}}}
	load := artifact.Load{Seconds: 3, BusyCores: 2.2, Cores: 4, BusyNodes: 1.1, Nodes: 2}
	h.Timing.Utilization = &artifact.Utilization{Load: load, From: 7, Summary: "Node n2 limited the job.",
		Phases: []artifact.PhaseLoad{{Phase: "training", Load: load}}, ByNode: []artifact.NodeUse{{Node: "n2", Cores: 2, Busy: 0.97, Sent: 5e6},
			{Node: "n1", Cores: 2, TimeShares: &artifact.TimeShares{Computing: 0.11, Transferring: 0.22, Waiting: 0.67}}},
		BusiestLink: &artifact.LinkUse{Node: "n2", Direction: "sent", Bytes: 5e6, Ratio: 2, PeakRate: 3e6}}
	f.job.History, _ = json.Marshal(h)
	text := ask(f.handler(), "GET", "/jobs/j-1", "").Body.String()
	checkText(t, text, "Node n2 limited the job.", "2.2 of 4.0", "1.1 of 2.0", "97%", "took over after 7")
	checkText(t, text, `11%</td><td class="number">22%</td><td class="number">67%`, "The 2 of 5 nodes",
		"<code>n2</code> sent 5 MB, 2.0 times the mean, at up to 3 MB/s", `d="M333 90V60H667V90z"><title>transferring`)
	checkText(t, text, "<figcaption>Training loss", "<figcaption>Convergence", ">1e8</text>", "last accepted step", "!Progressive loss", "300 per second", "<figcaption>Throughput",
		"Worker 1 on node n2 is the straggler: the others spend 90% of each round waiting for it. Its extra time goes into computing", `Activity of n1`, `title="training: 2 s"`, "9 ×", "!round 1<", "!NaN")
	if n := strings.Count(text, "<figure>"); n != 4 {
		t.Errorf("%d charts", n)
	}
	h.Timing.Workers[1].Node = "n1"
	f.job.History, _ = json.Marshal(h)
	checkText(t, ask(f.handler(), "GET", "/jobs/j-1", "").Body.String(), "All workers are on one node.", "!straggler")
}

// TestFiguresByMethod checks the figures whose meaning depends on the method, on the page of a job that is done after 4 epochs.
func TestFiguresByMethod(t *testing.T) {
	for method, c := range map[string]struct{ curves, want []string }{
		"newton":    {[]string{"loss", "loss"}, []string{"4 <small>converged", "last accepted step", "!first fit"}},
		"gibbs":     {[]string{"loss", "loss"}, []string{"4 <small>chosen automatically", "!accepted step"}},
		"stagewise": {[]string{"loss", "search_loss", "loss", "loss"}, []string{"first fit", "final fit"}},
		"lanczos":   {[]string{"residual", "residual"}, []string{`id="loss">0.5 <`}},
		"sgd":       {slices.Repeat([]string{"progressive_loss"}, 8), []string{"4 <small>the best of 8"}},
	} {
		f, h := cluster(), report.History{}
		for i, name := range c.curves {
			h.Add(artifact.Event{Kind: "epoch", Epoch: new(i + 1), Metrics: artifact.MetricValues{name: 1 / float64(i+1)}}, true)
		}
		if method == "lanczos" {
			h.Add(artifact.Event{Kind: "epoch", Epoch: new(3), Metrics: artifact.MetricValues{"residual": 0}}, true)
		}
		h.Timeline.Slices = []coordinator.TimeSlice{{To: time.Second, Rows: 5000}, {From: time.Second, To: 2 * time.Second, Rows: 1}} // trials, mostly
		f.job.Phase, f.job.Method, f.job.Epochs, f.job.Report = "done", method, 100, json.RawMessage(`{"epochs":4,"rows_per_second":3}`)
		f.job.History, _ = json.Marshal(h)
		checkText(t, ask(f.handler(), "GET", "/jobs/j-1", "").Body.String(), append(c.want, "5 k per second")...)
	}
}

// finished is a cluster whose jobs a and b are done, and c is not.
func finished(t *testing.T) *fakeNode {
	t.Helper()
	f := &fakeNode{jobs: map[string]*Job{}}
	for _, j := range []Job{
		{ID: "a-1", Phase: "done", Spec: json.RawMessage(`{"name":"a","optimizer":{"rate":0.5}}`),
			Report: json.RawMessage(`{"model_sha256":"0123456789abcdef","metrics":{"train":{"logloss":0.25,"auc":0.9},"test":{"logloss":0.5}}}`)},
		{ID: "b-1", Phase: "done", Spec: json.RawMessage(`{"name":"b","optimizer":{"rate":0.1}}`),
			Report: json.RawMessage(`{"metrics":{"train":{"logloss":0.125,"auc":0.8}},"topics":[{"singular_value":3.5,"terms":[{"term":"puck<","weight":0.5},{"term":"orbit","weight":-0.25}]}]}`)},
		{ID: "c-1", Phase: "training"},
	} {
		f.status.Jobs, f.jobs[j.ID] = append(f.status.Jobs, j), &j
	}
	return f
}

func TestRunsPage(t *testing.T) {
	for _, c := range []struct {
		query      string
		has, lacks []string
	}{
		{"", []string{`<th scope="row">optimizer.rate</th><td>0.5</td><td>0.1</td>`, "0.90000</mark></td><td>0.80000</td>", `value="b-1"`, `<a href="/jobs/a-1">`, "0123456789ab<"}, []string{"c-1", "show all"}},
		{"?job=b-1&job=b-1", []string{"0.12500", "1 of 2", "show all"}, []string{"/jobs/a-1", "<mark"}},
		{"?job=c-1&job=%3Cx%3E", []string{"None of the selected jobs"}, []string{"<table", "x>", "x&gt;"}},
	} {
		w := ask(finished(t).handler(), "GET", "/runs"+c.query, "")
		_, text, _ := strings.Cut(w.Body.String(), "<main")
		text, _, _ = strings.Cut(text, "<footer")
		for _, has := range c.has {
			if !strings.Contains(text, has) {
				t.Errorf("%s: no %s in\n%s", c.query, has, text)
			}
		}
		for _, lacks := range c.lacks {
			if strings.Contains(text, lacks) {
				t.Errorf("%s: %s is in\n%s", c.query, lacks, text)
			}
		}
	}
	if text := ask(cluster().handler(), "GET", "/runs", "").Body.String(); !strings.Contains(text, "No job has completed yet.") {
		t.Error(text)
	}
}

func TestResultOnPage(t *testing.T) {
	checkText(t, ask(finished(t).handler(), "GET", "/jobs/b-1", "").Body.String(), `>logloss</th>`, `<th scope="row">training</th><td class="number">0.1250</td>`, `σ 3.5</small>`,
		`title="&#43;0.500">puck&lt;</bdi>`, `class="chip against" title="-0.250">−orbit</bdi>`, `id="download"`, "Topic browser")
	if text := ask(cluster().handler(), "GET", "/jobs/j-1", "").Body.String(); strings.Contains(text, "Result") {
		t.Error("a job that runs has a result")
	}
}

func TestPageProblems(t *testing.T) {
	for _, c := range []struct {
		path string
		node *fakeNode
		code int
		has  string
	}{
		{"/jobs/none", cluster(), 404, `<p id="problem" class="failure">no job &#34;none&#34;</p>`},
		{"/jobs/%3Cb%3E", cluster(), 404, "&lt;b&gt;"},
		{"/", &fakeNode{err: param.Errorf(param.Retryable, "no coordinator")}, 503, `<p id="problem" class="failure">no coordinator</p>`},
	} {
		if w := ask(c.node.handler(), "GET", c.path, ""); w.Code != c.code || !strings.Contains(w.Body.String(), c.has) || !strings.Contains(w.Body.String(), "</html>") {
			t.Errorf("%s: %d %s", c.path, w.Code, w.Body)
		}
	}
	for path, want := range map[string]string{"/job/j-1": "<h1>No such page", "/v1/job": `"detail":"no such endpoint`} {
		w := ask(cluster().handler(), "GET", path, "", "Accept: text/html")
		if w.Code != 404 {
			t.Errorf("%s: %d", path, w.Code)
		}
		checkText(t, w.Body.String(), want, "!n1")
	}
	for _, path := range []string{"/web/cluster.html", "/web/", "/web/openapi.json", "/web/..%2fapp.js"} {
		if w := ask(cluster().handler(), "GET", path, ""); w.Code != 404 {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

// inline is what the policy of the pages does not let a browser run or load.
var inline = regexp.MustCompile(`(?i)<script>|<style|\son\w+=|(?:src|href)="(?:https?:)?//|javascript:`)

// TestPagesAreSelfContained: whatever a page loads is served by the node, and its
// parts are where the scripts look for them.
func TestPagesAreSelfContained(t *testing.T) {
	h := cluster().handler()
	loads := regexp.MustCompile(`(?:src|href)="(/[^"]*)"`)
	for _, path := range []string{"/", "/nodes", "/jobs/j-1"} {
		text := ask(h, "GET", path, "").Body.String()
		if found := inline.FindString(text); found != "" {
			t.Errorf("%s has %s", path, found)
		}
		for _, link := range loads.FindAllStringSubmatch(text, -1) {
			if w := ask(h, "GET", html.UnescapeString(link[1]), ""); w.Code != 200 && link[1] != "/jobs/k-2" && link[1] != "/jobs/l-3" { // the fake knows one job
				t.Errorf("%s links to %s: %d", path, link[1], w.Code)
			}
		}
	}
	var markup strings.Builder
	for _, page := range templates().Templates() {
		if page.Tree != nil {
			markup.WriteString(page.Tree.Root.String())
		}
	}
	for _, script := range []string{"shared", "enter", "cluster", "job"} {
		for _, id := range regexp.MustCompile(`(?:\$\(|ById\(|\bon\("\w+", )"([^"]+)"`).FindAllStringSubmatch(ask(h, "GET", "/web/"+script+".js", "").Body.String(), -1) {
			if !strings.Contains(markup.String(), `id="`+id[1]+`"`) {
				t.Errorf("%s.js looks for %s, which no page has", script, id[1])
			}
		}
	}
}

func TestFigures(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{count(0), "0"}, {count(int64(999)), "999"}, {count(uint64(1000)), "1 k"}, {count(12345), "12.3 k"}, {count(int64(999999)), "1 M"}, {count(int64(2e15)), "2000 T"},
		{byteCount(999), "999 B"}, {byteCount(1048576), "1.05 MB"}, {seconds(1.26), "1.3 s"}, {seconds(3723.4), "1 h 2 min"}, {lossText(nil), "–"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}
