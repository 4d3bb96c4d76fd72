package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"

	"parley/datashard/connector/stage"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/report/comparison"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict/view"
	"parley/runner"
)

// printReport prints the result of a job that is done. embedded says that its nodes were in this process.
func printReport(r *runner.Result, asJSON, embedded bool) error {
	if !asJSON {
		return printResult(os.Stdout, r, embedded)
	}
	text, err := json.MarshalIndent(r.Report, "", "  ")
	if err != nil {
		return exit.With(exit.Failed, err)
	}
	display.Println(display.JSON(text))
	printWarnings(r.Report.Warnings...)
	return nil
}

// printResult prints the metrics, the location of the model, and suggested next commands.
func printResult(out io.Writer, result *runner.Result, embedded bool) error {
	j, r := new(*result.Job), result.Report
	j.Data.Refit = r.Refit != nil // a time limit may have skipped it
	if result.Trained != nil && terminalWidth() > 0 {
		j.Model = result.Trained.Model
	}
	columns, hashOn, words := terminalWidth(), "  ", view.Of(j.Model.Kind).Words(j, r)
	if result.Trained != nil { // only the saved job says whether training has found curves
		trained := view.Of(j.Model.Kind).Words(result.Trained, r)
		words.Model = trained.Model
		words.Kind = trained.Kind
	}
	if columns > 0 {
		hashOn = "\n  "
		text := fmt.Sprintf("Trained %s, on %d rows in %.1f s.%s", words.Model, r.Rows, r.Seconds.Total, describeHoldout(j, words))
		text += words.SizeSentence
		if rows, sampled := r.Metrics.Train["rows"]; sampled {
			text += fmt.Sprintf(" The training metrics are of a sample of %.0f rows.", rows)
		}
		display.Fprintf(out, "\n%s\n\n", display.Raw(wrap(display.Escape(text), "", columns)))
	} else {
		printThroughput(out, r, words, result.Resumed, embedded)
	}
	if err := printMetrics(out, &r.Metrics); err != nil {
		return err
	}
	if text := describeStandardError(r, j.Model.About().RunsCode); text != "" {
		display.Fprintf(out, "\n%s\n", display.Raw(wrap(text, "", cmp.Or(columns, math.MaxInt))))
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
		output = access.ShortPath(output)
	}
	if j.Method().LossIsResidual {
		printAccuracy(out, j, r)
	}
	printVerdict(out, result)
	// A rejected model and an earlier version have their report in their own directory.
	modelDir := strings.TrimPrefix(result.ModelPath(), strings.TrimRight(j.Output, "/"))
	reportDir := strings.TrimSuffix(modelDir, "/"+artifact.ModelDir)
	display.Fprintf(out, "\nmodel   %s%s%s(SHA-256 %s)\n", output, modelDir, display.Raw(hashOn), r.ModelSHA256)
	output += reportDir
	display.Fprintf(out, "report  %s/%s\n", output, artifact.ReportFile)
	if _, err := os.Stat(j.Output + reportDir + "/" + artifact.FoldsFile); err == nil && r.Folds != nil {
		display.Fprintf(out, "folds   %s/%s\n", output, artifact.FoldsFile)
	}
	if result.JobFile != "" {
		display.Fprintf(out, "job     %s\n", result.JobFile)
	}
	model, arguments := access.Quoted(output), cmp.Or(words.Arguments, access.Quoted(access.ShortPath(job.Location(testPath(j)).String())))
	if name := cmp.Or(j.Data.Test, &j.Data.Train).Encoding; name != "" && words.Arguments == "" {
		arguments += " --encoding " + name
	}
	display.Fprintf(out, "\nnext: parley %s %s %s%s\n      parley %s %s\n", words.Use, model, arguments, words.UseFlags, words.Show, model)
	return nil
}

// printVerdict prints what run.publish has required of a model, and what has become of it.
func printVerdict(out io.Writer, result *runner.Result) {
	p := result.Report.Publication
	if p == nil {
		return
	}
	display.Fprintln(out)
	if w := result.Report.Window; w != nil {
		display.Fprintf(out, "window   %v\n", w)
	}
	switch c := p.Comparison; {
	case c == nil || c.Against == 0 || c.Set == "" || c.Incomparable != "":
	case c.Recorded:
		display.Fprintf(out, "against  version %d, as measured before it has learned the %s rows\n", c.Against, c.Set)
	case c.UnseenRows > 0:
		display.Fprintf(out, "against  version %d, on the %d %s rows that are new to it\n", c.Against, c.UnseenRows, c.Set)
	default:
		display.Fprintf(out, "against  version %d, on %.0f %s rows\n", c.Against, c.Measures["rows"], c.Set)
	}
	for _, fault := range p.Faults {
		display.Fprintf(out, "FAILED   %s\n", fault)
	}
	for _, r := range p.Requirements {
		verdict := "passed"
		if !r.Passed {
			verdict = "FAILED"
		}
		display.Fprintf(out, "%s   %s\n", verdict, r)
	}
	for _, requirement := range p.Skipped {
		display.Fprintf(out, "skipped  %s (%s)\n", requirement, p.WhySkipped())
	}
	if p.PromotedFrom != "" {
		display.Fprintln(out, "promoted by hand, whatever the requirements say")
	}
	switch {
	case p.Rejected():
		display.Fprintln(out, "version  none: the model is rejected")
	case p.Version == result.Current:
		display.Fprintf(out, "version  %d, the current one\n", p.Version)
	default:
		display.Fprintf(out, "version  %d; the current one is %d\n", p.Version, result.Current)
	}
}

// describeStandardError says how uncertain the loss of the held-out or test rows is, if they are few or it is large.
func describeStandardError(r *artifact.Report, hasOwnLoss bool) string {
	const fewRows, largeShare = 1000, 0.05
	e := r.StandardError
	if e == nil {
		return ""
	}
	loss := cmp.Or(r.Metrics.Holdout[e.Metric], r.Metrics.Test[e.Metric])
	text := fmt.Sprintf("On these %d %s rows, the %s has a standard error of about %s.", e.Rows, e.Set, e.Metric,
		strconv.FormatFloat(e.Value, 'f', max(0, 1-int(math.Floor(linalg.Log(e.Value)/math.Ln10))), 64))
	switch {
	case hasOwnLoss && e.Rows >= fewRows: // the share means nothing, since such a loss may have any offset
		return ""
	case hasOwnLoss:
	case e.Rows >= fewRows && e.Value < largeShare*loss:
		return ""
	case e.Value > loss/2:
		return text + " A single large error can outweigh all others, so new rows may have several times the loss."
	case r.Split != nil:
		return text + " It is larger if the rows of a group or a period have similar errors."
	}
	return text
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

// printThroughput prints the first line of a result in a pipe. It has the traffic only if that has crossed a network,
// which it does not between nodes in this process.
func printThroughput(out io.Writer, r *artifact.Report, words view.Words, resumed, embedded bool) {
	traffic := ""
	if !embedded && r.Bytes.Pushed > 0 {
		traffic = fmt.Sprintf(", %sB pushed, %sB pulled",
			formatCount(float64(r.Bytes.Pushed)), formatCount(float64(r.Bytes.Pulled)))
	}
	epochs := fmt.Sprintf("%d epochs", r.Epochs)
	if resumed { // the time covers only the resumed epochs
		epochs = fmt.Sprintf("on to epoch %d", r.Epochs)
	}
	epochs = words.SizePhrase + epochs
	if r.Stream != nil {
		epochs = fmt.Sprintf("%d new rows", r.Stream.NewRows)
	}
	display.Fprintf(out, "%s: %s on %d rows, %d %s: %s in %.2f s (%s rows/s)%s\n\n",
		r.Job, words.Kind, r.Rows, r.Columns, words.Columns,
		epochs, r.Seconds.Train, formatCount(r.RowsPerSecond), traffic)
}

// printAccuracy prints the largest residual of the singular triplets.
func printAccuracy(out io.Writer, j *job.Job, r *artifact.Report) {
	largest := 0.0
	for _, t := range r.Topics {
		largest = max(largest, t.Residual)
	}
	display.Fprintf(out, "\nlargest residual ‖Aᵀu - σv‖/σ₁: %.2g, tolerance %.2g\n", largest, j.Model.Tolerance)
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

// testPath returns the data for the command that is suggested after training.
func testPath(j *job.Job) string {
	path := cmp.Or(j.Data.Test, &j.Data.Train).Path
	if path.IsBroker() || stage.Wrote(j.Data.Stage, path.Full()) { // only training reads a broker, and staged rows are deleted
		return "FILE"
	}
	return path.Full()
}

// printFolds prints the mean and the standard deviation of each metric. c may be nil.
func printFolds(out io.Writer, c *artifact.CrossValidation) error {
	if c == nil {
		return nil
	}
	display.Fprintf(out, "\nCross-validation on %d folds:\n\n", len(c.Metrics))
	w := newNumberTable(out, 3)
	display.Fprintf(w, "\tmean\tstd\t\n")
	var partial []string
	for _, name := range artifact.MetricNames(c.Mean) {
		if n := len(c.Values(name)); n < len(c.Metrics) {
			partial = append(partial, fmt.Sprintf("%s in %d", name, n))
		}
		switch mean := c.Mean[name]; {
		case math.IsNaN(mean):
			display.Fprintf(w, "%s\t-\t-\t\n", name)
		case math.IsNaN(c.Std[name]):
			display.Fprintf(w, "%s\t%.4f\t-\t\n", name, mean)
		case mean != 0 && math.Abs(mean) < 0.001:
			display.Fprintf(w, "%s\t%.3e\t%.3e\t\n", name, mean, c.Std[name])
		default:
			display.Fprintf(w, "%s\t%.4f\t%.4f\t\n", name, mean, c.Std[name])
		}
	}
	err := w.Flush()
	if partial != nil {
		display.Fprintf(out, "\nSome metrics are defined only in some folds, and are averaged over these: %s.\n"+
			"The other folds lack a class, or have only one label. Fewer folds avoid that.\n", strings.Join(partial, ", "))
	}
	return err
}
