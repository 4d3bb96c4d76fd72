package choice

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/plan"
)

// Where the model depends on the workers, their default number doubles whenever the data grows fourfold. So each
// worker's share grows as well, and what a worker costs in each round stays small beside the time for its rows.
const (
	// A row costs as much time as rowValues nonzeros. Rows that nobody has sampled, those of lsi, count
	// as unsampledValues: Manifest.Nonzeros is known for some formats only, and the model must not
	// depend on the format.
	rowValues, unsampledValues = 8, 40
	// From firstSize values on there are firstWorkers.
	firstSize, firstWorkers = 1 << 25, 8
	// maxAutoWorkers bounds the memory of a single trainer that has to run them all.
	maxAutoWorkers = 64
	// minWorkerRows keeps a few very long rows from being divided further.
	minWorkerRows = 4096
)

// workersFor returns how many workers suit so many rows with a mean number of nonzeros. It is 0 for small data.
func workersFor(rows int64, nonzeros float64) (workers int) {
	size := float64(rows) * (nonzeros + rowValues)
	for n := firstWorkers; n <= maxAutoWorkers && size >= firstSize && rows >= int64(n)*minWorkerRows; n *= 2 {
		workers, size = n, size/4
	}
	return workers
}

// chooseWorkers raises run.workers where the data is large, unless the job sets it.
func chooseWorkers(j *job.Job, p *plan.Plan) []Decision {
	if !j.AutoWorkers || p.TrainRows <= j.Model.About().FewRows {
		return nil
	}
	return raiseWorkers(j, workersFor(p.TrainRows, nonzerosOf(p)), p.TrainRows)
}

// nonzerosOf returns the mean number of nonzeros in a row.
func nonzerosOf(p *plan.Plan) float64 {
	if s := p.Train.Statistics; s != nil {
		return s.Nonzeros
	}
	return unsampledValues
}

// A method with kind.Method.ValuesPerColumn gets a worker for every blockValues values, which take several milliseconds
// in each pass. Beyond maxAutoWorkers their number doubles only when the data grows fourfold, up to maxBlocks.
const blockValues, maxBlocks = 1 << 20, 256

// chooseBlocks divides the rows of such a method among as many workers as they can keep busy, so that any cluster can
// share them evenly. The number follows from the data alone, since it determines the order of the sums.
func chooseBlocks(j *job.Job, p *plan.Plan) []Decision {
	perColumn, values := j.Method().ValuesPerColumn, float64(p.TrainRows)*(nonzerosOf(p)+rowValues)
	if perColumn == 0 {
		return nil
	}
	columns := float64(p.Train.Columns)
	if s := p.Train.Statistics; s != nil {
		columns = float64(NewProblem(p).Used)
	}
	workers := 0
	for n := firstWorkers; n <= maxBlocks && p.TrainRows >= int64(n)*minWorkerRows; n *= 2 {
		if values/float64(n) >= max(blockValues*float64(max(1, n/maxAutoWorkers)), perColumn*columns) {
			workers = n
		}
	}
	return raiseWorkers(j, workers, p.TrainRows)
}

// A range has at least rangeKeys parameters, so that its work is worth its messages. Each trainer sends each range
// several in every pass, which is why there are at most maxAutoRanges.
const rangeKeys, maxAutoRanges = 1 << 14, 32

// Ranges returns run.ranges for a completed job that has left it open, on a cluster with so many servers. The model does
// not depend on it. Only methods that send large parts of the model in every round gain from more than the default.
func Ranges(p *plan.Plan, servers int) int {
	j := p.Job
	if j.Run.Wire == "int8" || slices.Contains(j.Model.AutoKeys, "run.ranges") || !j.Method().FullBatch() && !j.SparseCounts() {
		return j.Run.Ranges
	}
	if j.Model.About().OwnTail { // whose range is tiny
		servers++
	}
	return max(j.Run.Ranges, min(servers, maxAutoRanges, int(p.Keys/rangeKeys)))
}

func raiseWorkers(j *job.Job, n int, rows int64) []Decision {
	if n <= j.Run.Workers {
		return nil
	}
	j.Run.Workers = n
	return []Decision{{"run.workers", n, fmt.Sprintf("%d rows can keep up to %d cores busy", rows, n)}}
}
