package mlflow

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// fakeJob is a coordinator's job.
type fakeJob struct {
	id, task string
	sync.Mutex
	events  [][]byte
	outcome *parleyv1.Outcome
}

func (j *fakeJob) ID() param.JobID { return param.JobID(j.id) }

func (j *fakeJob) Read(from int) *parleyv1.WatchReply {
	j.Lock()
	defer j.Unlock()
	return &parleyv1.WatchReply{Status: &parleyv1.JobStatus{Job: j.id, Task: j.task, Spec: []byte(spec)}, Events: j.events[from:], Outcome: j.outcome}
}

func (j *fakeJob) train(epochs int) *fakeJob {
	j.Lock()
	defer j.Unlock()
	for range epochs {
		line, _ := json.Marshal(epochEvent(len(j.events)+1, 0.5))
		j.events = append(j.events, line)
	}
	return j
}

func (j *fakeJob) end(o *parleyv1.Outcome) *fakeJob {
	j.Lock()
	defer j.Unlock()
	j.outcome = o
	return j
}

func done() *parleyv1.Outcome {
	text, _ := json.Marshal(newReport())
	return &parleyv1.Outcome{Report: text}
}

// track runs a tracker. stop ends it, and returns what it has logged.
func track(s *fakeServer, jobs ...JobLog) (stop func() string) {
	var log bytes.Buffer
	tracker := NewTracker(s.client(Config{}), slog.New(slog.NewTextHandler(&log, nil)))
	for _, j := range jobs {
		tracker.Add(j)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { tracker.Run(ctx) })
	return func() string { cancel(); running.Wait(); return log.String() }
}

func (s *fakeServer) expect(after time.Duration, want string) {
	s.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	if got := s.summary(); got != want {
		s.t.Errorf("runs %s, want %s", got, want)
	}
}

func TestTrackerAcrossFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t)
		fault := &parleyv1.Fault{Message: "why"}
		live := (&fakeJob{id: "live"}).train(2)
		jobs := []JobLog{live, &fakeJob{id: "queued"}, (&fakeJob{id: "scoring", task: "predict"}).end(done()),
			(&fakeJob{id: "failed"}).end(&parleyv1.Outcome{Fault: fault}), (&fakeJob{id: "stopped"}).train(1).end(&parleyv1.Outcome{Fault: fault, Stopped: true})}
		stop := track(s, jobs...)
		s.expect(pollInterval, "[failed FAILED 0 live RUNNING 2 stopped KILLED 1]")
		requests := s.requests
		if s.expect(time.Minute, s.summary()); s.requests != requests {
			t.Errorf("%d requests without news", s.requests-requests)
		}
		stop()

		s.runs[0].deleted = true
		live.train(3)
		stop = track(s, jobs...)
		s.expect(pollInterval, "[failed FAILED 0 live RUNNING 5 stopped KILLED 1]")
		live.train(1).end(done())
		stop() // at once
		s.expect(0, "[failed FAILED 0 live FINISHED 6 stopped KILLED 1]")
		if l2, cause := valueOf(s.runs[2].Params, "model.l2"), valueOf(s.runs[1].Tags, "parley.cause"); l2 != "0.5" || cause != "why" {
			t.Errorf("model.l2 %q, cause %q", l2, cause)
		}
	})
}

func TestTrackerRecognizesOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newServer(t)
		mustLog(t, c, newRecord(t, spec))
		profile, _ := json.Marshal(artifact.Event{Time: start, Kind: artifact.EventProfile})
		track(s, (&fakeJob{id: "j-1", events: [][]byte{profile}}).end(done()))()
		s.expect(0, "[runs/a FINISHED 0]")
	})
}

func TestTrackerOutlastsOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t)
		s.intercept(hang)
		stop := track(s, (&fakeJob{id: "a"}).train(2).end(done()))
		s.expect(time.Hour, "[]")
		if s.requests > 60 {
			t.Errorf("%d requests in an hour", s.requests)
		}
		s.intercept(nil)
		s.expect(maxPause+requestTimeout, "[a FINISHED 2]")
		if log := stop(); strings.Count(log, "cannot log to MLflow") != 6 || !strings.Contains(log, "works again") {
			t.Error(log)
		}

		s.intercept(hang)
		began := time.Now()
		if log := track(s, (&fakeJob{id: "b"}).end(done()))(); time.Since(began) > flushTimeout || !strings.Contains(log, "not logged") {
			t.Errorf("stopping took %v: %s", time.Since(began), log)
		}
	})
}

func TestTrackerGivesUpOnRejectedJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t)
		rejections := 0
		s.intercept(func(q *http.Request, w http.ResponseWriter) bool {
			body, _ := io.ReadAll(q.Body)
			if q.Body = io.NopCloser(bytes.NewReader(body)); !bytes.Contains(body, []byte("odd")) {
				return false
			}
			rejections++
			return respond(400, `{"error_code": "INVALID_PARAMETER_VALUE"}`)(q, w)
		})
		stop := track(s, (&fakeJob{id: "a"}).end(done()), (&fakeJob{id: "odd"}).end(done()))
		s.expect(3*pollInterval, "[a FINISHED 0]")
		time.Sleep(time.Hour)
		if log := stop(); rejections != maxRejections || !strings.Contains(log, `giving up on it" mlflow=http://127.0.0.1:5000 job=odd`) {
			t.Errorf("%d rejections: %s", rejections, log)
		}
	})
}
