package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/report/comparison"
	"parley/internal/report/display"
	"parley/predict/view"
	parleyv1 "parley/proto/parley/v1"
)

// progress shows a job's progress on standard error: a progress bar on a terminal, plain lines otherwise.
type progress struct {
	out      io.Writer
	live     bool
	embedded bool // the nodes are in this process, so joins are not reported
	stream   bool // the job trains on a stream
	resumes  bool // say whether the job continues from a checkpoint
	resumed  bool // the job has continued from a checkpoint
	width    int
	drawn    string    // the text of the last line, which is redrawn
	epoch    time.Time // when the last epoch line was printed
	rows     int64
	at       time.Time
	rate     float64
	left     string    // the time left, as of the last status
	subject  string    // the activity or wait of the last plain status line
	printed  time.Time // when the last line of progress was printed, or else when the job was submitted
	loss     string    // name of the loss in the status
}

func newProgress(f *os.File) *progress {
	live := widthOf(f) > 0 || os.Getenv("PARLEY_BAR") != "" // the Python package reads the bar from a pipe
	return &progress{out: f, live: live, width: widthOf(f), loss: "progressive loss", printed: time.Now()}
}

// line prints a line of its own.
func (p *progress) line(format string, args ...any) {
	p.erase()
	if p.width > 0 {
		display.Fprintln(p.out, prose("", display.Escape(fmt.Sprintf(format, args...)), p.width))
		return
	}
	display.Fprintf(p.out, format+"\n", args...)
}

func (p *progress) erase() {
	if p.drawn != "" {
		display.Fprintf(p.out, "\r\x1b[K")
		p.drawn = ""
	}
}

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
			p.line("The data has %s.", strings.Replace(e.Message, " columns", " encoded features", 1))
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
	case artifact.EventFailure, artifact.EventRecovery, artifact.EventFenced, artifact.EventLeave, artifact.EventStop, artifact.EventRefit, artifact.EventPublish:
		p.line("%s", e.Message)
	case artifact.EventResume, artifact.EventQuarantine:
		p.resumed = p.resumed || e.Kind == artifact.EventResume && e.Round != nil
		if p.stream || p.resumes && e.Kind == artifact.EventResume {
			p.line("%s", e.Message)
		} else if len(e.Rows) > 0 {
			first := e.Rows[0]
			p.line("%s (see %s); the first is %s:%d: %s", e.Message, artifact.QuarantineFile, shortPath(first.File), first.Line, first.Reason)
		}
	case artifact.EventCheckpoint:
		if e.Round == nil && !p.embedded { // checkpoints are disabled, which does not matter in one process
			p.line("%s", e.Message)
		}
	}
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
	if !isNew && !isRepeated || slices.Contains([]string{"done", "failed", "stopped"}, s.GetPhase()) {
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
		details = append(details, cmp.Or(s.GetStage(), epochOf(s)))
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
	text := progressBar(s) + phaseOf(s)
	trains := phaseOf(s) == "training"
	if s.GetRounds() > 0 && trains {
		text += "  " + epochOf(s)
		if s.GetRows() > 0 && !math.IsNaN(s.GetLoss()) {
			text += fmt.Sprintf("  %s %.4g", p.loss[strings.LastIndex(p.loss, " ")+1:], s.GetLoss())
		}
	}
	if s.GetStage() != "" && (trains || s.GetActivity() == nil) && p.left == "" && wait == "" {
		text += "  " + s.GetStage()
	} else if p.rate > 0 && trains && wait == "" {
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
	if p.live && text != p.drawn {
		display.Fprintf(p.out, "\r\x1b[K%s", text)
		p.drawn = text
	}
}

// progressBar returns a bar and a space, or "" if the job's progress is unknown.
func progressBar(s *parleyv1.JobStatus) string {
	const size = 12
	share := shareOf(s)
	if share == nil {
		return ""
	}
	return fmt.Sprintf("[%-*s] ", size, strings.Repeat("=", int(*share*size)))
}

func epochOf(s *parleyv1.JobStatus) string {
	if s.GetConverges() {
		return fmt.Sprintf("epoch %d", s.GetEpoch())
	}
	return fmt.Sprintf("epoch %d/%d", s.GetEpoch(), s.GetEpochs())
}

// timeLeft describes the seconds that a job has left, or returns "" if they are unknown.
func timeLeft(seconds float64) string {
	if seconds > 0 {
		return fmt.Sprintf("%v left", time.Duration(math.Ceil(seconds))*time.Second)
	}
	return ""
}

// printResult prints the metrics, the location of the model, and suggested next commands.
func printResult(out io.Writer, j *job.Job, r *artifact.Report, resumed bool, jobFile string) error {
	columns, hashOn, words := terminalWidth(), "  ", view.Of(j.Model.Kind).Words(j, r)
	if columns > 0 {
		if m, err := artifact.Open(j.Output); err == nil { // only the saved job says whether training has found curves
			if trained, err := m.MadeBy(); err == nil {
				words.Model = view.Of(j.Model.Kind).Words(trained, r).Model
			}
		}
		hashOn = "\n  "
		text := fmt.Sprintf("Trained %s, on %d rows in %.1f s.%s", words.Model, r.Rows, r.Seconds.Total, describeHoldout(j, words))
		text += words.SizeSentence
		if rows, sampled := r.Metrics.Train["rows"]; sampled {
			text += fmt.Sprintf(" The training metrics are of a sample of %.0f rows.", rows)
		}
		display.Fprintf(out, "\n%s\n\n", display.Raw(wrap(display.Escape(text), "", columns)))
	} else {
		printThroughput(out, j, r, words, resumed)
	}
	if err := printMetrics(out, &r.Metrics); err != nil {
		return err
	}
	if r.Refit != nil && columns == 0 {
		display.Fprintf(out, "\n%s\n", refitSentence)
	}
	if r.PositiveClass != "" {
		display.Fprintf(out, "\nThe positive class is %s.\n", r.PositiveClass)
	}
	if text := describeRareClass(r); text != "" {
		display.Fprintln(out, display.Raw(wrap(text, "", cmp.Or(columns, math.MaxInt))))
	}
	if err := printFolds(out, r.Folds); err != nil {
		return err
	}
	for _, w := range r.Warnings {
		text := display.Raw(display.Escape(w.Message))
		if columns > 0 {
			text = prose("  ", w.Message, columns)
		}
		display.Fprintf(out, "\nwarning (%s):\n%s\n", w.Code, text)
	}
	output := j.Output
	if !strings.Contains(output, "://") {
		output = shortPath(output)
	}
	if j.Method().LossIsResidual {
		printAccuracy(out, j, r)
	}
	display.Fprintf(out, "\nmodel   %s/%s%s(SHA-256 %s)\n", output, artifact.ModelDir, display.Raw(hashOn), r.ModelSHA256)
	display.Fprintf(out, "report  %s/%s\n", output, artifact.ReportFile)
	if _, err := os.Stat(j.Output + "/" + artifact.FoldsFile); err == nil && r.Folds != nil {
		display.Fprintf(out, "folds   %s/%s\n", output, artifact.FoldsFile)
	}
	if jobFile != "" {
		display.Fprintf(out, "job     %s\n", jobFile)
	}
	model, arguments := quoted(output), cmp.Or(words.Arguments, quoted(shortPath(job.Shown(testPath(j)))))
	display.Fprintf(out, "\nnext: parley %s %s %s\n      parley %s %s\n", words.Use, model, arguments, words.Show, model)
	return nil
}

// rareShare is the share of the rows below which a class is rare: accuracy and the default threshold then mislead.
const rareShare = 0.15

// describeRareClass says how to read the metrics of a binary classifier if a class is rare, and is empty otherwise.
func describeRareClass(r *artifact.Report) string {
	set, e := "training", r.Evaluation.Train
	if r.Evaluation.Test != nil {
		set, e = "test", r.Evaluation.Test
	} else if r.Evaluation.Holdout != nil {
		set, e = "holdout", r.Evaluation.Holdout
	}
	if e == nil || e.PositiveShare == 0 || min(e.PositiveShare, 1-e.PositiveShare) >= rareShare {
		return ""
	}
	text := fmt.Sprintf("It has %.3g%% of the %s rows, so the baseline of always predicting the common class has the accuracy %.4f.",
		100*e.PositiveShare, set, max(e.PositiveShare, 1-e.PositiveShare))
	if e.PositiveShare > 0.5 {
		return text + " For the precision and recall of the rare class, make it the positive one with data.label.map."
	}
	text += fmt.Sprintf(" The PR AUC is %.4f, against %.4f for random scores.", e.PRAUC, e.PositiveShare)
	if r.Threshold == nil {
		text += " Precision and recall are those at the default threshold: to find more positive rows, " +
			"train with model.threshold=f1, or predict with a lower --threshold."
	}
	return text
}

func printThroughput(out io.Writer, j *job.Job, r *artifact.Report, words view.Words, resumed bool) {
	epochs := fmt.Sprintf("%d epochs", r.Epochs)
	if resumed { // the time covers only the resumed epochs
		epochs = fmt.Sprintf("on to epoch %d", r.Epochs)
	}
	epochs = words.SizePhrase + epochs
	if r.Stream != nil {
		epochs = fmt.Sprintf("%d new rows", r.Stream.NewRows)
	}
	display.Fprintf(out, "%s: %s on %d rows, %d %s: %s in %.2f s (%s rows/s), %sB pushed, %sB pulled\n\n", r.Job, j.Model.Kind, r.Rows, r.Columns, words.Columns,
		epochs, r.Seconds.Train, formatCount(r.RowsPerSecond), formatCount(float64(r.Bytes.Pushed)), formatCount(float64(r.Bytes.Pulled)))
}

// printAccuracy prints the largest residual of the singular triplets.
func printAccuracy(out io.Writer, j *job.Job, r *artifact.Report) {
	largest := 0.0
	for _, t := range r.Topics {
		largest = max(largest, t.Residual)
	}
	display.Fprintf(out, "\nlargest residual ‖Aᵀu - σv‖/σ₁: %.2g, tolerance %.2g\n", largest, j.Model.Tolerance)
	for _, warning := range topicWarnings(j, r) {
		display.Fprintln(out, warning)
	}
}

// topicWarnings returns a warning if the passes ran out before convergence.
func topicWarnings(j *job.Job, r *artifact.Report) []string {
	above := 0
	for _, t := range r.Topics {
		if t.Triplet != nil && t.Residual > j.Model.Tolerance {
			above++
		}
	}
	if above == 0 || r.Epochs < j.Model.Passes {
		return nil
	}
	return []string{fmt.Sprintf("%d of %d singular triplets have not converged to the tolerance after %d passes: raise model.passes or model.tolerance",
		above, len(r.Topics), r.Epochs)}
}

// printMetrics prints a table with a column for each set of rows.
func printMetrics(out io.Writer, m *artifact.Metrics) error {
	w := newNumberTable(out, 3)
	sets, rows := comparison.Metrics(m)
	if len(rows) == 0 {
		return nil
	}
	values := map[string]artifact.MetricValues{"train": m.Train, "test": m.Test, "holdout": m.Holdout}
	display.Fprintf(w, "\t%s\t\n", display.Raw(strings.Join(sets, "\t")))
	for _, row := range rows {
		display.Fprintf(w, "%s\t", row.Title)
		for i, cell := range row.Cells {
			if x := values[sets[i]][row.Title]; terminalWidth() > 0 && strings.Contains(cell.Text, "e+") && math.Abs(x) < maxPlainNumber {
				cell.Text = fmt.Sprintf("%.4f", x) // like the others in its column
			}
			display.Fprintf(w, "%s\t", cell.Text)
		}
		display.Fprintln(w)
	}
	return w.Flush()
}

func testPath(j *job.Job) string {
	if j.Data.Test != nil {
		return j.Data.Test.Path
	}
	if job.IsBroker(j.Data.Train.Path) { // only training can read from a message broker
		return "FILE"
	}
	return j.Data.Train.Path
}
