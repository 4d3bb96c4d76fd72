package choice

import (
	"cmp"
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

const (
	// wantedRounds is the number of rounds that the default batch size aims for, with batches of at least smallestBatch
	// rows. Workers exchange updates only between rounds, so with a few large batches each would learn mostly from its
	// own rows.
	wantedRounds, smallestBatch = 100, 8
	// Up to oneWorkerRows there is one worker: averaging would divide the few steps among several.
	oneWorkerRows = 4096
	// workerDocuments is the number of documents per worker for softmax on text. Averaging over more workers shortens
	// the steps of frequent terms but not those of rare ones, which overfits a small corpus.
	workerDocuments = 1 << 15
	// If rows times epochs is far below enoughSteps, the learning rate is raised, by at most the factor maxBoost.
	enoughSteps, maxBoost = 2e5, 4
	// The rate of softmax is softmaxRate over the mean squared norm of a row.
	softmaxRate, softmaxDamping = 20, 3
	// On normalized documents, the rate of softmax is proportional to documentRate * log(min(classes, manyClasses)).
	documentRate, manyClasses = 10, 20
	// mixedDivisor divides the rate and the damping if text is mixed with other features, whose values are far larger
	// than those of terms. That shortens the steps of those features, and leaves the steps of rare terms the same.
	mixedDivisor = 8
	// A warm start with fewer than warmRows takes smaller steps.
	warmRows = 20_000
	// MaxPenalizedKeys bounds a penalized model that is not wide, since every parameter takes part in every round.
	MaxPenalizedKeys = 1 << 20
	// From largeRows training rows on, a job with more than 4 workers aims for half of wantedRounds.
	largeRows = 1_000_000
	// SparsePrecision divided by the number of rows is the default L2 strength for sparse data. It suits weak signals,
	// such as clicks.
	SparsePrecision = 8
)

// adagrad chooses the unset workers, batch size, learning rate and L2 strength of a linear model that is trained by
// adagrad. Its decisions also name the job key that selected adagrad, if one did.
func adagrad(j *job.Job, open *job.AutoSettings, x *Problem, p *plan.Plan) (all []Decision) {
	if open.SelectedBy != "" {
		all = append(all, Decision{"optimizer.kind", "adagrad", fmt.Sprintf("%s selects it; without that key, the default optimizer trains until the model has converged", open.SelectedBy)})
	}
	all = append(all, x.chooseRounds(j, open, p)...)
	if j.Model.Init != "" { // large steps or a penalty would erase what the initial model has learned
		if open.Rate && x.weightedRows() < warmRows {
			root := math.Sqrt(x.weightedRows() / warmRows)
			j.Optimizer.Rate *= float64(root * math.Sqrt(root))
			all = append(all, Decision{"optimizer.rate", j.Optimizer.Rate,
				fmt.Sprintf("a small learning rate keeps %.0f rows from overwriting model.init", x.TrainRows)})
		}
		return all
	}
	if open.Rate {
		chosen := x.chooseRate(j, p.Train)
		for range rateCuts(p) {
			j.Optimizer.Rate *= RateCut
			chosen = []Decision{{"optimizer.rate", j.Optimizer.Rate, "larger steps overfit a sample of the rows"}}
		}
		all = append(all, chosen...)
	}
	return append(x.applyPilot(j, open, all), x.choosePenalty(j, open, p)...)
}

// choosePenalty chooses the unset L2 strength of a linear model with a mini-batch optimizer.
func (x *Problem) choosePenalty(j *job.Job, open *job.AutoSettings, p *plan.Plan) []Decision {
	l2, affordable := x.overfitPenalty(j), p.Keys <= MaxPenalizedKeys || p.Wide() && j.Run.Consistency == "bsp"
	if !open.L2 || l2 == 0 || j.Run.Epochs == 1 || !affordable {
		return nil
	}
	j.Model.L2 = l2
	why := fmt.Sprintf("%.0f parameters would overfit %.0f rows in several epochs (in standardized units)", x.keys, x.TrainRows)
	return []Decision{{"model.l2", l2, why}}
}

// chooseRounds chooses the unset workers and batch size.
func (x *Problem) chooseRounds(j *job.Job, open *job.AutoSettings, p *plan.Plan) (all []Decision) {
	if open.Workers && j.Run.Consistency == "bsp" && j.Optimizer.Kind == "adagrad" && x.tooManyClasses(p) != "" {
		return x.classRounds(j, open, p)
	}
	if open.Workers && open.Batch && j.Run.Consistency == "bsp" {
		all = append(all, x.limitWorkers(j, p)...)
	}
	rounds := wantedRounds
	// With momentum on the servers, fewer rounds learn as well, and larger batches are faster.
	if j.Run.Workers > 4 && x.TrainRows >= largeRows {
		rounds /= 2
	}
	batch := max(smallestBatch, int(x.TrainRows)*j.Run.Epochs/(j.Run.Workers*rounds))
	if open.Batch && 2*batch <= j.Run.Batch {
		j.Run.Batch = batch
		all = append(all, Decision{"run.batch", batch, fmt.Sprintf("so that %.0f rows give enough updates", x.TrainRows)})
	}
	return all
}

// limitWorkers lowers the default number of workers on small data.
func (x *Problem) limitWorkers(j *job.Job, p *plan.Plan) []Decision {
	if x.weightedRows() <= oneWorkerRows {
		j.Run.Workers = 1
		return []Decision{{"run.workers", 1, fmt.Sprintf("%.0f rows are too few for several workers", x.TrainRows)}}
	}
	text := x.loss.Labels == objective.Classes && (x.Documents || x.Text != nil)
	raised := j.Run.Workers > p.Job.Run.Workers // by generalWorkers, for very long documents
	n := int(math.Ceil(x.weightedRows() / workerDocuments))
	if !text || raised || j.Model.Init != "" || n >= j.Run.Workers {
		return nil
	}
	j.Run.Workers = n
	return []Decision{{"run.workers", n, fmt.Sprintf("more workers would learn less from %.0f documents", x.TrainRows)}}
}

// weightedRows returns the number of training rows whose weight is not 0.
func (x *Problem) weightedRows() float64 { return float64(x.TrainRows * (1 - x.Weightless)) }

func (x *Problem) chooseRate(j *job.Job, train *plan.Manifest) []Decision {
	o := &j.Optimizer
	switch steps := x.weightedRows() * float64(j.Run.Epochs); {
	case x.loss.Labels == objective.Classes && x.documents():
		o.Rate, o.Damping = x.documentSteps(j)
		return []Decision{{"optimizer.rate", o.Rate, "it suits normalized documents"}}
	case x.loss.Labels == objective.Classes:
		// The norm of such rows is unknown, so the default rate stays.
		if j.Model.RawPenalty && !j.HasPenaltyFactors() && train.Sparse || x.hasUnscaledTerms() {
			return nil
		}
		o.Rate, o.Damping = min(softmaxRate/(x.Nonzeros+1), softmaxRate/4), softmaxDamping
		if j.Run.Epochs > 1 { // with few rows for each parameter, large steps fit the noise
			o.Rate = float64(o.Rate * max(0.7, min(1.5, math.Sqrt(x.weightedRows()/(4*x.keys)))))
		}
		return []Decision{{"optimizer.rate", o.Rate, "it suits the norm of the rows, and decays to 0 over the run"}}
	case steps < enoughSteps/4 && !x.Sparse():
		o.Rate = float64(o.Rate * min(maxBoost, linalg.Exp(linalg.Log(enoughSteps/steps)/3)))
		return []Decision{{"optimizer.rate", o.Rate, fmt.Sprintf("a larger learning rate makes up for only %.0f updates", steps)}}
	}
	return nil
}

// documentSteps returns the rate and damping of softmax on normalized documents. Without damping, a term's first
// gradient moves its weights by the whole rate however small it is, so rare terms memorize their documents. With it,
// they take the steps of plain SGD, which regularize like an L2 penalty. More epochs then need smaller steps.
func (x *Problem) documentSteps(j *job.Job) (rate, damping float64) {
	rate = documentRate * linalg.Log(max(2, min(x.width, manyClasses))) / math.Sqrt(float64(j.Run.Epochs))
	if t := x.Text; t != nil {
		rate /= float64(max(1, len(t.Field))) // each text column has norm 1, so the squared norms add up
		if len(j.Data.Features) > 0 {
			return rate / mixedDivisor, float64(softmaxDamping) / mixedDivisor
		}
	}
	return rate, softmaxDamping
}

// hasUnscaledTerms reports whether the term values of unnormalized documents may be far from 1. That holds for tf-idf,
// whereas most plain counts are 1.
func (x *Problem) hasUnscaledTerms() bool {
	return x.Text != nil && x.Text.Weight == "tfidf"
}

// overfitPenalty returns a typical penalty for data with few rows for each parameter, and 0 for
// other data. Terms of normalized documents are small, so stopping is regularization enough.
func (x *Problem) overfitPenalty(j *job.Job) float64 {
	unit := 1 / (x.TrainRows * x.Effective)
	if x.loss.Labels == objective.Counts {
		unit *= x.Dispersion
	}
	switch columns := float64(x.Used); {
	case x.documents() || x.Text != nil:
	case x.Sparse() && x.informative() < 20*columns:
		return cmp.Or(x.Precision, SparsePrecision) * unit
	case x.informative() < 5*columns:
		return unit
	}
	return 0
}
