package choice

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/plan"
)

// The default number of workers doubles whenever the data grows fourfold. So each worker's share grows
// as well, and what a worker costs in each round stays small beside the time for its rows.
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
	nonzeros := float64(unsampledValues)
	if s := p.Train.Statistics; s != nil {
		nonzeros = s.Nonzeros
	}
	return raiseWorkers(j, workersFor(p.TrainRows, nonzeros), p.TrainRows)
}

// pathWorkers gives the quasi-Newton method firstWorkers on smaller data, since it learns the same with any number. A
// worker only costs a sweep over the columns, which must stay small beside its rows.
func pathWorkers(j *job.Job, x *Problem) []Decision {
	if x.TrainRows*(x.Nonzeros+rowValues) < max(firstSize/4, 4*firstWorkers*float64(x.Used)) || x.TrainRows < firstWorkers*minWorkerRows {
		return nil
	}
	return raiseWorkers(j, firstWorkers, int64(x.TrainRows))
}

func raiseWorkers(j *job.Job, n int, rows int64) []Decision {
	if n <= j.Run.Workers {
		return nil
	}
	j.Run.Workers = n
	return []Decision{{"run.workers", n, fmt.Sprintf("%d rows can keep up to %d trainers busy", rows, n)}}
}
