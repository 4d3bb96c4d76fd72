package evaluate

// This file measures the model of a training job for run.publish.require. It is the evaluation of parley evaluate
// --against, on the job's own test data or holdout.

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// NotCompared is the code of the warning that the current version of an output cannot read the rows of a comparison,
// or some of them.
const NotCompared = "not_compared"

// Gate describes what a job with run.publish measures.
type Gate struct {
	Candidate *predict.Scorer
	Current   *predict.Scorer // nil if the output has no version yet
	Version   int             // the number of Current
	// Files are the job's test data. If Holdout is not nil they are its training data, of which only those rows count.
	Files   *datashard.Scanner
	Holdout *datashard.Holdout
}

// Compare measures both models on all cores. If the current version cannot be measured on these rows, as when a column
// is gone, the result says why and has only the candidate's measures.
func (g Gate) Compare(ctx context.Context) (*artifact.Comparison, error) {
	c := &artifact.Comparison{Set: plan.SetTest}
	if g.Holdout != nil {
		c.Set = plan.SetHoldout
	}
	if g.Current != nil {
		c.Against, c.AgainstSHA256 = g.Version, g.Current.Stored.SHA256()
	}
	name := fmt.Sprint("version ", g.Version)
	r, err := g.evaluate(ctx, g.Current)
	if g.Current != nil && param.KindOf(err) == param.Invalid {
		c.Incomparable = strings.TrimPrefix(err.Error(), prefixOf[1])
		c.Warnings = append(c.Warnings, param.Warningf(NotCompared, "the model was not compared with %s: %s", name, c.Incomparable))
		r, err = g.evaluate(ctx, nil)
	}
	if err != nil {
		return nil, err
	}
	c.Measures = r.Measures()
	for _, w := range r.Warnings {
		switch {
		case w.Code == artifact.ComparedOnTrainingRows:
			c.Warnings = append(c.Warnings, artifact.WarnOfTrainingRows(name))
		case slices.Contains([]string{"other_vocabulary", "unlike_metrics"}, w.Code):
			c.Warnings = append(c.Warnings, w)
		}
	}
	if r.Against != nil && r.Against.Unreadable > 0 {
		c.Warnings = append(c.Warnings, param.Warningf(NotCompared, "%s cannot read %d of the rows, so they count for "+
			"neither model: parley evaluate shows why", name, r.Against.Unreadable))
	}
	return c, nil
}

// evaluate measures the candidate, beside another model unless that is nil.
func (g Gate) evaluate(ctx context.Context, against *predict.Scorer) (*Result, error) {
	r, err := g.evaluateOn(ctx, against, g.Holdout)
	if h := g.Holdout; param.KindOf(err) == param.Invalid && h != nil && h.EndFile-h.FirstFile < g.Files.Files() {
		// The files of the holdout may lack a column that the others have. Among those, its cells are missing values.
		whole := *h
		whole.FirstRow = 0
		whole.FirstFile, whole.EndFile = 0, g.Files.Files()
		return g.evaluateOn(ctx, against, &whole)
	}
	return r, err
}

func (g Gate) evaluateOn(ctx context.Context, against *predict.Scorer, held *datashard.Holdout) (*Result, error) {
	o := Options{Against: against, MaxBadRows: math.MaxInt64} // the job has applied data.quality
	return run(ctx, g.Candidate, offline.Input{}, o, func(m *artifact.Model, in offline.Input) (*offline.Dataset, error) {
		return offline.Reread(ctx, m, in, g.Files, held)
	})
}
