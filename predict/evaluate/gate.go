package evaluate

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/datashard"
	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// NotCompared is the code of the warning that the current version of an output cannot read the rows of a comparison,
// or some of them.
const NotCompared = "not_compared"

// ChangedInputs is the code of the warning that the rows of a comparison have values unlike any that the current version
// was trained on. The comparison then favors the new model, which may have learned from the same fault.
const ChangedInputs = "changed_inputs"

// Gate describes what a job with run.publish measures.
type Gate struct {
	Candidate *predict.Scorer
	Current   *predict.Scorer // nil if the output has no version yet
	Version   int             // the number of Current
	// Files are the job's test data. If Holdout is not nil they are its training data, of which only those rows count.
	Files   *datashard.Scanner
	Holdout *holdout.Set
}

// Compare measures both models on all cores. If the current version cannot be measured on these rows, as when a column
// is gone, the result says why and has only the candidate's measures.
func (g Gate) Compare(ctx context.Context) (*artifact.Comparison, error) {
	c := &artifact.Comparison{Set: plan.SetTest}
	if g.Holdout != nil {
		c.Set = plan.SetHoldout
	}
	against := g.Current
	if against != nil {
		c.Against, c.AgainstSHA256 = g.Version, against.Stored.SHA256()
	}
	if against != nil && len(g.Candidate.Job.ComparedMetrics()) == 0 { // no requirement can ask for it
		c.Incomparable = fmt.Sprintf("two %s models cannot be compared", g.Candidate.Stored.Kind)
		against = nil
	}
	r, err := g.evaluate(ctx, against)
	if against != nil && param.KindOf(err) == param.Invalid {
		c.Incomparable = strings.TrimPrefix(err.Error(), prefixOf[1])
		if against.Output == predict.Named { // a traceback may follow, which parley evaluate shows
			c.Incomparable, _, _ = strings.Cut(c.Incomparable, "\n")
		}
		c.Warnings = append(c.Warnings, param.Warningf(NotCompared, "the model was not compared with version %d: %s",
			g.Version, c.Incomparable))
		r, err = g.evaluate(ctx, nil)
	}
	if err != nil {
		return nil, err
	}
	c.Measures = r.Measures()
	c.Warnings = append(c.Warnings, g.warningsOf(r)...)
	return c, nil
}

// warningsOf returns the warnings of an evaluation that are about the comparison. The job itself warns of its data.
func (g Gate) warningsOf(r *Result) (all []param.Warning) {
	name := fmt.Sprint("version ", g.Version)
	for _, w := range r.Warnings {
		switch w.Code {
		case artifact.ComparedOnTrainingRows:
			all = append(all, artifact.WarnOfTrainingRows(name))
		case "other_vocabulary", "unlike_metrics":
			all = append(all, w)
		}
	}
	if changed := g.changedInputs(r); len(changed) > 0 {
		all = append(all, param.Warningf(ChangedInputs, "in the rows of the comparison, these columns are empty, or far "+
			"outside the range that %s was trained on: %s. Check whether they are broken or have another unit, since the "+
			"comparison then favors the new model", name, strings.Join(changed, ", ")))
	}
	if r.Against != nil && r.Against.Unreadable > 0 {
		all = append(all, param.Warningf(NotCompared, "%s cannot read %d of the rows, so they count for neither model: "+
			"parley evaluate shows why", name, r.Against.Unreadable))
	}
	return all
}

// changedInputs returns the columns that look broken to the current version. The column of data.split.time is not among
// them, since the rows of a comparison are meant to be later than those of training.
func (g Gate) changedInputs(r *Result) []string {
	if r.Against == nil {
		return nil
	}
	split := g.Candidate.Job.Data.Split
	isSplitTime := func(name string) bool { return split.ByTime() && name == split.Time }
	return slices.DeleteFunc(slices.Clone(r.Against.changedInputs), isSplitTime)
}

// evaluate measures the candidate, beside another model unless that is nil.
func (g Gate) evaluate(ctx context.Context, against *predict.Scorer) (*Result, error) {
	if g.Holdout != nil && g.Candidate.Output == predict.Items {
		return g.evaluateHeldEvents(ctx, against)
	}
	r, err := g.evaluateOn(ctx, against, g.Holdout)
	if h := g.Holdout; param.KindOf(err) == param.Invalid && h != nil && h.EndFile-h.FirstFile < g.Files.Files() {
		// The files of the holdout may lack a column that the others have. Among those, its cells are missing values.
		return g.evaluateOn(ctx, against, h.InAllFiles())
	}
	return r, err
}

// evaluateHeldEvents is evaluate for a recommender's holdout. The users of a saved model have been solved with their
// held-out events, so only the job itself has measured the candidate honestly. For the differences, both models solve
// each user anew from the same training events, which compares what they have learned about the items.
func (g Gate) evaluateHeldEvents(ctx context.Context, against *predict.Scorer) (r *Result, err error) {
	r = &Result{Rows: g.Holdout.Rows()}
	if against != nil {
		if r, err = g.evaluateOn(ctx, against, g.Holdout.InAllFiles()); err != nil {
			return nil, err
		}
	}
	r.Metrics = map[string]float64{}
	maps.Copy(r.Metrics, g.Candidate.Stored.Metrics.Holdout)
	return r, nil
}

func (g Gate) evaluateOn(ctx context.Context, against *predict.Scorer, held *holdout.Set) (*Result, error) {
	o := Options{Against: against, MaxBadRows: math.MaxInt64} // the job has applied data.quality
	return run(ctx, g.Candidate, offline.Input{}, o, func(m *artifact.Model, in offline.Input) (*offline.Dataset, error) {
		return offline.Reread(ctx, m, in, g.Files, held)
	})
}
