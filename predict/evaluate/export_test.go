package evaluate

import "context"

// The tests that train models are in another package, since a node imports this one. Their naive versions need the
// same random choices.
var FoldOf, Permutations = foldOf, permutations

const UnitRows = unitRows

// GroupsInParts divides the groups as a much larger dataset would, and returns their metrics.
func (e *Evaluator) GroupsInParts(ctx context.Context, parts int) (*Result, error) {
	sum, r := new(Accumulator), new(Result)
	for part := range parts {
		next, err := e.accumulateGroups(ctx, part, parts)
		if err != nil {
			return nil, err
		}
		sum.mergeGroups(next)
	}
	return r, r.addGroups(sum.Groups)
}

// Margins returns half the width of the confidence interval of each of the model's own metrics.
func (c *Comparison) Margins() map[string]float64 { return c.margins }
