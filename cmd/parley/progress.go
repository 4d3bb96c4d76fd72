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
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

// progress shows a job's progress on standard error: a progress bar on a terminal, plain lines otherwise.
type progress struct {
	out       io.Writer
	live      bool
	embedded  bool // the nodes are in this process, so joins are not reported
	resumes   bool // say whether the job continues from a checkpoint
	width     int
	drawing   sync.Mutex // guards drawn, since notes and warnings come from any goroutine
	drawn     string     // the text of the last line, which is redrawn
	job       *job.Job   // nil until it is submitted
	refitting bool       // the job trains again on all rows
	epochs    epochLog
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

// isStream reports whether the job is known, and trains on a stream.
func (p *progress) isStream() bool { return p.job != nil && p.job.IsStream() }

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

// longWait is the number of seconds after which a wait is reported.
const longWait = 2.0

// Status implements client.Watcher.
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
	isRepeated := silence >= longSilence && !p.isStream() // a stream may be idle for days
	if !isNew && !isRepeated || hasEnded(s.GetPhase()) {
		return
	}
	if p.isStream() && subject == "training" { // its events show its progress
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
		details = append(details, cmp.Or(s.GetStage(), epochOf(p.epochName(), s)))
	}
	// A step may go on after the part that is measured, as when a recommender saves its users after its parameters.
	if share := shareOf(s); share != nil && *share < 1 {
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
	if s.Activity != nil {
		return s.Activity.Progress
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
	case !p.embedded || s.GetOwner() == "cluster" || p.isStream() && !s.GetInRound():
		return describeWait(s.GetOwner(), s.GetWhy())
	case blocked:
		return "waits for the store: " + s.GetStore()
	}
	return ""
}

// describeWait says for whom a job waits, and why. The reasons of the cluster and of the queue say both already.
func describeWait(owner, why string) string {
	if strings.HasPrefix(why, "waits for ") {
		return why
	}
	return fmt.Sprintf("waits for %s: %s", owner, why)
}

func (p *progress) draw(s *parleyv1.JobStatus, wait string) {
	text := progressBar(shareOf(s)) + phaseOf(s)
	trains := phaseOf(s) == "training"
	if trains && p.refitting {
		text += " on all rows"
	}
	if s.GetRounds() > 0 && trains {
		text += "  " + epochOf(kind.EpochName(s.GetKind()), s)
		if v := s.GetValidation(); v != nil { // a line has no room for the training loss too
			text += fmt.Sprintf("  %s %s %.4g", v.GetSet(), v.GetMetric(), v.GetValue())
		} else if s.GetRows() > 0 && p.isMeasured(s.GetLoss()) {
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

// isMeasured reports whether the loss of a status is worth showing.
func (p *progress) isMeasured(loss float64) bool {
	return !math.IsNaN(loss) && (p.job == nil || p.job.Method().HasMeasured(loss))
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
