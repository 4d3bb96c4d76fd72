package selection

import (
	"fmt"

	"parley/internal/job"
)

// Explain says why the candidate with the lowest loss was not chosen. It returns "" if that one was chosen.
func (s Space) Explain(candidates []job.Candidate) string {
	chosen := (&job.Selection{Candidates: candidates}).Chosen()
	lowest := chosen
	for i, c := range candidates {
		if c.Value != nil && *c.Value < *lowest.Value {
			lowest = &candidates[i]
		}
	}
	if lowest == chosen {
		return ""
	}
	choseTrees, refusedTrees := chosen.Family == job.TreeFamily, lowest.Family == job.TreeFamily
	var why string
	switch {
	case choseTrees && !refusedTrees:
		why = "trees gain more from the full training than from a trial"
	case refusedTrees && !choseTrees && (s.IDGain > 0 || s.IsWide() && s.Doublings > 0):
		why = "a model with so many weights gains more from the rows beyond this sample"
	case s.ByTime:
		why = "such a lead on the latest rows can be the luck of one period"
	default:
		why = "its lead is too small or too uncertain to count"
	}
	return fmt.Sprintf("The %s of %q is lower, but %s.", lowest.Metric, lowest.Name, why)
}
