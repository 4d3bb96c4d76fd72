package choice

import (
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// Shaper is the hook of a kind whose loss or sizes follow from the data.
type Shaper interface {
	// Shape returns the job with them set. It does not change j.
	Shape(j *job.Job, train *plan.Manifest) (*job.Job, []Decision)
}

// Shape calls a kind's Shaper, if it has one. It precedes the check of the labels and Of, since both need a plan.
func Shape(hooks kind.Hooks, j *job.Job, train *plan.Manifest) (*job.Job, []Decision) {
	if h, ok := hooks.(Shaper); ok {
		return h.Shape(j, train)
	}
	return j, nil
}

// Defaulter is the hook of a kind that chooses its training settings by other rules than Linear.
type Defaulter interface {
	// Defaults completes j, which is a copy of the plan's job.
	Defaults(j *job.Job, p *plan.Plan) (*job.Job, []Decision)
}

// RangeLimiter is the hook of a kind whose traffic does not follow the number of its parameters.
type RangeLimiter interface {
	// MostRanges returns how many ranges would each have enough work to be worth their messages.
	MostRanges(p *plan.Plan) int
}

// MaxEmbeddedKeys bounds the parameters of a model that is built from its linear Baseline, when a search has chosen
// that. A network is whole in one node's memory while it is saved.
const MaxEmbeddedKeys = 1 << 26

// Baseline returns the default job of the linear kind on the rows of another kind's plan, without those
// of a validation fold if there is one.
func Baseline(p *plan.Plan, v *job.TrialFold) (*job.Job, []Decision) {
	j := *p.Job
	j.Model = LinearModel(&j.Model)
	j.Search, j.Auto, j.Run.Validation = nil, &job.AutoSettings{Rules: job.AutoRules, L2: true}, v
	return Of(nil, p.For(&j))
}

// LinearModel returns the linear model that has the loss of an fm or a network. Its Kind is "" if there is none.
func LinearModel(m *job.Model) job.Model {
	linear := job.Model{Kind: LinearKind(m.Loss), LinearOptions: m.LinearOptions, ClassWeight: m.ClassWeight, Threshold: m.Threshold}
	if m.Loss.Formula() != nil {
		linear.Loss = m.Loss
	}
	return linear
}

// Sample is what a kind's Prepare hook gets, on the trainer that has sampled the training rows.
type Sample struct {
	*scaling.Sample          // with the offsets of the rows removed
	Job             *job.Job // after Shape
	Train           *plan.Manifest
	Transform       *feature.Transform
	// MaxRows is the size that was asked for. Resample draws a sample of another size, whose rows keep their offsets.
	MaxRows  int
	Resample func(rows int) (*scaling.Sample, error)
	// SampleTest returns up to some rows from all over the test data. It is nil if the job has none.
	SampleTest func(rows int) (*batch.CSR, error)
	// StartDir returns a local directory with the model at model.start_from, which is there until end is called.
	StartDir func() (dir string, end func(), err error)
}

// SuitsLoss reports whether the loss of the job is defined for the labels. The coordinator rejects other data.
func (s *Sample) SuitsLoss() bool {
	switch loss, classes := s.Job.Model.RowLoss(), len(s.Train.Labels); loss.Labels {
	case objective.TwoClasses:
		return classes == 2
	case objective.Classes:
		return classes >= 2
	default:
		return s.Train.Least == nil || loss.Accepts(s.Train.Least.Value)
	}
}

// FitNull adds the null model of a custom loss to the statistics. raw has the sampled rows with their offsets.
func (s *Sample) FitNull(stats *scaling.Statistics, raw *batch.CSR) error {
	loss, train := s.Job.Model.RowLoss(), s.Train
	if loss.Formula == nil || !s.SuitsLoss() || train.Least == nil && !loss.Labels.AreClasses() {
		return nil
	}
	if train.LabelOffset != 0 && !loss.ShiftInvariant() {
		return param.Errorf(param.Invalid, "model.init has its labels relative to %v, so model.loss must depend only on prediction - label: train from scratch", train.LabelOffset)
	}
	if err := stats.FitNull(loss, raw, train.LabelValues(), train.LabelRows()); err != nil {
		return param.Errorf(param.Invalid, "model.loss.expression: %w", err)
	}
	if !s.Job.Method().RawRows {
		stats.Null.UseLabelUnits()
	}
	return nil
}
