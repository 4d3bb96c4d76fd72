package job

import (
	"slices"

	"parley/internal/numeric/objective"
)

// The values of Job.AutoLoss.
const (
	AnyLoss   = "any"     // the labels may be classes or numbers
	ClassLoss = "classes" // other keys of the job say that they are classes
)

// defaultAutoLoss leaves the loss to the labels, unless other keys say which it is.
func (d *decoder) defaultAutoLoss(j *Job) {
	m := &j.Model
	if d.namesLoss(j) {
		return
	}
	has := func(loss string) bool { return d.given("run.stop.metric") && j.Run.StopsByMetricOf(loss) }
	switch {
	case has("mse"):
		m.Loss = "mse"
	case has("logistic") && !has("softmax"):
		m.Loss = "logistic"
	case has("softmax") || m.ClassWeight != "":
		j.AutoLoss = ClassLoss
	default:
		j.AutoLoss = AnyLoss
	}
}

// StopsByMetricOf reports whether the job has run.stop, with one of the metrics of a loss.
func (r *Run) StopsByMetricOf(loss string) bool {
	return r.Stop != nil && slices.Contains(objective.Of(loss).Metrics, r.Stop.Metric)
}

// SetAutoLoss settles the loss of a job that has left it open, and with it the default metric
// of run.stop.
func (j *Job) SetAutoLoss(loss string) {
	j.Model.Loss = Loss(loss)
	if j.Run.Stop != nil && j.AutoLoss == AnyLoss {
		stop := *j.Run.Stop
		stop.Metric = j.Model.RowLoss().Metrics[0]
		j.Run.Stop = &stop
	}
	j.AutoLoss = ""
}

// ContinueModel takes the loss and the hidden layers that a job leaves open from the model that it
// continues: the new data may lack classes, or have so many columns that other layers would be chosen.
func (j *Job) ContinueModel(earlier *Model) {
	if j.AutoLoss == AnyLoss || j.AutoLoss == ClassLoss && earlier.RowLoss().Labels.AreClasses() {
		j.SetAutoLoss(string(earlier.Loss))
	}
	j.Model.continueLayers(earlier)
}
