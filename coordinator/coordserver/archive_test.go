package coordserver

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestArchivedJobTellsTheSame compares what clients learn of a job right after its end, and from its directory.
func TestArchivedJobTellsTheSame(t *testing.T) {
	inBubbleWith(t, func(c *Config) { c.Dir = t.TempDir() }, func(t *testing.T, w *world) {
		w.connect("n", "ps", "trainer").lives().works()
		id := w.submit()
		type told struct {
			One, Listed *parleyv1.JobStatus
			Events      []string
			Outcome     *parleyv1.Outcome
		}
		ask := func() told {
			watcher := w.watch(t.Context(), id)
			<-watcher.done
			one, err := w.jobs().Status(t.Context(), &parleyv1.StatusRequest{Job: id, History: true})
			if err != nil || watcher.err != nil {
				t.Fatal(err, watcher.err)
			}
			return told{one.GetJobs()[0], w.status("").GetJobs()[0], watcher.events, watcher.outcome}
		}
		before := ask()
		w.pass(2 * archiveAfter)
		w.server.mu.Lock()
		r := w.server.jobs.all[0]
		if !r.archived || r.events != nil || r.outcome.GetReport() != nil {
			t.Errorf("the record still has %d events, and a report of %d bytes", len(r.events), len(r.outcome.GetReport()))
		}
		w.server.mu.Unlock()
		if diff := cmp.Diff(before, ask(), protocmp.Transform()); diff != "" || len(before.Outcome.GetReport()) == 0 {
			t.Error(diff)
		}
		if _, err := os.Stat(filepath.Join(w.server.store.dir, id, trainFile)); err == nil {
			t.Error("the manifest of the training data is still stored")
		}
		os.Remove(filepath.Join(w.server.store.dir, id, outcomeFile))
		if _, err := w.jobs().Status(t.Context(), &parleyv1.StatusRequest{Job: id}); err == nil || !strings.Contains(err.Error(), outcomeFile) {
			t.Errorf("without its outcome: %v", err)
		}
	})
}

func isForget(m *parleyv1.CoordinatorMessage) bool { return m.GetForget() != nil }

// TestCheckpointsGoWithTheirLastJob: a stopped job and its resumed successor share their checkpoints.
func TestCheckpointsGoWithTheirLastJob(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		node, j := w.connect("n", "ps").lives(), testJob(t)
		j.Uploads.Checkpoints = "held"
		var ids []string
		for range 2 {
			reply, err := w.server.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical()})
			if err != nil {
				t.Fatal(err)
			}
			w.end(reply.GetJob())
			ids = append(ids, reply.GetJob())
		}
		for i, want := range []string{"", "held"} {
			if _, err := w.jobs().Remove(t.Context(), &parleyv1.RemoveRequest{Job: ids[i]}); err != nil {
				t.Fatal(err)
			}
			if got := node.orders(isForget)[i].GetForget(); got.GetCheckpoints() != want {
				t.Errorf("removal %d: %v", i, got)
			}
		}
		if got := w.connect("was away", "ps").orders(isForget); len(got) == 0 || got[0].GetForget().GetCheckpoints() != "held" {
			t.Errorf("a node that returns is told %v", got)
		}
	})
}

func TestOnlyCopiesOutlastTheLimitOfModels(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.server.config.Keep = RetentionPolicy{Models: 10, For: time.Hour}
		ids := []string{w.submit(), w.submit()}
		for i, delivery := range []*resultDelivery{{Stays: true}, {Client: true, deliveryResult: deliveryResult{Done: true}}} {
			w.end(ids[i])
			w.server.mu.Lock()
			r := w.server.jobs.byID[param.JobID(ids[i])]
			r.modelBytes, r.delivery, r.outcome = 5e6, delivery, new(parleyv1.Outcome)
			w.server.mu.Unlock()
		}
		w.pass(2 * time.Minute)
		if jobs := w.status("").GetJobs(); len(jobs) != 1 || jobs[0].GetJob() != ids[0] {
			t.Errorf("%v are left", jobs)
		}
		w.server.mu.Lock()
		defer w.server.mu.Unlock()
		if hint := w.server.jobs.onlyModelsHint(); !strings.Contains(hint, "5 MB") || !strings.Contains(hint, "parley job rm "+ids[0]) {
			t.Errorf("the hint is %q", hint)
		}
	})
}

func TestEqualPathsOfTwoTokens(t *testing.T) {
	for _, shared := range []bool{false, true} {
		x, j := newTeam(t, DefaultQueueLimits), testJob(t)
		submit := func(token, run string, resume bool) (*parleyv1.SubmitReply, error) {
			if !shared {
				j.Uploads = job.Uploads{Checkpoints: token}
			}
			ctx := pki.With(t.Context(), &pki.Caller{Name: token})
			return x.server.Submit(ctx, &parleyv1.SubmitRequest{Spec: j.Canonical(), Run: run, Resume: resume})
		}
		submit("first", "nightly", false)
		if _, err := submit("first", "", true); err == nil {
			t.Error("a token resumes its running job")
		}
		if _, err := submit("second", "", true); (err != nil) != shared {
			t.Errorf("shared %t: another token resumes with %v", shared, err)
		}
		if reply, err := submit("third", "nightly", false); err != nil || reply.GetKnown() != shared || !shared && reply.GetBeside() != "" {
			t.Errorf("shared %t: the same run of another token gives %v, %v", shared, reply, err)
		}
	}
}

// TestScoreOfAnEndedJob: it is stored with the state, and taken from the report where an earlier release has left it out.
func TestScoreOfAnEndedJob(t *testing.T) {
	s, dir := newTeam(t, DefaultQueueLimits).server, t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/ended")); err != nil {
		t.Fatal(err)
	}
	stored, _ := os.ReadFile(filepath.Join(dir, stateFile))
	score := regexp.MustCompile(`"Score":\{.*?\},`).Find(stored)
	for _, state := range [][]byte{stored, bytes.Replace(stored, score, nil, 1)} {
		if err := os.WriteFile(filepath.Join(dir, stateFile), state, 0o600); err != nil {
			t.Fatal(err)
		}
		r := newRecord("JOB", placeholderJob("JOB"), s.config, time.Now(), time.Now())
		if _, err := s.store.loadJob(dir, r); err != nil {
			t.Fatal(err)
		}
		r.written = writtenState{}
		if p, _ := r.nextWrite(false); score == nil || !bytes.Contains(p.state, score) {
			t.Errorf("the score is %v, and the state lacks %s", r.score, score)
		}
	}
}
