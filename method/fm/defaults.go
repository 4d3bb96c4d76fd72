package fm

import (
	"cmp"
	"fmt"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// This file fills in what the job of a factorization machine leaves to be chosen from the data. Package choice calls
// the two hooks once the data has been scanned: Shape infers the loss from the labels, and Defaults chooses the
// optimizer and its settings. Each returns its choices as decisions, with the reasons that the user is shown.
// docs/adr/0025-gibbs-sampling.md explains the rules.

// By default a factorization machine is trained by hundreds of passes. On larger data that would take too long, and it
// gets only a few epochs of AdaGrad.
const (
	// maxFullBatchRows is the most rows for hundreds of passes, however cheap a row is.
	maxFullBatchRows = 10_000_000
	// From largeRows rows on, a pass may also take at most mostPairWork operations. Smaller data is exempt, since a few
	// epochs would learn too little from it.
	largeRows    = 1_000_000
	mostPairWork = 2e9
	// largeBatch is the batch size of AdaGrad on large data. Large batches spread the cost of a round over many rows.
	largeBatch = 8192
	// maxBatchKeys limits the parameters that one batch of a wide model touches, since a trainer keeps several copies
	// of them.
	maxBatchKeys = 1 << 21
)

// These thresholds tell kinds of data apart. They are rules of thumb.
const (
	// Data looks like ratings if it has two categorical features with at least manyValues categories each, such as
	// users and items, and rows have at most fewValues nonzeros.
	manyValues = 64
	fewValues  = 16
	// Integer labels count as class codes only if none is over evenClasses times as frequent as another. The
	// frequencies of count labels fall off faster than that.
	evenClasses = 10
)

// Shape returns a copy of the job with the loss and the number of outputs that suit the labels. Model.OpenLoss is set
// if the job file leaves the loss to be inferred.
func (Hooks) Shape(original *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	j := *original
	var all []choice.Decision
	if j.Model.OpenLoss != nil {
		loss, why := factorLoss(&j, train)
		// Earlier releases gave all numeric labels the squared loss. For compatibility, an inferred classification loss
		// still predicts on the labels' scale.
		j.SetLoss(loss, objective.Of(loss).Labels.AreClasses() && !areStrings(train.Labels) && !namesClasses(&j))
		if why != "" {
			all = []choice.Decision{choice.Decide("model.loss", loss, why+expectedLabel(&j.Model, train.Labels))}
		}
	}
	if j.Model.RowLoss().Labels == objective.Classes {
		j.Model.Outputs = len(train.Labels)
	}
	return &j, all
}

// factorLoss returns the loss that suits the labels, and the reason to show the user. The reason is empty if the labels
// can only be a regression target.
func factorLoss(j *job.Job, train *plan.Manifest) (loss, why string) {
	n := len(train.Labels)
	classes := areStrings(train.Labels) || namesClasses(j)
	switch {
	case classes && j.Model.OpenLoss.Numbers: // a classifier would not have the metric
		return "squared", ""
	// Gibbs sampling has no softmax, so it gets the logistic loss, and the check of the labels later rejects more than
	// two classes. The same holds for a metric such as auc.
	case classes && (n <= 2 && !train.MoreLabels || j.Optimizer.Samples()),
		j.Run.StopsByMetricOf("logistic") && !j.Run.StopsByMetricOf("softmax"):
		return "logistic", "the labels are two classes"
	case classes:
		return "softmax", fmt.Sprintf("the labels are %d classes", n)
	case n < 2 || n > param.FewLabels: // numbers that cannot be classes
		return "squared", ""
	// An earlier release has begun the job.
	case j.Model.OpenLoss.Squared && (!j.IsStream() || j.Run.HasEarlierDefaults()):
		return "squared", "other keys of the job rely on it: set model.loss to logistic or softmax if the labels are classes"
	case n == 2:
		return "logistic", "the labels are two classes"
	case areClassCodes(train.Labels) && !areRatings(j, train) && j.Data.Offset == nil && !j.Optimizer.Samples():
		return "softmax", fmt.Sprintf("the labels 0 to %d look like class codes", n-1)
	}
	return "squared", fmt.Sprintf("the %d distinct labels are treated as a regression target: "+
		"set model.loss to softmax if they are classes", n)
}

// namesClasses reports whether the job has a key or a metric that only classifiers have.
func namesClasses(j *job.Job) bool {
	return j.Model.ClassWeight != "" || j.Model.Threshold != nil || j.Data.NegativeRate != 0 ||
		j.Run.StopsByMetricOf("logistic")
}

func areStrings(labels []plan.Label) bool { return len(labels) > 0 && labels[0].Name != "" }

// expectedLabel returns a note for the user if predictions are expected labels rather than probabilities or classes,
// and otherwise "".
func expectedLabel(m *job.Model, labels []plan.Label) string {
	if !m.ExpectedLabel || len(labels) == 2 && labels[0].Value == 0 && labels[1].Value == 1 {
		return ""
	}
	what := "probabilities"
	if m.RowLoss().Labels == objective.Classes {
		what = "classes"
	}
	return fmt.Sprintf("; predictions are the expected label, from %s to %s, "+
		"unless the job file itself has model.loss: %s, which predicts %s",
		labels[0].Text(), labels[len(labels)-1].Text(), m.Loss, what)
}

// areClassCodes reports whether the labels are 0, 1, 2, … and none is rare.
func areClassCodes(labels []plan.Label) bool {
	for i, l := range labels {
		if l.Value != float32(i) {
			return false
		}
	}
	return plan.Balanced(labels, evenClasses)
}

// areRatings reports whether the data looks like ratings: rows of two categorical features with many values, such as a
// user and an item. Additional features are allowed only if the labels are a few distinct grades. Other labels can have
// little noise, and Gibbs sampling then fits additional features worse than a linear model does.
func areRatings(j *job.Job, m *plan.Manifest) bool {
	s := m.Statistics
	large := largeCategories(m)
	if s == nil || j.Data.Text != nil || j.Data.Hash != nil || m.Hashed || large < 2 {
		return false
	}
	if n := len(m.Labels); n > 0 && n <= param.FewLabels {
		return s.Nonzeros <= fewValues
	}
	return s.Nonzeros <= float64(min(large, fewValues))
}

// largeCategories counts the features with at least manyValues columns. For sparse input, whose features are unknown,
// it guesses up to two from the number of columns.
func largeCategories(m *plan.Manifest) (n int) {
	if len(m.Fields) == 0 {
		return int(min(2, m.Columns/manyValues))
	}
	for i, f := range m.Fields {
		end := m.Columns
		if i+1 < len(m.Fields) {
			end = int64(m.Fields[i+1].First)
		}
		if end-int64(f.First) >= manyValues {
			n++
		}
	}
	return n
}

// Defaults chooses how a factorization machine is trained. It completes j, which is a copy of the plan's job. The first
// case that applies decides.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	rows := p.TrainRows
	x := choice.NewProblem(p)
	// Job.Auto records which settings the job file has left to be chosen from the data, and is nil if there are none.
	// Auto.Given says that the optimizer is not among them: the file names a mini-batch optimizer, or sets a key that
	// implies one, such as run.batch or model.l2.
	auto := p.Job.Auto
	switch {
	case auto == nil:
		return j, nil
	case auto.Given: // keep the user's optimizer, and choose only its unset settings
		return j, miniBatch(j, p, x)
	case j.Optimizer.Stagewise(): // the file names stagewise, whose solver settings always come from the data
		return stagewise(j, p), nil
	case rows > maxFullBatchRows, x.TrainRows >= largeRows && x.PassWork() > mostPairWork:
		return fewPasses(j, p, fmt.Sprintf("%d rows are too many for hundreds of passes", rows))
	case choice.TooWideForFullBatch(p) != "":
		return fewPasses(j, p, choice.TooWideForFullBatch(p))
	case j.Model.RowLoss().IsLeastSquares() && j.Model.Init == "" && areRatings(j, p.Train):
		j.Optimizer = job.Optimizer{Kind: "gibbs", Rate: 1}
		j.Run.Epochs = j.Method().Epochs
	case needsTrials(j, p, x): // short trials on a validation split decide (search.go)
		j.Search = &job.Search{Baseline: true}
		return j, nil
	default:
		return defaultStagewise(j, p)
	}
	const why = "it chooses the regularization and the number of epochs automatically"
	return j, []choice.Decision{choice.Decide("optimizer.kind", j.Optimizer.Kind, why)}
}

// miniBatch chooses the unset settings of a job that names a mini-batch optimizer, or has a key that selects one.
func miniBatch(j *job.Job, p *plan.Plan, x *choice.Problem) []choice.Decision {
	if j.Model.Init != "" { // more or larger steps would erase what the initial model has learned
		return nil
	}
	all := x.Steps(j, p.Job.Auto)
	// Precision is the penalty on the summed loss that a pilot fit to a sample has chosen, or 0. Dividing it by the
	// effective number of rows gives that on the mean loss. A penalty makes every round update all parameters, so large
	// models get none.
	if x.Precision == 0 || p.Keys > choice.MaxPenalizedKeys {
		return all
	}
	j.Model.L2 = x.Precision / (x.TrainRows * x.Effective)
	const why = "without it, the factors overfit a sample of the rows (in standardized units)"
	return append(all, choice.Decide("model.l2", j.Model.L2, why))
}

// defaultStagewise is stagewise for a job that names no optimizer, so the choice is reported.
func defaultStagewise(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	const why = "it fits a linear model, and adds pairwise interactions if they lower the validation loss"
	return stagewise(j, p), []choice.Decision{choice.Decide("optimizer.kind", "stagewise", why)}
}

// stagewise selects the optimizer stagewise, and gives its Newton solves the settings that a linear model of the same
// data would get.
func stagewise(j *job.Job, p *plan.Plan) *job.Job {
	twin := *j // the same job with a linear model
	twin.Model.Kind = cmp.Or(choice.LinearKind(j.Model.Loss), "linear")
	twin.Model.Rank = 0
	twin.Model.Outputs = 0
	choice.SetNewton(j, p.For(&twin))
	for _, f := range p.Train.Fields {
		// Keep a trend out of interactions. They would fit transient events, which the validation rows share but future
		// rows do not.
		if f.Trend {
			j.Model.Unpaired = append(j.Model.Unpaired, f.First)
		}
	}
	j.Optimizer = job.Optimizer{Kind: "stagewise", Rate: 1}
	j.Run.Epochs = param.StagewisePasses(j.Run.Epochs)
	return j
}

// fewPasses selects a few epochs of AdaGrad, for data that is too large for full-batch methods.
func fewPasses(j *job.Job, p *plan.Plan, why string) (*job.Job, []choice.Decision) {
	rows := p.TrainRows
	defaultWorkers := p.Job.AutoWorkers // the job file does not set run.workers
	j.Optimizer = job.Optimizer{Kind: "adagrad", Rate: 0.1}
	all := []choice.Decision{choice.Decide("optimizer.kind", j.Optimizer.Kind, why)}
	if j.Model.Adapts() { // AdaGrad scales its steps to the features, so one epoch in large batches is enough
		j.Optimizer.Rate = job.AdaptiveRate
		j.Run.Epochs = 1
		j.Run.Batch = largeBatch
		for p.Wide() && j.Run.Batch > 256 && int64(j.Run.Batch)*p.RowValues()*int64(p.Width) > maxBatchKeys {
			j.Run.Batch /= 2
		}
		return j, append(all, choice.Decide("run.epochs", 1, "further passes over so many rows gain little"))
	}
	if defaultWorkers && j.Run.Workers < 8 {
		j.Run.Workers = 8
	}
	j.Run.Epochs = 5
	j.Run.Batch = 1024
	if p.Wide() && j.Run.Consistency != "bsp" { // a wide model supports a penalty only with synchronous rounds
		return j, all
	}
	j.Model.L2 = 10 / float64(rows)
	return j, append(all, choice.Decide("model.l2", j.Model.L2, "so many rows need hardly any regularization"))
}
