package gam

import (
	"context"
	"fmt"
	"slices"

	"parley/internal/basis"
	"parley/internal/batch"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

const (
	// maxWeights and maxEffects bound the two kinds of parameters over all outputs, so that a round is one message.
	maxWeights, maxEffects = 1 << 21, 1 << 19
	// maxOutputs bounds the classes, and maxPenalties their terms, which keeps the job below its size limit.
	maxOutputs, maxPenalties = 128, 40_000
	// maxSampleValues bounds the rows of the sample times its curves.
	maxSampleValues = 1 << 24
)

// SampleRows returns how many rows the search needs of a plan's data. Rare labels need more, and its memory grows
// with rows times outputs.
func SampleRows(p *plan.Plan) int {
	const usual, most, informative = 1 << 17, 1 << 19, 30_000
	s, share := p.Train.Statistics, 1.0
	switch p.Job.Model.RowLoss().Labels {
	case objective.Counts:
		share = float64(s.Events) / float64(s.Rows)
	case objective.TwoClasses, objective.Classes:
		share = 1 - slices.Max(s.Shares(p.Train.LabelRows()))
	}
	return min(int(max(usual, min(most, informative/share))), max(1<<14, 1<<20/p.Width))
}

// Sample is what the search works on.
type Sample struct {
	// Plan is that of the job before the search. Its manifest has the statistics.
	Plan *plan.Plan
	// Rows are training rows in their own units, with their folds under data.split.
	Rows *batch.CSR
	// Spans are the features of a table. Raw says that rows are sparse, and any column may be a number.
	Spans []feature.Span
	Raw   bool
}

// problem is the sample as all fits see it. They do not change it.
type problem struct {
	*design
	*layout     // with all axes, and the curves
	byColumn    *columnIndex
	lineColumns [][]float64 // ones, and the line of each curve at the rows
	folds       []uint8
	times       []*feature.Span // that get a forecast
	loss        objective.Function
	measure     objective.Function // the same without smoothing
	smoothing   float64            // of loss; only the search changes it, between its steps
	null        []float64          // margins of the null model
	classLabels []float32          // nil for one output
	multinomial bool
	// forecastsSplit says that the validation rows are the latest of a datetime that gets a forecast.
	forecastsSplit bool
	// likelihood says that the loss is a negative log-likelihood without a dispersion of its own.
	likelihood bool
	// vanishingCurvature says that the loss has next to no curvature far from its minimum.
	vanishingCurvature bool
	leastDispersion    float64
	l2                 float64 // the penalty of linearParts if the job gives one, else 0
}

// Search chooses the terms of an additive model and their penalties. If they predict held-out rows no better
// than a linear model, and the job asks for none by name, and no datetime needs a forecast, the basis has no terms.
// The error is that of ctx, or param.Invalid.
func Search(ctx context.Context, s *Sample) (*plan.AdditiveSearch, error) {
	byName := slices.ContainsFunc(s.Spans, func(x feature.Span) bool { return x.Spline != 0 || x.Monotone != 0 })
	plain := &plan.AdditiveSearch{Basis: &basis.Basis{Columns: uint32(s.Plan.Train.Columns)}}
	if columns, width := s.Plan.Train.Columns, s.Plan.Width; columns*int64(width) > maxWeights || width > maxOutputs {
		why := fmt.Sprintf("an additive model has at most %d classes and %d weights, and this one would have %d and %d", maxOutputs, maxWeights, width, columns*int64(width))
		if byName {
			return nil, param.Errorf(param.Invalid, "%s: raise min_count of the features with the most categories, or remove spline and monotone", why)
		}
		plain.Summary = "the model is linear, since " + why
		return plain, nil
	}
	p := s.problem()
	if p == nil {
		plain.Summary = "the model is linear, since no feature can have a curve or be in a pair"
		return plain, nil
	}
	c := newSearch(ctx, p, s.Plan)
	helps := c.run()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	found := c.result()
	if found.Basis.HasTerms() && (helps || byName || len(p.times) > 0 && p.times[0].Time) {
		return found, nil
	}
	plain.Basis.Axes = found.Basis.Axes // for their shares
	plain.Summary = "the model is linear, since curves and pairs do not clearly lower the validation loss"
	return plain, nil
}

// problem returns nil if there is nothing to search.
func (s *Sample) problem() *problem {
	j := *s.Plan.Job
	b, times := s.chooseAxes()
	if len(b.Terms) == 0 && len(b.Axes) < 2 {
		return nil
	}
	j.Model.Basis = b
	scaling, loss := s.Plan.For(&j).Scaling, j.Model.RowLoss()
	rows := scaling.Rows().Apply(s.weighted())
	p := &problem{design: new(design), times: times, null: scaling.Offsets, leastDispersion: 1e-12, likelihood: !loss.Margins && loss.Labels.AreClasses()}
	if split := j.Data.Split; split != nil {
		p.forecastsSplit = slices.ContainsFunc(times, func(t *feature.Span) bool { return t.Time && t.Column == split.Time })
	}
	p.vanishingCurvature = p.likelihood || loss.Labels == objective.Counts
	draft := newLayout(b, s.Plan.Width, false) // its lines and shapes lack the shares
	p.add(draft.Locator, draft.curved, rows, func(int) bool { return true })
	setShares(b, p.design)
	p.layout, p.byColumn, p.folds = newLayout(b, s.Plan.Width, j.Model.RawPenalty), indexColumns(&p.plain, int(b.Columns)), s.folds(rows)
	if len(p.null) != p.outputs {
		p.null = make([]float64, p.outputs)
	}
	if j.Model.RawPenalty || j.Open != nil && !j.Open.L2 {
		p.l2 = max(j.Model.L2, 1e-12) * float64(s.Plan.TrainRows)
	}
	p.setLineColumns()
	p.setLoss(s.Plan)
	return p
}

// weighted returns the rows with the weights of their classes.
func (s *Sample) weighted() *batch.CSR {
	rows, weights, labels := *s.Rows, s.Plan.ClassWeights(), s.Plan.Train.LabelValues()
	if weights == nil {
		return s.Rows
	}
	rows.Weights = make([]float32, rows.Rows())
	for i, label := range rows.Labels {
		if k, ok := slices.BinarySearch(labels, label); ok {
			rows.Weights[i] = float32(batch.Weight(s.Rows.Weights, i)) * weights[k]
		}
	}
	return &rows
}

// folds returns those of the rows that have a weight. Without data.split each run of rows has one of every fold.
func (s *Sample) folds(rows *batch.CSR) (folds []uint8) {
	seed := linalg.Mix(s.Plan.Job.Run.Seed)
	for i := range rows.Rows() {
		switch n := uint64(len(folds)); {
		case batch.Weight(rows.Weights, i) == 0:
		case rows.Folds != nil:
			folds = append(folds, rows.Folds[i])
		default:
			folds = append(folds, uint8(1+(n+linalg.Mix(seed+n/param.Parts)>>8)%param.Parts))
		}
	}
	return folds
}

func (p *problem) setLineColumns() {
	p.lineColumns = [][]float64{slices.Repeat([]float64{1}, p.rows())}
	for curve, line := range p.lines {
		column, cells := make([]float64, p.rows()), make([][4]float64, len(line.values))
		p.shapes[curve].toCells(cells, line.values)
		p.shapes[curve].addTo(column, p.design, cells)
		p.lineColumns = append(p.lineColumns, column)
	}
}

func (p *problem) setLoss(of *plan.Plan) {
	labels := of.Train.LabelValues()
	loss := of.Job.Model.Objective(labels)
	if loss.Labels == objective.Classes {
		p.classLabels, p.multinomial = labels, !of.Job.Model.OneAgainstRest()
		loss = objective.Of("logistic").New(objective.Settings{PositiveLabel: 1})
	}
	if loss.Margins {
		p.leastDispersion = 0.1 // rows beyond the margin have no gradient
	}
	p.smoothing = of.Scaling.Smoothing
	p.measure = loss.Smoothed(objective.Smoothing{})
	p.loss = loss.Smoothed(objective.Smoothing{Width: p.smoothing})
}
