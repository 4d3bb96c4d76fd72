package coordserver

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/job"
	parleyv1 "parley/proto/parley/v1"
)

func (w *world) submitStream(number int) string {
	w.t.Helper()
	text := "{data: {train: {path: /none, format: jsonl}}, model: logistic, run: {until: forever}, output: /none%d}"
	j, err := job.Parse("stream.yaml", fmt.Appendf(nil, text, number), nil)
	if err != nil {
		w.t.Fatal(err)
	}
	reply, err := w.jobs().Submit(w.t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical()})
	if err != nil {
		w.t.Fatal(err)
	}
	return reply.GetJob()
}

func TestStreamsDoNotStarveJobs(t *testing.T) {
	inBubbleWith(t, func(c *Config) { c.Room = QueueLimits{Jobs: 1, Queued: 1} }, func(t *testing.T, w *world) {
		streams := []string{w.submitStream(0), w.submitStream(1)}
		w.expect(w.submit(), "waiting", "")
		second := w.submit()
		w.expect(streams[1], "queued", "--max-streams")
		_, err := w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: streams[0]})
		if err != nil {
			t.Fatal(err)
		}
		w.expect(streams[1], "waiting", "")
		w.expect(second, "queued", "the running job")
	})
}

func TestRunningTimeOutlivesLeader(t *testing.T) {
	inGroup(t, func(t *testing.T, w *world, _ *atomic.Bool, lead func()) {
		id := w.submitStream(0)
		for range 3 {
			w.pass(10 * time.Second)
			lead()
		}
		seconds := w.status(id).GetJobs()[0].GetSeconds()
		if seconds != 30 {
			t.Errorf("it has run for %v s, want 30", seconds)
		}
	})
}

func TestLostNodesOutliveLeader(t *testing.T) {
	aloneAndInGroup(t, "lost", func(t *testing.T, dirs stores) {
		dirs.run(t, 0, func(_ *testing.T, w *world) {
			w.connect("before", "ps").cancel()
			w.connect("together", "ps")
			w.connect("survivor", "ps")
		})
		dirs.run(t, len(dirs)-1, func(t *testing.T, w *world) {
			expect := func(want ...string) {
				t.Helper()
				var lost []string
				for _, m := range w.status("").GetLost() {
					lost = append(lost, m.GetNode())
				}
				if !slices.Equal(lost, want) {
					t.Errorf("lost %v, want %v", lost, want)
				}
			}
			expect("before")
			w.connect("survivor", "ps").lives()
			w.pass(10 * time.Second)
			expect("together", "before")
		})
	})
}

func TestMaxStreams(t *testing.T) {
	inBubbleWith(t, func(c *Config) { c.Room = QueueLimits{Jobs: 1, Streams: 2} }, func(_ *testing.T, w *world) {
		w.submitStream(0)
		w.expect(w.submitStream(1), "waiting", "")
	})
}
