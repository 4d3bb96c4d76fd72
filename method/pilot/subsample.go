package pilot

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

const (
	// A pass over a subsample takes usualWork steps of single parameters, which is a few milliseconds. A long job can
	// afford more: 1/jobPasses of its own work, up to maxWork. A pilot makes some 50 passes.
	usualWork = 400_000
	jobPasses = 150
	maxWork   = 1_500_000
	// rowWork is the cost of a row beside that of its values.
	rowWork = 10
	// A job with more than usualEpochs gets fewer rows in proportion. A full-batch job counts as fullBatchPasses.
	usualEpochs, fullBatchPasses = 5, 50
	// More rows than enoughRows, and than rowsPerKey for each parameter, would hardly change a comparison. With fewer
	// than leastRows nothing can be told from noise.
	enoughRows = 6000
	rowsPerKey = 50
	leastRows  = 50
	// Further folds are validated until they have validationRows together, as far as the work allows.
	validationRows = 1000
)

// subsample has the rows of all pilot fits of a job.
type subsample struct {
	rows *batch.CSR // raw, in random order; row i is in fold i % param.Parts
	// folds is the number of folds that are validated, each by a fit to all others.
	folds int
	share float64 // the rows of such a fit, over those of the job
}

// newSubsample draws as many of the sampled rows as the completed job of a plan can afford. It returns nil if these are
// too few.
func newSubsample(p *plan.Plan, sampled *batch.CSR) *subsample {
	stats, width := p.Train.Statistics, float64(p.Width)
	perRow := float64((stats.Nonzeros+1)*width) + rowWork
	epochs, passes := float64(p.Job.Run.Epochs), float64(p.Job.Run.Epochs)
	if p.Job.Method().FullBatch() {
		epochs, passes = usualEpochs, fullBatchPasses
	}
	work := max(usualWork, min(maxWork, float64(p.TrainRows)*perRow*min(passes, 2*usualEpochs)/jobPasses))
	affordable := work * min(1, usualEpochs/epochs) / perRow
	n := min(sampled.Rows(), int(min(affordable, max(enoughRows, rowsPerKey*float64(stats.Used)*width))))
	return subsampleOf(p, sampled, randomOrder(sampled)[:n], int(2*affordable))
}

// randomOrder returns the numbers of the rows in a fixed random order.
func randomOrder(rows *batch.CSR) []int { return linalg.Shuffle(buffer.Sequence[int](rows.Rows())) }

// subsampleOf returns some of the sampled rows, or nil if they are too few. It validates more than one fold only if
// their fits have at most mostRows together.
func subsampleOf(p *plan.Plan, sampled *batch.CSR, chosen []int, mostRows int) *subsample {
	rows, n := &batch.CSR{Offsets: []uint32{0}}, len(chosen)
	for _, i := range chosen {
		if batch.Weight(sampled.Weights, i) > 0 {
			columns, values, _ := sampled.Known(i, int(p.Train.Columns))
			rows.AddRow(sampled, i, columns, values)
		}
	}
	if rows.Rows() < leastRows {
		return nil
	}
	folds := min(param.Parts, (validationRows*param.Parts+n-1)/n, max(1, mostRows/n))
	share := min(1, float64(n)/float64(p.TrainRows)) * (param.Parts - 1) / param.Parts
	return &subsample{rows: rows, folds: folds, share: share}
}

// split returns the rows outside a fold and those in it.
func (s *subsample) split(fold int) (train, validation []batch.Row) {
	for i := range s.rows.Rows() {
		if i%param.Parts == fold {
			validation = append(validation, batch.Row{Row: uint32(i)})
		} else {
			train = append(train, batch.Row{Row: uint32(i)})
		}
	}
	return train, validation
}
