// Package serve answers HTTP requests with the predictions of models. It speaks three conventions:
// TensorFlow Serving (tfserving.go), that of MLflow and SageMaker (invocations.go), and the Open Inference
// Protocol (inference.go). docs/serving.md is the manual.
//
// The main type is Server, which parley serve runs. Each request is a call: its body is read (body.go),
// its convention says where the rows are, package decode finds them, and package predict answers them. A call
// stays on the goroutine of its connection, and on the version of the model that it began with.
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
	"time"

	"golang.org/x/time/rate"

	"parley/internal/param"
)

// Config says what a Server serves, and to whom.
type Config struct {
	Models []Entry
	// Watch is the time between two looks for new versions; 0 is never.
	Watch  time.Duration
	Limits Limits
	// Admit checks the token of a request. If it is nil, everybody may ask.
	Admit   func(ctx context.Context, token string) error
	TLS     *tls.Config // nil for plain HTTP
	Release string      // the version of Parley
	Logger  *slog.Logger
}

// Entry is a model to be served.
type Entry struct {
	Name   string // empty for the name of its job
	Place  Place
	Shadow Place // nil, or a model that gets the same rows, and whose answers are only compared
}

// Limits bound what clients can take of a Server.
type Limits struct {
	Body        int           // bytes of a request after unpacking, and of its answer
	Rows        int           // rows of a request
	Rate        float64       // requests for predictions in a second, of all clients; 0 is any number
	Time        time.Duration // for receiving and answering a request
	Connections int
}

// DefaultLimits let a data frame of some hundred thousand rows come in one request.
var DefaultLimits = Limits{Body: 64 << 20, Rows: 1_000_000, Time: 30 * time.Second, Connections: 4096}

const (
	headerWithin = 5 * time.Second
	headerBytes  = 16 << 10
	idleFor      = 2 * time.Minute // longer than load balancers keep a connection, so that they close it first
	sendWithin   = 5 * time.Second // what a client gets beyond Limits.Time, to take its answer or refusal
)

// Server serves models.
type Server struct {
	config  Config
	models  []*served
	metrics *metrics
	memory  budget
	rate    *rate.Limiter // nil without a limit
	heavy   chan struct{} // has an element for each large request that is computed
	medium  chan struct{} // has one for each that is neither large nor small
	shadows chan *call    // answered calls that wait for a shadow
}

// New loads the models.
func New(ctx context.Context, config Config) (*Server, error) {
	s := &Server{config: config, memory: budget{most: 4 * int64(config.Limits.Body)}, shadows: make(chan *call, shadowQueue),
		medium: make(chan struct{}, 4*runtime.GOMAXPROCS(0)),
		heavy:  make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))} // one core is left for small requests
	s.metrics = newMetrics(&s.memory)
	if r := config.Limits.Rate; r > 0 {
		s.rate = rate.NewLimiter(rate.Limit(r), int(math.Ceil(r)))
	}
	for _, entry := range config.Models {
		m, err := s.load(ctx, entry)
		if err != nil {
			return nil, err
		}
		if s.named(m.name) != nil {
			return nil, param.Errorf(param.Invalid, "two models are called %s: give them names, as in other=%s", m.name, entry.Place)
		}
		s.models = append(s.models, m)
	}
	return s, nil
}

// Names returns the names of the models.
func (s *Server) Names() (names []string) {
	for _, m := range s.models {
		names = append(names, m.name)
	}
	return names
}

func (s *Server) named(name string) *served {
	for _, m := range s.models {
		if m.name == name {
			return m
		}
	}
	return nil
}

// Run serves until ctx ends. Requests that have begun by then are answered.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	helpers.Go(func() { s.watch(ctx) })
	helpers.Go(func() { s.compare(ctx) })

	limits := s.config.Limits
	web := &http.Server{Handler: s.routes(), ErrorLog: slog.NewLogLogger(s.config.Logger.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: min(headerWithin, limits.Time), ReadTimeout: limits.Time, WriteTimeout: limits.Time + sendWithin, IdleTimeout: idleFor,
		MaxHeaderBytes: headerBytes, ConnState: newConnections(limits.Connections, s.metrics).changed}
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
