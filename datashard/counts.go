package datashard

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// Whether weights are counts is detected from a sample of countsSampleRows rows. Data with more than maxDetectedRows
// rows is only treated as counted if the job says so, since its repeated rows would be shuffled only within each shard.
const countsSampleRows, maxDetectedRows = 1 << 18, groupRows

// indexNames are the usual names of a column that merely numbers the rows. It is ignored when rows are compared.
var indexNames = []string{"", "id", "index", "unnamed: 0"}

// DetectCounts decides whether the weights are frequencies, and sets Counted and WhyCounted in the manifest.
func (s *ScanResult) DetectCounts(ctx context.Context, w *job.Weight) error {
	m := s.Manifest
	if w.Counts != nil && !*w.Counts || w.Map != nil {
		return nil
	}
	g, err := s.grouping(ctx, w.Column)
	switch {
	case err != nil:
		return err
	case w.AreCounts() && g.Invalid != "":
		return param.Errorf(param.Invalid, "%s: the weight %s is no count (a whole number up to 1e12): correct it, or remove data.weight.counts", s.source.Path, g.Invalid)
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

// grouping reads a sample of the rows and groups those with equal features, to tell whether the data was aggregated, as
// by GROUP BY. weight is the name of the weight column.
func (s *ScanResult) grouping(ctx context.Context, weight string) (*datastats.Grouping, error) {
	m := s.Manifest
	want, label := s.schema.plan.Want(), s.schema.plan.LabelColumn()
	g := datastats.NewGrouping()
	r := s.schema.newRowParser(m)
	add := func(r *rowParser, _ rowRun) error {
		r.table.Expand()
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
				cells.Features = append(cells.Features, 0)
			}
			g.Add(cells)
		}
		return nil
	}
	for _, shard := range plan.SampleOrder(m) {
		if g.Rows >= countsSampleRows || g.Invalid != "" {
			break
		}
		if err := s.locator.cells(ctx, r, []plan.Shard{shard}, want, add); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// singleRowShare returns the sampling rate that keeps a ReadSample within size after rows are repeated by their counts.
func (l *Loader) singleRowShare(ctx context.Context, size int64) (float64, error) {
	if !l.manifest.Counted {
		return 1, nil
	}
	var total atomic.Int64
	err := l.ReadSample(ctx, size, false, func(_ int, b *Batch, good []int) {
		for _, row := range good {
			total.Add(batch.Count(batch.Weight(b.Features.Weights, row)))
		}
	})
	return min(1, float64(size)/float64(total.Load())), err
}

// singleRows repeats each row about share times its count, by systematic sampling.
func singleRows(b *Batch, rows []int, share float64) (repeated []int) {
	due := 0.5
	for _, row := range rows {
		for due += float64(share * float64(batch.Count(batch.Weight(b.Features.Weights, row)))); due >= 1; due-- {
			repeated = append(repeated, row)
		}
	}
	return repeated
}
