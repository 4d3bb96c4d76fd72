package coordserver

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/coordinator"
	"parley/internal/net/pki"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// team is a coordinator that several tokens use. A job's name begins with that of its token, which
// is one letter.
type team struct {
	t      *testing.T
	server *Server
}

func newTeam(t *testing.T, room QueueLimits) *team {
	return &team{t, New(Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits, Room: room,
		Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})}
}

func (x *team) try(name string, priority int) error {
	time.Sleep(time.Millisecond) // on the bubble's clock
	j := testJob(x.t)
	j.Name, j.Run.Priority = name, priority
	j.Output, j.Run.Checkpoint.To = j.Output+name, j.Run.Checkpoint.To+name
	ctx := pki.With(x.t.Context(), &pki.Caller{Name: name[:1], Roles: []string{string(pki.Admin)}})
	_, err := x.server.Submit(ctx, &parleyv1.SubmitRequest{Spec: j.Canonical()})
	return err
}

func (x *team) submit(priority int, names ...string) {
	x.t.Helper()
	for _, name := range names {
		if err := x.try(name, priority); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *team) jobs() []*parleyv1.JobStatus {
	reply, err := x.server.Status(x.t.Context(), &parleyv1.StatusRequest{})
	if err != nil {
		x.t.Fatal(err)
	}
	return reply.GetJobs()
}

func (x *team) stop(name string) {
	time.Sleep(time.Millisecond)
	jobs := x.jobs()
	id := jobs[slices.IndexFunc(jobs, func(j *parleyv1.JobStatus) bool { return j.GetName() == name })].GetJob()
	if _, err := x.server.Stop(x.t.Context(), &parleyv1.StopRequest{Job: id, Reason: "enough"}); err != nil {
		x.t.Fatal(err)
	}
}

func (x *team) restart() {
	stopped, cancel := context.WithCancel(x.t.Context())
	cancel()
	if err := x.server.Run(stopped); err != nil {
		x.t.Fatal(err)
	}
	x.server = New(x.server.config)
}

// expect compares the running jobs, and the queued ones by their places.
func (x *team) expect(running, queued string) {
	x.t.Helper()
	jobs := x.jobs()
	slices.SortStableFunc(jobs, func(a, b *parleyv1.JobStatus) int { return int(a.GetPlace()) - int(b.GetPlace()) })
	names := map[bool][]string{}
	for _, j := range jobs {
		if j.GetPhase() != string(coordinator.Stopped) {
			names[j.GetPlace() > 0] = append(names[j.GetPlace() > 0], j.GetName())
		}
	}
	if r, q := strings.Join(names[false], " "), strings.Join(names[true], " "); r != running || q != queued {
		x.t.Fatalf("running %q and queued %q, want %q and %q", r, q, running, queued)
	}
}

func TestFreeSlotGoesToTokenWithFewestJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTeam(t, QueueLimits{Jobs: 3, Queued: 10})
		x.submit(0, "a1", "a2", "a3", "a4", "a5", "b1", "b2")
		x.expect("a1 a2 a3", "b1 b2 a4 a5")
		x.stop("a1")
		x.expect("a2 a3 b1", "b2 a4 a5")
		x.stop("b1")
		x.expect("a2 a3 b2", "a4 a5")
	})
}

// With one slot no token has a running job when the next is chosen, so the times of earlier starts
// decide. They survive a restart.
func TestTokensTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTeam(t, QueueLimits{Jobs: 1, Queued: 10})
		x.submit(0, "a1", "a2", "a3", "b1", "b2", "c1", "c2")
		x.stop("a1")
		x.expect("b1", "c1 a2 b2 c2 a3")
		x.stop("b1")
		x.stop("c1")
		x.stop("a2")
		x.expect("b2", "c2 a3")
		x.restart()
		x.expect("b2", "c2 a3")
	})
}

func TestPriorityCountsWithinToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTeam(t, QueueLimits{Jobs: 1, Queued: 10})
		x.submit(0, "a1")
		x.submit(-1, "alow", "blow")
		x.submit(0, "a2", "a3")
		x.submit(1000, "ahigh")
		x.expect("a1", "blow ahigh a2 a3 alow")
		x.restart()
		x.expect("a1", "blow ahigh a2 a3 alow")
		x.stop("blow")
		x.stop("a1")
		x.expect("ahigh", "a2 a3 alow")
	})
}

func TestOneTokenCannotFillQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTeam(t, QueueLimits{Jobs: 1, Queued: 2})
		x.submit(0, "a1", "a2", "a3")
		if err := x.try("a4", 0); param.KindOf(err) != param.Full || !strings.Contains(err.Error(), "2 queued for the token a") {
			t.Errorf("one too many: %v", err)
		}
		x.submit(0, "b1")
		x.expect("a1", "b1 a2 a3")
	})
}
