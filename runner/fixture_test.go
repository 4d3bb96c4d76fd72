package runner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// fixture is a Runner in a temporary working directory, and its Observer. The directory has the table rows.csv, and
// job.yaml, which trains on it into out.
type fixture struct {
	Runner
	t *testing.T

	mu      sync.Mutex
	said    []string // notes, warnings and the steps of drafts
	jobs    int      // how many were announced
	chosen  []job.Candidate
	onEvent func(artifact.Event)
	onSay   func(string)
}

// While throttleFile exists, trainers are slow.
const throttleFile = "throttle"

func newFixture(t *testing.T) *fixture {
	t.Chdir(t.TempDir())
	scratch := t.TempDir()
	t.Setenv("TMPDIR", scratch)
	t.Cleanup(func() {
		if left, _ := os.ReadDir(scratch); len(left) > 0 {
			t.Errorf("temporary files are left: %v", left)
		}
	})
	f := &fixture{t: t}
	f.Observer = f
	f.Embedded.Inject = func(e *node.Embedded) error { e.Throttle(throttleFile); return nil }
	f.write("rows.csv", table(1, 200))
	f.write("job.yaml", "data: {train: rows.csv, label: y}\nmodel: logistic\noutput: out\n")
	return f
}

// table returns rows whose label y follows from a and b. The weight w and the day have no effect.
func table(seed uint64, rows int) string {
	r := rand.New(rand.NewPCG(seed, 0))
	return lines("y,a,b,w,day", rows, func(i int) string {
		a, b, y := r.NormFloat64(), r.NormFloat64(), 0
		if a-b > r.NormFloat64() {
			y = 1
		}
		day := time.Date(2020, 1, 1+i, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		return fmt.Sprintf("%d,%.3f,%.3f,%.2f,%s", y, a, b, 1+r.Float64(), day)
	})
}

func lines(header string, rows int, row func(int) string) string {
	all := []string{header}
	for i := range rows {
		all = append(all, row(i))
	}
	return strings.Join(all, "\n") + "\n"
}

func (f *fixture) Note(message string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.said = append(f.said, message)
	if f.onSay != nil {
		f.onSay(message)
	}
}

func (f *fixture) Warn(w param.Warning)                   { f.Note(w.Message) }
func (f *fixture) Chosen(c []job.Candidate)               { f.chosen = c }
func (f *fixture) Submitted(*job.Job)                     { f.jobs++ }
func (f *fixture) Progress(_, _ string, _, _ upload.Size) {}
func (f *fixture) Status(*parleyv1.JobStatus)             {}
func (f *fixture) Idle()                                  {}

func (f *fixture) Drafting(string, time.Duration) (func(string, float64), func()) {
	return func(step string, _ float64) { f.Note(step) }, func() {}
}

func (f *fixture) Event(e artifact.Event) {
	if f.onEvent != nil {
		f.onEvent(e)
	}
}

// useCluster gives the Runner a standing cluster, and returns a client of it.
func (f *fixture) useCluster() *client.Client {
	f.Embedded.Trainers = 2
	e, stop, err := f.begin(Request{}).embed(f.load())
	f.must(err)
	f.t.Cleanup(stop)
	f.Cluster = Cluster{Name: "there", Flags: " --cluster there"}
	f.Cluster.Connect = func(ctx context.Context) (*client.Client, error) {
		return client.Connect(ctx, e.Network, e.Address)
	}
	cl := panics.Must(f.Cluster.Connect(f.t.Context()))
	f.t.Cleanup(func() { cl.Close() })
	return cl
}

// ofJob returns the request for job.yaml with overrides.
func ofJob(overrides ...string) Request { return Request{Path: "job.yaml", Overrides: overrides} }

// ofData returns the request that drafts a job for rows.csv.
func ofData(model string, overrides ...string) Request {
	return Request{Path: "rows.csv", Draft: Draft{Label: "y", Model: model}, Overrides: overrides}
}

func (r Request) resuming() Request        { r.Resume = true; return r }
func (r Request) forced() Request          { r.Force = true; return r }
func (r Request) dry() Request             { r.DryRun = true; return r }
func (r Request) folded(n int) Request     { r.Folds = n; return r }
func (r Request) into(path string) Request { r.Output = path; return r }

func (f *fixture) load(overrides ...string) *job.Job {
	return panics.Must(job.Load("job.yaml", overrides))
}

func (f *fixture) try(ctx context.Context, r Request) (*Result, error) {
	f.said, f.jobs, f.chosen = nil, 0, nil
	defer os.Remove(throttleFile)
	return f.Train(ctx, r)
}

func (f *fixture) train(r Request) *Result {
	f.t.Helper()
	result, err := f.try(f.t.Context(), r)
	f.must(err)
	return result
}

func (f *fixture) hash(r Request) string {
	f.t.Helper()
	return f.train(r).Report.ModelSHA256
}

// refuses checks that a request is a usage error with a text.
func (f *fixture) refuses(r Request, text string) {
	f.t.Helper()
	_, err := f.try(f.t.Context(), r)
	f.failed(err, exit.Usage, text)
}

// cancelAt runs a request whose context ends at the first message with a text.
func (f *fixture) cancelAt(text string, r Request) error {
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	f.onSay = func(message string) {
		if strings.Contains(message, text) {
			cancel()
		}
	}
	_, err := f.try(ctx, r)
	return err
}

func (f *fixture) failed(err error, code int, text string) {
	f.t.Helper()
	if exit.Code(err) != code || !strings.Contains(err.Error(), text) {
		f.t.Fatalf("exit code %d and error %v, want %d and %q; messages: %q", exit.Code(err), err, code, text, f.said)
	}
}

// says checks whether the last request has said a text.
func (f *fixture) says(text string, want bool) {
	f.t.Helper()
	if all := strings.Join(f.said, "\n"); strings.Contains(all, text) != want {
		f.t.Errorf("%q should be said: %v, but the messages are:\n%s", text, want, all)
	}
}

func (f *fixture) equal(what string, got, want any) {
	f.t.Helper()
	if !reflect.DeepEqual(got, want) {
		f.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) write(name, text string) {
	f.must(errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)))
}

func read(name string) string { return string(panics.Must(os.ReadFile(name))) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// nopWatcher ignores the progress of a job.
type nopWatcher struct{}

func (nopWatcher) Event(artifact.Event)       {}
func (nopWatcher) Status(*parleyv1.JobStatus) {}
