package survey

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/job"
)

// DraftLimit is the size of a dataset beyond which a draft reads only an excerpt (docs/adr/0054-model-selection.md).
var DraftLimit = excerpt.Limit{Rows: 1_000_000, Cells: 40_000_000, Bytes: 512 << 20}

// IsSample reports whether the survey has read only an excerpt. Its counts are then estimates for the whole data, but
// Files, Bytes, SHA256 and Places describe the excerpt.
func (s *Survey) IsSample() bool { return s.scale > 1 }

// sampleOf precedes the number of rows in the first line of a job that is drafted from an excerpt.
const sampleOf = "a sample of the about "

// IsDraftOfSample reports whether a job file was drafted from an excerpt.
func IsDraftOfSample(text []byte) bool { return bytes.Contains(text, []byte("drafted from "+sampleOf)) }

// profileExcerpt returns the survey of an excerpt, or nil if all rows have to be read. That is so if the excerpt has
// too few rows or lacks a class, or if anything is wrong with it, since only the files have the line numbers for a
// message.
func (p Profiler) profileExcerpt(ctx context.Context, source datashard.Source,
	options datashard.Options) (*Survey, error) {
	progress := func(share float64) { p.Progress("sampling", share) }
	d, err := open(source, func(source datashard.Source) (*datashard.Scanner, error) {
		return datashard.OpenExcerpt(ctx, source, options, p.Limit, progress)
	})
	if err != nil {
		return nil, context.Cause(ctx)
	}
	defer d.Close() // read only
	if err := p.checkLabel(source, d); err != nil {
		return nil, err
	}
	// A filter must leave a fifth of the excerpt.
	leastRows := min(p.Limit.Rows, p.Limit.Cells/int64(max(1, len(d.Schema().Columns())))) / 20
	scan, err := d.Scan(ctx)
	if err != nil || source.Where != "" && scan.Manifest.Rows < leastRows {
		return nil, context.Cause(ctx)
	}
	s, err := p.profileRows(ctx, source, d, scan.Manifest)
	if err != nil || !s.IsSample() || s.BadRows > s.Rows/20 || s.lacksClasses(p.Label) {
		return nil, context.Cause(ctx)
	}
	if err := p.setLabel(ctx, s, options); err != nil {
		return nil, err
	}
	if s.mayHideClass(p.Given) && !p.confirmsTwoClasses(ctx, s, options) {
		return nil, context.Cause(ctx)
	}
	choosesFeatures := p.Limit != testLimit && p.observe == nil
	if choosesFeatures && (p.lacksFields(ctx, s, options) || p.lacksValues(ctx, s, options)) {
		return nil, context.Cause(ctx)
	}
	return s, nil
}

// lacksFields reports whether jsonl has fields that its excerpt lacks. Any line may bring one, so it looks at all.
// After an error it returns true, and leaves the message to the profile of all rows.
func (p Profiler) lacksFields(ctx context.Context, s *Survey, options datashard.Options) bool {
	if s.Format != "jsonl" {
		return false
	}
	p.Progress("looking for rare fields", 0)
	all, err := p.openAll(ctx, s.source, options)
	if err != nil {
		return true
	}
	defer all.Close() // read only
	return slices.ContainsFunc(all.Schema().Columns(), func(name string) bool { return s.column(name) == nil })
}

// lacksValues reports whether an excerpt has missed the values of a column that it would leave out: an empty one, or a
// constant datetime. It reads these columns in all rows. After an error it returns true, and leaves the message to the
// profile of all columns.
func (p Profiler) lacksValues(ctx context.Context, s *Survey, options datashard.Options) bool {
	isIdle := func(c *Column) bool { return c.Type == Empty || c.Type == Time && c.Distinct < 2 }
	source := s.source
	source.Select = nil
	for i := range s.Columns {
		if c := &s.Columns[i]; isIdle(c) && c.Name != "" && !c.typed.IsKey && source.GivenRead[c.Name] != "ignore" {
			source.Select = append(source.Select, c.Name)
		}
	}
	if source.Select == nil {
		return false
	}
	progress := func(_ string, share float64) { p.Progress("looking for rare values", share) }
	all, err := Profiler{Progress: progress}.Profile(ctx, source, options)
	return err != nil || slices.ContainsFunc(source.Select, func(name string) bool {
		return all.column(name) != nil && !isIdle(all.column(name))
	})
}

// mayHideClass reports whether a draft would map two classes and also allow bad rows. Its job would then skip the rows
// of a third class, instead of rejecting them. given may be nil.
func (s *Survey) mayHideClass(given *job.Job) bool {
	d := &jobDraft{survey: s, given: cmp.Or(given, new(job.Job))}
	if s.Label == nil || s.Label.Values.Distinct != 2 || !d.supervised() || d.mapsLabel() {
		return false
	}
	goal, quality := s.guessTask(), d.given.Data.Quality
	maps := goal.option != "" && (given == nil || !goal.needsNoMap(given))
	return maps && (d.badRows() > 0 || quality != nil && quality.MaxBadRows > 0)
}

// confirmsTwoClasses reads only the labels of all rows, and reports whether they have two classes. After an error it
// returns false, and leaves the message to the profile of all columns.
func (p Profiler) confirmsTwoClasses(ctx context.Context, s *Survey, options datashard.Options) bool {
	source := s.source
	source.Select = []string{s.Label.Column}
	progress := func(_ string, share float64) { p.Progress("looking for rare classes", share) }
	all, err := Profiler{Label: s.Label.Column, Progress: progress}.Profile(ctx, source, options)
	return err == nil && all.Label.Values.Distinct == 2
}

// lacksClasses reports whether the label has fewer than two values. If it is not given, a column with a label's name
// counts.
func (s *Survey) lacksClasses(label string) bool {
	if s.Sparse != nil {
		return s.Sparse.Labels.Distinct < 2
	}
	return slices.ContainsFunc(s.Columns, func(c Column) bool {
		if label == "" {
			return c.Distinct < 2 && slices.Contains(outcomeNames, plainName(c.Name))
		}
		return c.Distinct < 2 && c.Name == label
	})
}

// extrapolate turns the counts of an excerpt into estimates for the whole data.
func (s *Survey) extrapolate() {
	s.grow(&s.Rows, &s.BadRows)
	for i := range s.Columns {
		s.extrapolateColumn(&s.Columns[i])
	}
	if s.Sparse != nil {
		s.extrapolateColumn(&s.Sparse.Labels)
	}
}

func (s *Survey) extrapolateColumn(c *Column) {
	s.grow(&c.Values, &c.Missing, &c.NotNumbers, &c.mismatches, &c.negatives)
	s.grow(&c.infinite[0], &c.infinite[1], &c.rarest)
	for i := range c.Top {
		s.grow(&c.Top[i].Rows)
	}
}

// grow scales counts of the rows that were read to all rows.
func (s *Survey) grow(counts ...*int64) {
	for _, n := range counts {
		*n = int64(math.Round(float64(*n) * s.scale))
	}
}

// allowedBadRows returns data.quality.max_bad_rows. After a sample it leaves room for three standard errors, and for
// bad rows that are too rare to be sampled. But a map of the classes makes bad rows of a further class, which must not
// be lost: see also mayHideClass.
func (d *jobDraft) allowedBadRows() int64 {
	n, scale := d.badRows(), d.survey.scale
	if !d.survey.IsSample() || n == 0 && d.goal.option != "" {
		return n
	}
	return n + int64(3*(math.Sqrt(float64(n)*scale)+scale))
}
