package neural

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

const (
	// An epoch keeps at least leastRounds rounds, below which it would learn less than with small batches.
	leastRounds = 240
	// A batch grows to at most mostGrowth times the kind's default. Computing then takes longer than sending.
	mostGrowth = 16
)

// Defaults chooses the rounds of a network that has no search. A search calls saveTraffic itself.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	if j.Search != nil || p.TrainRows <= kind.FewNetworkRows {
		return j, nil
	}
	return j, append(GrowBatch(j, p), saveTraffic(j, p)...)
}

// GrowBatch gives a network on large data larger batches, if the plan's job leaves its rounds open. Every round sends the
// dense layers, so with the usual small batches a cluster would spend most of its time on sending them.
func GrowBatch(j *job.Job, p *plan.Plan) []choice.Decision {
	rows := p.TrainRows
	batch := min(mostGrowth*j.Run.Batch, int(rows/int64(leastRounds*j.Run.Workers)))
	if !p.Job.AutoRounds || rows <= kind.FewNetworkRows || batch <= j.Run.Batch {
		return nil
	}
	// With k times the batch, Adam follows the same path at √k times the rate (Malladi et al., NeurIPS 2022). The cooldown
	// removes the noise of the larger last steps. The rate is rounded, so that a job with the printed value is the same.
	j.Optimizer.Rate = math.Round(1e4*j.Optimizer.Rate*math.Sqrt(float64(batch)/float64(j.Run.Batch))) / 1e4
	j.Run.Batch, j.Optimizer.Schedule = batch, "cooldown"
	return []choice.Decision{
		choice.Decide("run.batch", batch, fmt.Sprintf("rounds of %d rows suit %d training rows", batch*j.Run.Workers, rows)),
		choice.Decide("optimizer.rate", j.Optimizer.Rate, "it grows with the square root of the batch size"),
		choice.Decide("optimizer.schedule", "cooldown", "a learning rate that decays to 0 removes the noise of the last batches"),
	}
}

// saveTraffic lowers the traffic that grows with the rows whatever the batch size: that of the rows and of the embeddings.
func saveTraffic(j *job.Job, p *plan.Plan) []choice.Decision {
	// If a round only averages the gradients of all workers, it does not matter which of them has which rows, even if these
	// are sorted. With consecutive rows, a trainer keeps those that it has decoded.
	averages := j.Run.Consistency == "bsp" && j.Optimizer.ClipNorm == 0 && j.Model.MinCount <= 1
	j.Run.Consecutive = averages && p.HasEvenRuns(j.Run.Workers)
	// The servers keep float32, and the rounding to bf16 is far below the noise of class labels. A regression may have less noise.
	if !p.Job.AutoRounds || j.Model.Dim == 0 || !j.Model.RowLoss().Labels.AreClasses() {
		return nil
	}
	j.Run.Wire = "bf16"
	return []choice.Decision{choice.Decide("run.wire", j.Run.Wire, "it halves the traffic of the embeddings")}
}
