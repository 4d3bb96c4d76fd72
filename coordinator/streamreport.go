package coordinator

// This file describes a stream job to users: its part of the Status, its Result, and its warnings. It changes nothing.
// The Result serves the report of each published version, as well as that of a job that ends.
//
// The job scores each row before it learns from it. s.learned.Total has the sums over all rows, Windows the metrics and
// drift of runs of consecutive rows, and Open the sums of the run that is not closed yet. These terms recur:
//   - The head is the first rows of the stream, to which the features were fitted. Drift is measured against it, by the
//     population stability index (PSI).
//   - The lineage is the run of checkpoints and versions since the last start from scratch or user's rollback. It is
//     identified by the time at which it began. Continued counts its rows that earlier jobs have learned from.
//   - Pending segments are logged, but not fully learned. Begun counts the learned rows of the first of them.
//   - The lag is how far the source was ahead of the last segment. Quarantined rows are bad ones that were left out.
//   - A model is withheld if it fails run.publish.require, and the refusal says why. A version is adapted if it passes
//     only because it has learned from rows on which an earlier one had failed (streamgate.go).

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/stream/streamjob"
)

// status returns the state of the stream in full, as the report has it.
func (s *streamWorkflow) status() *artifact.Stream {
	p := &s.publish
	c := &s.source
	// newest is the latest published version. Its rows count as published only if it belongs to this lineage.
	newest := p.newest()
	x := &artifact.Stream{
		Began:      s.Lineage,
		Rows:       s.rows(),
		NewRows:    max(0, s.learned.Total.Rows-s.Continued),
		Segments:   s.learned.Segment,
		Lag:        c.lag.Total(),
		LagUnit:    c.lag.Unit,
		Version:    newest.Version,
		Published:  newest.Published,
		Versions:   p.versions,
		Adapted:    p.adapted,
		Offsets:    s.learned.Position.Numbers(),
		Rollbacks:  s.history.Rollbacks,
		Withheld:   p.withheld,
		Refusal:    p.refusal,
		Windows:    s.learned.Windows,
		Quarantine: s.quarantine,
	}
	if newest.Began.Equal(s.Lineage) {
		x.PublishedRows = newest.Rows
	}
	// Outliers counts the rows of which an extreme value or prediction was clipped.
	x.Clipped = s.learned.Total.Outliers.Rows
	if x.Windows == nil {
		x.Windows = []artifact.StreamWindow{}
	}
	for _, e := range s.pending() {
		x.Pending += e.Rows
	}
	x.Pending = max(0, x.Pending-s.learned.Begun)
	// test has the metrics on data.test, if the job has that and has evaluated it.
	if p.test != nil {
		x.Test = p.test.Metrics()
	}
	if c.err != nil {
		x.Unavailable = c.err.Error()
	} else if len(c.lag.Unavailable) > 0 {
		x.Unavailable = "these partitions are unavailable: " + strings.Join(c.lag.Unavailable, ", ")
	}
	return x
}

// StreamDetails returns the full form of Status.Stream, with all windows, offsets, quarantined rows and rollbacks. Once
// the job's data is released, it returns only Status.Stream.
func (m *Machine) StreamDetails() json.RawMessage {
	s, ok := m.flow.(*streamWorkflow)
	// finished.status is the final status, which is all that remains once the data of an ended job is released.
	if !ok || m.finished.status != nil {
		return m.Status(m.now).Stream
	}
	text, _ := json.Marshal(s.status()) // cannot fail: metrics encode NaN as null, and a PSI is finite
	return text
}

// describe replaces the epochs and rounds of a status, of which a stream has no fixed number.
func (s *streamWorkflow) describe(x *Status, _ time.Time) {
	brief := s.status()
	brief.Windows = brief.Windows[max(0, len(brief.Windows)-1):]
	brief.Offsets = nil
	brief.Quarantine = nil
	brief.Rollbacks = nil
	x.Stream, _ = json.Marshal(brief) // as in StreamDetails
	x.Rounds, x.Epoch, x.Epochs = 0, 0, 0
	x.Quarantined = s.learned.Total.Bad
	x.Rows = s.rows()
	x.Version = param.Version(s.learned.Round)
	x.Loss = 0
	// The loss is that of the open window if it has enough rows to judge by, or the only ones. Otherwise it is that of
	// the latest closed windows. minGateRows, 500, is the fewest rows on which a requirement or a drift is judged.
	if recent := s.learned.recent(); s.learned.Open.Rows >= minGateRows || recent.Rows == 0 && s.learned.Open.Rows > 0 {
		x.Loss = s.learned.Open.Summary.MeanLoss()
	} else {
		x.Loss = recent.MeanLoss()
	}
	switch p := &s.publish; {
	case x.Warning != "" || s.over():
	case p.lastError != "":
		x.Warning = "the last publication failed: " + p.lastError
	case brief.Unavailable != "":
		x.Warning = "the stream cannot be read: " + brief.Unavailable
	case p.refusal != "":
		x.Warning = "the last model was not published: " + p.refusal
	case slices.ContainsFunc(p.versions, func(v artifact.StreamVersion) bool { return v.Adapted }):
		// adaptation is the text of the latest warning about an adapted version.
		x.Warning = p.adaptation
	}
}

// result reports on all rows of the stream, while the manifest describes only its head.
func (s *streamWorkflow) result() Result {
	r := s.modelResult()
	r.Stream = s.status()
	// The rejection is nil unless the stream has ended and its last model was withheld.
	r.Publication = s.publish.rejection()
	r.Epochs = 1
	r.Quarantined = s.learned.Total.Bad
	r.Unknown = s.learned.Total.Unknown
	r.Rows = s.rows()
	r.Rounds = s.learned.Round
	r.DataSHA256 = s.learned.Hash
	// Trained is the fraction of the rows that this job has learned from, rather than an earlier one.
	r.Trained = float64(r.Stream.NewRows) / float64(max(1, r.Rows))
	// The job is still running, so its times count up to now. times has when each phase began.
	if s.phase == Training {
		r.TrainTime = elapsed(s.times[Training], s.now)
		r.Total = elapsed(s.times[Waiting], s.now)
	}
	r.Warnings = append(r.Warnings, s.warnings()...)
	return r
}

// warnings returns those about the rows of the stream, and about its publications.
func (s *streamWorkflow) warnings() (all []param.Warning) {
	if total := s.learned.Total; total.Bad > 0 {
		example := ""
		if n := len(s.quarantine); n > 0 {
			example = fmt.Sprintf(", the last one %s", describeBadRow(s.quarantine[n-1]))
		}
		all = append(all, param.Warningf("stream_bad_rows", "%d of %d rows of the stream were quarantined%s",
			total.Bad, total.Rows+total.Bad, example))
	}
	if n := s.learned.Total.Unknown; n > 0 {
		all = append(all, param.Warningf("stream_unknown_features", "%d values of the stream were ignored, "+
			"because their feature ids are larger than any in its head: set data.hash, and start from scratch", n))
	}
	// Skipped counts the gaps in the source, and not their rows.
	if n := s.learned.Skipped; n > 0 {
		all = append(all, param.Warningf("stream_gaps", "the source had deleted rows before they were read, "+
			"or had truncated its log or rewritten rows, in %d places that the events name: "+
			"run the job more often, or keep the rows longer and unchanged", n))
	}
	all = slices.Concat(all, s.outgrownHead(s.publish.test), s.historyWarnings())
	if text := s.publish.adaptation; text != "" {
		all = append(all, param.Warningf("stream_adapted", "%s", text))
	}
	// The last model has failed the requirements, and is published all the same.
	if s.publish.refusal != "" && !s.publish.withhold {
		all = append(all, param.Warningf("requirement_not_met", "the model is published only because of "+
			"run.publish.always: %s", s.publish.refusal))
	}
	return all
}

// outgrownHead returns warnings that the stream has changed since its head, the first rows, which fixed the features
// and their scales. Examples are new columns, unknown terms, unseen categories and outliers.
func (s *streamRun) outgrownHead(test *metric.Summary) (all []param.Warning) {
	const (
		// moreDropped is by how much the share of unknown terms must exceed that of the head, which has some too.
		moreDropped = 0.01
		// manyUnseen is the share of rows with an unseen category from which the warning is given. A few are normal.
		manyUnseen = 0.05
		// shifted is the PSI from which a shift counts as moderate by convention.
		shifted = 0.1
	)
	at := &s.learned
	all = at.outlierWarnings()
	if names := at.Total.Changed.Added; len(names) > 0 {
		all = append(all, param.Warningf("stream_new_columns",
			"these columns first appeared after the head of the stream, so the model does not use them: %s: "+
				"give their types, as in data.read={%s: number}, and train with --force", strings.Join(names, ", "),
			names[0]))
	}
	if names := at.Total.Changed.Clipped; len(names) > 0 {
		all = append(all, param.Warningf("stream_clipped_columns", "these columns did not vary in the head of the "+
			"stream, so they have no scale, and their values are clipped: %s: start from scratch on recent rows",
			strings.Join(names, ", ")))
	}
	// Terms counts the words of text that were looked up in the vocabulary, and Dropped those that it lacks.
	head := fraction(at.HeadDropped, at.HeadTerms)
	later := fraction(at.Total.Dropped-at.HeadDropped, at.Total.Terms-at.HeadTerms)
	if later > head+moreDropped {
		all = append(all, param.Warningf("stream_unknown_terms", "%.1f%% of the terms after the head of the stream "+
			"were dropped, against %.1f%% in the head, which has fixed the vocabulary: to renew it, "+
			"start from scratch on recent rows", 100*later, 100*head))
	}
	var last artifact.StreamWindow
	if n := len(at.Windows); n > 0 {
		last = at.Windows[n-1]
	}
	drifted := ""
	// The columns that have drifted most come first. Chance says that a PSI is not significant with so few rows, and
	// Unseen counts the rows with a category that the head lacks.
	for _, c := range last.Drift {
		if c.PSI <= shifted || c.Chance || last.Rows < minGateRows {
			break
		}
		drifted = cmp.Or(drifted, c.Column)
		// Fields says which of the model's columns belong to each feature, and is empty if that is unknown.
		if len(s.data.train.Fields) > 0 && c.Unseen != nil && float64(*c.Unseen) > manyUnseen*float64(last.Rows) {
			all = append(all, param.Warningf("stream_unseen_categories", "%d of the latest %d rows have a category "+
				"of %s that the fixed dictionary lacks, so it is not learned: start from scratch with data.hash, "+
				"also in the model of model.init", *c.Unseen, last.Rows, c.Column))
			break
		}
	}
	// OfStream adds the warnings about the model's quality on recent rows and on the test data. drifted is the column
	// that has drifted most, or "".
	return append(all, selfcheck.OfStream(s.data.plan, at.recent(), test, drifted)...)
}

// outlierWarnings returns the warning about clipped rows, if there are some.
func (p *streamProgress) outlierWarnings() []param.Warning {
	o := p.Total.Outliers
	if o.Rows == 0 {
		return nil
	}
	advice := "correct the source, or give the valid values in data.quality.range"
	// Prediction is the name under which clipped predictions are listed among the columns.
	if slices.Contains(o.Columns, streamjob.Prediction) {
		advice += "; if many predictions are clipped, the model has diverged: lower optimizer.rate, " +
			"or take the logarithm of skewed features"
	}
	return []param.Warning{param.Warningf("stream_outliers", "%d of %d rows of the stream were clipped, "+
		"because of outliers in %s, such as at %s: %s", o.Rows, p.Total.Rows, strings.Join(o.Columns, ", "), o.Place,
		advice)}
}
