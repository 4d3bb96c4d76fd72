package httpapi

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/net/pki"
	"parley/internal/param"
)

// routeCodes has a request for each route, and the codes of its answers to the holders of all kinds of tokens. A job
// that runs cannot be resumed or removed: 409 says that the request was let in. The second that is submitted is taken
// for the first one again: 200.
var routeCodes = []struct{ route, path, body, none, damaged, revoked, join, read, submit, admin string }{
	{"GET /healthz", "/healthz", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /readyz", "/readyz", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/shared.js", "/web/shared.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/enter.js", "/web/enter.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/cluster.js", "/web/cluster.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/job.js", "/web/job.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/topics.js", "/web/topics.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/topics.css", "/web/topics.css", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/chart.css", "/web/chart.css", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/runs.js", "/web/runs.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/sort.js", "/web/sort.js", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/style.css", "/web/style.css", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /web/icon.svg", "/web/icon.svg", "", "200", "200", "200", "200", "200", "200", "200"},
	{"GET /{$}", "/", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /jobs/{id}", "/jobs/j-1", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /nodes", "/nodes", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /jobs/{id}/file", "/jobs/j-1/file", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /jobs/{id}/clone", "/jobs/j-1/clone", "", "401", "401", "401", "401", "403", "200", "200"},
	{"GET /jobs/{id}/model", "/jobs/j-1/model", "", "401", "401", "401", "401", "403", "200", "200"},
	{"GET /v1/jobs/{id}/model", "/v1/jobs/j-1/model", "", "401", "401", "401", "401", "403", "409", "409"},
	{"GET /runs", "/runs", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /metrics", "/metrics", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/openapi.json", "/v1/openapi.json", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/members", "/v1/members", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/jobs", "/v1/jobs", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/jobs/{id}", "/v1/jobs/j-1", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/jobs/{id}/events", "/v1/jobs/j-1/events", "", "401", "401", "401", "401", "200", "200", "200"},
	{"GET /v1/jobs/{id}/result", "/v1/jobs/j-1/result", "", "401", "401", "401", "401", "404", "404", "404"},
	{"POST /v1/jobs", "/v1/jobs", jobJSON, "401", "401", "401", "401", "403", "201", "200"},
	{"POST /v1/jobs/{id}/stop", "/v1/jobs/j-1/stop", "{}", "401", "401", "401", "401", "403", "202", "202"},
	{"POST /v1/jobs/{id}/resume", "/v1/jobs/j-1/resume", "{}", "401", "401", "401", "401", "403", "409", "409"},
	{"POST /v1/jobs/{id}/scale", "/v1/jobs/j-1/scale", `{"servers": 1}`, "401", "401", "401", "401", "403", "202", "202"},
	{"DELETE /v1/jobs/{id}", "/v1/jobs/j-1", "", "401", "401", "401", "401", "403", "409", "409"},
	{"GET /debug/pprof/", "/debug/pprof/", "", "401", "401", "401", "401", "403", "403", "200"},
	{"GET /debug/pprof/cmdline", "/debug/pprof/cmdline", "", "401", "401", "401", "401", "403", "403", "200"},
	{"GET /debug/pprof/profile", "/debug/pprof/profile?seconds=1", "", "401", "401", "401", "401", "403", "403", "200"},
	{"GET /debug/pprof/symbol", "/debug/pprof/symbol", "", "401", "401", "401", "401", "403", "403", "200"},
	{"GET /debug/pprof/trace", "/debug/pprof/trace?seconds=0.01", "", "401", "401", "401", "401", "403", "403", "200"},
}

// secured is the endpoint of a node in a cluster with TLS, with the text of a token of each role, and
// of one that was revoked.
func secured(t *testing.T, f *fakeNode) (h http.Handler, tokens map[string]string) {
	t.Helper()
	a, err := pki.Create(filepath.Join(t.TempDir(), "security"), pki.DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	tokens = map[string]string{}
	for _, k := range append(pki.Kinds, "revoked") {
		role := k
		if k == "revoked" {
			role = pki.Admin
		}
		made, err := a.Apply(&pki.Change{Do: pki.CreateToken, Role: role, Name: "the-" + string(k)})
		if err != nil {
			t.Fatal(err)
		}
		tokens[string(k)] = made.Texts[0]
	}
	if _, err := a.Apply(&pki.Change{Do: pki.RevokeToken, Name: "the-revoked"}); err != nil {
		t.Fatal(err)
	}
	i, err := a.Identity(t.Context(), pki.Subject{Node: "127.0.0.1:0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{Reporter: f, Controller: f, Follower: f, Leads: func() bool { return true }, Pprof: true, Holder: i.Holder}), tokens
}

// TestRoutesAskForTokens goes through all routes with all kinds of tokens.
func TestRoutesAskForTokens(t *testing.T) {
	h, tokens := secured(t, tale())
	tokens["damaged"] = tokens["admin"][:40]
	listed := map[string]bool{}
	for _, r := range routeCodes {
		listed[r.route] = true
		method, _, _ := strings.Cut(r.route, " ")
		for _, c := range []struct{ who, want string }{{"none", r.none}, {"damaged", r.damaged}, {"revoked", r.revoked}, {"join", r.join}, {"read", r.read}, {"submit", r.submit}, {"admin", r.admin}} {
			who, want, headers := c.who, c.want, []string{asJSON}
			if who != "none" {
				headers = append(headers, "Authorization: Bearer "+tokens[who])
			}
			w := ask(h, method, r.path, r.body, headers...)
			if fmt.Sprint(w.Code) != want {
				t.Errorf("%s with the token %s: %d, want %s: %.200s", r.route, who, w.Code, want, w.Body)
			}
			switch want {
			case "401":
				checkProblem(t, w, 401, "token")
				if w.Header().Get("WWW-Authenticate") != "Bearer" {
					t.Errorf("%s: %v", r.route, w.Header())
				}
			case "403":
				checkProblem(t, w, 403, "the-"+who+" has a "+who+" token, but this request requires the role ")
			}
			if secret := tokens[who]; secret != "" && strings.Contains(w.Body.String(), secret) {
				t.Errorf("%s shows the token: %s", r.route, w.Body)
			}
		}
	}
	a := &api{Config: Config{Pprof: true}, metrics: newMetrics(Config{Reporter: cluster()})}
	for _, r := range append(a.routes(), a.pages()...) {
		if !listed[r.pattern] {
			t.Errorf("routeCodes does not say who may use %s", r.pattern)
		}
	}
}

// TestBrowserIsAskedForToken: a browser that opens a page without a token gets one that tells nothing of the cluster.
func TestBrowserIsAskedForToken(t *testing.T) {
	h, tokens := secured(t, cluster())
	const browser = "Accept: text/html,application/xhtml+xml,*/*;q=0.8"
	for _, path := range []string{"/", "/jobs/j-1", "/jobs/j-1/clone", "/v1/jobs", "/metrics"} {
		w := ask(h, "GET", path, "", browser)
		if text := w.Body.String(); w.Code != 200 || !strings.Contains(text, `<form id="enter"`) || strings.Contains(text, "j-1") || inline.MatchString(text) {
			t.Errorf("%s: %d %s", path, w.Code, text)
		}
	}
	checkProblem(t, ask(h, "GET", "/debug/pprof/", "", browser), 401, "token")
	checkProblem(t, ask(h, "DELETE", "/v1/jobs/j-1", "", browser), 401, "token")
	if text := ask(h, "GET", "/jobs/j-1", "", browser, "Authorization: bearer "+tokens["read"]).Body.String(); !strings.Contains(text, `the-read <button id="leave"`) || strings.Contains(text, `id="stop"`) || strings.Contains(text, `id="clone"`) {
		t.Errorf("the page of somebody who may read:\n%s", text)
	}
	if text := ask(h, "GET", "/jobs/j-1", "", browser, "Authorization: Bearer "+tokens["submit"]).Body.String(); !strings.Contains(text, `id="stop"`) {
		t.Errorf("the page of somebody who may submit:\n%s", text)
	}
}

// TestCoordinatorDecides: what the coordinator denies is reported as such.
func TestCoordinatorDecides(t *testing.T) {
	for kind, code := range map[param.ErrorKind]int{param.Denied: 403, param.Unauthenticated: 401} {
		f := cluster()
		f.err = param.Errorf(kind, "it is not yours")
		checkProblem(t, ask(f.handler(), "POST", "/v1/jobs", jobJSON, asJSON), code, "it is not yours")
		checkProblem(t, ask(f.handler(), "GET", "/", ""), code, "it is not yours")
	}
}

// tokenRecorder notes for whom a follower is asked.
type tokenRecorder struct {
	repeatingFollower
	tokens chan string
}

func (a tokenRecorder) Follow(ctx context.Context, id string, tell func(JobUpdate) error) error {
	a.tokens <- Token(ctx)
	return a.repeatingFollower.Follow(ctx, id, tell)
}

// TestStreamEndsWithToken: event streams of somebody whose token ends do so too, and others go on.
func TestStreamEndsWithToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		holder := func(_ context.Context, token string) (*pki.Caller, error) {
			if token == "ann" && time.Since(begin) > 10*time.Second {
				return nil, param.Errorf(param.Unauthenticated, "ended")
			}
			return &pki.Caller{Name: token, Roles: []string{"read"}}, nil
		}
		n, p := tokenRecorder{repeatingFollower{tale(), 500 * time.Millisecond}, make(chan string, 9)}, pipeListener{make(chan net.Conn), make(chan struct{})}
		h := New(Config{Reporter: n, Controller: n, Follower: n, Leads: func() bool { return false }, Holder: holder})
		ctx, cancel := context.WithCancel(t.Context())
		served, ended := make(chan error), make(chan string, 3)
		go func() { served <- Serve(ctx, p, h, slog.New(slog.DiscardHandler)) }()
		for _, who := range []string{"ann", "ann", "bob"} {
			c := p.dial(t, strings.Replace(follow, "\r\n\r\n", "\r\nConnection: close\r\nAuthorization: Bearer "+who+"\r\n\r\n", 1))
			go func() {
				io.Copy(io.Discard, c)
				ended <- fmt.Sprint(who, " after ", time.Since(begin).Round(time.Second))
			}()
		}
		time.Sleep(time.Minute)
		cancel()
		<-served
		if got := fmt.Sprint(<-ended, ", ", <-ended, ", ", <-ended); got != "ann after 10s, ann after 10s, bob after 1m0s" && got != "ann after 11s, ann after 11s, bob after 1m0s" {
			t.Error(got)
		}
		close(n.tokens)
		var tokens []string
		for token := range n.tokens {
			tokens = append(tokens, token)
		}
		if len(tokens) != 2 {
			t.Errorf("the coordinator was asked for %v", tokens)
		}
	})
}
