package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/report/display"
	"parley/node/access"
	parleyv1 "parley/proto/parley/v1"
)

// progress shows a job's progress on standard error: a progress bar on a terminal, plain lines otherwise.
type progress struct {
	out       io.Writer
	live      bool
	embedded  bool // the nodes are in this process, so joins are not reported
	stream    bool // the job trains on a stream
	resumes   bool // say whether the job continues from a checkpoint
	width     int
	drawing   sync.Mutex // guards drawn, since notes and warnings come from any goroutine
	drawn     string     // the text of the last line, which is redrawn
	epoch     time.Time  // when the last epoch line was printed
	number    int        // the epoch of that line
	validated int        // the last epoch that was validated
	rows      int64
	at        time.Time
	rate      float64
	left      string    // the time left, as of the last status
	subject   string    // the activity or wait of the last plain status line
	printed   time.Time // when the last line of progress was printed, or else when the job was submitted
	loss      string    // name of the loss in the status
}

func newProgress(f *os.File) *progress {
	live := widthOf(f) > 0 || os.Getenv("PARLEY_BAR") != "" // the Python package reads the bar from a pipe
	return &progress{out: f, live: live, width: widthOf(f), loss: "progressive loss", printed: time.Now()}
}

// line prints a line of its own.
func (p *progress) line(format string, args ...any) {
	p.Idle()
	if p.width > 0 {
		display.Fprintln(p.out, prose("", display.Escape(fmt.Sprintf(format, args...)), p.width))
		return
	}
	display.Fprintf(p.out, format+"\n", args...)
}

// Idle erases the line that is redrawn.
func (p *progress) Idle() { p.show("") }

// lossNames maps the metric of a job's epoch events to the name of its loss.
var lossNames = map[string]string{"progressive_loss": "progressive loss", "loss": "training loss", "residual": "largest residual"}

// epochLineInterval is the minimum interval between plain epoch lines.
const epochLineInterval = time.Second

// Event and Status implement client.Watcher.
func (p *progress) Event(e artifact.Event) {
	switch e.Kind {
	case artifact.EventJoin, artifact.EventBalance:
		if !p.embedded {
			p.line("%s", e.Message)
		}
	case artifact.EventProfile, artifact.EventDecision:
		if !p.live {
			p.line("data: %s", e.Message)
		} else if e.Kind == artifact.EventProfile {
			p.line("The data has %s.", sizeOfData(e))
		} else if text := decisionSentence(e); text != "" {
			p.line("%s", text)
		}
	case artifact.EventEpoch:
		for name, loss := range lossNames {
			if _, ok := e.Metrics[name]; ok {
				p.loss = loss
			}
		}
		if p.live || time.Since(p.epoch) < epochLineInterval {
			return
		}
		p.epoch, p.printed, p.subject = time.Now(), time.Now(), "training"
		p.line("%s", strings.TrimSuffix(e.Message+", "+p.left, ", "))
		p.number = *cmp.Or(e.Epoch, new(0))
	case artifact.EventEvaluation:
		if !e.OfEpoch() || e.Epoch == nil || p.live {
			return
		}
		if *e.Epoch == p.number || *e.Epoch > p.validated+1 { // some jobs validate only a few epochs
			p.line("%s", e.Message)
		}
		p.validated = *e.Epoch
	case artifact.EventFailure, artifact.EventRecovery, artifact.EventFenced, artifact.EventLeave, artifact.EventStop, artifact.EventRefit, artifact.EventPublish:
		p.line("%s", e.Message)
	case artifact.EventResume, artifact.EventQuarantine:
		if p.stream || p.resumes && e.Kind == artifact.EventResume {
			p.line("%s", e.Message)
		} else if len(e.Rows) > 0 {
			first := e.Rows[0]
			p.line("%s (see %s); the first is %s:%d: %s", e.Message, artifact.QuarantineFile, access.ShortPath(first.File), first.Line, first.Reason)
		}
	case artifact.EventCheckpoint:
		if e.Round == nil && !p.embedded { // checkpoints are disabled, which does not matter in one process
			p.line("%s", e.Message)
		}
	}
}

// sizeOfData rewords a profile event for a terminal. Its columns are those of the model, in which a category or a number
// that may be missing takes several, so users would not recognize their number.
func sizeOfData(e artifact.Event) string {
	if n := int64(e.Metrics["features"]); n > 0 {
		columns := fmt.Sprintf("%.0f columns", e.Metrics["columns"])
		return strings.Replace(e.Message, columns, display.Plural(n, "feature"), 1)
	}
	return strings.Replace(e.Message, " columns", " encoded features", 1)
}

// longWait is the number of seconds after which a wait is reported.
const longWait = 2.0

func (p *progress) Status(s *parleyv1.JobStatus) {
	now := time.Now()
	p.left = leftOf(s)
	// Row counts arrive with the nodes' heartbeats. Keep the rate between heartbeats, and let it drop to zero only
	// after a long pause.
	switch dt, rows := now.Sub(p.at).Seconds(), s.GetRows()-p.rows; {
	case p.at.IsZero() || rows < 0:
		p.rows, p.at = s.GetRows(), now
	case rows > 0 && dt > 0.2 || dt > longWait:
		p.rate = float64(rows) / dt
		p.rows, p.at = s.GetRows(), now
	}
	wait := p.waitOf(s)
	if p.live {
		p.draw(s, wait)
	} else {
		p.printStatus(s, wait)
	}
}

// Without a terminal, the first line of progress comes after shortSilence, so that a quick job prints none. Later
// activities are named once they have taken that long. There is another line after longSilence in any case.
const shortSilence, longSilence = 1500 * time.Millisecond, 15 * time.Second

// printStatus prints a plain line about a job's activity or wait, if one is due.
func (p *progress) printStatus(s *parleyv1.JobStatus, wait string) {
	subject, silence := cmp.Or(wait, phaseOf(s)), time.Since(p.printed)
	lasts := p.subject == "" || elapsedOf(s) >= shortSilence.Seconds()
	isNew := subject != p.subject && (wait != "" || silence >= shortSilence && lasts)
	isRepeated := silence >= longSilence && !p.stream // a stream may be idle for days
	if !isNew && !isRepeated || hasEnded(s.GetPhase()) {
		return
	}
	if p.stream && subject == "training" { // its events show its progress
		p.subject = subject
		return
	}
	p.subject, p.printed = subject, time.Now()
	if wait != "" {
		p.line("%s (for %.0f s)", wait, s.GetSince())
		return
	}
	var details []string
	if subject == "training" && s.GetRounds() > 0 {
		details = append(details, cmp.Or(s.GetStage(), epochOf("epoch", s)))
	}
	if share := shareOf(s); share != nil {
		details = append(details, fmt.Sprintf("%d%%", int(100**share)))
	}
	details = append(details, cmp.Or(p.left, fmt.Sprintf("%.0f s so far", elapsedOf(s))))
	p.line("%s: %s", subject, strings.Join(details, ", "))
}

// leftOf describes the time that a job's activity has left, or returns "" if that is unknown.
func leftOf(s *parleyv1.JobStatus) string {
	left := timeLeft(s.GetActivity().GetLeft())
	switch {
	case s.GetLeft() > 0:
		return timeLeft(s.GetLeft())
	case left != "" && s.GetConverges() && phaseOf(s) == "training": // this is extrapolated from the convergence so far
		return "about " + left
	}
	return left
}

// elapsedOf returns the seconds that a job's activity or wait has taken so far.
func elapsedOf(s *parleyv1.JobStatus) float64 {
	return cmp.Or(s.GetActivity().GetElapsed(), s.GetSince())
}

// shareOf returns how far a job's activity is, from 0 to 1, or nil if that is unknown.
func shareOf(s *parleyv1.JobStatus) *float64 {
	switch {
	case s.Activity != nil:
		return s.Activity.Progress
	case s.Progress == nil && s.GetRounds() > 0 && s.GetMethod() == "": // the coordinator is of an earlier release
		return new(float64(s.GetRound()) / float64(s.GetRounds()))
	}
	return s.Progress
}

// phaseNames explains the phases whose names are not obvious.
var phaseNames = map[string]string{"waiting": "starting", "profiling": "reading the data", "fitting": "fitting the features"}

func phaseOf(s *parleyv1.JobStatus) string {
	return cmp.Or(s.GetActivity().GetName(), phaseNames[s.GetPhase()], s.GetPhase())
}

// waitOf describes a long wait of a job that is not at work, or returns "". The nodes of a local job are not named,
// since users do not know them.
func (p *progress) waitOf(s *parleyv1.JobStatus) string {
	blocked := s.GetStore() != ""
	switch {
	case s.GetSince() <= longWait || s.GetOwner() == "" || s.GetPhase() == "done":
		return ""
	case s.GetActivity() != nil && !blocked:
		return ""
	case !p.embedded || s.GetOwner() == "cluster" || p.stream && !s.GetInRound():
		return fmt.Sprintf("waits for %s: %s", s.GetOwner(), s.GetWhy())
	case blocked:
		return "waits for the store: " + s.GetStore()
	}
	return ""
}

func (p *progress) draw(s *parleyv1.JobStatus, wait string) {
	text := progressBar(shareOf(s)) + phaseOf(s)
	trains := phaseOf(s) == "training"
	if s.GetRounds() > 0 && trains {
		text += "  " + epochOf(kind.EpochName(s.GetKind()), s)
		if v := s.GetValidation(); v != nil { // a line has no room for the training loss too
			text += fmt.Sprintf("  %s %s %.4g", v.GetSet(), v.GetMetric(), v.GetValue())
		} else if s.GetRows() > 0 && !math.IsNaN(s.GetLoss()) {
			text += fmt.Sprintf("  %s %.4g", p.loss[strings.LastIndex(p.loss, " ")+1:], s.GetLoss())
		}
	}
	if s.GetStage() != "" && (trains || s.GetActivity() == nil) && p.left == "" && wait == "" {
		text += "  " + s.GetStage()
	} else if p.rate > 0 && trains && wait == "" && s.GetValidation() == nil {
		text += "  " + formatCount(p.rate) + " rows/s"
	}
	if p.left != "" {
		text += "  " + p.left
	} else if wait == "" && elapsedOf(s) > longWait {
		text += fmt.Sprintf("  (%.0f s)", elapsedOf(s))
	}
	if x := new(artifact.Stream); s.GetRows() > 0 && json.Unmarshal(s.GetStream(), x) == nil {
		text = fmt.Sprintf("%s rows  %s rows/s  %s %.4g  lag %s %s",
			formatCount(float64(x.Rows)), formatCount(p.rate), p.loss, s.GetLoss(), formatCount(float64(x.Lag)), x.LagUnit)
	}
	if wait != "" {
		text += fmt.Sprintf("  %s (%.0f s)", wait, s.GetSince())
	}
	p.show(text)
}

// show replaces the last line of a terminal.
func (p *progress) show(text string) {
	if p.width > 1 {
		text = fitWidth(text, p.width-1)
	}
	p.drawing.Lock()
	defer p.drawing.Unlock()
	if p.live && text != p.drawn {
		display.Fprintf(p.out, "\r\x1b[K%s", text)
		p.drawn = text
	}
}

// progressBar returns a bar and a space, or "" if the share that is done is unknown.
func progressBar(share *float64) string {
	const size = 12
	if share == nil {
		return ""
	}
	return fmt.Sprintf("[%-*s] ", size, strings.Repeat("=", int(*share*size)))
}

// epochOf returns the number of the current epoch after its name, and their total if that is known.
func epochOf(name string, s *parleyv1.JobStatus) string {
	return name + " " + outOf(s.GetEpoch(), s.GetEpochs(), "/", s.GetConverges())
}

// timeLeft describes the seconds that a job has left, or returns "" if they are unknown.
func timeLeft(seconds float64) string {
	if seconds > 0 {
		return fmt.Sprintf("%v left", time.Duration(math.Ceil(seconds))*time.Second)
	}
	return ""
}
