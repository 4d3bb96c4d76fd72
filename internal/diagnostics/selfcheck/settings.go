package selfcheck

import (
	"fmt"
	"strings"

	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// EnoughGain is the share of a pilot fit's gain over the null model below which a job's settings get a warning. The job
// should keep 80% of the default job's gain, and a pilot fit gains a little less than that job. So does the first trial of
// a family in model selection, which uses the same share.
const EnoughGain = 0.87

// PoorSettings returns the warning for a completed job whose settings give only a share of the attainable gain over the
// null model. open has the settings that were chosen automatically, or is nil if they are not known.
func PoorSettings(j *job.Job, open *job.AutoSettings, share float64, overfits bool) param.Warning {
	fault, result := "underfits", fmt.Sprintf("has at most about %.0f%% of the gain over a constant that", 100*share)
	if overfits {
		fault = "overfits"
	}
	if !(share > 0) {
		result = "is no better than a constant, unlike the one that"
	}
	advice := penaltyAdvice(&j.Model, overfits)
	if !j.Method().FullBatch() {
		advice = stepAdvice(j, open, overfits)
	}
	return param.Warningf("poor_settings", "with these settings the model %s, and %s other settings reach on a sample "+
		"of the rows: %s", fault, result, advice)
}

// penaltyAdvice says how to change the penalty of a model that is trained to its optimum.
func penaltyAdvice(m *job.Model, overfits bool) string {
	keys := strings.Join(penaltyKeys(m), " or ")
	switch {
	case keys == "":
		return "set model.l2 above 0, or remove it, run.tolerance and run.epochs, so that it is selected from the data"
	case overfits:
		return "raise " + keys + ", or set no penalty, so that one is selected from the data"
	}
	return "lower " + keys + ", or set no penalty, so that one is selected from the data"
}

// penaltyKeys returns the penalties that the user has set.
func penaltyKeys(m *job.Model) (keys []string) {
	if m.L1 != 0 {
		keys = append(keys, "model.l1")
	}
	if m.L2 != 0 && m.RawPenalty {
		keys = append(keys, "model.l2")
	}
	return keys
}

// stepAdvice names the keys that decide how much a mini-batch optimizer learns, apart from those that were open.
func stepAdvice(j *job.Job, open *job.AutoSettings, overfits bool) string {
	keys := penaltyKeys(&j.Model)
	if open == nil || !open.Rate {
		keys = append(keys, "optimizer.rate")
	}
	if j.Optimizer.Beta != 0 && (open == nil || !open.Beta) {
		keys = append(keys, "optimizer.beta")
	}
	if !overfits && (open == nil || !open.Batch) {
		keys = append(keys, "run.batch")
	}
	epochs := "raise run.epochs"
	if overfits {
		epochs = "lower run.epochs"
	}
	if len(keys) == 0 {
		return epochs + ", or choose another optimizer.kind than " + j.Optimizer.Kind
	}
	return "change or remove " + strings.Join(keys, " or ") + ", or " + epochs
}

// learnedLittle warns of a model that gains clearly less on its own training rows than a pilot fit has on new rows.
func learnedLittle(r *Result, train *metric.Summary) *param.Warning {
	s := r.Plan.Train.Statistics
	null, ok := nullOf(r.Plan, plan.SetTrain, train)
	if !ok || s == nil || s.AttainableGain == 0 || !r.Fixed || null.gain() >= EnoughGain*s.AttainableGain {
		return nil
	}
	return new(PoorSettings(r.Plan.Job, nil, null.gain()/s.AttainableGain, false))
}
