package serve

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parley/predict"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const testdata = "../model/testdata/"

// folder is a Loader on disk.
type folder string

func (f folder) String() string                        { return string(f) }
func (f folder) Stamp(context.Context) (string, error) { return predict.Stamp(string(f)), nil }
func (f folder) Load(context.Context) (Loaded, error) {
	m, err := predict.Open(string(f))
	return Loaded{Model: m}, err
}

// tested is a server that is asked without a network, unless it listens.
type tested struct {
	*Server
	t       testing.TB
	handler http.Handler
}

func newTested(t testing.TB, changes ...func(*Config)) *tested {
	t.Helper()
	config := Config{Limits: DefaultLimits, Release: "1.2.3", Logger: slog.New(slog.DiscardHandler)}
	for _, name := range []string{"homes", "clicks", "cities", "news"} {
		config.Models = append(config.Models, Entry{Loader: folder(testdata + name)})
	}
	for _, change := range changes {
		change(&config)
	}
	s, err := New(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	return &tested{s, t, s.routes()}
}

// listen runs the server until the test ends or stop is called.
func (s *tested) listen() (address string, stop func()) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(s.t.Context())
	ended := make(chan error)
	go func() { ended <- s.Run(ctx, l) }()
	s.t.Cleanup(func() {
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
	return l.Addr().String(), stop
}

// newRequest returns a POST request to a URL, or to a path on localhost.
func newRequest(target, body string) *http.Request {
	if strings.HasPrefix(target, "/") {
		target = "http://localhost" + target
	}
	return httptest.NewRequest(http.MethodPost, target, strings.NewReader(body))
}

// ask posts a body, or gets a path if there is none. Headers are names and values in turn.
func (s *tested) ask(path, body string, headers ...string) *httptest.ResponseRecorder {
	q := newRequest(path, body)
	if body == "" {
		q.Method = http.MethodGet
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, q)
	return w
}

func (s *tested) expect(status int, want, path, body string, headers ...string) {
	s.t.Helper()
	expect(s.t, s.ask(path, body, headers...).Result(), status, want)
}

func expect(t testing.TB, r *http.Response, status int, want string) {
	t.Helper()
	defer r.Body.Close()
	got, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != status || !strings.Contains(string(got), want) {
		t.Errorf("got %d %.300s (%v), want %d with %s", r.StatusCode, got, err, status, want)
	}
}

// metric waits until /metrics has a line that begins so, behind the common prefix.
func (s *tested) metric(line string) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		all := s.ask("/metrics", "").Body.String()
		if strings.Contains(all, "\nparley_serve_"+line) {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("no metric is %s:\n%s", line, all)
		}
	}
}

const (
	homes = "/v1/models/homes:predict"
	oslo  = `{"instances":[{"size":100,"city":"Oslo"}]}`
)

// many returns a request with the same row again and again.
func many(row string, n int) string {
	return `{"instances":[` + strings.Repeat(row+",", n-1) + row + "]}"
}

func TestUnseenCategoriesAreCounted(t *testing.T) {
	s := newTested(t)
	for _, body := range []string{many(`{"size":100,"city":"Atlantis"}`, 300), oslo, many(`{"size":100,"city":"Utopia"}`, 2)} {
		s.expect(http.StatusOK, "predictions", homes, body)
	}
	s.metric(`unseen_categories_total{column="city",model="homes"} 302` + "\n")
}

func TestFailuresOfAModelAreLogged(t *testing.T) {
	var log strings.Builder
	s := newTested(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	fail := func(status int, text string) {
		q := newRequest(homes, oslo)
		read := func(*call, *http.Request) error { return httpErrorf(status, "%s", text) }
		if s.predict(httptest.NewRecorder(), q, "homes", "", read) == nil {
			t.Fatal("the request has succeeded")
		}
	}
	fail(http.StatusRequestEntityTooLarge, "the client's fault")
	fail(http.StatusInternalServerError, "first")
	fail(http.StatusInternalServerError, "second")
	got := log.String()
	if strings.Count(got, "has failed") != 1 || !strings.Contains(got, "model=homes version=1 error=first") {
		t.Errorf("the log has:\n%s", got)
	}
}
