package job

import "fmt"

// Refitted marks the second fit of a job with data.refit, which trains on all rows. It says what the first fit has held
// out, and what it has chosen by validation (docs/adr/0055-refit.md).
type Refitted struct {
	Holdout float64 `json:"holdout"` // data.holdout and data.fold, as submitted
	Fold    int     `json:"fold,omitempty"`
	Rows    int64   `json:"rows"` // the training rows of the first fit
	// Epochs is the number of epochs or trees that validation has chosen, or 0 if it has not chosen any.
	Epochs    int      `json:"epochs,omitempty"`
	Threshold *float64 `json:"threshold,omitempty"` // the result of model.threshold
	// FromEarlier says that a user's own model has started at the parameters of model.start_from.
	FromEarlier bool `json:"from_earlier,omitempty"`
	// Settings is nil unless the second fit keeps those of the first, as als does. Up to release 0.6.0 it never did.
	Settings *KeptSettings `json:"settings,omitempty"`
}

// KeptSettings are the hyperparameters with which both fits of als train. Its search takes most of the time of a job, and
// a second one could choose a model that is quite unlike the one that was measured.
type KeptSettings struct {
	Rank       int     `json:"rank"`
	L2         float64 `json:"l2"`
	Alpha      float64 `json:"alpha"`
	Confidence string  `json:"confidence"`
}

// KeptKeys are the job keys of KeptSettings.
var KeptKeys = []string{"model.rank", "model.l2", "model.alpha", "model.confidence"}

// String returns the settings as overrides.
func (s *KeptSettings) String() string {
	return fmt.Sprintf("model.rank=%d model.l2=%v model.alpha=%v model.confidence=%s", s.Rank, s.L2, s.Alpha, s.Confidence)
}

// SettingsToKeep returns Refitted.Settings for the completed model of a first fit.
func (m *Model) SettingsToKeep() *KeptSettings {
	if !m.About().Recommends {
		return nil
	}
	return &KeptSettings{Rank: m.Rank, L2: m.L2, Alpha: m.Alpha, Confidence: m.Confidence}
}

// Refits reports whether the job is followed by a second fit. Without a holdout, data.refit has no effect.
func (d *Data) Refits() bool { return d.Refit && d.Holdout > 0 }

// defaultRefit has a recommender refitted, so that it knows all users and items. The model of a fold is only measured.
func (d *decoder) defaultRefit(j *Job) {
	if !d.given("data.refit") && !d.given("data.fold") {
		j.Data.Refit = losesIDsToHoldout(j)
	}
}

// losesIDsToHoldout reports whether a model that is meant for known ids would lack some of them, or their latest rows.
// A holdout by time has all rows of the newest ids. A random one has all rows only of ids that are so rare that a model
// with other features hardly learns them anyway. Parley does not know what the ids of a user's own model are for.
func losesIDsToHoldout(j *Job) bool {
	k := j.Model.About()
	return j.Data.Holdout > 0 && (k.IDsOnly || k.LearnsIDs && !k.RunsCode && j.Data.Split.ByTime())
}

// SecondFit returns the job that trains on all rows. j is the job as it was submitted, so that the settings that it
// leaves open are chosen again, except those of first.Settings.
func (j *Job) SecondFit(first Refitted) *Job {
	second := *j
	second.Data.Holdout, second.Data.Fold, second.Refitted = 0, 0, &first
	if s := first.Settings; s != nil {
		second.Model.Rank = s.Rank
		second.Model.L2 = s.L2
		second.Model.Alpha = s.Alpha
		second.Model.Confidence = s.Confidence
	}
	// Other methods keep run.stop, because it affects their defaults and the schedule of their learning rate.
	if j.Method().Validates {
		second.Run.Stop = nil
	}
	return &second
}

// ChosenEpochs returns Refitted.Epochs for a second fit, and 0 for all other jobs.
func (r *Resolved) ChosenEpochs() int {
	if r.Refitted == nil {
		return 0
	}
	return r.Refitted.Epochs
}

// HoldsOut reports whether the job has a holdout, or had one in its first fit.
func (j *Job) HoldsOut() bool { return j.Data.Holdout > 0 || j.Refitted != nil }
