package choice

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// A multiclass model on sparse rows can have far more parameters than the data has values. A full-batch method stores,
// sends and updates all of them in each of some 50 passes, whereas adagrad needs a few epochs.
const (
	// pathKeyBytes is about the memory that quasi_newton needs for a parameter, on a server and a trainer together.
	pathKeyBytes = 170
	// Beyond maxPathBytes such a model is trained by adagrad. On documents that nearly determine their classes,
	// quasi_newton takes the most passes and adagrad is as accurate, so there the limit is maxDocumentPathBytes.
	maxPathBytes, maxDocumentPathBytes = pathKeyBytes << 24, pathKeyBytes << 20
	// classWorkerRows is the number of rows for each worker. A worker sees few rows of most classes, so the mean of the
	// steps of more workers learns much less from an epoch.
	classWorkerRows = 1 << 19
	// A job has as many epochs as take classWork steps of single parameters, within these bounds.
	classWork, minClassEpochs, maxClassEpochs = 4e9, 2, 5
	// A batch has at most maxClassBatch rows, and maxBatchWork steps of single parameters, which take seconds. A run has
	// at least minClassRounds, over which the learning rate decays.
	maxClassBatch, maxBatchWork, minClassRounds = 1 << 16, 1 << 30, 8
	// A batch may have a quarter of the model's parameters, clamped to these bounds. Each takes about 40 bytes.
	minBatchKeys, maxBatchKeys = 7 << 23, 1 << 27
	// RateCut is the factor by which a pilot may lower the learning rate, several times over.
	RateCut = 0.6
)

// ClassTrial returns the optimizer and the epochs that a pilot should try for a multiclass model that may get
// adagrad for its size. The default rate suits classes that the features nearly determine, and would memorize noisy
// labels. The epochs are 0 for a job that needs no such pilot.
func ClassTrial(p *plan.Plan) (_ job.Optimizer, epochs int) {
	j, x := *p.Job, NewProblem(p)
	if j.Auto == nil || j.Auto.Given && !(j.Auto.Rate && j.Optimizer.Kind == "adagrad") || !x.Sparse() || p.Width <= 2 ||
		int64(p.Bias())*pathKeyBytes <= x.pathLimit(&j) {
		return job.Optimizer{}, 0
	}
	j.Optimizer = job.Optimizer{Kind: "adagrad", Rate: j.Optimizer.Rate}
	j.Run.Epochs = minClassEpochs
	x.chooseRate(&j, p.Train)
	return j.Optimizer, minClassEpochs
}

// rateCuts returns how often that pilot has lowered the rate, or -1 if it has not run.
func rateCuts(p *plan.Plan) int {
	if len(p.Train.Prepared) != 1 {
		return -1
	}
	return int(p.Train.Prepared[0])
}

// pathLimit returns the bytes up to which quasi_newton trains a job whose labels have little noise. Adagrad is tuned
// for one worker of plain softmax, and a job with its own penalty expects the optimum.
func (x *Problem) pathLimit(j *job.Job) int64 {
	onlyText := x.documents() && len(j.Data.Features) == 0
	plain := j.Auto.L2 && j.Model.ClassWeight == "" && !x.Weighted && !j.Model.OneAgainstRest()
	if onlyText && plain && x.width > manyClasses && j.AutoWorkers && x.TrainRows <= classWorkerRows {
		return maxDocumentPathBytes
	}
	return maxPathBytes
}

// tooManyClasses says why a multiclass model is too large for quasi_newton, or returns "".
func (x *Problem) tooManyClasses(p *plan.Plan) string {
	_, keys := p.UsedKeys()
	limit := int64(maxPathBytes)
	if rateCuts(p) == 0 {
		limit = x.pathLimit(p.Job)
	}
	if x.loss.Labels != objective.Classes || !x.Sparse() || keys*pathKeyBytes <= limit {
		return ""
	}
	return fmt.Sprintf("%d classes have %d parameters, for which quasi_newton would need %.1f GB and dozens of passes",
		p.Width, keys, float64(keys*pathKeyBytes)/1e9)
}

// rowSteps returns how many parameters a row changes.
func (x *Problem) rowSteps() float64 { return (x.Nonzeros + 1) * x.width }

// classAdaGrad completes a job that has tooManyClasses and leaves its training to the defaults.
func (x *Problem) classAdaGrad(j *job.Job, p *plan.Plan, why string) []Decision {
	j.Optimizer, j.Run.Tolerance = job.Optimizer{Kind: "adagrad", Rate: j.Optimizer.Rate}, 0
	j.Run.Epochs = int(max(minClassEpochs, min(maxClassEpochs, classWork/(x.TrainRows*x.rowSteps()))))
	if rateCuts(p) > 0 { // more epochs would fit the noise
		j.Run.Epochs = minClassEpochs
	}
	all := []Decision{{"optimizer.kind", "adagrad", why}, {"run.epochs", j.Run.Epochs, "further passes gain little"}}
	open := &job.AutoSettings{Batch: true, Rate: true, Workers: p.Job.AutoWorkers, L2: p.Job.Auto.L2}
	return append(all, adagrad(j, open, x, p)...)
}

// classRounds chooses the workers and the batch size of a job that has tooManyClasses. A round moves all classes of
// each of its columns, so batches are as large as memory allows: their rows then share most columns.
func (x *Problem) classRounds(j *job.Job, open *job.AutoSettings, p *plan.Plan) (all []Decision) {
	if n := int(math.Ceil(x.TrainRows / classWorkerRows)); n < j.Run.Workers {
		j.Run.Workers = max(1, n)
		if n < p.Job.Run.Workers { // Of explains a number above the usual one
			all = []Decision{{"run.workers", j.Run.Workers, "more workers would learn less from the rows of each class"}}
		}
	}
	if !open.Batch {
		return all
	}
	keys, _ := p.UsedKeys()
	rows := x.TrainRows / float64(j.Run.Workers)
	batch := min(maxClassBatch, maxBatchWork/x.rowSteps(), rows*float64(j.Run.Epochs)/minClassRounds)
	for batch > smallestBatch && x.batchKeys(batch) > float64(max(minBatchKeys, min(maxBatchKeys, keys/4))) {
		batch /= math.Sqrt2
	}
	j.Run.Batch = max(smallestBatch, int(math.Ceil(rows/math.Ceil(rows/batch)))) // equal batches
	return append(all, Decision{"run.batch", j.Run.Batch, "large batches move each parameter less often"})
}

// batchKeys estimates how many parameters a batch of so many rows has. By Heaps' law the number of distinct terms grows
// like the square root of the rows. A vocabulary without rare terms is used up sooner, hence the margin.
func (x *Problem) batchKeys(rows float64) float64 {
	const margin = 1.5
	return min(rows*x.rowSteps(), x.keys*min(1, margin*math.Sqrt(rows/float64(max(1, x.Rows)))))
}
