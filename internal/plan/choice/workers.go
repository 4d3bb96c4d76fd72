package choice

import (
	"math"

	"parley/internal/job/kind"
	"parley/internal/plan"
)

// For methods whose result depends on the number of workers, the default number doubles whenever the data grows
// fourfold. Each worker's rows then grow as well, so its fixed cost per round stays small beside its computation.
const (
	// The fixed cost of a row equals that of rowValues nonzeros. Without sample statistics, as for lsi, a row is
	// assumed to have unsampledValues nonzeros. Manifest.Nonzeros cannot be used instead: only some formats have it,
	// and the model must not depend on the format.
	rowValues, unsampledValues = 8, 40
	// The default rises to firstWorkers when the size of the data, in nonzeros, reaches firstSize.
	firstSize, firstWorkers = 1 << 25, 8
	// maxAutoWorkers limits the default, since a single trainer may have to hold all workers in memory.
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

// generalWorkers returns the workers that any job of this size gets, which its method may then change. It is 0 for
// small data.
func generalWorkers(p *plan.Plan) int {
	if p.TrainRows <= p.Job.Model.About().FewRows {
		return 0
	}
	return workersFor(p.TrainRows, nonzerosOf(p))
}

// nonzerosOf returns the mean number of nonzeros in a row.
func nonzerosOf(p *plan.Plan) float64 {
	if s := p.Train.Statistics; s != nil {
		return s.Nonzeros
	}
	return unsampledValues
}

// A method with kind.Method.ValuesPerColumn gets a worker for every blockValues values, which take several milliseconds
// in each pass. Beyond maxAutoWorkers their number doubles only when the data grows fourfold, up to maxBlocks,
// which is one for each core of 64 large machines.
const blockValues, maxBlocks = 1 << 20, 1024

// blocksFor returns the default number of workers for a method with kind.Method.ValuesPerColumn or Exact: as many as the
// rows can keep busy, so that any cluster can share them evenly. It must not depend on the cluster, since it determines
// the order of floating-point sums. It is 0 for small data and for other methods.
func blocksFor(method *kind.Method, p *plan.Plan) (workers int) {
	perColumn, values := method.ValuesPerColumn, float64(p.TrainRows)*(nonzerosOf(p)+rowValues)
	if perColumn == 0 && !method.Exact {
		return 0
	}
	columns := float64(p.Train.Columns)
	if s := p.Train.Statistics; s != nil {
		columns = float64(NewProblem(p).Used)
	}
	if method.HasTerms {
		const effectCost = 4 // an effect has up to so many sums, and summing them must stay a small part of a worker's work
		columns += float64(effectCost * p.Job.Model.Basis.Effects())
	}
	for n := firstWorkers; n <= maxBlocks && p.TrainRows >= int64(n)*minWorkerRows; n *= 2 {
		if values/float64(n) >= max(blockValues*float64(max(1, n/maxAutoWorkers)), perColumn*columns) {
			workers = n
		}
	}
	return workers
}

// TeamCost returns how many workers a core computes in the time in which it sends the sums of one team (param.WorkerTeam)
// over its part of an ordinary link. It is 0 if a trainer sends as much for any set of workers.
func TeamCost(p *plan.Plan) float64 {
	// At 0.5 Gbit/s for each core, a float32 takes 64 ns. A core multiplies a nonzero by a parameter in about 4 ns.
	const valuesPerFloat = 16
	if method := p.Job.Method(); !method.FullBatch() || method.Exact {
		return 0
	}
	columns := float64(p.Train.Columns)
	if s := p.Train.Statistics; s != nil { // the columns in use grow with about the square root of the rows (Heaps' law)
		const sampleRows = 1 << 17
		columns = min(columns, float64(s.Used)*math.Sqrt(max(1, float64(p.TrainRows)/sampleRows)))
	}
	values := float64(p.TrainRows) * (nonzerosOf(p) + rowValues)
	return valuesPerFloat * max(1, columns) * float64(p.Job.Run.Workers) / max(1, values)
}

// By default a range has at least rangeKeys parameters, so that its work is worth its messages. There are at most
// maxAutoRanges, since each trainer sends several messages to each range in every pass.
const rangeKeys, maxAutoRanges = 1 << 14, 256

// messageKeys bounds the parameters of a range of quasi_newton, so that a message with three floats for each fits into
// the pooled buffers of a connection.
const messageKeys = 1 << 22

// Ranges returns run.ranges for a job that has left it unset, given the cluster's number of servers and their total
// cores. The job's other defaults must be filled in. The trained model does not depend on the result.
func Ranges(hooks kind.Hooks, p *plan.Plan, servers, cores int) int {
	j := p.Job
	if j.Run.Wire == "int8" {
		return j.Run.Ranges
	}
	if !j.Method().FullBatch() && !j.SparseCounts() {
		// Each worker sends two messages to every range in every round, so a range must have a part of each batch that is
		// worth them. With as many servers as workers, no link carries more than that of a trainer.
		const leastBatchKeys = 1 << 11
		n := min(servers, maxAutoRanges, j.Run.Workers, int(p.BatchKeys()/leastBatchKeys))
		if n == servers && n > 0 { // so that all servers get the same number
			n *= (j.Run.Ranges + n - 1) / n
		}
		return max(j.Run.Ranges, n)
	}
	if h, ok := hooks.(RangeLimiter); ok {
		return max(j.Run.Ranges, min(servers, maxAutoRanges, h.MostRanges(p)))
	}
	if j.SparseCounts() {
		// A range of lda updates its sparse counts on one core, so all cores should get the same number of them. The
		// tail has a further, tiny range, which keeps no core busy. Each worker pulls from every range in every round,
		// so beyond mostCores only further servers add ranges.
		const mostCores = 31
		servers = max(1, servers, min(cores, mostCores))
		servers = (max(1, j.Run.Ranges-1)+servers-1)/servers*servers + 1
	}
	least := 0
	if j.Run.FollowsPath() {
		keys, _ := p.UsedKeys()
		least = int(1 + keys/messageKeys)
	} else if n := len(p.Ranges); j.Method().FullBatch() && j.Model.About().InParts && n > j.Run.Ranges && servers > 0 {
		// The size of the model has decided the ranges. A server with one more than the others would run out of memory first.
		least = (n + servers - 1) / servers * servers
	}
	return max(j.Run.Ranges, least, min(servers, maxAutoRanges, int(p.Keys/rangeKeys)))
}
