package choice

import (
	"parley/internal/job/kind"
	"parley/internal/plan"
)

// This file estimates whether a job is faster on one node than on all. Each pass over a small data set may send more
// bytes than it has rows to compute. The constants are rough, and were measured on a Xeon. That suffices, since both
// placements take about equally long where the estimate is close. Neither changes the model.

// EpochCost is what an epoch of a job costs.
type EpochCost struct {
	Nanos float64 // the processor time of all workers and servers, in nanoseconds
	Bytes float64 // the pulls and pushes of one sender: a worker of a mini-batch method, or a trainer of a full-batch one
}

// CostEstimator is the hook of a kind whose costs do not follow from the parameters of its rows' columns.
type CostEstimator interface {
	// EpochCost estimates an epoch in which each sender has so many rows.
	EpochCost(p *plan.Plan, senderRows int64) EpochCost
}

const (
	// An ordinary network has 0.5 Gbit/s for each core, and rounds keep a link busy for two thirds of their time.
	nanosPerByte = 25
	// roundNanos is the latency that a network adds to a round.
	roundNanos = 300_000
	// With more than mostGatheredValues values, reading and evaluating the rows gains too much from further nodes.
	mostGatheredValues = 1 << 24
	// keyBytes bounds the memory of a parameter on a node with both roles, and valueBytes that of a value of the rows.
	keyBytes, valueBytes = 128, 16
)

// Nodes describes the nodes that a job could use.
type Nodes struct {
	Trainers int
	Cores    float64 // of all trainers
	// The best node is the one with the most cores among those that are both a trainer and a server.
	BestCores  float64
	BestMemory int64
}

// PrefersOneNode reports whether a job would train faster on the best node alone, which sends nothing, than on all nodes.
// The job's defaults must be filled in.
func PrefersOneNode(hooks kind.Hooks, p *plan.Plan, n Nodes) bool {
	values, workers := Values(p), float64(p.Job.Run.Workers)
	if values > mostGatheredValues || float64(keyBytes*p.Keys)+float64(valueBytes*values) > float64(n.BestMemory)/2 {
		return false
	}
	if p.Job.Model.About().RunsCode { // its cost is unknown, so it gets all the cores that its workers can use
		return n.BestCores >= workers
	}
	trainers, senders := min(float64(n.Trainers), workers), workers
	if p.Job.Method().FullBatch() {
		senders = trainers
	}
	cost := epochCost(hooks, p, 1+p.TrainRows/int64(senders))
	cost.Nanos += float64(values * loadNanos(p))
	// Nodes with a fraction of a core have slower links too, so only the ratios of the cores matter.
	cores, remote := n.Cores/float64(n.Trainers), 1-1/float64(n.Trainers)
	alone := cost.Nanos / min(n.BestCores, workers*min(1, n.BestCores))
	computing := cost.Nanos / min(trainers*cores, workers*min(1, cores))
	sending := cost.Bytes * senders / trainers * remote * nanosPerByte / cores
	return alone < computing+sending+float64(p.PerEpoch*roundNanos)
}

// loadNanos returns an epoch's share of the time that it takes to parse a value.
func loadNanos(p *plan.Plan) float64 {
	const ofTable, ofText, mostEpochs = 30, 300, 20 // few methods need more epochs, whatever their limit
	epochs := float64(min(p.Job.Run.Epochs, mostEpochs))
	if isRawText(p) {
		return ofText / epochs
	}
	return ofTable / epochs
}

func isRawText(p *plan.Plan) bool { return p.Train.Text(p.Job) != nil && !p.Train.Sparse }

// Values estimates the nonzeros of the training rows, plus the fixed cost of each row in that unit. Only placement may
// depend on it, since some formats count their nonzeros and others do not.
func Values(p *plan.Plan) float64 {
	const bytesPerTerm = 9 // of raw text, for each distinct term of a document
	nonzeros, rows := nonzerosOf(p), float64(max(1, p.Train.Rows))
	switch {
	case p.Train.Statistics != nil:
	case p.Train.Nonzeros > 0:
		nonzeros = float64(p.Train.Nonzeros) / rows
	case isRawText(p):
		stored := int64(0)
		for _, f := range p.Train.Files {
			stored += f.Stored
		}
		nonzeros = max(nonzeros, float64(stored)/bytesPerTerm/rows) // a compressed file has more
	}
	return float64(p.TrainRows) * (nonzeros + rowValues)
}

func epochCost(hooks kind.Hooks, p *plan.Plan, senderRows int64) EpochCost {
	if h, ok := hooks.(CostEstimator); ok {
		return h.EpochCost(p, senderRows)
	}
	// The nanoseconds for a value and for each parameter of its column, for a dense weight and a row, and for a parameter
	// that is pulled, pushed and updated.
	const perValue, perFactor, perWeight, perKey = 3, 0.3, 0.15, 2
	j, rows, width := p.Job, float64(p.TrainRows), float64(p.Width)
	c := EpochCost{Nanos: float64(Values(p)*(perValue+float64(perFactor*width))) + float64(rows*float64(p.Layout.Tail)*perWeight)}
	if !j.Method().FullBatch() {
		keys, floats := float64(p.PerEpoch)*p.BatchKeys(), 2.0
		if j.TakesLocalSteps() { // these pull and push accumulators too
			floats = 4
		}
		if j.Run.Wire != "f32" {
			floats /= 2
		}
		return EpochCost{c.Nanos + float64(keys*float64(j.Run.Workers)*perKey), float64(4 * floats * keys)}
	}
	// A pass pulls the parameters, and pushes a gradient and its curvature.
	absent := float64((float64(p.Train.Columns) - p.ColumnsIn(senderRows)) * width)
	c.Bytes = float64(4 * 3 * (float64(p.Keys) - absent))
	if s := j.Run.Solver; s != nil && s.Exact { // half of the Hessian, to which each pair of a row's values adds
		perRow := nonzerosOf(p) * width
		c.Nanos += float64(rows * perRow * perRow * perWeight / 2)
		c.Bytes += float64(4 * p.Keys * p.Keys / 2)
	}
	return c
}
