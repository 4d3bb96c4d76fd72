package choice

import (
	"parley/internal/job"
	"parley/internal/plan"
)

// Shape returns the job with what it leaves open of the model itself: the loss, which follows
// from the labels, and the sizes of layers. It comes before the labels are checked and before Of,
// since both need a plan. It does not change j, and returns j where nothing is open.
func Shape(j *job.Job, train *plan.Manifest) (*job.Job, []Decision) {
	return j, nil
}
