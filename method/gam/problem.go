package gam

import (
	"context"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/trainer"
)

const (
	// maxWeights and maxEffects limit the linear weights and the effects of all outputs together, since a trainer
	// holds the whole model to evaluate it, and all effects in each pass.
	maxWeights, maxEffects = 14_000_000, 1 << 19
	// maxSearched limits the weights that the search fits, and so its time and the size of the starting point. It leaves
	// out the columns that the sample lacks.
	maxSearched = 1 << 21
	// maxOutputs limits the classes, and maxPenalties the terms of all classes together. The job stores a penalty for
	// each, and must stay below its size limit.
	maxOutputs, maxPenalties = 128, 40_000
	// maxSampleValues limits the sample's rows times its curves, and so the memory of the search.
	maxSampleValues = 1 << 24
)

// SampleRows returns the number of rows that Search should sample. If a class or an event is rare, it takes more,
// aiming at 30,000 informative rows. With many outputs it takes fewer, since memory grows with rows times outputs.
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

// Sample is the input of Search: a sample of the training rows, with the job's plan.
type Sample struct {
	// Plan is the job's plan before the search. Its manifest must have the statistics.
	Plan *plan.Plan
	// Rows are unscaled training rows. With data.split, they have their folds.
	Rows *batch.CSR
	// Spans are the features of a table. Raw says that the input is sparse instead, so that any column may be a numeric
	// feature.
	Spans []feature.Span
	Raw   bool
}

// problem is the prepared sample, which all fits share and none of them changes.
type problem struct {
	*design
	*layout // has every candidate axis, but only the curves as terms
	// byColumn and the fits number the columns by their positions in searched, and so does searchedGroups.
	searched       []uint32
	searchedGroups []basis.Group
	byColumn       *columnIndex
	oneHots        [][]entry   // for each group, the result of columnIndex.oneHot
	groupOrder     []int       // the order in which a sweep solves for the groups
	pooled         bool        // the penalties of the groups are estimated, and needsPooling holds
	lineColumns    [][]float64 // a column of ones for the bias, then each curve's line at each row
	folds          []uint8
	scaling        *scaling.Scaling
	times          []*feature.Span // the time features that get a forecast
	loss           objective.Function
	measure        objective.Function // loss without smoothing, by which fits are compared
	smoothing      float64            // the smoothing width of the pinball loss, which search.sharpen narrows
	null           []float64          // the margin of each output under the null model
	classLabels    []float32          // the label of each output's class; nil if there is one output
	multinomial    bool
	// forecastsSplit says that the data is split by a datetime that gets a forecast, so that the validation rows are
	// the latest.
	forecastsSplit bool
	// likelihood says that the loss is a classifier's negative log-likelihood, which has no dispersion to estimate.
	likelihood bool
	// vanishingCurvature says that the second derivative of the loss tends to 0 far from its minimum. See
	// maxNewtonStep.
	vanishingCurvature bool
	leastDispersion    float64
	l2                 float64 // the penalty strength of linearParts if the job sets one, and otherwise 0
	// corrects says that the fits are corrections of model.init. l2 is then only the least strength, since it was meant
	// for a model of all rows, and would let a few new ones overwrite the earlier weights.
	corrects bool
}

// Search chooses the terms of an additive model and their penalties. If they predict the validation rows no better than
// a linear model, the basis has neither, unless the job asks for a specific curve or a datetime needs a forecast. Any
// error is that of ctx, or a param.Invalid.
func Search(ctx context.Context, s *Sample) (*plan.AdditiveSearch, error) {
	byName := slices.ContainsFunc(s.Spans, func(x feature.Span) bool { return x.Spline != 0 || x.Monotone != 0 })
	plain := &plan.AdditiveSearch{Basis: &basis.Basis{Columns: uint32(s.Plan.Train.Columns)}}
	if why := s.exceededLimit(); why != "" {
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
	if (found.Basis.HasTerms() || p.pooled) && (helps || byName || len(p.times) > 0 && p.times[0].Time) {
		return found, nil
	}
	plain.Basis.Axes = found.Basis.Axes // keep the axes, whose shares describe the data
	plain.Summary = "the model is linear, since curves and pairs do not clearly lower the validation loss"
	return plain, nil
}

// exceededLimit says why the data is too large for an additive model, or returns "" if it is not.
func (s *Sample) exceededLimit() string {
	width := s.Plan.Width
	weights := s.Plan.Train.Columns * int64(width)
	if weights > maxWeights || width > maxOutputs {
		return fmt.Sprintf("an additive model has at most %d classes and %d weights, and this one would have %d and %d",
			maxOutputs, maxWeights, width, weights)
	}
	if weights <= maxSearched {
		return ""
	}
	used := batch.NewColumnIndex(s.Plan.Train.Columns)
	used.Mark(s.Rows.Columns)
	if n := len(used.Number()) * width; n > maxSearched {
		return fmt.Sprintf("the sample of an additive model uses at most %d weights, and this one would use %d",
			maxSearched, n)
	}
	return ""
}

// problem prepares the sample for the search. It returns nil if there is nothing to choose: no feature can have a curve
// or be in a pair, and one penalty will do for all.
func (s *Sample) problem() *problem {
	b, times := s.chooseAxes()
	if len(b.Terms) == 0 && len(b.Axes) < 2 && !needsPooling(b.Groups) {
		return nil
	}
	return s.problemOf(b, times)
}

// problemOf prepares the sample for a search with the axes of b, and sets their shares.
func (s *Sample) problemOf(b *basis.Basis, times []*feature.Span) *problem {
	j := *s.Plan.Job
	j.Model.Basis = b
	scaling, loss := s.Plan.For(&j).Scaling, j.Model.RowLoss()
	rows := scaling.Rows().Apply(s.weighted())
	p := &problem{design: new(design), times: times, null: scaling.Offsets, leastDispersion: 1e-12, likelihood: !loss.Margins && loss.Labels.AreClasses()}
	p.scaling = scaling
	if split := j.Data.Split; split != nil {
		p.forecastsSplit = slices.ContainsFunc(times, func(t *feature.Span) bool { return t.Time && t.Column == split.Time })
	}
	p.vanishingCurvature = p.likelihood || loss.Labels == objective.Counts
	draft := newLayout(b, s.Plan.Width, false) // only for locating the rows; the real layout needs their shares
	p.add(draft.Locator, draft.curved, rows, func(int) bool { return true })
	setShares(b, p.design)
	p.layout, p.folds = newLayout(b, s.Plan.Width, j.Model.RawPenalty), s.folds(rows)
	if len(p.null) != p.outputs {
		p.null = make([]float64, p.outputs)
	}
	if j.Model.RawPenalty || j.Auto != nil && !j.Auto.L2 {
		p.l2 = max(j.Model.L2, 1e-12) * float64(s.Plan.TrainRows)
	}
	p.setGroups()
	p.setLineColumns()
	p.setLoss(s.Plan)
	return p
}

// weighted returns the rows, with each row's weight multiplied by the weight of its class.
func (s *Sample) weighted() *batch.CSR {
	if weights := s.Plan.ClassWeights(); weights != nil {
		return trainer.ClassWeighted(s.Rows, s.Plan.Train.LabelValues(), weights)
	}
	return s.Rows
}

// folds returns the validation fold of each row whose weight is not 0. Without data.split, each run of param.Parts
// consecutive rows gets every fold once, from a random start, which keeps the folds balanced on sorted data.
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

// setGroups prepares what the solver needs for the groups.
func (p *problem) setGroups() {
	p.byColumn = indexColumns(&p.plain, int(p.Columns))
	p.groupOrder, p.pooled = p.byColumn.coarseToFine(p.Groups), p.l2 == 0 && needsPooling(p.Groups)
	p.searched, p.searchedGroups = p.byColumn.compact(p.Groups)
	p.oneHots = make([][]entry, len(p.Groups))
	parallel.Do(len(p.Groups), len(p.byColumn.rows), func(i int) {
		p.oneHots[i] = p.byColumn.oneHot(&p.searchedGroups[i], p.rows())
	})
}

func (p *problem) setLineColumns() {
	p.lineColumns = make([][]float64, 1+len(p.lines))
	p.lineColumns[0] = slices.Repeat([]float64{1}, p.rows())
	parallel.Do(len(p.lines), rowWork*len(p.lines)*p.rows(), func(curve int) {
		column, s := make([]float64, p.rows()), p.shapes[curve]
		s.addTo(column, p.design, 0, s.toCells(nil, p.lines[curve].values))
		p.lineColumns[1+curve] = column
	})
}

func (p *problem) setLoss(of *plan.Plan) {
	labels := of.Train.LabelValues()
	loss := of.Job.Model.Objective(labels)
	if loss.Labels == objective.Classes {
		p.classLabels, p.multinomial = labels, !of.Job.Model.OneAgainstRest()
		loss = objective.Of("logistic").New(objective.Settings{PositiveLabel: 1})
	}
	if loss.Margins {
		p.leastDispersion = 0.1 // with a hinge loss, most rows have no gradient, so the estimate could be near 0
	}
	p.smoothing = of.Scaling.Smoothing
	p.measure = loss.Smoothed(objective.Smoothing{})
	p.loss = loss.Smoothed(objective.Smoothing{Width: p.smoothing})
}
