package parley

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// Progress is one piece of news of a call of Train.
type Progress struct {
	// Kind is "draft", "upload" or "status" for the present activity, which the next one outdates. It is "note" or
	// "warning" for a message, and otherwise the kind of an event of events.jsonl, such as "epoch" or "checkpoint".
	Kind    string
	Code    string             // of a warning, as in docs/reference/warnings.md
	Message string             // for people; its wording may change
	Share   float64            // how much of the activity is done, from 0 to 1; 0 if that is unknown
	Epoch   int                // of a status, an epoch or an evaluation
	Metrics map[string]float64 // of an epoch or an evaluation
}

// observer is the runner.Observer that calls Request.Progress.
type observer struct {
	mu       sync.Mutex
	progress func(Progress) // may be nil
}

func (o *observer) send(p Progress) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.progress != nil {
		o.progress(p)
	}
}

// close makes sure that no call follows the return of Train.
func (o *observer) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.progress = nil
}

func (o *observer) Note(message string) { o.send(Progress{Kind: "note", Message: message}) }
func (o *observer) Submitted(*job.Job)  {}
func (o *observer) Idle()               {}

func (o *observer) Warn(w param.Warning) {
	o.send(Progress{Kind: "warning", Code: w.Code, Message: w.Message})
}

func (o *observer) Progress(doing, path string, done, total upload.Size) {
	o.send(Progress{Kind: "upload", Message: doing + " " + path, Share: float64(done) / float64(max(1, total))})
}

func (o *observer) Drafting(step string, _ time.Duration) (report func(string, float64), stop func()) {
	report = func(step string, share float64) { o.send(Progress{Kind: "draft", Message: step, Share: min(1, share)}) }
	report(step, 0)
	return report, func() {}
}

func (o *observer) Chosen(candidates []job.Candidate) {
	o.Note("The chosen model is " + (&job.Selection{Candidates: candidates}).Chosen().Name + ".")
}

func (o *observer) Event(e artifact.Event) {
	epoch := cmp.Or(e.Epoch, new(0))
	o.send(Progress{Kind: string(e.Kind), Message: e.Message, Epoch: *epoch, Metrics: maps.Clone(e.Metrics)})
}

func (o *observer) Status(s *parleyv1.JobStatus) {
	p := Progress{Kind: "status", Message: cmp.Or(s.GetWhy(), s.GetPhase()), Epoch: int(s.GetEpoch())}
	if activity := s.GetActivity(); activity != nil {
		p.Message, p.Share = activity.GetName(), activity.GetProgress()
	}
	o.send(p)
}
