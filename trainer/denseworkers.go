package trainer

import (
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// DenseWorkers is the common part of the full-batch methods whose pulls and pushes list no keys, such as those with a
// ps.DenseState on the servers. Their parameters arrive as the attachments of the responses (Worker.Attachment). A
// method's FullBatch embeds it, and adds Read and Contribute.
//
// Keys are the numbers of parameters. A message needs none if both sides know its layout, as when it always has all
// parameters. An attachment is the part of a response after the values of the listed keys, so here it is the whole
// response. In each round the host calls Keys, pulls, passes the responses to Read, and calls Contribute for each
// worker.
type DenseWorkers struct {
	// Plan is the plan of the job. The method sets it.
	Plan *plan.Plan
	// Round is the round in progress. Keys sets it, before the host calls Read and Contribute.
	Round param.Round
}

// Prepare implements FullBatch for a method that caches nothing.
func (*DenseWorkers) Prepare(Assignment) error { return nil }

// Keys implements FullBatch. It records the round, and lists no keys.
func (w *DenseWorkers) Keys(round param.Round) *ColumnPartition {
	w.Round = round
	return emptyPartition(len(w.Plan.Ranges))
}

// EachShard is a pass over a worker's rows. It calls add with each shard, and with the filter for its training rows.
func (w *DenseWorkers) EachShard(a Assignment, add func(rows *batch.CSR, trains func(i int) bool)) error {
	var spare batch.RowBuffer
	// Pass lists the worker's shards, which are the same in every pass.
	for _, id := range w.Plan.Pass(a.Worker()) {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return err
		}
		// Compute tells the host that the worker is computing, so that a long call is not taken for a stall. Members
		// returns the filter, which rejects the rows that are held out.
		a.Compute(func() { add(rows, w.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)) })
	}
	return nil
}
