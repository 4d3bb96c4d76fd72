package coordinator

// This file has what a stream job has learned so far: its position in the stream, and the metrics and drift of windows
// of rows. Each row is scored before it is learned from, so these metrics are those of unseen data. The streamWorkflow
// adds each finished step, and each checkpoint stores the result as a streamMark, so the exported fields are a stored
// format.
//
// A step covers some shards of one segment, a run of the stream's rows that the log has as a streamjob.Entry. "Scores"
// are here a streamjob.Scored, which has sums over some rows:
//   - Rows counts the usable rows, and Bad those that were left out (quarantined).
//   - Summary has the sums from which the metrics follow, and Drift the histograms of the columns.
//   - Unknown counts the values of features that the model has no parameters for.
//   - Terms counts the words of text that were looked up in the vocabulary, and Dropped those that it lacks.
//   - Changed names the columns that differ from the head, the first rows, to which the features were fitted.
//   - Outliers describes the rows whose values were clipped, and History is what the rows add to Values.
//
// Drift is measured against the baseline, which has the head's histograms, by the population stability index (PSI).

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/stream/outlier"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

// streamCursor is the beginning of a segment.
type streamCursor struct {
	// Segment is its number, counting from 0.
	Segment int64
	// Position is where it begins in the source.
	Position segment.Position
	// Scanned counts the rows before it, including bad ones.
	Scanned int64
	// Skipped counts the gaps before it, where the source had deleted rows.
	Skipped int64 `json:",omitempty"`
	// Hash is chained over all earlier segments.
	Hash string
}

// after returns the beginning of the segment that follows e, which must begin at c. e.Digest is the data hash of e's
// rows.
func (c streamCursor) after(e streamjob.Entry) streamCursor {
	return streamCursor{
		Segment:  c.Segment + 1,
		Position: c.Position.After(e.Segment),
		Scanned:  c.Scanned + e.Rows,
		Skipped:  c.Skipped + int64(len(e.Segment.Skipped)),
		Hash:     fmt.Sprintf("%x", sha256.Sum256([]byte(c.Hash+e.Digest))),
	}
}

// streamProgress is what has been learned up to a round. Its size is bounded.
type streamProgress struct {
	streamCursor
	// Shards counts the shards of the cursor's segment that have been learned from.
	Shards int
	// Entry is that segment if Shards > 0, and otherwise nil.
	Entry *streamjob.Entry `json:",omitempty"`
	// Begun counts the rows of these shards.
	Begun int64
	// Round is the number of rounds that have been applied.
	Round param.Round
	// Total has the scores of all rows.
	Total streamjob.Scored
	// Open has those of the window that is not closed yet.
	Open streamjob.Scored
	// Recent has the scores of some recent closed windows. With Rest, these are the rows on which run.publish.require
	// is checked.
	Recent streamjob.Scored
	// Rest accumulates the windows that have closed since, and replaces Recent once it has minGateRows rows.
	Rest streamjob.Scored
	// Windows are the latest closed ones, oldest first, and at most keptWindows of them.
	Windows []artifact.StreamWindow
	// BadExcess is as badExcessAfter returns it for the last step.
	BadExcess int64 `json:",omitempty"`
	// Empty is as emptyAfter returns it for the last step.
	Empty map[string]int64 `json:",omitempty"`
	// Values summarizes the recent values of the columns that have had outliers.
	Values outlier.History `json:",omitempty"`
	// HeadTerms is Total.Terms at the end of the stream's head: its first rows, to which the features were fitted.
	HeadTerms int64 `json:",omitempty"`
	// HeadDropped is Total.Dropped at that point. The two are the baseline for the warning about unknown terms.
	HeadDropped int64 `json:",omitempty"`
}

// Metrics and drift are reported for windows of consecutive rows. A window ends at each publication, or when it has a
// quarter as many rows as came before it, clamped between minWindowRows and maxWindowRows.
const (
	// minWindowRows keeps the metrics of early windows from being mostly noise.
	minWindowRows = 1000
	// maxWindowRows keeps a change visible in a stream that has run for long.
	maxWindowRows = 1 << 20
	// minGateRows is the number of rows on which a requirement or a drift is judged. Fewer would let chance decide, and
	// more would react later.
	minGateRows = 500
	// keptWindows bounds the size of the progress, which each checkpoint stores.
	keptWindows = 100
	// driftColumns is the number of columns whose drift a window keeps, for the same reason.
	driftColumns = 10
)

// add counts a finished step. step.order.Last says that it is the last one of its segment.
func (p *streamProgress) add(step *streamStep, d *driftCounter) error {
	p.Round = step.until
	p.BadExcess = p.badExcessAfter(step)
	p.Empty = p.emptyAfter(step)
	p.Shards += step.order.Shards
	p.Entry = &step.order.Entry
	p.Begun += step.rows
	if step.order.Last {
		p.streamCursor = p.after(step.order.Entry)
		p.Shards = 0
		p.Begun = 0
		p.Entry = nil
	}
	// step.scored has the trainers' responses for the step's rows, and step.sum the total of their scores.
	for _, r := range step.scored {
		p.Values = p.Values.Plus(r.Scored.History)
	}
	// Older steps weigh less and less.
	p.Values = p.Values.Decayed()
	err := cmp.Or(d.add(&p.Open, &step.sum), addScores(&p.Total, &step.sum))
	// The head is learned from first. These two follow the totals until it ends, and then keep their values.
	if p.Total.Rows <= d.headRows {
		p.HeadTerms = p.Total.Terms
		p.HeadDropped = p.Total.Dropped
	}
	return err
}

// fraction returns some/all, and 0 for no items at all.
func fraction(some, all int64) float64 { return float64(some) / float64(max(1, all)) }

// addScores adds all but the drift counts and the history.
func addScores(dst, src *streamjob.Scored) error {
	dst.Rows += src.Rows
	dst.Bad += src.Bad
	dst.Unknown += src.Unknown
	dst.Changed = dst.Changed.With(src.Changed)
	dst.Outliers = dst.Outliers.With(src.Outliers)
	dst.Terms += src.Terms
	dst.Dropped += src.Dropped
	if dst.Summary == nil {
		dst.Summary = streamjob.NewSummary()
	}
	if src.Summary == nil {
		return nil
	}
	return dst.Summary.Merge(src.Summary)
}

// windowIsFull reports whether the open window has reached its size.
func (p *streamProgress) windowIsFull() bool {
	return p.Open.Rows >= min(max((p.Total.Rows-p.Open.Rows)/4, minWindowRows), maxWindowRows)
}

// closeWindow ends the open window, unless it is empty, and adds its metrics to Windows.
func (p *streamProgress) closeWindow(now time.Time, d *driftCounter) {
	w := &p.Open
	if w.Rows+w.Bad == 0 {
		return
	}
	metrics := windowMetrics(withThreshold(d.job, plan.SetTrain, w.Summary), d.labelOffset)
	if w.Terms > 0 {
		metrics["dropped_terms"] = fraction(w.Dropped, w.Terms)
	}
	p.Windows = append(slices.Clone(p.Windows[max(0, len(p.Windows)-keptWindows+1):]), artifact.StreamWindow{
		End:         now.UTC().Round(time.Millisecond),
		FirstRow:    p.Total.Rows - w.Rows,
		Rows:        w.Rows,
		Quarantined: w.Bad,
		Clipped:     w.Outliers.Rows,
		Metrics:     metrics,
		Drift:       d.largest(&w.Drift),
	})
	_ = addScores(&p.Rest, w) // cannot fail: add has already merged the same summaries
	*w = streamjob.Scored{}
	if p.Rest.Rows >= minGateRows {
		p.Recent = p.Rest
		p.Rest = streamjob.Scored{}
	}
}

// recent returns the summary of the rows that requirements are checked on.
func (p *streamProgress) recent() *metric.Summary {
	var sum streamjob.Scored
	// These cannot fail, as in closeWindow.
	_ = addScores(&sum, &p.Recent)
	_ = addScores(&sum, &p.Rest)
	return sum.Summary
}

// withThreshold returns a copy of a summary, which may be nil, with the model's decision threshold applied. That is the
// probability from which a binary classifier predicts the positive class (model.threshold). Metrics that count
// predicted classes, such as accuracy, are then those of the saved model.
func withThreshold(j *job.Job, set plan.Set, s *metric.Summary) *metric.Summary {
	if s == nil {
		return s
	}
	own := *s
	choice.ApplyThreshold(j, map[plan.Set]*metric.Summary{set: &own})
	return &own
}

// windowMetrics returns the metrics of a summary, plus the mean label and the mean prediction, where drift shows first.
// offset is the manifest's LabelOffset, which was subtracted from labels that are too far from 0 for float32. It is
// added back to the means of a regression.
func windowMetrics(s *metric.Summary, offset float64) map[string]float64 {
	m := metricsOf(s)
	if s == nil || s.Weight == 0 {
		return m
	}
	// Weight is the total weight of the rows, and Excess the weighted sum of the predictions minus the labels. A
	// regression keeps the mean of its labels in Mean, and the other kinds their sum in LabelSum. Counts are numbers of
	// events, and Amounts the targets of gamma and Tweedie models.
	switch label := s.LabelSum / s.Weight; s.Kind {
	case metric.Regression, metric.Quantiles:
		m["mean_label"] = offset + s.Mean
		m["mean_prediction"] = offset + s.Mean + s.Excess/s.Weight
	case metric.Classification, metric.Counts, metric.Amounts:
		m["mean_label"] = label
		m["mean_prediction"] = label + s.Excess/s.Weight
	}
	return m
}

// metricsOf returns the metrics of a summary, which may be nil.
func metricsOf(s *metric.Summary) map[string]float64 {
	if s == nil {
		return map[string]float64{}
	}
	return s.Metrics()
}

// streamMark is the coordinator's part of a checkpoint, which is stored as JSON.
type streamMark struct {
	// Lineage is when this line of checkpoints began, from scratch or by a user's rollback, and identifies it.
	Lineage time.Time
	// Settings are the job's keys that a job which continues must not change, with their values
	// (job.Job.StreamSettings).
	Settings map[string]string
	// Rules is the version of the training rules that the stream began with. 0 stands for firstStreamRules.
	Rules int `json:",omitempty"`
	// Progress is what the checkpoint's parameters have learned.
	Progress streamProgress
	// History says how the lineage began.
	History streamHistory `json:",omitzero"`
}

// firstStreamRules is the version of the training rules of the streams whose checkpoints name none.
const firstStreamRules = 2

// decodeMark decodes a streamMark.
func decodeMark(text []byte) (mark streamMark, err error) {
	err = json.Unmarshal(text, &mark)
	return mark, err
}

// driftCounter compares windows with the head of the stream.
type driftCounter struct {
	// counter is nil if the head has no baseline.
	counter *drift.Counter
	// labelOffset is the LabelOffset of the head's manifest.
	labelOffset float64
	// headRows is the number of rows in the head.
	headRows int64
	// job supplies the decision threshold for the metrics of a window.
	job *job.Job
}

// newDriftCounter returns the counter for the manifest of a stream's head.
func newDriftCounter(j *job.Job, head *plan.Manifest) (driftCounter, error) {
	if head.Baseline == nil {
		return driftCounter{labelOffset: head.LabelOffset, headRows: head.Rows, job: j}, nil
	}
	baseline, err := drift.Decode(head.Baseline)
	if err != nil {
		return driftCounter{}, err
	}
	return driftCounter{drift.NewCounter(baseline, head.Columns), head.LabelOffset, head.Rows, j}, nil
}

// add adds scores with their drift counts.
func (d *driftCounter) add(dst, src *streamjob.Scored) error {
	if err := addScores(dst, src); err != nil || d.counter == nil {
		return err
	}
	return d.counter.Merge(&dst.Drift, &src.Drift)
}

// largest returns the columns that have drifted most. Shift is the PSI, or 0 if chance explains it.
func (d *driftCounter) largest(counts *drift.Counts) (all []artifact.ColumnDrift) {
	if d.counter == nil || counts.Rows == 0 {
		return nil
	}
	reports := d.counter.Reports(counts)
	slices.SortStableFunc(reports, func(a, b drift.Report) int { return cmp.Compare(b.Shift(), a.Shift()) })
	for _, r := range reports[:min(len(reports), driftColumns)] {
		all = append(all, artifact.ColumnDrift{
			Column:  r.Column,
			PSI:     r.PSI,
			Chance:  r.Chance,
			Unseen:  r.Unseen,
			Missing: r.Missing,
		})
	}
	return all
}
