package httpapi

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// metrics are the endpoint's Prometheus metrics; see docs/reference/metrics.md.
type metrics struct {
	config   Config
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	streams  prometheus.Gauge
	dropped  prometheus.Counter
}

func newMetrics(c Config) *metrics {
	m := &metrics{
		config:   c,
		registry: prometheus.NewRegistry(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "parley_http_requests_total", Help: "HTTP requests served, by route and status code."}, []string{"route", "code"}),
		streams:  prometheus.NewGauge(prometheus.GaugeOpts{Name: "parley_http_event_streams", Help: "Open event streams."}),
		dropped:  prometheus.NewCounter(prometheus.CounterOpts{Name: "parley_http_dropped_streams_total", Help: "Event streams closed because the client stopped reading."}),
	}
	m.registry.MustRegister(m.requests, m.streams, m.dropped)
	if c.Members == nil {
		registerOwn(m.registry, c, nil)
	}
	return m
}

// LabeledMetrics returns the metrics of the node itself and of its process, each with the label node.
func LabeledMetrics(c Config) ([]*dto.MetricFamily, error) {
	registry := prometheus.NewRegistry()
	registerOwn(registry, c, prometheus.Labels{"node": c.Node})
	return registry.Gather()
}

// started is when this process was started, and with it its nodes.
var started = time.Now()

// registerOwn registers the metrics of the node itself and of its process. All but parley_node_info, which names the
// node in any case, get the labels.
func registerOwn(r prometheus.Registerer, c Config, labels prometheus.Labels) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{Name: "parley_node_info", Help: "Always 1; the labels give the node name and the Parley version.", ConstLabels: prometheus.Labels{"node": c.Node, "version": c.Version}})
	info.Set(1)
	r.MustRegister(info)
	r = prometheus.WrapRegistererWith(labels, r)
	r.MustRegister(collector(c.collectStorage),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "parley_node_uptime_seconds", Help: "Time since the node was started."}, func() float64 { return time.Since(started).Seconds() }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "parley_node_ready", Help: "1 if the node is ready to run jobs, otherwise 0."}, func() float64 { return boolValue(c.Reporter.Ready() == nil) }),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if c.Ends != nil {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "parley_certificate_expiry_timestamp_seconds", Help: "Expiry of the node's TLS certificate, in Unix seconds. The node renews the certificate before then."}, func() float64 { return float64(c.Ends().Unix()) }))
	}
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// handler serves the metrics. If the coordinator does not respond, the scrape fails, so that Prometheus shows the
// outage.
func (m *metrics) handler() http.Handler {
	return &scrapeCache{next: http.HandlerFunc(m.gather), last: map[string]*cachedResponse{}}
}

// gather answers a scrape. It ignores cancellation, since the response is cached for other clients.
func (m *metrics) gather(w http.ResponseWriter, q *http.Request) {
	cluster := prometheus.NewRegistry()
	cluster.MustRegister(collector(func(out chan<- prometheus.Metric) { m.config.collectCluster(q.Context(), out) }))
	all := prometheus.Gatherers{m.registry, cluster}
	if m.config.Members != nil {
		all = append(all, m.config.Members)
	}
	promhttp.HandlerFor(all, promhttp.HandlerOpts{}).ServeHTTP(w, q)
}

func (m *metrics) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		c := &statusRecorder{ResponseWriter: w, code: http.StatusOK}
		next.ServeHTTP(c, q)
		m.requests.WithLabelValues(cmp.Or(q.Pattern, "refused"), strconv.Itoa(c.code)).Inc()
	})
}

type statusRecorder struct {
	http.ResponseWriter
	code int
}

func (c *statusRecorder) WriteHeader(code int) {
	c.code = code
	c.ResponseWriter.WriteHeader(code)
}

// Unwrap is for http.ResponseController.
func (c *statusRecorder) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// collector is a function as a prometheus.Collector. It declares no metrics in advance, so the registry checks them
// when they are gathered. prometheus.CollectorFunc would collect them twice to declare them.
type collector func(out chan<- prometheus.Metric)

// Describe implements prometheus.Collector.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) { c(out) }

var (
	membersDesc = prometheus.NewDesc("parley_cluster_members", "Live nodes, by role; a node is counted once for each of its roles.", []string{"role"}, nil)
	awaitedDesc = prometheus.NewDesc("parley_job_awaited", "1 for each node or resource that the job is waiting for, as named in its status; absent for finished jobs.", []string{"parley_job", "owner"}, nil)
	jobsDesc    = prometheus.NewDesc("parley_cluster_jobs", "Jobs known to the coordinator, by phase.", []string{"phase"}, nil)

	validationDesc = prometheus.NewDesc("parley_job_validation",
		"Main validation metric of the last epoch or tree that was validated; absent until there is one.",
		[]string{"parley_job", "set", "metric"}, nil)
	scoreDesc = prometheus.NewDesc("parley_job_score", "Main metric in the report of a job that is done.", []string{"parley_job", "set", "metric"}, nil)

	rejectedDesc = prometheus.NewDesc("parley_job_rejected",
		"1 if the model of a job has failed run.publish.require, and 0 if it is published; absent for other jobs.",
		[]string{"parley_job"}, nil)

	expectedDesc = prometheus.NewDesc("parley_cluster_coordinators_expected", "Coordinators that the Raft group should have.", nil, nil)
	activeDesc   = prometheus.NewDesc("parley_cluster_coordinators_active", "Voters of the Raft group that the leader hears from, itself included.", nil, nil)
)

type jobMetric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*Job) float64
}

func ofJob(name, help string, kind prometheus.ValueType, value func(*Job) float64) jobMetric {
	return jobMetric{prometheus.NewDesc("parley_job_"+name, help, []string{"parley_job"}, nil), kind, value}
}

// Rounds, rows and epochs go back when a job goes back to a checkpoint: they are
// gauges.
var jobMetrics = []jobMetric{
	ofJob("rounds", "Rounds completed by all parameter ranges.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Round) }),
	ofJob("planned_rounds", "Total rounds planned; 0 until the data has been scanned.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Rounds) }),
	ofJob("rows", "Training rows processed.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Rows) }),
	ofJob("epoch", "Current epoch, starting at 1.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Epoch) }),
	ofJob("planned_epochs", "Total epochs planned.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Epochs) }),
	ofJob("loss", "Progressive loss of the current epoch, or the training loss of the last accepted step; NaN until there is one.", prometheus.GaugeValue, lossOf),
	ofJob("pushed_bytes", "Bytes of values pushed by workers.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Pushed) }),
	ofJob("pulled_bytes", "Bytes of values pulled by workers.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Pulled) }),
	ofJob("running_seconds", "Run time of the job; for a queued job, the time since submission.", prometheus.GaugeValue, func(j *Job) float64 { return j.Seconds }),
	ofJob("left_seconds", "Estimated time until training or scoring ends; NaN if it is unknown.", prometheus.GaugeValue, leftOf),
	ofJob("waiting_seconds", "Time spent waiting for the same nodes for the same reason; 0 for a finished job or an idle stream.", prometheus.GaugeValue, waitOf),
	ofJob("checkpoint_age_seconds", "Training time not covered by the last checkpoint; 0 if the job is not training or checkpoints are disabled.", prometheus.GaugeValue, func(j *Job) float64 { return j.Unsaved }),
	ofJob("checkpoint_interval_seconds", "Time between checkpoints; 0 if they are disabled.", prometheus.GaugeValue, func(j *Job) float64 { return j.Interval }),
	ofJob("quarantined_rows", "Invalid rows that were quarantined.", prometheus.GaugeValue, func(j *Job) float64 { return float64(j.Quarantined) }),
	ofJob("restarts_total", "Node or worker failures that caused a reassignment or a rollback.", prometheus.CounterValue, func(j *Job) float64 { return float64(j.Restarts) }),
}

func lossOf(j *Job) float64 {
	if j.Loss == nil {
		return math.NaN()
	}
	return *j.Loss
}

func leftOf(j *Job) float64 {
	if j.Left == 0 && !j.Over() {
		return math.NaN()
	}
	return j.Left
}

func waitOf(j *Job) float64 {
	if j.Over() || j.isIdleStream() {
		return 0
	}
	return j.Since
}

// collectCluster asks the coordinator for the metrics of a scrape.
func (c Config) collectCluster(ctx context.Context, out chan<- prometheus.Metric) {
	if !c.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), coordinatorTimeout)
	defer cancel()
	s, err := c.Reporter.Status(ctx)
	if err != nil {
		out <- prometheus.NewInvalidMetric(membersDesc, err)
		return
	}
	members := map[string]int{"coordinator": 0, "ps": 0, "trainer": 0}
	for _, x := range s.Members {
		for _, role := range x.Roles {
			members[role]++
		}
	}
	for role, n := range members {
		out <- prometheus.MustNewConstMetric(membersDesc, prometheus.GaugeValue, float64(n), role)
	}
	if s.CoordinatorsExpected > 0 {
		out <- prometheus.MustNewConstMetric(expectedDesc, prometheus.GaugeValue, float64(s.CoordinatorsExpected))
		out <- prometheus.MustNewConstMetric(activeDesc, prometheus.GaugeValue, float64(s.CoordinatorsActive))
	}
	collectNodes(s, out)
	collectJobs(s.Jobs, out)
}

// seriesAge is how long an ended job keeps its series, unless it is the latest of its name.
const seriesAge = time.Hour

func collectJobs(list []Job, out chan<- prometheus.Metric) {
	in, latest := map[string]int{}, map[string]string{}
	for i := range list { // in the order of submission
		latest[list[i].Name] = list[i].ID
	}
	for i := range list {
		j := &list[i]
		in[j.Phase]++
		if !j.Ended.IsZero() && time.Since(j.Ended) > seriesAge && latest[j.Name] != j.ID {
			continue
		}
		for _, m := range jobMetrics {
			out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(j), j.ID)
		}
		for desc, s := range map[*prometheus.Desc]*Score{validationDesc: j.Validation, scoreDesc: j.Score} {
			if s != nil {
				out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, s.Value, j.ID, s.Set, s.Metric)
			}
		}
		if j.Published != nil {
			out <- prometheus.MustNewConstMetric(rejectedDesc, prometheus.GaugeValue, boolValue(j.Rejected()), j.ID)
		}
		collectStream(j, out)
		collectUtilization(j, out)
		if j.Owner == "" || j.Over() {
			continue
		}
		for _, owner := range strings.Split(j.Owner, ", ") {
			out <- prometheus.MustNewConstMetric(awaitedDesc, prometheus.GaugeValue, 1, j.ID, owner)
		}
	}
	for _, p := range phases {
		out <- prometheus.MustNewConstMetric(jobsDesc, prometheus.GaugeValue, float64(in[string(p)]), string(p))
	}
}
