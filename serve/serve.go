// Package serve is the HTTP inference server. It implements three APIs: TensorFlow Serving (tfserving.go), MLflow
// and SageMaker (invocations.go), and the Open Inference Protocol (inference.go). docs/guides/serving.md is the manual.
//
// The main type is Server, which parley serve runs. Each prediction request is a call: its body is read (body.go),
// its API locates the rows, package decode parses them, and package predict scores them. A call runs on the
// goroutine of its connection, and uses one model version throughout. Background goroutines (watch.go) reload
// changed models (versions.go) and corpora (corpus.go), and another runs the shadow models (shadow.go). With a record, a
// call also collects a line for each row (recording.go), which package record writes.
package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"parley/internal/linalg/buffer"
	"parley/internal/net/origin"
	"parley/internal/param"
	"parley/serve/record"
)

// Config configures a Server.
type Config struct {
	Models []Entry
	// Watch is the interval between checks for new model versions and changed corpora; 0 disables them.
	Watch time.Duration
	// AllowNewFields admits versions and shadows that need fields which the first version did not. Where a row lacks
	// such a field, it is a missing value.
	AllowNewFields bool
	Limits         Limits
	// Record says where the rows and their predictions are recorded. Without a Dir, they are not.
	Record record.Config
	// Origins has the host names under which clients reach the server.
	Origins origin.Policy
	// Admit validates the token of a request. If it is nil, authentication is disabled.
	Admit   func(ctx context.Context, token string) error
	TLS     *tls.Config // nil for plain HTTP
	Release string      // the version of Parley
	Logger  *slog.Logger
}

// Entry is a model to be served.
type Entry struct {
	Name   string // empty for the name of its job
	Loader Loader
	Shadow Loader // optional shadow model: it gets the same rows, and its predictions are only compared
	// ContractFile keeps what clients send, through restarts. Without it, each process begins with its model's own fields.
	ContractFile string
}

// Limits bound the resources that clients can use.
type Limits struct {
	Body        int           // bytes of a decompressed request, and of its response
	Rows        int           // rows of a request
	Rate        float64       // prediction requests per second, across all clients; 0 is unlimited
	Time        time.Duration // timeout for receiving and processing a request
	Connections int
}

// DefaultLimits allow a data frame of a few hundred thousand rows in one request.
var DefaultLimits = Limits{Body: 64 << 20, Rows: 1_000_000, Time: 30 * time.Second, Connections: 4096}

const (
	headerTimeout = 5 * time.Second
	headerBytes   = 16 << 10
	idleTimeout   = 2 * time.Minute // longer than load balancers keep a connection, so that they close it first
	sendTimeout   = 5 * time.Second // time beyond Limits.Time for sending the response
)

// Server serves models.
type Server struct {
	config   Config
	models   []*servedModel
	metrics  *metrics
	memory   memoryBudget
	rate     *rate.Limiter // nil without a limit
	heavy    chan struct{} // semaphore for large requests
	medium   chan struct{} // semaphore for medium-sized requests
	shadows  chan *call    // completed calls queued for a shadow model
	warned   atomic.Int64  // when the warnings of a request were last logged, in Unix seconds
	failed   atomic.Int64  // the same for the failure of a model
	panicked atomic.Int64  // the same for a panic while new files were read

	recorder *record.Recorder // nil without a record
}

// New loads the models. The caller closes the Server.
func New(ctx context.Context, config Config) (*Server, error) {
	s := &Server{config: config, memory: memoryBudget{most: 4 * int64(config.Limits.Body)}, shadows: make(chan *call, shadowQueue),
		medium: make(chan struct{}, 4*runtime.GOMAXPROCS(0)),
		heavy:  make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))} // one core is left for small requests
	s.metrics = newMetrics(&s.memory)
	if r := config.Limits.Rate; r > 0 {
		s.rate = rate.NewLimiter(rate.Limit(r), int(math.Ceil(r)))
	}
	if config.Record.Dir != "" {
		var err error
		if s.recorder, err = record.New(config.Record, config.Logger, s.metrics.registry); err != nil {
			return nil, param.Errorf(param.Invalid, "--record: %w: give a directory in which this user can create files", err)
		}
	}
	for _, entry := range config.Models {
		m, err := s.load(ctx, entry)
		if err == nil && s.named(m.name) != nil {
			err = param.Errorf(param.Invalid, "two models are named %s: give them distinct names, as in other=%s", m.name, entry.Loader)
		}
		s.models = append(s.models, m)
		if err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// Names returns the names of the models.
func (s *Server) Names() []string {
	return buffer.Map(s.models, func(m *servedModel) string { return m.name })
}

func (s *Server) named(name string) *servedModel {
	for _, m := range s.models {
		if m.name == name {
			return m
		}
	}
	return nil
}

// Run serves until ctx is cancelled, and then completes the requests in flight and their record.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	if s.recorder != nil {
		// The recorder outlives ctx, since the requests in flight still add lines.
		recording, stop := context.WithCancel(context.WithoutCancel(ctx))
		var recorder sync.WaitGroup
		defer recorder.Wait()
		defer stop()
		recorder.Go(func() { s.recorder.Run(recording) })
	}
	ctx, cancel := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	helpers.Go(func() { s.watch(ctx) })
	helpers.Go(func() { s.runShadows(ctx) })

	limits := s.config.Limits
	web := &http.Server{Handler: s.routes(), ErrorLog: slog.NewLogLogger(s.config.Logger.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: min(headerTimeout, limits.Time), ReadTimeout: limits.Time, WriteTimeout: limits.Time + sendTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: headerBytes, ConnState: newConnectionLimiter(limits.Connections, s.metrics).changed}
	if s.config.TLS != nil {
		l = tls.NewListener(l, s.config.TLS)
	}
	helpers.Go(func() {
		<-ctx.Done()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), web.WriteTimeout)
		defer cancel()
		if web.Shutdown(last) != nil {
			web.Close()
		}
	})
	if err := web.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve at %s: %w", l.Addr(), err)
	}
	return nil
}
