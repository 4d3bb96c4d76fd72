package versions

import (
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/plan"
)

// Summary describes a version in the same way, whether a stream, a batch job or a person has published it. It is an
// element of parley model versions --json, which docs/formats/results.md describes.
type Summary struct {
	Version     int    `json:"version"` // 0 for the rejected model
	ModelSHA256 string `json:"model_sha256"`
	// ModelIdentity is artifact.Model.Identity.
	ModelIdentity string       `json:"model_identity"`
	Current       bool         `json:"current"`
	Published     time.Time    `json:"published,omitzero"` // for the rejected model, when it was rejected
	Window        *plan.Window `json:"window,omitempty"`
	Rows          int64        `json:"rows"` // the training rows
	// Set says on which rows Metrics were measured: test, holdout or train, or for a stream progressive.
	Set string `json:"set,omitempty"`
	// Metrics has everything that a requirement can name, such as auc, psi and difference.auc, as far as it was measured.
	Metrics      artifact.MetricValues `json:"metrics"`
	Against      int                   `json:"against,omitempty"` // the version that the differences are from
	Requirements []require.Result      `json:"requirements,omitempty"`
	Refusal      string                `json:"refusal,omitempty"` // of the rejected model
	Warnings     []string              `json:"warnings"`          // the codes of those in its report
	RollbackOf   int                   `json:"rollback_of,omitempty"`
	PromotedFrom string                `json:"promoted_from,omitempty"`
	Adopted      bool                  `json:"adopted,omitempty"` // as in artifact.Publication
}

// Summaries describes the versions, oldest first.
func (h *History) Summaries() []Summary {
	all := []Summary{}
	for _, v := range h.Versions {
		s := summaryOf(v.Report)
		s.Version = v.Number
		s.ModelIdentity = v.Identity
		s.Current = v.Number == h.list.Current()
		all = append(all, s)
	}
	return all
}

// PendingRejection describes the rejected model if no version has been published since, and is nil otherwise.
func (h *History) PendingRejection() *Summary {
	if h.Rejected == nil || h.Rejected.Publication.After < h.newest().Number {
		return nil
	}
	s := summaryOf(h.Rejected)
	s.ModelIdentity = h.rejectedIdentity
	return &s
}

// EarlierRejection describes the rejected model if versions have been published since, and is nil otherwise. after is
// the version that was current when it was rejected.
func (h *History) EarlierRejection() (s *Summary, after int) {
	if h.Rejected == nil || h.PendingRejection() != nil {
		return nil, 0
	}
	return new(summaryOf(h.Rejected)), h.Rejected.Publication.After
}

func summaryOf(r *artifact.Report) Summary {
	s := Summary{ModelSHA256: r.ModelSHA256, Window: r.Window, Rows: r.Rows, Warnings: []string{}}
	for _, w := range r.Warnings {
		s.Warnings = append(s.Warnings, w.Code)
	}
	switch m := r.Metrics; {
	case len(m.Test) > 0:
		s.Set, s.Metrics = string(plan.SetTest), m.Test
	case len(m.Holdout) > 0:
		s.Set, s.Metrics = string(plan.SetHoldout), m.Holdout
	case len(m.Train) > 0:
		s.Set, s.Metrics = string(plan.SetTrain), m.Train
	}
	if r.Stream != nil && r.Stream.Test == nil {
		s.Set = "progressive"
	}
	p := r.Publication
	if p == nil && r.Stream != nil {
		v := r.Stream.Newest()
		s.Published = v.Published
		s.Metrics = v.Metrics
		s.RollbackOf = v.RollbackOf
	}
	if p == nil {
		return s
	}
	s.Published = p.Time
	s.Requirements = p.Requirements
	s.Refusal = p.Refusal
	s.RollbackOf = p.RollbackOf
	s.PromotedFrom = p.PromotedFrom
	s.Adopted = p.Adopted
	if c := p.Comparison; c != nil {
		s.Set, s.Metrics = string(c.Set), c.Measures
		s.Against = c.Against
	}
	return s
}
