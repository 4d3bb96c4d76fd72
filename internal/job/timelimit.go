package job

import (
	"fmt"
	"reflect"
	"time"
)

// Cut says where run.time_limit has ended the steps of a job, in terms that do not depend on the clock. A job that has
// it as run.cut ends them at the same points, and so trains the same model. Unlike run.epochs and model.trees, it
// changes no default and no schedule. A field is 0 if its step runs to its end.
type Cut struct {
	Choice     int  `json:"choice,omitempty" jsonschema:"minimum=1" jsonschema_description:"The choice of a drafted model ends before this step."`
	Trial      int  `json:"trial,omitempty" jsonschema:"minimum=1" jsonschema_description:"The hyperparameter search of a network, of fm or of als ends before this trial."`
	Round      int  `json:"round,omitempty" jsonschema:"minimum=1" jsonschema_description:"Training ends after this many rounds, and data.refit is skipped."`
	NoRefit    bool `json:"no_refit,omitempty" jsonschema_description:"The second fit of data.refit is skipped."`
	RefitTrial int  `json:"refit_trial,omitempty" jsonschema:"minimum=1" jsonschema_description:"Like trial, for the second fit of data.refit."`
	RefitRound int  `json:"refit_round,omitempty" jsonschema:"minimum=1" jsonschema_description:"Like round, for the second fit of data.refit."`
}

// Overrides returns the overrides that replace the time limit of a job by the cut.
func (c Cut) Overrides() []string {
	all, v := []string{"run.time_limit=null"}, reflect.ValueOf(c)
	for _, f := range fieldsOf(v.Type()) {
		if value := v.FieldByIndex(f.index); !value.IsZero() {
			all = append(all, fmt.Sprintf("run.cut.%s=%v", f.key, value))
		}
	}
	return all
}

// GivenCut returns run.cut, or the zero Cut.
func (r *Run) GivenCut() Cut {
	if r.Cut == nil {
		return Cut{}
	}
	return *r.Cut
}

// CutOfFit returns the fields of run.cut that apply to this fit, which may be the second one of data.refit.
func (j *Job) CutOfFit() (trial, round int) {
	c := j.Run.GivenCut()
	if j.Refitted != nil {
		return c.RefitTrial, c.RefitRound
	}
	return c.Trial, c.Round
}

// Limit returns run.time_limit, or 0 if there is none or it is invalid.
func (r *Run) Limit() time.Duration {
	limit, _ := time.ParseDuration(r.TimeLimit)
	return max(0, limit)
}

// LimitTooShort returns the error of a job whose time limit has passed during some work, before it had a model.
func (r *Run) LimitTooShort(work string) error {
	return fmt.Errorf("run.time_limit: %s is too short for one pass over the data, so there is no model: "+
		"the time ran out while %s. Raise the limit, or train on fewer rows", r.TimeLimit, work)
}

// timeLimit checks run.time_limit and run.cut.
func (c *checker) timeLimit(j *Job) {
	switch r := &j.Run; {
	case r.TimeLimit != "" && r.Limit() == 0:
		c.fault("run.time_limit", "must be a positive duration in s, m or h, such as 90s, 30m or 1h30m, not %q",
			shorten(r.TimeLimit))
	case r.TimeLimit != "" && j.IsStream():
		c.fault("run.time_limit", "does not apply to a stream, which publishes its model as it trains; remove it")
	case r.Cut != nil && j.IsStream():
		c.fault("run.cut", "does not apply to a stream; remove it")
	case r.Cut != nil && r.Cut.Round+r.Cut.RefitRound > 0 && !c.isBad("model.kind") && j.Method().ModelAtEnd:
		c.fault("run.cut", "cannot end %s early, which has no model before its last pass; remove it", j.Method().Name)
	}
}
