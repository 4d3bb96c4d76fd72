package objective

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/expression"
	"parley/internal/numeric/stats"
)

// NullFit has what training must know of a custom loss, and knows of the others by formulas: its null model, its units
// and its shape. It is measured on a sample of the rows.
type NullFit struct {
	Margin float64 // the constant with the least loss
	// Spread is the unit of margins, and Curvature that of Hessians. For half the squared error they are the standard
	// deviation of the labels and 1. Spread is 1 unless the link is the identity.
	Spread, Curvature float64
	// Stopping rules compare ratios of losses, so training subtracts a baseline, the loss of a perfect prediction. With
	// RowBaseline that is each row's loss where the prediction equals its label, and otherwise the constant Baseline.
	// Excess is the mean loss of the null model above it.
	RowBaseline      bool
	Baseline, Excess float64
	// Flat says that Newton steps would overshoot, because the Hessian is small, zero or negative, or the loss has a corner.
	Flat bool
	// Redescends says that many rows start so far from their labels that the loss has begun to level off, as Tukey's does.
	// Those rows hardly pull at the model, which may then stay in a local minimum.
	Redescends bool `json:",omitempty"`
	// Outliers is the share of a flat loss's excess that is due to far outliers, and that no model is expected to remove.
	Outliers float64
	// Label is one for which the loss is defined. Rows of weight 0 get it, since their weight would not cancel a NaN.
	Label float32

	distance float64 // the median one of the labels from Margin, if the loss redescends
}

// UseLabelUnits takes the units of a loss that redescends from the labels, as a model with penalized weights needs them.
// The gradients describe only the rows near the null model. In their unit the weights may be huge, and the penalty
// would pull them back to the null model.
func (fit *NullFit) UseLabelUnits() {
	// The null model gets this loss in standardized units. That is well above the 1/2 of the squared loss, so that a
	// penalty that was chosen for a convex loss does not outweigh this one.
	const nullLoss = 4
	if fit.Redescends && fit.Excess > 0 {
		fit.Excess, fit.Outliers = fit.Excess/(1-fit.Outliers), 0
		fit.Spread, fit.Curvature = fit.distance, fit.Excess/(nullLoss*fit.distance*fit.distance)
	}
}

// NullRow is a row without its features. Offset is added to its margin. The Label of a class is 0 or 1.
type NullRow struct {
	Label          float32
	Weight, Offset float64
}

// nullProblem is a custom loss in its raw units, with the rows that a constant is fitted to.
type nullProblem struct {
	*custom
	rows []NullRow
}

// FitNull fits the null model to rows of positive weight. start is the null margin of the reference loss.
func (f *Formula) FitNull(rows []NullRow, start float64) (*NullFit, error) {
	p := nullProblem{newCustom(f, Settings{PositiveLabel: 1}), rows}
	if slope, _ := p.slope(start); math.IsNaN(slope) {
		return nil, p.undefined(start)
	}
	start = p.thinned(2048).robustStart(start)
	p.Null.Spread = p.distance(start, 0)
	margin, found := p.minimize(start)
	if !found {
		return nil, errors.New("its null model diverges: no finite constant prediction minimizes the loss on the training rows: " +
			"check its signs, and that it rises for predictions that are too high and too low; a cost that is linear in a probability does not, so weight the log loss instead")
	}
	if err := p.thinned(4096).checkDomain(); err != nil {
		return nil, err
	}
	fit := &NullFit{Margin: margin, Label: rows[0].Label}
	fit.Spread, fit.Curvature = p.units(margin)
	fit.Flat = p.thinned(512).isFlat(fit)
	p.thinned(4096).setBaseline(fit)
	if fit.Flat && p.reference.Link == Identity {
		if fit.Redescends = fit.Baseline == 0 && f.loss().ShiftInvariant() && p.thinned(512).redescends(margin); fit.Redescends {
			fit.distance = p.distance(margin, 10*nullPrecision*p.Null.Spread)
		}
		p.discountOutliers(fit)
	}
	if !linalg.FiniteScalar(fit.Excess + fit.Spread + fit.Curvature + 1/fit.Curvature) {
		return nil, errors.New("its values or gradients on the training rows are too extreme to compute with: scale its terms, or the labels")
	}
	return fit, nil
}

// undefined names the first row that has no gradient at a margin.
func (p nullProblem) undefined(margin float64) error {
	r := p.rows[max(0, slices.IndexFunc(p.rows, func(r NullRow) bool {
		_, gradient := p.Gradient(margin+r.Offset, r.Label)
		return !linalg.FiniteScalar(gradient)
	}))]
	return fmt.Errorf("is NaN or infinite for a row with the label %v and the prediction %.6g: %s",
		r.Label, p.reference.Link.Inverse(margin+r.Offset), DomainAdvice)
}

// DomainAdvice says what to do about a custom loss that is not finite.
const DomainAdvice = "set model.loss.link to log for predictions that must be positive, or to logit for probabilities, " +
	"and keep the arguments of log, sqrt and pow and all divisors in range, as in log(max(label, 1e-9))"

// checkDomain rejects a loss that is undefined right beside a label, if the link is the identity. Nothing keeps the
// predictions on one side of it, so training would get stuck at the edge. That is usually a forgotten link.
func (p nullProblem) checkDomain() error {
	for _, r := range p.rows {
		for _, side := range []float64{-1e-9, 1e-9} {
			margin := float64(r.Label) + float64(side*p.Null.Spread)
			if loss, _, _ := p.value().At(margin, float64(r.Label)); p.reference.Link == Identity && math.IsNaN(loss) {
				return nullProblem{p.custom, []NullRow{{Label: r.Label}}}.undefined(margin)
			}
		}
	}
	return nil
}

// thinned returns the problem with about n of its rows.
func (p nullProblem) thinned(n int) nullProblem {
	few := nullProblem{custom: p.custom}
	for some := range slices.Chunk(p.rows, 1+len(p.rows)/n) {
		few.rows = append(few.rows, some[linalg.Mix(uint64(len(few.rows)))%uint64(len(some))])
	}
	return few
}

// mean returns the weighted mean of a function of the rows.
func (p nullProblem) mean(of func(NullRow) float64) float64 {
	var sum, weight float64
	for _, r := range p.rows {
		sum, weight = sum+float64(r.Weight*of(r)), weight+r.Weight
	}
	return sum / weight
}

// slope returns the mean and the root mean square of the rows' gradients at a margin.
func (p nullProblem) slope(margin float64) (mean, size float64) {
	var gradients [expression.BatchRows]float64
	var labels [expression.BatchRows]float32
	weight := 0.0
	for rows := range slices.Chunk(p.rows, len(labels)) {
		for i, r := range rows {
			gradients[i], labels[i] = margin+r.Offset, r.Label
		}
		Gradients(p.custom, gradients[:len(rows)], labels[:])
		for i, r := range rows {
			x := float64(r.Weight * gradients[i])
			mean, size, weight = mean+x, size+float64(x*gradients[i]), weight+r.Weight
		}
	}
	return mean / weight, math.Sqrt(size / weight)
}

// lossAt returns the mean loss at a margin.
func (p nullProblem) lossAt(margin float64) float64 {
	return p.mean(func(r NullRow) float64 {
		loss, _ := p.Gradient(margin+r.Offset, r.Label)
		return loss
	})
}

// robustStart returns the median label if that is clearly better than start. Outliers can move the mean to where a
// bounded loss is level.
func (p nullProblem) robustStart(start float64) float64 {
	var labels []stats.Weighted
	for _, r := range p.rows {
		labels = append(labels, stats.Weighted{Value: float64(r.Label) - r.Offset, Weight: r.Weight})
	}
	median, loss := stats.WeightedQuantile(labels, 0.5), p.lossAt(start)
	if p.reference.Link == Identity && loss-p.lossAt(median) > 0.01*math.Abs(loss) {
		return median
	}
	return start
}

// distance returns the median distance of a margin from the labels that are further away than least. It is 1 unless
// the link is the identity.
func (p nullProblem) distance(margin, least float64) float64 {
	var distances []stats.Weighted
	for _, r := range p.thinned(2048).rows {
		if d := p.reach(margin+r.Offset, r.Label); d > least {
			distances = append(distances, stats.Weighted{Value: d, Weight: r.Weight})
		}
	}
	if p.reference.Link != Identity || distances == nil {
		return p.Null.Spread
	}
	return stats.WeightedQuantile(distances, 0.5)
}

// nullPrecision is that of the null margin, as a share of the labels' distance from the start of the search.
const nullPrecision = 0x1p-30

// minimize goes downhill in growing steps until the loss rises, and then bisects. It uses only the sign of the
// gradient, so corners do no harm. It fails if the loss never rises, or falls up to the edge of its domain.
func (p nullProblem) minimize(start float64) (margin float64, found bool) {
	slope, _ := p.slope(start)
	unit := math.Copysign(p.Null.Spread, -slope)
	lo, hi := 0.0, math.Inf(1) // distances from the start, before and behind the minimum
	for lo < 1<<60 && hi-lo > nullPrecision*max(1, lo) {
		next := min(float64(4*lo)+nullPrecision, (lo+hi)/2)
		slope, _ = p.slope(start + float64(next*unit))
		if slope*unit <= 0 {
			lo = next
		} else {
			hi, found = next, linalg.FiniteScalar(slope)
		}
	}
	return start + float64(lo*unit), found
}

// units returns NullFit.Spread and Curvature, in which the gradients are as large as those of the reference loss.
func (p nullProblem) units(margin float64) (spread, curvature float64) {
	_, size := p.slope(margin)
	if p.reference.Link != Identity {
		squares := p.mean(func(r NullRow) float64 {
			_, gradient := p.reference.Gradient(margin+r.Offset, r.Label)
			return gradient * gradient
		})
		return 1, cmp.Or(size, 1) / cmp.Or(math.Sqrt(squares), 1)
	}
	// A secant of the mean gradient also has the curvature of corners. It is narrowed while it leaves the domain, or is
	// dominated by a steep rise far from the null model.
	least := 10 * nullPrecision * p.Null.Spread
	for width := p.distance(margin, least); width > least; width = float64(width / 2) {
		below, _ := p.slope(margin - width)
		above, _ := p.slope(margin + width)
		if curvature = (above - below) / (2 * width); curvature > 0 && size/curvature > width/64 {
			return size / curvature, curvature
		}
	}
	return p.Null.Spread, cmp.Or(size/p.Null.Spread, 1)
}

// isFlat reports whether some row's Newton step is clearly longer than under the reference loss. It tries margins around
// the null model, and next to a perfect prediction, where corners usually are.
func (p nullProblem) isFlat(fit *NullFit) bool {
	for _, r := range p.rows {
		y := float64(r.Label)
		perfect := [...]float64{Identity: y, Log: linalg.Log(cmp.Or(y, 0.01)), Logit: 0}[p.reference.Link]
		for _, center := range []float64{fit.Margin + r.Offset, perfect} {
			for _, step := range []float64{-4, -0.011, 0.011, 4} {
				margin := center + float64(step*fit.Spread)
				_, gradient, hessian := p.second().At(margin, y)
				if !(hessian > 0 && math.Abs(gradient) <= 1.5*hessian*p.reach(margin, r.Label)) {
					return true
				}
			}
		}
	}
	return false
}

// redescends reports whether over a quarter of the rows have a clearly larger gradient somewhere between a margin and
// their label, which no convex loss has.
func (p nullProblem) redescends(margin float64) bool {
	return p.mean(func(r NullRow) float64 {
		y := float64(r.Label)
		_, far := p.Gradient(margin+r.Offset, r.Label)
		for divisor := 2.0; divisor < 1<<20; divisor *= 2 {
			if _, near := p.Gradient(y+(margin+r.Offset-y)/divisor, r.Label); math.Abs(near) > 1.5*math.Abs(far) {
				return 1
			}
		}
		return 0
	}) > 0.25
}

// setBaseline prefers each row's loss at its label. If the null model beats that for some row, as with
// pow(prediction - log(label), 2), it takes the mean of the rows' least losses.
func (p nullProblem) setBaseline(fit *NullFit) {
	byRow := newCustom(p.formula, Settings{Units: Units{Null: &NullFit{RowBaseline: true}}}).measure()
	var lowest, largestBaseline float64
	fit.Excess = p.mean(func(r NullRow) float64 {
		loss, excess, _ := byRow.At(fit.Margin+r.Offset, float64(r.Label))
		lowest, largestBaseline = min(lowest, excess), max(largestBaseline, math.Abs(loss-excess))
		return excess
	})
	if negligible := 1e-9 * fit.Excess; lowest >= -negligible && linalg.FiniteScalar(negligible) {
		fit.RowBaseline = largestBaseline > negligible
		return
	}
	few := p.thinned(256)
	fit.Baseline = few.mean(func(r NullRow) float64 {
		row := nullProblem{p.custom, []NullRow{r}}
		best, _ := row.minimize(fit.Margin)
		far := float64(30 * fit.Spread) // the loss of a single row may have no minimum
		return row.lossAt(max(fit.Margin-far, min(best, fit.Margin+far)))
	})
	fit.Excess = few.lossAt(fit.Margin) - fit.Baseline
}

// discountOutliers sets fit.Outliers, and takes them out of fit.Excess.
func (p nullProblem) discountOutliers(fit *NullFit) {
	measure := newCustom(p.formula, Settings{Units: Units{Null: fit}}).measure()
	upTo := func(limit float64) float64 {
		return p.mean(func(r NullRow) float64 {
			_, excess, _ := measure.At(fit.Margin+r.Offset, float64(r.Label))
			return min(excess, limit)
		})
	}
	const far = 10 // in standardized units, where a usual row has about 1/2
	if usual := upTo(far * fit.Curvature * fit.Spread * fit.Spread); usual > 0 {
		fit.Excess, fit.Outliers = usual, 1-usual/upTo(math.Inf(1))
	}
}
