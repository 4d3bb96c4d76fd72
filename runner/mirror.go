package runner

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// The age of the local checkpoint is printed every lagReportInterval while copying lags or fails, and otherwise every
// ageReportInterval.
const lagReportInterval, ageReportInterval = 15 * time.Second, 10 * time.Minute

// mirrorWatcher watches a launched job whose machines do not share its checkpoint directory. It has the checkpoints
// copied there, and says how old the copy is.
type mirrorWatcher struct {
	*watcher
	mirror   *upload.Mirror
	dir      string
	idle     time.Time // when the mirror last had nothing to do
	reported time.Time
}

// followAndMirror is followOrStop, with a mirrorWatcher if the job needs one. The checkpoint in the outcome is then the
// one on this machine, since the others end with the command.
func (s *submission) followAndMirror(ctx context.Context, id string, inner *watcher) (*parleyv1.Outcome, error) {
	cl, j := s.cluster.Client, s.job
	var interrupted atomic.Int64 // in Unix nanoseconds
	stopping := func() {
		interrupted.Store(time.Now().UnixNano())
		inner.Note("stopping the job ...")
	}
	if !s.Cluster.Launched || j.Uploads.Checkpoints == "" {
		return followOrStop(ctx, cl, id, inner, stopping)
	}
	w := &mirrorWatcher{watcher: inner, mirror: upload.NewMirror(cl.Uploads(), j, param.JobID(id), s.sent),
		dir: access.ShortPath(j.Run.Checkpoint.To), idle: time.Now()}
	copying, cancel := context.WithCancel(context.WithoutCancel(ctx))
	copied := inBackground(func() { w.mirror.Run(copying) })
	outcome, err := followOrStop(ctx, cl, id, w, stopping)
	cancel()
	<-copied
	if outcome.GetFault() != nil && outcome.GetHasCheckpoint() {
		fetching, cancel := s.Cluster.Skippable(context.WithoutCancel(ctx), time.Unix(0, interrupted.Load()))
		w.fetchLast(fetching)
		cancel()
	}
	w.mirror.Sweep(ctx)
	if outcome == nil || outcome.GetFault() != nil && outcome.GetHasCheckpoint() {
		w.report()
	}
	if last := w.mirror.State().Last; outcome != nil {
		outcome.HasCheckpoint = last != nil
		if last != nil {
			outcome.Checkpoint = uint64(last.Version)
		}
	}
	return outcome, err
}

// inBackground calls do in a goroutine, and returns a channel that is closed afterwards.
func inBackground(do func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do()
	}()
	return done
}

// fetchLast fetches the last checkpoint of a job that has failed or was stopped.
func (w *mirrorWatcher) fetchLast(ctx context.Context) {
	w.Note("fetching the last checkpoint; Ctrl-C skips this")
	fetched := inBackground(func() { w.mirror.FetchLast(ctx) })
	for pause := time.Second; ; pause = lagReportInterval {
		select {
		case <-fetched:
			return
		case <-time.After(pause):
			w.report()
		}
	}
}

// Event and Status implement client.Watcher.
func (w *mirrorWatcher) Event(e artifact.Event) {
	w.watcher.Event(e)
	if e.Kind == artifact.EventCheckpoint && e.Round != nil {
		w.mirror.Notify()
	}
}

func (w *mirrorWatcher) Status(status *parleyv1.JobStatus) {
	s, silence := w.mirror.State(), time.Since(w.reported)
	if s.Next == nil && s.Err == nil {
		w.idle = time.Now()
	}
	lags := time.Since(w.idle) >= lagReportInterval || s.Err != nil && !param.IsUnavailable(s.Err)
	if lags && silence >= lagReportInterval || s.Last != nil && silence >= ageReportInterval {
		w.report()
	}
	w.watcher.Status(status)
}

func (w *mirrorWatcher) report() {
	s, text := w.mirror.State(), w.dir+" has no copy of a checkpoint of this run yet"
	if s.Last != nil {
		text = fmt.Sprintf("%s has a copy of the checkpoint of round %d, which is %v old",
			w.dir, s.Last.Version, s.Age().Round(time.Second))
	}
	if s.Err != nil {
		text += fmt.Sprintf("; cannot copy the latest one: %v", s.Err)
	} else if s.Next != nil {
		text += fmt.Sprintf("; copying round %d, %v of %v", s.Next.Version, s.Done, s.Total)
	}
	w.reported = time.Now()
	w.Note(text)
}
