package versions

import (
	"context"
	"path"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// History has the reports of all that an output keeps.
type History struct {
	Versions []Version        // oldest first, so the last one is the current one
	Rejected *artifact.Report // of the last rejected model, or nil
	// HasForeignModel says that the output has versions, and a model of its own that is none of them. Settle adopts it.
	HasForeignModel bool

	list             artifact.VersionList
	rejectedIdentity string // the artifact.Model.Identity of the rejected model
	output           string // for messages
}

// Version is a published model. If its report is missing or damaged, Report has only what model.json knows, which is
// nothing if that is damaged too.
type Version struct {
	Number   int
	Identity string // as in artifact.Model.Identity
	Report   *artifact.Report
}

// History reads the reports of the output.
func (o *Output) History(ctx context.Context) (*History, error) {
	list, err := o.List(ctx)
	if err != nil {
		return nil, err
	}
	h := &History{list: list, output: o.String()}
	for _, n := range list.Complete {
		report, identity, err := o.describe(ctx, nameOf(n))
		if err != nil {
			return nil, err
		}
		if report != nil { // else it has just been deleted
			renumber(report, n)
			h.Versions = append(h.Versions, Version{n, identity, report})
		}
	}
	if list.Current() > 0 {
		if h.HasForeignModel, err = o.hasForeignModel(ctx, list); err != nil {
			return nil, err
		}
	}
	h.Rejected, h.rejectedIdentity, err = o.describe(ctx, artifact.RejectedDir)
	if h.Rejected != nil && !h.Rejected.Publication.Rejected() { // its report is damaged, so it tells nothing
		h.Rejected = nil
	}
	return h, err
}

// describe returns the report and the identity of a directory as in Version. The report is nil if the directory has no
// complete model.
func (o *Output) describe(ctx context.Context, dir string) (report *artifact.Report, identity string, err error) {
	text, err := o.read(ctx, path.Join(dir, artifact.ModelFile))
	if err != nil || text == nil {
		return nil, "", err
	}
	model := decodeModel(text)
	report, err = o.reportIn(ctx, dir)
	if param.KindOf(err) == param.Corrupt {
		return reportOf(model), model.Identity(), nil
	}
	return report, model.Identity(), err
}

// newest returns the current version, or the zero value.
func (h *History) newest() Version {
	if len(h.Versions) == 0 {
		return Version{}
	}
	return h.Versions[len(h.Versions)-1]
}

// Current describes the current version for a job that is to be compared with it. It is nil if there is none.
func (h *History) Current() *job.CurrentVersion {
	v := h.newest()
	if v.Report == nil {
		return nil
	}
	return v.Report.AsCurrent(v.Number)
}

// Runs returns the reports that have a Publication, whether rejected or not, the latest first.
func (h *History) Runs() (runs []*artifact.Report) {
	rejected := h.Rejected
	for _, v := range slices.Backward(h.Versions) {
		if rejected != nil && rejected.Publication.After >= v.Number {
			runs, rejected = append(runs, rejected), nil
		}
		if v.Report.Publication != nil {
			runs = append(runs, v.Report)
		}
	}
	if rejected != nil {
		runs = append(runs, rejected)
	}
	return runs
}

// RunOfJob returns the latest of Runs that the job with an ID has trained, or nil.
func (h *History) RunOfJob(id string) *artifact.Report {
	for _, r := range h.Runs() {
		if r.Publication.JobID == id {
			return r
		}
	}
	return nil
}

// CheckWindow refuses the window of a new model if it ends before that of the current version. Either may be nil.
func (h *History) CheckWindow(w *plan.Window) error {
	v := h.newest()
	if v.Report == nil || !w.EndsBefore(v.Report.Window) {
		return nil
	}
	return param.Errorf(param.Invalid, "the window %v ends before %v, that of the current version %d of %s, so an older "+
		"model would replace a newer one: give a backfill another output, as in output=DIRECTORY. parley model promote "+
		"can publish it from there. If the current version is the mistake, undo it with parley model rollback",
		w, v.Report.Window, v.Number, h.output)
}

// IsOutdated reports whether the verdict of a publication rests on a comparison with another model than the current one.
// compares says that its requirements need such a comparison. Its faults always do.
func (h *History) IsOutdated(p *artifact.Publication, compares bool) bool {
	if !compares && len(p.Faults) == 0 {
		return false
	}
	if p.Comparison == nil || !p.Comparison.IsAgainst(h.Current()) {
		return true
	}
	// The current version has the parameters of the one that was compared with, but may have another transform.
	return slices.ContainsFunc(h.Versions, func(v Version) bool {
		return v.Number == p.Comparison.Against && v.Identity != h.newest().Identity
	})
}

// IsSuperseded reports whether a later job has replaced the model of one of Runs. A job with the settings and the rows of
// that run is then no repetition: it undoes a change, as after a bad file was deleted, and has to be published.
//
// That does not hold if a person has chosen the current version, nor for the retry of a job that names an earlier window.
func (h *History) IsSuperseded(run *artifact.Report) bool {
	current := h.newest().Report
	if !run.Publication.Published || current.Publication == nil || isRepeat(current, run) {
		return false
	}
	p := current.Publication
	isChosen := p.RollbackOf > 0 || p.PromotedFrom != "" || p.Adopted
	namesEarlierWindow := run.Publication.Identity != p.Identity && run.Window.EndsBefore(current.Window)
	return !isChosen && !namesEarlierWindow
}
