// Package httpapi is the HTTP endpoint of a node: health checks, cluster and job status as JSON, server-sent
// events, web pages and Prometheus metrics. Clients can also submit, stop, resume, scale and delete jobs. If
// the cluster requires authentication, requests need a token; access.go has the authorization rules.
//
// New creates the handler, and Serve runs it. The handler reaches the node only through the interfaces in
// Config, which package node implements. It is safe for concurrent use.
package httpapi

import (
	"context"
	"embed"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"regexp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"parley/datashard/shardcache"
	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// StatusReporter reports the state of the node and its cluster.
type StatusReporter interface {
	// Ready returns nil when the node can take part in jobs, or why it cannot.
	Ready() error
	// Status tells what the coordinator knows of members and jobs.
	Status(ctx context.Context) (*Status, error)
	// Job returns a job with its last events and its job file. The error is param.Invalid for an unknown job.
	Job(ctx context.Context, id string) (*Job, error)
}

// JobController starts, changes and deletes jobs.
type JobController interface {
	// Submit starts a job, with resume from its last checkpoint. The error is param.Invalid if the coordinator does not
	// allow a new job's output. run, unless empty, is an idempotency key.
	Submit(ctx context.Context, j *job.Job, resume bool, run string) (id string, known bool, err error)
	// Scale bounds how many servers and trainers a job uses; 0 leaves that as it is.
	Scale(ctx context.Context, id string, servers, trainers int) error
	// Stop asks a job to end.
	Stop(ctx context.Context, id, reason string) error
	// Remove deletes a finished job.
	Remove(ctx context.Context, id string) error
}

// JobFollower streams the updates of a job, from its first event to its end.
type JobFollower interface {
	// Follow calls tell several times a second until the outcome was told, tell
	// fails or ctx ends.
	Follow(ctx context.Context, id string, tell func(JobUpdate) error) error
}

// ModelFetcher hands out the models that the cluster keeps.
type ModelFetcher interface {
	// FetchModel calls write with the pieces of the model's files, one file after the other. size is that of the whole
	// file, or 0 if that is unknown, as for the versions of a stream.
	FetchModel(ctx context.Context, id string, write func(name string, size int64, piece []byte) error) error
}

// Config connects the endpoint to its node.
type Config struct {
	Reporter   StatusReporter
	Controller JobController
	Follower   JobFollower
	Models     ModelFetcher
	TempDir    string // for copies of models; empty for that of the system
	// ReadOnly refuses all requests that a read token does not allow. Controller and Models may then be nil.
	ReadOnly bool
	// Members is set if the endpoint belongs to no node. It returns the LabeledMetrics of all members, which are served
	// in place of the metrics of this process.
	Members prometheus.GathererFunc
	// Leads reports whether the node is the leading coordinator. Only that one exports cluster metrics, so sums count
	// them once.
	Leads   func() bool
	Node    string   // its name
	Version string   // of Parley
	Hosts   []string // accepted in the Host header, besides IP addresses and localhost
	Pprof   bool     // serve /debug/pprof/
	// Disk returns the total and available bytes of the data directory's file system. It is nil if unsupported.
	Disk func() (size, free int64, err error)
	// Cache returns the statistics of the cache of parsed rows; nil without one.
	Cache func() shardcache.Stats
	// Fallbacks is agent.Agent.Fallbacks; nil without an agent.
	Fallbacks func() int64
	// Holder authenticates a token. It is nil in a cluster without TLS.
	Holder func(ctx context.Context, token string) (*pki.Caller, error)
	// CheckOwner returns an error if the client of a connection may only view the cluster. It is nil with Holder, and if
	// all clients may do everything.
	CheckOwner func(net.Conn) error
	// Ends returns when the node's certificate expires; nil without one.
	Ends func() time.Time
}

// coordinatorTimeout bounds a call to the coordinator.
const coordinatorTimeout = 3 * time.Second

type api struct {
	Config
	runs       runCache
	metrics    *metrics
	streams    chan struct{} // semaphore for event streams
	feeds      feedRegistry
	modelViews modelViews
}

// route is an http.ServeMux pattern with its handler. Its literals omit the field names, so that a route without an
// access level does not compile.
type route struct {
	pattern string
	access  accessLevel
	handle  http.HandlerFunc
}

// New returns the handler of a node's endpoint.
func New(c Config) http.Handler {
	a := &api{Config: c, metrics: newMetrics(c), streams: make(chan struct{}, maxStreams), feeds: feedRegistry{follower: c.Follower, open: map[feedKey]*eventFeed{}}}
	a.feeds.authenticate = a.authenticate
	mux := http.NewServeMux()
	for _, r := range append(a.routes(), a.pages()...) {
		mux.HandleFunc(r.pattern, a.authorize(r))
	}
	mux.HandleFunc("/", notFound)
	return a.metrics.count(a.guard(mux))
}

// profiles reveal much about the process, so they are served only with Config.Pprof.
var profiles = []route{
	{"GET /debug/pprof/", accessAdmin, pprof.Index},
	{"GET /debug/pprof/cmdline", accessAdmin, pprof.Cmdline},
	{"GET /debug/pprof/profile", accessAdmin, pprof.Profile},
	{"GET /debug/pprof/symbol", accessAdmin, pprof.Symbol},
	{"GET /debug/pprof/trace", accessAdmin, pprof.Trace},
}

//go:embed web
var web embed.FS

func file(name, kind string) http.HandlerFunc {
	text := panics.Must(web.ReadFile("web/" + name))
	return content(string(text), kind)
}

func content(text, kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind)
		io.WriteString(w, text)
	}
}

// routes lists what the endpoint answers. openapi.json describes each.
func (a *api) routes() []route {
	all := []route{
		{"GET /healthz", accessPublic, func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") }},
		{"GET /readyz", accessPublic, a.ready},
		{"GET /metrics", accessRead, a.metrics.handler().ServeHTTP},
		{"GET /v1/openapi.json", accessRead, file("openapi.json", "application/json")},
		{"GET /v1/members", accessRead, a.members},
		{"GET /v1/jobs", accessRead, a.jobs},
		{"POST /v1/jobs", accessSubmit, a.submit},
		{"GET /v1/jobs/{id}", accessRead, a.withJob(a.job)},
		{"DELETE /v1/jobs/{id}", accessSubmit, a.withJob(a.remove)},
		{"POST /v1/jobs/{id}/stop", accessSubmit, a.stop},
		{"POST /v1/jobs/{id}/resume", accessSubmit, a.resume},
		{"POST /v1/jobs/{id}/scale", accessSubmit, a.scale},
		{"GET /v1/jobs/{id}/events", accessRead, a.events},
		{"GET /v1/jobs/{id}/result", accessRead, a.withJob(a.result)},
		{"GET /v1/jobs/{id}/model", accessSubmit, a.withJob(a.model)},
	}
	if a.Pprof {
		all = append(all, profiles...)
	}
	return all
}

func (a *api) ready(w http.ResponseWriter, _ *http.Request) {
	if err := a.Reporter.Ready(); err != nil {
		writeText(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	writeText(w, http.StatusOK, "ready")
}

func (a *api) status(q *http.Request) (*Status, error) {
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	return a.Reporter.Status(ctx)
}

func (a *api) members(w http.ResponseWriter, q *http.Request) {
	s, err := a.status(q)
	if err != nil {
		writeError(w, err, http.StatusBadRequest)
		return
	}
	writeJSON(w, http.StatusOK, struct {
		Coordinator  string        `json:"coordinator"`
		Members      []Member      `json:"members"`
		Lost         []Member      `json:"lost,omitempty"`
		Coordinators []Coordinator `json:"coordinators,omitempty"`
	}{s.Coordinator, s.Members, s.Lost, s.Coordinators})
}

func (a *api) job(w http.ResponseWriter, _ *http.Request, j *Job) {
	writeJSON(w, http.StatusOK, j)
}

// withJob returns a handler that looks up the job that the path names, and passes it to handle.
func (a *api) withJob(handle func(http.ResponseWriter, *http.Request, *Job)) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		j, err := a.find(q)
		if err != nil {
			writeError(w, err, http.StatusNotFound)
			return
		}
		handle(w, q, j)
	}
}

func (a *api) find(q *http.Request) (*Job, error) {
	id, err := idOf(q)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	return a.Reporter.Job(ctx, id)
}

// jobID matches job IDs. The length is checked separately, since a counted repetition is slow to compile at every start.
var jobID = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

const maxIDLength = 80

func idOf(q *http.Request) (string, error) {
	id := q.PathValue("id")
	if len(id) > maxIDLength || !jobID.MatchString(id) {
		return "", param.Errorf(param.Invalid, "invalid job ID %.100q: GET /v1/jobs lists the jobs", id)
	}
	return id, nil
}

func writeText(w http.ResponseWriter, code int, text string) {
	respond(w, code, "text/plain; charset=utf-8", []byte(text+"\n"))
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	respond(w, code, "application/json", panics.Must(json.Marshal(v)))
}

// respond ignores write errors, which mean that the client has disconnected.
func respond(w http.ResponseWriter, code int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(code)
	w.Write(body)
}
