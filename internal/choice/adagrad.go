package choice

import (
	"fmt"

	"parley/internal/job"
)

// wantedRounds is how many rounds a run of adagrad should have. Workers exchange what they have
// learned only between rounds, so a few large batches leave each of them alone with its own rows.
const wantedRounds, smallestBatch = 400, 8

// adagrad chooses the batch size, where the job leaves it open, and says which key selected adagrad.
func adagrad(j *job.Job, open *job.Open, x *problem) (all []Decision) {
	if open.SelectedBy != "" {
		all = append(all, Decision{"optimizer.kind", "adagrad", fmt.Sprintf("%s selects it; without that key, newton trains until the model has converged", open.SelectedBy)})
	}
	batch := int(x.rows) * j.Run.Epochs / (j.Run.Workers * wantedRounds)
	if batch = max(batch, smallestBatch); open.Batch && batch < j.Run.Batch {
		j.Run.Batch = batch
		all = append(all, Decision{"run.batch", batch, fmt.Sprintf("so that %.0f rows give enough updates", x.rows)})
	}
	return all
}
