package artifact

import (
	"maps"
	"slices"
	"strings"
	"time"

	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
)

// RejectedDir is the directory, in an output with versions, that has the last model that run.publish has rejected.
const RejectedDir = "rejected"

// Publication is the part of a report that says whether a model has become a version of its output, and why. The
// versions that a stream publishes while it runs have none: Stream describes them.
type Publication struct {
	Published bool `json:"published"`
	// Version is the number of a published model. For a rejected one, After is the number of the newest version at that
	// time, which orders the two without comparing the clocks of different machines.
	Version int       `json:"version,omitempty"`
	After   int       `json:"after,omitempty"`
	Time    time.Time `json:"time,omitzero"` // when it was written to the output
	// Keep is how many versions were to be kept after this one, or 0 for all. It lets the next command finish a
	// publication that was interrupted.
	Keep int `json:"keep,omitempty"`

	JobID    string `json:"job_id,omitempty"`
	Identity string `json:"job_identity,omitempty"` // as in job.Job.Identity

	// Comparison is nil if the job had no test data, no holdout and no current version.
	Comparison   *Comparison      `json:"comparison,omitempty"`
	Requirements []require.Result `json:"requirements,omitempty"`
	// Skipped are the requirements that compare with the current version, if the output had none or no fair comparison
	// was possible.
	Skipped []string `json:"skipped,omitempty"`
	// Faults say what the job has found that rejects the model, whatever the requirements are.
	Faults []string `json:"faults,omitempty"`
	// Gain is the share of a constant prediction's loss that the model removes on the rows of Comparison, if that is known.
	Gain    *float64 `json:"gain,omitempty"`
	Refusal string   `json:"refusal,omitempty"` // says why the model is rejected

	RollbackOf   int    `json:"rollback_of,omitempty"`   // the version that this one is a copy of
	PromotedFrom string `json:"promoted_from,omitempty"` // the path of a model that was published by hand
	Adopted      bool   `json:"adopted,omitempty"`       // the model was in the output already, from a job without run.publish
}

// Comparison has what was measured of a candidate, and of the current version on the same rows.
type Comparison struct {
	Set plan.Set `json:"set,omitempty"` // test or holdout; empty if the job has neither
	// Measures has everything that a requirement can name, as in parley evaluate --require.
	Measures MetricValues `json:"measures"`
	// Against and AgainstSHA256 identify the current version. They are zero if the output had none.
	Against       int    `json:"against,omitempty"`
	AgainstSHA256 string `json:"against_sha256,omitempty"`
	// Incomparable says why the current version could not be measured on these rows, or is empty.
	Incomparable string          `json:"incomparable,omitempty"`
	Warnings     []param.Warning `json:"warnings,omitempty"`

	// If the current version was trained on rows of Set, the differences are those on its UnseenRows other rows. Recorded
	// says that these were too few. The differences are then those to what its own job has recorded, or are absent.
	UnseenRows int64 `json:"unseen_rows,omitempty"`
	Recorded   bool  `json:"recorded,omitempty"`
	// ChangedInputs describes each column that is empty in new training rows, or has another unit there.
	ChangedInputs map[string]string `json:"changed_inputs,omitempty"`
}

// clearGain is the Publication.Gain from which a model is far better than a constant. Weak models, as of flight delays,
// gain a few percent, and fall behind a constant on ordinary days.
const clearGain = 0.1

// AsCurrent describes the model of a report as the current version of an output.
func (r *Report) AsCurrent(version int) *job.CurrentVersion {
	v := &job.CurrentVersion{Version: version, ModelSHA256: r.ModelSHA256}
	v.TimeColumn, v.TrainedUntil = r.TrainedUntil()
	v.BeatsConstant = !slices.ContainsFunc(r.Warnings, func(w param.Warning) bool {
		return w.Code == "worse_than_null" || w.Code == "not_above_popularity"
	})
	p := r.Publication
	if p == nil || p.Comparison == nil {
		return v
	}
	if p.Gain != nil {
		v.BeatsConstant = *p.Gain >= clearGain
		v.Gain = *p.Gain
	}
	v.ChangedInputs = slices.Sorted(maps.Keys(p.Comparison.ChangedInputs))
	v.Set = string(p.Comparison.Set)
	v.Measures = maps.Clone(p.Comparison.Measures)
	maps.DeleteFunc(v.Measures, func(name string, x float64) bool {
		return strings.Contains(name, ".") || !linalg.FiniteScalar(x) // there is a psi.COLUMN for each column
	})
	return v
}

// IsAgainst reports whether the comparison was made with the model of a version, or with none if that is nil.
func (c *Comparison) IsAgainst(current *job.CurrentVersion) bool {
	if current == nil {
		return c.Against == 0
	}
	return c.AgainstSHA256 == current.ModelSHA256
}

// ComparedOnTrainingRows is the code of the warning that a model is compared with another one on rows that the other
// has been trained on.
const ComparedOnTrainingRows = "compared_on_training_rows"

// WarnOfTrainingRows returns that warning. other names the other model.
func WarnOfTrainingRows(other string) param.Warning {
	return param.Warningf(ComparedOnTrainingRows, "%s was trained on rows of this comparison, so it looks better than it "+
		"is, and the differences are biased in its favor: compare on rows that neither model has seen, such as those "+
		"of a newer day", other)
}

// Judge decides by Faults and some requirements whether the model is published. It can be called again with other ones.
func (p *Publication) Judge(all require.List) {
	c := p.Comparison
	if c == nil {
		c = new(Comparison)
	}
	p.Skipped = nil
	var applied require.List
	for _, r := range all {
		_, isMeasured := c.Measures[r.Metric]
		if r.Compares() && (c.Against == 0 || c.Recorded && !isMeasured && r.Metric != require.LostFit) {
			p.Skipped = append(p.Skipped, r.String())
		} else {
			applied = append(applied, r)
		}
	}
	p.Requirements = applied.Results(c.Measures)
	reasons := slices.Clone(p.Faults)
	if err := applied.Check(c.Measures); err != nil {
		reasons = slices.Insert(reasons, 0, err.Error())
	}
	p.Published = len(reasons) == 0
	p.Refusal = strings.Join(reasons, "; ")
	if c.Incomparable != "" && applied.Compares() {
		p.Refusal += ". The current version cannot be measured on these rows: " + c.Incomparable
	}
}

// WhySkipped says why the requirements of Skipped were not applied.
func (p *Publication) WhySkipped() string {
	if p.Comparison != nil && p.Comparison.Recorded {
		return "the current version was trained on these rows"
	}
	return "there was no version to compare with"
}

// WasJudgedBy reports whether these are the requirements of the last Judge, in any order.
func (p *Publication) WasJudgedBy(all require.List) bool {
	earlier := slices.Clone(p.Skipped)
	for _, r := range p.Requirements {
		earlier = append(earlier, r.Requirement)
	}
	var now []string
	for _, r := range all {
		now = append(now, r.String())
	}
	slices.Sort(earlier)
	slices.Sort(now)
	return slices.Equal(earlier, now)
}

// Rejected reports whether the model has failed its requirements. p may be nil.
func (p *Publication) Rejected() bool { return p != nil && !p.Published }

// Err returns a require.ErrUnmet for a rejected model, and otherwise nil. p may be nil.
func (p *Publication) Err() error {
	if !p.Rejected() {
		return nil
	}
	return unmetError(p.Refusal)
}

// unmetError is a require.ErrUnmet that has been stored as text.
type unmetError string

func (e unmetError) Error() string { return string(e) }

func (e unmetError) Unwrap() error { return require.ErrUnmet }

// RejectedPath returns where the rejected model of an output is.
func RejectedPath(output string) string { return strings.TrimRight(output, "/") + "/" + RejectedDir }
