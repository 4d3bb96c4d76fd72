package evaluate

// This file has a measure for weak models, whose metrics vary more from day to day than a fault changes them.

import (
	"cmp"
	"context"
	"math"

	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/diagnostics/related"
	"parley/internal/diagnostics/require"
	"parley/internal/feature"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/predict/offline"
)

const (
	// signalRows is about the most rows that require.Signal is measured on, and signalCells the most cells.
	signalRows  = 1 << 15
	signalCells = 1 << 22
)

// addSignal measures require.Signal on the test rows, or on some held-out ones.
func (g Gate) addSignal(ctx context.Context, c *artifact.Comparison, held *holdout.Set) error {
	if !g.Candidate.Job.MeasuresSignal() {
		return nil
	}
	in := offline.Input{Evaluation: true, Labeled: true}
	d, err := offline.Reread(ctx, g.Candidate.Stored, in, cmp.Or(g.Test, g.Train), held)
	if param.KindOf(err) == param.Invalid && held != nil { // as in evaluate
		d, err = offline.Reread(ctx, g.Candidate.Stored, in, g.Train, held.InAllFiles())
	}
	if err != nil {
		return err
	}
	defer d.Close()
	sample := labeledSample{categories: map[string]float64{}}
	wanted := int64(signalRows)
	if t := d.Data().Transform(); t != nil {
		wanted = min(wanted, signalCells/int64(1+len(t.Inputs())))
	}
	err = readSpread(ctx, d, offline.Unit{Rows: d.Rows}, wanted, func(b *offline.Batch) error {
		outcomes, err := g.Candidate.Outcomes(nil, &b.Features, g.Candidate.Stored.DecisionThreshold())
		if err == nil {
			sample.add(b, outcomes)
		}
		return err
	})
	c.Measures[require.Signal] = sample.signal()
	return err
}

// labeledSample has the labels of some rows, with the model's predictions and its inputs.
type labeledSample struct {
	labels []float64
	// columns has the predictions, and then each input. A category is a number from categories.
	columns    [][]float64
	isCategory []bool
	categories map[string]float64
}

func (s *labeledSample) add(b *offline.Batch, outcomes []metric.Outcome) {
	if s.columns == nil {
		s.columns = make([][]float64, 1+len(b.Inputs))
		s.isCategory = make([]bool, len(s.columns))
	}
	for row, o := range outcomes {
		if b.BadRow(row) != nil {
			continue
		}
		s.labels = append(s.labels, float64(b.Features.Labels[row]))
		s.columns[0] = append(s.columns[0], scoreOf(&o))
		for i := range b.Inputs {
			s.isCategory[1+i] = b.Inputs[i].Type == "category"
			s.columns[1+i] = append(s.columns[1+i], s.valueOf(&b.Inputs[i], row))
		}
	}
}

// scoreOf returns a number that orders predictions. Each kind of model sets some of its terms.
func scoreOf(o *metric.Outcome) float64 { return o.Margin + o.Prediction + float64(o.Predicted) }

func (s *labeledSample) valueOf(in *feature.InputValues, row int) float64 {
	switch {
	case row >= len(in.States) || in.States[row] == feature.MissingValue:
		return math.Inf(-1)
	case in.Type != "category":
		return in.Numbers[row]
	}
	code, ok := s.categories[string(in.Category(row))]
	if !ok {
		code = float64(len(s.categories))
		s.categories[string(in.Category(row))] = code
	}
	return code
}

// signal returns the largest related.Dependence of the labels on a column, and at least 0.
func (s *labeledSample) signal() (most float64) {
	const numberGroups, categoryGroups = 10, 50
	ranks := related.CenteredRanks(s.labels)
	for i, column := range s.columns {
		groups := numberGroups
		if s.isCategory[i] {
			groups = categoryGroups
		}
		most = max(most, related.Dependence(ranks, column, groups))
	}
	return most
}
