package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/job"
	"parley/internal/storage/partition"
	"parley/internal/usermodel"
)

// This file decides what a job takes from the model at model.start_from (docs/adr/0065-start-from.md). The decisions
// follow from the job and the manifest, so all nodes agree on them. None reads the earlier model.

// MaxReuses is the number of runs after which settings are searched again, since the data may change slowly although
// its size does not.
const MaxReuses = 30

// Settings suit the rows that they were searched on. They are searched again once maxNewShare of the rows are others,
// which lets a window of a week reuse them for a day. They are also after maxSearchAge, since a single month of a new
// season can change the best ones, however long the window is.
const (
	maxNewShare  = 0.15
	maxSearchAge = 28 * 24 * time.Hour
)

// NamesHash returns a short hash of a set of names, or "" if it is empty.
func NamesHash(names []string) string {
	if len(names) == 0 {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", slices.Sorted(slices.Values(names))))
	return hex.EncodeToString(sum[:8])
}

// ClassesHash identifies the classes of a classifier, given their values and their names, if they have any.
func ClassesHash(values []float32, names []string) string {
	if len(values) == 0 {
		return ""
	}
	return NamesHash([]string{fmt.Sprintf("%v %q", values, names)})
}

// ShapesHash identifies the names and the shapes of the tensors of a user's model. It returns "" if m is nil.
func ShapesHash(m *usermodel.Module) string {
	if m == nil {
		return ""
	}
	return NamesHash([]string{fmt.Sprint(m.Shapes())}) // a map is printed in the order of its keys
}

// SearchRows returns the rows by which the job's settings are chosen. Both fits of data.refit have those of the first.
func (p *Plan) SearchRows() int64 {
	if first := p.Job.Refitted; first != nil {
		return first.Rows
	}
	return p.TrainRows
}

// Reuse decides what a job takes from the model at model.start_from: its settings, its parameters, both or nothing.
type Reuse struct {
	job        *job.Job
	train      *Manifest
	searchRows int64 // as Plan.SearchRows returns them
}

// Reuse returns the decisions about the model at model.start_from.
func (p *Plan) Reuse() Reuse { return Reuse{job: p.Job, train: p.Train, searchRows: p.SearchRows()} }

// WhyFromScratch says why the job takes nothing from an earlier model, or returns "" if that model suits it.
func (r Reuse) WhyFromScratch() string {
	s, classes := r.job.StartingPoint, ""
	if r.job.Model.RowLoss().Labels.AreClasses() {
		classes = ClassesHash(r.train.LabelValues(), r.train.LabelNames())
	}
	switch {
	case s == nil:
		return "the submitting command has not looked for the earlier model"
	case s.Unusable != "":
		return s.Unusable
	case s.Inputs != r.train.Inputs:
		return "the features are made of other columns than those of the earlier model"
	case s.Shapes != ShapesHash(r.job.Model.Module):
		return "the tensors have other names or shapes than those of the earlier model"
	case s.Classes != classes:
		return "the earlier model has other classes"
	// The linear baseline of a network or an fm has no model.loss, and the job that it stands in for was compared.
	case s.Loss != r.job.Model.Loss && r.job.Model.Loss != "":
		return "the earlier model has another loss"
	}
	return ""
}

// WhySearch says why the job does not take the settings of an earlier search, or returns "" if it does.
func (r Reuse) WhySearch() string {
	if why := r.WhyFromScratch(); why != "" {
		return why
	}
	switch s, rows := r.job.StartingPoint.Searched, r.searchRows; {
	case s == nil:
		return r.job.StartingPoint.NoSearch
	case r.train.Statistics != nil && r.train.Statistics.Drifts:
		// On flight delays, the best model.l2 then varies by five orders of magnitude within a month.
		return "the labels drift over time, so validation on the latest rows has another result every day"
	case s.Runs > MaxReuses:
		return fmt.Sprintf("%d runs have used the last search", MaxReuses)
	case rows >= 2*s.Rows || 2*rows <= s.Rows:
		return fmt.Sprintf("the last search had %d rows, and this job has %d", s.Rows, rows)
	case r.train.Window != nil && partition.Elapsed(s.Partition, r.train.Window.Last) >= maxSearchAge:
		return fmt.Sprintf("the last search has ended with %s=%s, four weeks ago or more", r.train.Window.Key, s.Partition)
	case s.Files != "" && r.newShare(s) > maxNewShare: // a stored job may have no Files
		return fmt.Sprintf("%.0f%% of the rows are in files that the last search has not read", 100*r.newShare(s))
	}
	return ""
}

// newShare returns the share of the rows that are in other files than those of a search. A file that has been rewritten
// may have any rows. The search lists only files that it has trained on, and of very many only the last ones.
func (r Reuse) newShare(s *job.Searched) float64 {
	files := r.train.Files[max(0, len(r.train.Files)-MostTrainedFiles):]
	known := strings.Fields(s.Files)
	slices.Sort(known)
	end := r.train.Rows
	var all, others int64
	for _, f := range slices.Backward(files) {
		if r.job.Data.Refits() || r.job.Refitted != nil || r.train.surelyTrains(end-f.Rows, end) {
			all += f.Rows
			if _, isKnown := slices.BinarySearch(known, f.Fingerprint()); !isKnown {
				others += f.Rows
			}
		}
		end -= f.Rows
	}
	return float64(others) / float64(max(1, all))
}

// Searched returns the settings that the job takes in place of searching for them, or nil.
func (r Reuse) Searched() *job.Searched {
	if r.WhySearch() != "" {
		return nil
	}
	return r.job.StartingPoint.Searched
}

// WhyNotParameters says why a completed job does not start at the earlier parameters, or returns "" if it does.
//
// The earlier model has usually trained on most of the job's rows. So only a fit that runs to an optimum may start
// there, and only if no row judges it: the earlier fit leaves a trace even after many passes. A user's model
// goes on from there in any case, as it would in a daily loop of its own.
func (r Reuse) WhyNotParameters() string {
	if why := r.WhyFromScratch(); why != "" {
		return why
	}
	j := r.job
	switch use := j.StartingPoint.Use(); {
	case use == "" && j.Model.About().RunsCode:
		return "the search for run.epochs must not see them: set run.epochs or run.stop to start from them"
	case use == "":
		return "this kind of model is always trained from its usual start"
	case j.Data.Holdout > 0 && !r.holdsOutLaterRows():
		return "the earlier model may have trained on the held-out rows"
	case j.Model.About().RunsCode && j.Refitted != nil: // the epochs and the metrics hold only for the same start
		if !j.Refitted.FromEarlier {
			return "the first fit has not taken them either"
		}
		return ""
	case j.Model.About().RunsCode && (j.Run.Stop == nil || j.Data.Holdout > 0 || j.Data.Test != nil):
		return ""
	case j.Run.Stop != nil:
		return "run.stop chooses the epochs by validation"
	case j.Model.About().Recommends:
		if !j.AlignsVectors() {
			return "the earlier model has another rank"
		}
		return ""
	case use == job.InSearch || j.Method().HasTerms:
		if found := r.train.Additive; found == nil || !found.FromEarlier {
			return "the fit to the sample of the rows takes their place"
		}
		return ""
	}
	return whyNotLinear(j)
}

// whyNotLinear is WhyNotParameters for a linear model.
func whyNotLinear(j *job.Job) string {
	switch {
	case !j.Method().StartsAnywhere:
		return "only newton and quasi_newton reach the same optimum from any start"
	case j.Run.Parts > 0 || j.Run.Solver.Criterion:
		return "the search for model.l2 must not see them"
	case j.Model.L1 == 0 && j.Model.L2 == 0 || j.Model.Loss.Formula() != nil:
		// The weight of a category with only one class would grow further in every run.
		return "without a penalty, or with a custom loss, the optimum need not be unique"
	}
	return ""
}

// MayStartAtEarlier reports whether the rows allow the job to start at the earlier parameters.
func (r Reuse) MayStartAtEarlier() bool {
	return r.WhyFromScratch() == "" && (r.job.Data.Holdout == 0 || r.holdsOutLaterRows())
}

// ServersReadEarlier reports whether the servers of a completed job read the model at model.start_from.
func (r Reuse) ServersReadEarlier() bool {
	j := r.job
	return j.StartingPoint.Use() == job.OnServers && r.WhyFromScratch() == "" &&
		(j.AlignsVectors() || r.WhyNotParameters() == "")
}

// holdsOutLaterRows reports whether all held-out rows are later than those that the earlier model has trained on.
func (r Reuse) holdsOutLaterRows() bool {
	folds := r.train.Folds
	if folds == nil || !folds.ByTime() {
		return false
	}
	isLater, _ := folds.HoldsOutAfter(r.job.StartingPoint.TrainedTo)
	return isLater
}
