package datashard

import (
	"context"
	"slices"
	"strings"

	"parley/datashard/expansion"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file decides, right after the scan, what the weights of the rows mean. They may be counts, so that a row stands
// for that many equal observations, as after GROUP BY. Package expansion then repeats such rows
// (docs/adr/0045-counts.md).
//
// node/agent calls DetectCounts on the trainer that has assembled the manifest. The evidence comes from a
// datastats.Grouping, which compares the rows of a sample. It is Whole if the weights are whole numbers and not all
// equal. It is Aggregated if the rows also look like the result of GROUP BY over features and label. Its Invalid is a
// weight that cannot be a count, or empty.

const (
	// countsSampleRows is the size of the sample in which rows are compared. It bounds the time and the memory of that.
	countsSampleRows = 1 << 18
	// maxDetectedRows is the most rows of data whose weights are taken for counts unless the job says so. It is 2²⁰,
	// the most rows that package expansion shuffles together in memory. In larger data, the repeated rows would be
	// shuffled only within each shard.
	maxDetectedRows = expansion.GroupRows
)

// indexNames are the usual names of a column that merely numbers the rows. It is ignored when rows are compared.
var indexNames = []string{"", "id", "index", "unnamed: 0"}

// DetectCounts decides whether the weights are counts, and sets Counted in the manifest. WhyCounted explains to the
// user a decision that the job has left open, whichever way it went. w is data.weight. If that says that they are
// counts (AreCounts), a sampled weight that is no count is an Invalid error.
func (s *ScanResult) DetectCounts(ctx context.Context, w *job.Weight) error {
	m := s.Manifest
	// Counts is data.weight.counts, which is nil if the job leaves it open. Map is data.weight.map, which assigns the
	// weights to the values of a column.
	if w.Counts != nil && !*w.Counts || w.Map != nil { // the job has ruled counts out
		return nil
	}
	g, err := s.sampleGrouping(ctx, w.Column)
	switch {
	case err != nil:
		return err
	case w.AreCounts() && g.Invalid != "":
		return param.Errorf(param.Invalid, "%s: the weight %s is no count (a whole number up to 1e12): correct it, "+
			"or remove data.weight.counts", s.source.Path, g.Invalid)
	case w.AreCounts():
		m.Counted = true
	case g.Aggregated() && m.Rows <= maxDetectedRows:
		m.Counted = true
		m.WhyCounted = "the weights are whole numbers, and equal features have different labels, as after GROUP BY, " +
			"so a row stands for that many rows; set it to false for other weights"
	case g.Whole():
		m.WhyCounted = "only the ratios of the weights matter; set it to true if a row stands for that many equal rows"
	}
	return nil
}

// sampleGrouping reads a sample of the rows and groups those with equal features, to tell whether the data was
// aggregated, as by GROUP BY. weight is the name of the weight column.
func (s *ScanResult) sampleGrouping(ctx context.Context, weight string) (*datastats.Grouping, error) {
	m := s.Manifest
	// The schema's plan is the job's features, bound to the columns. Want has the positions of all columns that it
	// reads.
	want := s.schema.plan.Want()
	label := s.schema.plan.LabelColumn()
	g := datastats.NewGrouping()
	r := s.schema.newRowParser(m)
	add := func(r *rowParser, _ rowRun) error {
		r.table.Expand() // turns dictionary-encoded columns into plain ones
		for row := range r.table.Rows {
			var cells datastats.GroupedRow
			for i, column := range want {
				switch c, name := &r.table.Columns[i], s.schema.names[column]; {
				case r.table.Bad.Has(row) || c.IsMissing(row):
				case name == weight:
					cells.Weight = c.AppendText(nil, row)
				case name == label:
					cells.Label = c.AppendText(nil, row)
				case !slices.Contains(indexNames, strings.ToLower(name)):
					cells.Features = c.AppendText(cells.Features, row)
				}
				cells.Features = append(cells.Features, 0) // keeps the cells apart
			}
			g.Add(cells)
		}
		return nil
	}
	// The order is random but fixed, so that the sample also represents sorted data.
	for _, shard := range plan.SampleOrder(m) {
		if g.Rows >= countsSampleRows || g.Invalid != "" {
			break
		}
		if err := s.locator.eachParsedRun(ctx, r, []plan.Shard{shard}, want, add); err != nil {
			return nil, err
		}
	}
	return g, nil
}
