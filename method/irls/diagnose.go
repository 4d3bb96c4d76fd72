package irls

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/report/display"
)

// involved returns the names of the columns whose component of a direction exceeds the fraction share of the largest
// one. The components of a categorical feature are first centered on their median, since its reference level has no
// column of its own.
func involved(p *plan.Plan, direction []float64, share float64) (names []string) {
	train, t := p.Train, new(feature.Transform)
	direction = slices.Clone(direction[:train.Columns])
	all := train.Names
	if t.UnmarshalJSON(train.WholeTransform()) == nil && !t.KeepsColumns() {
		all = t.Layout().Names()
		for _, f := range t.Fitted() {
			if first, n := f.Span(); f.Reference > 0 && n > 2 {
				center(direction[first : first+n])
			}
		}
	}
	largest := math.Abs(slices.MaxFunc(append(direction, 0), func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) }))
	for i, x := range direction {
		switch {
		case !(math.Abs(x) > share*largest):
		case len(all) == len(direction):
			names = append(names, all[i])
		case train.ZeroBased:
			names = append(names, fmt.Sprint("feature ", i))
		default:
			names = append(names, fmt.Sprint("feature ", i+1))
		}
	}
	return names
}

func center(x []float64) {
	median := slices.Sorted(slices.Values(x))[len(x)/2]
	for i := range x {
		x[i] -= median
	}
}

func listed(names []string) string {
	return display.Abbreviate(names, 12)
}

// collinearity returns the error for a linear dependence among the columns.
func collinearity(p *plan.Plan, dependence []float64) error {
	names := involved(p, dependence, 1e-4)
	what := fmt.Sprintf("the columns %s are collinear: one is a linear combination of the others and the bias, so their coefficients", listed(names))
	if len(names) == 1 {
		what = fmt.Sprintf("the column %s is constant, and so collinear with the bias: its coefficient", names[0])
	}
	hint := ""
	if p.TrainRows <= p.Train.Columns {
		hint = fmt.Sprintf("there are only %d rows for %d columns: add rows, ", p.TrainRows, p.Train.Columns)
	}
	return param.Errorf(param.Invalid, "model.inference: %s cannot be estimated; %sremove a feature from data.features, or set model.l2", what, hint)
}

// separation returns the error for separated data, given a direction in which the likelihood keeps growing.
func separation(p *plan.Plan, direction []float64) error {
	what := "predict the class of some rows perfectly"
	if p.Job.Model.VariancePower() > 0 {
		what = "single out rows whose labels are all 0"
	}
	return param.Errorf(param.Invalid, "model.inference: separation by %s: these columns %s, so the estimates would be infinite; remove the feature, merge rare categories with min_count, or set model.l2",
		cmp.Or(listed(involved(p, direction, 0.1)), "the bias"), what)
}
