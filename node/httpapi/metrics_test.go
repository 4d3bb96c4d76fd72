package httpapi

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// scrape returns what a node tells after one request that was answered.
func scrape(t *testing.T, f *fakeNode) string {
	t.Helper()
	h := f.handler()
	ask(h, "GET", "/v1/jobs/none", "")
	w := ask(h, "GET", "/metrics", "")
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	return w.Body.String()
}

func TestMetrics(t *testing.T) {
	text := scrape(t, cluster())
	for _, line := range []string{
		`parley_node_info{node="n1",version="1"} 1`, `parley_node_ready 1`, `parley_certificate_expiry_timestamp_seconds 1.8e+09`,
		`parley_cluster_members{role="ps"} 1`, `parley_cluster_members{role="trainer"} 1`,
		`parley_cluster_coordinators_expected 3`, `parley_cluster_coordinators_active 2`,
		`parley_cluster_jobs{phase="failed"} 1`, `parley_cluster_jobs{phase="training"} 1`, `parley_cluster_jobs{phase="done"} 0`,
		`parley_job_rounds{parley_job="j-1"} 30`, `parley_job_planned_rounds{parley_job="j-1"} 120`, `parley_job_rows{parley_job="j-1"} 480`,
		`parley_job_epoch{parley_job="j-1"} 1`, `parley_job_planned_epochs{parley_job="j-1"} 4`,
		`parley_job_loss{parley_job="j-1"} 0.25`, `parley_job_loss{parley_job="k-2"} NaN`,
		`parley_job_score{metric="auc",parley_job="j-1",set="test"} 0.875`,
		`parley_job_pushed_bytes{parley_job="j-1"} 1.048576e+06`, `parley_job_pulled_bytes{parley_job="j-1"} 2.097152e+06`,
		`parley_job_running_seconds{parley_job="j-1"} 3`, `parley_job_waiting_seconds{parley_job="j-1"} 1.5`, `parley_job_restarts_total{parley_job="j-1"} 1`,
		`parley_job_awaited{owner="n2",parley_job="j-1"} 1`, `parley_job_checkpoint_age_seconds{parley_job="j-1"} 40`,
		`parley_job_checkpoint_interval_seconds{parley_job="j-1"} 30`, `parley_job_quarantined_rows{parley_job="j-1"} 7`,
		`parley_job_left_seconds{parley_job="j-1"} 9`, `parley_job_left_seconds{parley_job="l-3"} NaN`, `parley_cluster_lost_nodes 1`,
		`parley_cluster_node_memory_bytes{node="n2"} 1.9e+09`, `parley_cluster_node_cpu_limit_cores{node="n2"} 4`, `parley_cluster_node_received_bytes_per_second{node="n2"} 3000`,
		`parley_cluster_node_gpus{node="n2"} 1`, `parley_cluster_node_gpu_limit{node="n2"} 2`,
		`parley_job_node_time_ratio{activity="computing",node="n2",parley_job="j-1"} 0.5`,
		`parley_job_node_time_ratio{activity="transferring",node="n2",parley_job="j-1"} 0.375`,
		`parley_job_node_time_ratio{activity="waiting",node="n2",parley_job="j-1"} 0.125`,
		`parley_job_busiest_link_bytes{direction="sent",node="n2",parley_job="j-1"} 900`,
		`parley_job_busiest_link_ratio{direction="sent",node="n2",parley_job="j-1"} 1.5`,
		`parley_job_busiest_link_peak_bytes_per_second{direction="sent",node="n2",parley_job="j-1"} 70`,
		`parley_node_disk_bytes 1.073741824e+09`, `parley_node_disk_free_bytes 2.68435456e+08`,
		`parley_cache_bytes 1.048576e+06`, `parley_cache_hits_total 5`, `parley_cache_misses_total 3`, `parley_cache_evicted_total 2`, `parley_cache_damaged_total 1`,
		`parley_http_requests_total{code="404",route="GET /v1/jobs/{id}"} 1`,
	} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("no line %s in\n%s", line, text)
		}
	}
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v %v", problems, err)
	}
}

// TestMetricsOfOthers: a node that does not lead tells nothing of the cluster, and
// one that cannot ask fails rather than telling less.
func TestMetricsOfOthers(t *testing.T) {
	f := cluster()
	c := Config{Reporter: f, Controller: f, Follower: f, Leads: func() bool { return false }}
	if w := ask(New(c), "GET", "/metrics", ""); w.Code != 200 || strings.Contains(w.Body.String(), "parley_cluster") || strings.Contains(w.Body.String(), "parley_job_") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	f.err = errors.New("down")
	if w := ask(f.handler(), "GET", "/metrics", ""); w.Code != 500 || !strings.Contains(w.Body.String(), "down") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

var (
	sample = regexp.MustCompile(`(?m)^(parley_\w+)(?:\{(.*)\})? \S+$`)
	label  = regexp.MustCompile(`(\w+)="`)
)

// TestMetricsAreListed compares docs/reference/metrics.md with what a node tells.
func TestMetricsAreListed(t *testing.T) {
	doc, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	listed, told := map[string]string{}, map[string]string{}
	for line := range strings.Lines(string(doc)) {
		cells := strings.Split(line, "|")
		if len(cells) != 6 || !strings.HasPrefix(cells[1], " `parley_") {
			continue
		}
		name, unit := strings.Trim(cells[1], " `"), strings.TrimSpace(cells[4])
		listed[name] = sorted(strings.Split(strings.TrimSpace(cells[2]), ", "))
		for _, base := range []string{"seconds", "bytes"} {
			if strings.HasSuffix(name, "_"+base) != (unit == base) {
				t.Errorf("the unit of %s is listed as %q", name, unit)
			}
		}
	}
	for _, s := range sample.FindAllStringSubmatch(scrape(t, cluster()), -1) {
		var labels []string
		for _, l := range label.FindAllStringSubmatch(s[2], -1) {
			labels = append(labels, l[1])
		}
		told[s[1]] = sorted(labels)
	}
	for name, labels := range told {
		if l, ok := listed[name]; !ok || l != labels {
			t.Errorf("the node tells %s with labels %q; in docs/reference/metrics.md: %t, with %q", name, labels, ok, l)
		}
	}
	for name := range listed {
		if _, ok := told[name]; !ok {
			t.Errorf("docs/reference/metrics.md lists %s, which no node tells", name)
		}
	}
}

func sorted(names []string) string {
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// TestScrapes: those that come fast get what was gathered before, each in its form.
func TestScrapes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := cluster()
		h := f.handler()
		uptime := func(header ...string) string {
			_, text, _ := strings.Cut(ask(h, "GET", "/metrics", "", header...).Body.String(), "\nparley_node_uptime_seconds ")
			value, _, _ := strings.Cut(text, "\n")
			return value
		}
		first := uptime()
		time.Sleep(scrapeAge - time.Nanosecond)
		if again := uptime(); again != first {
			t.Errorf("%s, and before that %s", again, first)
		}
		if other := uptime("Accept: application/openmetrics-text"); other == first || other == "" {
			t.Errorf("another form: %q", other)
		}
		time.Sleep(time.Nanosecond)
		if late := uptime(); late == first {
			t.Errorf("still %s after %v", late, scrapeAge)
		}
	})
}

func TestSeriesOfEndedJobs(t *testing.T) {
	old, recent := time.Now().Add(-61*time.Minute), time.Now().Add(-59*time.Minute)
	jobs := []Job{{ID: "replaced", Name: "a", Ended: old}, {ID: "recent", Name: "a", Ended: recent}, {ID: "running", Name: "a"},
		{ID: "latest", Name: "a", Ended: old}, {ID: "only", Name: "b", Ended: old}}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector(func(out chan<- prometheus.Metric) { collectJobs(jobs, out) }))
	families, err := registry.Gather()
	for _, j := range jobs {
		if has := strings.Contains(fmt.Sprint(families), `"`+j.ID+`"`); err != nil || has != (j.ID != "replaced") {
			t.Errorf("job %s has series: %t, error %v", j.ID, has, err)
		}
	}
}
