package artifact

import (
	"slices"
	"strings"
	"time"

	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// RejectedDir is the directory, in an output with versions, that has the last model that failed run.publish.require.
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

	// Comparison is nil if the job had neither test data nor a holdout.
	Comparison   *Comparison      `json:"comparison,omitempty"`
	Requirements []require.Result `json:"requirements,omitempty"`
	// Skipped are the requirements that compare with the current version, if the output had none.
	Skipped []string `json:"skipped,omitempty"`
	Refusal string   `json:"refusal,omitempty"` // says which requirements a rejected model has failed

	RollbackOf   int    `json:"rollback_of,omitempty"`   // the version that this one is a copy of
	PromotedFrom string `json:"promoted_from,omitempty"` // the path of a model that was published by hand
	Adopted      bool   `json:"adopted,omitempty"`       // the model was in the output already, from a job without run.publish
}

// Comparison has what was measured of a candidate, and of the current version on the same rows.
type Comparison struct {
	Set plan.Set `json:"set"` // test or holdout
	// Measures has everything that a requirement can name, as in parley evaluate --require.
	Measures MetricValues `json:"measures"`
	// Against and AgainstSHA256 identify the current version. They are zero if the output had none.
	Against       int    `json:"against,omitempty"`
	AgainstSHA256 string `json:"against_sha256,omitempty"`
	// Incomparable says why the current version could not be measured on these rows, or is empty.
	Incomparable string          `json:"incomparable,omitempty"`
	Warnings     []param.Warning `json:"warnings,omitempty"`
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

// IsOnTrainingRows reports whether the comparison has that warning. c may be nil.
func (c *Comparison) IsOnTrainingRows() bool {
	return c != nil && slices.ContainsFunc(c.Warnings, func(w param.Warning) bool { return w.Code == ComparedOnTrainingRows })
}

// WarnOfTrainingRows returns that warning. other names the other model.
func WarnOfTrainingRows(other string) param.Warning {
	return param.Warningf(ComparedOnTrainingRows, "%s was trained on rows of this comparison, so it looks better than it "+
		"is, and the differences are biased in its favor: compare on rows that neither model has seen, such as those "+
		"of a newer day. In a job with run.publish, that takes data.test, or a holdout by time within the new rows", other)
}

// Judge decides by some requirements whether the model is published. It can be called again with other ones.
func (p *Publication) Judge(all require.List) {
	c := p.Comparison
	if c == nil {
		c = new(Comparison)
	}
	p.Skipped = nil
	var applied require.List
	for _, r := range all {
		if r.Compares() && c.Against == 0 {
			p.Skipped = append(p.Skipped, r.String())
		} else {
			applied = append(applied, r)
		}
	}
	p.Requirements = applied.Results(c.Measures)
	err := applied.Check(c.Measures)
	p.Published = err == nil
	p.Refusal = ""
	if err != nil {
		p.Refusal = err.Error()
	}
	if c.Incomparable != "" && applied.Compares() {
		p.Refusal += ". The current version cannot be measured on these rows: " + c.Incomparable
	}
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

// MayBeUnfair reports whether the model has failed only requirements on differences, in a comparison on rows that the
// current version was trained on.
func (p *Publication) MayBeUnfair() bool {
	for _, r := range p.Requirements {
		if _, _, compares := require.CutDifference(r.Metric); !r.Passed && !compares {
			return false
		}
	}
	return p.Rejected() && p.Comparison.IsOnTrainingRows()
}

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
