package versions

import (
	"context"
	"encoding/json"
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
	// HasOtherModel says that the output's own model is not a copy of the last version. That is so during a publication,
	// after an interrupted one, and after a job without run.publish has overwritten the model.
	HasOtherModel bool

	output string // for messages
}

// Version is a published model. If its report is missing or damaged, Report has only what model.json knows, which is
// nothing if that is damaged too.
type Version struct {
	Number int
	Report *artifact.Report
}

// History reads the reports of the output.
func (o *Output) History(ctx context.Context) (*History, error) {
	complete, err := o.Numbers(ctx)
	if err != nil {
		return nil, err
	}
	h := &History{output: o.String()}
	for _, n := range complete {
		report, err := o.describe(ctx, nameOf(n))
		if err != nil {
			return nil, err
		}
		if report != nil { // else it has just been deleted
			h.Versions = append(h.Versions, Version{n, report})
		}
	}
	if h.HasOtherModel, err = o.hasOtherModel(ctx, h.newest().Number); err != nil {
		return nil, err
	}
	h.Rejected, err = o.describe(ctx, artifact.RejectedDir)
	if h.Rejected != nil && !h.Rejected.Publication.Rejected() { // its report is damaged, so it tells nothing
		h.Rejected = nil
	}
	return h, err
}

// hasOtherModel reports whether the output has a model of its own that differs from a version, which may be 0 for none.
func (o *Output) hasOtherModel(ctx context.Context, version int) (bool, error) {
	own, err := o.read(ctx, path.Join(artifact.ModelDir, artifact.ModelFile))
	if err != nil || own == nil || version == 0 {
		return false, err
	}
	copyOf, err := o.versionWith(ctx, own, []int{version})
	return copyOf == 0, err
}

// describe returns the report of a directory as in Version, or nil if the directory has no complete model.
func (o *Output) describe(ctx context.Context, dir string) (*artifact.Report, error) {
	text, err := o.read(ctx, path.Join(dir, artifact.ModelFile))
	if err != nil || text == nil {
		return nil, err
	}
	report, err := o.reportIn(ctx, dir)
	if param.KindOf(err) != param.Corrupt {
		return report, err
	}
	model := new(artifact.Model)
	_ = json.Unmarshal(text, model)
	return reportOf(model), nil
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
	current := &job.CurrentVersion{Version: v.Number, ModelSHA256: v.Report.ModelSHA256}
	current.TimeColumn, current.TrainedUntil = v.Report.TrainedUntil()
	return current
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
// compares says that its requirements need such a comparison.
func (h *History) IsOutdated(p *artifact.Publication, compares bool) bool {
	return compares && (p.Comparison == nil || !p.Comparison.IsAgainst(h.Current()))
}
