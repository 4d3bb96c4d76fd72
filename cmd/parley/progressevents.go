package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/report/display"
	"parley/node/access"
)

// This file chooses the events of a job that its progress shows. All of them are in the job's events.jsonl.

// Event implements client.Watcher.
func (p *progress) Event(e artifact.Event) {
	switch e.Kind {
	case artifact.EventJoin, artifact.EventBalance:
		if !p.embedded {
			p.line("%s", e.Message)
		}
	case artifact.EventProfile:
		if p.live {
			p.line("The data has %s.", strings.Replace(sizeOfData(e), " columns", " encoded features", 1))
		} else {
			p.line("data: %s", sizeOfData(e))
		}
	case artifact.EventDecision:
		if isRoutine(e, p.job) {
			return
		}
		if p.live {
			p.line("%s", decisionSentence(e))
		} else {
			p.line("data: %s", decisionLine(e))
		}
	case artifact.EventEpoch:
		p.logEpoch(e)
	case artifact.EventEvaluation:
		p.logValidation(e)
	case artifact.EventRefit:
		p.refitting = true
		if !p.live { // the bar shows it, and the result explains it
			p.line("%s", e.Message)
		}
	case artifact.EventFailure, artifact.EventRecovery, artifact.EventFenced, artifact.EventLeave, artifact.EventStop,
		artifact.EventPublish:
		p.line("%s", e.Message)
	case artifact.EventModel:
		p.line("model: %s", e.Message)
	case artifact.EventResume, artifact.EventQuarantine:
		if p.isStream() || p.resumes && e.Kind == artifact.EventResume {
			p.line("%s", e.Message)
		} else if len(e.Rows) > 0 {
			first := e.Rows[0]
			p.line("%s (see %s); the first is %s:%d: %s", e.Message, artifact.QuarantineFile,
				access.ShortPath(first.File), first.Line, first.Reason)
		}
	case artifact.EventCheckpoint:
		if e.Round == nil && !p.embedded { // checkpoints are disabled, which does not matter in one process
			p.line("%s", e.Message)
		}
	}
}

// sizeOfData rewords a profile event. Its columns are those of the model, in which a category or a number that may be
// missing takes several, so users would not recognize their number.
func sizeOfData(e artifact.Event) string {
	if n := int64(e.Metrics["features"]); n > 0 {
		columns := fmt.Sprintf("%.0f columns", e.Metrics["columns"])
		return strings.Replace(e.Message, columns, display.Plural(n, "feature"), 1)
	}
	return e.Message
}

// lossNames maps the metric of a job's epoch events to the name of its loss.
var lossNames = map[string]string{
	"progressive_loss": "progressive loss", "loss": "training loss", "residual": "largest residual",
}

// epochLog is the state of the plain lines about epochs.
type epochLog struct {
	due       time.Time     // no line is printed before
	interval  time.Duration // between the last line and due
	printed   int           // the epoch of the last line
	validated int           // the last epoch that was validated
}

// The lines about epochs are firstEpochInterval apart at first. The interval doubles up to lastEpochInterval, which is
// below longSilence so that no status line comes between them.
const firstEpochInterval, lastEpochInterval = time.Second, 8 * time.Second

// isSupervised reports whether a script may follow the job by its lines "epoch N: …", to stop it or to see where it
// has resumed. That is how jobs on other machines and streams are watched, so their lines keep their wording and pace.
func (p *progress) isSupervised() bool { return !p.embedded || p.isStream() || p.job == nil }

// epochName returns what plain lines call an epoch, such as "tree".
func (p *progress) epochName() string {
	if p.isSupervised() {
		return "epoch"
	}
	return kind.EpochName(p.job.Model.Kind)
}

// epochMessage returns the message of an event about an epoch.
func (p *progress) epochMessage(e artifact.Event) string {
	return strings.Replace(e.Message, "epoch", p.epochName(), 1)
}

func (p *progress) logEpoch(e artifact.Event) {
	for name, loss := range lossNames {
		if _, ok := e.Metrics[name]; ok {
			p.loss = loss
		}
	}
	log, now := &p.epochs, time.Now()
	if p.live || now.Before(log.due) {
		return
	}
	log.interval = min(max(2*log.interval, firstEpochInterval), lastEpochInterval)
	if p.isSupervised() {
		log.interval = firstEpochInterval
	}
	log.due = now.Add(log.interval)
	log.printed = *cmp.Or(e.Epoch, new(0))
	p.printed, p.subject = now, "training"
	p.line("%s", strings.TrimSuffix(p.epochMessage(e)+", "+p.left, ", "))
}

// logValidation prints the metrics of the epochs that have a line, and all of a job that validates only a few epochs.
func (p *progress) logValidation(e artifact.Event) {
	if !e.OfEpoch() || e.Epoch == nil || p.live {
		return
	}
	if log := &p.epochs; *e.Epoch == log.printed || *e.Epoch > log.validated+1 {
		p.line("%s", p.epochMessage(e))
	}
	p.epochs.validated = *e.Epoch
}
