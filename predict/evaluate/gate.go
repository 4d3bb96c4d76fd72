package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/datashard"
	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/job"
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
	Current   *predict.Scorer     // nil if the output has no version yet
	Version   *job.CurrentVersion // describes Current
	Train     *datashard.Scanner
	Manifest  *plan.Manifest // of Train
	// The models are measured on Test, or on the rows of Holdout. At least one of them is nil.
	Test    *datashard.Scanner
	Holdout *holdout.Set
}

// Compare checks the inputs of the new rows, and measures both models on all cores. If the current version cannot be
// measured on these rows, as when a column is gone, the result says why and has only the candidate's measures.
func (g Gate) Compare(ctx context.Context) (c *artifact.Comparison, err error) {
	c = new(artifact.Comparison)
	if g.Current != nil {
		c.Against = g.Version.Version
		c.AgainstSHA256 = g.Current.Stored.SHA256()
		if c.ChangedInputs, err = g.changedInputs(ctx); err != nil {
			return nil, err
		}
	}
	switch {
	case g.Test != nil:
		c.Set = plan.SetTest
	case g.Holdout != nil:
		c.Set = plan.SetHoldout
	default:
		return c, nil
	}
	against := g.Current
	if c.Incomparable = g.WhyIncomparable(); c.Incomparable != "" {
		against = nil
	}
	r, err := g.evaluate(ctx, against)
	if against != nil && param.KindOf(err) == param.Invalid {
		c.Incomparable = strings.TrimPrefix(err.Error(), prefixOf[1])
		if against.Output == predict.Named { // a traceback may follow, which parley evaluate shows
			c.Incomparable, _, _ = strings.Cut(c.Incomparable, "\n")
		}
		c.Warnings = append(c.Warnings, param.Warningf(NotCompared, "the model was not compared with version %d: %s",
			c.Against, c.Incomparable))
		r, err = g.evaluate(ctx, nil)
	}
	if err != nil {
		return nil, err
	}
	c.Measures = r.Measures()
	g.addRetrieval(c)
	c.Warnings = append(c.Warnings, warningsOfComparison(r, c.Against)...)
	newest := g.Holdout
	if r.Against != nil {
		if newest, err = g.addDifferences(ctx, c, r); err != nil {
			return nil, err
		}
	}
	return c, cmp.Or(g.addSignal(ctx, c, newest), g.addLostFit(ctx, c))
}

// addRetrieval adds the metrics of model.retrieval. They are those of the job, whose items are only the training rows.
func (g Gate) addRetrieval(c *artifact.Comparison) {
	measured := g.Candidate.Stored.Metrics.Holdout
	if c.Set == plan.SetTest {
		measured = g.Candidate.Stored.Metrics.Test
	}
	for _, name := range g.Candidate.Job.Model.Retrieval.Metrics() {
		if x, ok := measured[name]; ok {
			c.Measures[name] = x
		}
	}
}

// WhyIncomparable says why the current version is not measured, whatever the rows are, or returns "".
func (g Gate) WhyIncomparable() string {
	own, other := g.Candidate, g.Current
	switch {
	case other == nil:
		return ""
	case len(own.Job.ComparedMetrics()) == 0: // no requirement can ask for it
		return fmt.Sprintf("two %s models cannot be compared", own.Stored.Kind)
	case own.Job.Run.Publish.ComparesWithoutLoss(&own.Job.Model, &other.Job.Model):
		return ""
	}
	return g.whyOtherLoss()
}

// whyOtherLoss says why the losses of two custom models cannot be compared, or returns "". Each computes its own, and
// after an edit a mere factor could let an untrained model win.
func (g Gate) whyOtherLoss() string {
	own, other := g.Candidate, g.Current
	switch {
	case own.Output != predict.Named || other.Output != predict.Named:
	case own.Stored.Files[artifact.CodeFile] != other.Stored.Files[artifact.CodeFile]:
		return "it has other code, whose loss may measure something else"
	case labelsOf(own) != labelsOf(other):
		return fmt.Sprintf("its loss reads %s, and that of the model %s", labelsOf(other), labelsOf(own))
	}
	return ""
}

// warningsOfComparison returns the warnings of an evaluation that are about the comparison with a version. The job itself
// warns of its data.
func warningsOfComparison(r *Result, version int) (all []param.Warning) {
	for _, w := range r.Warnings {
		if w.Code == "other_vocabulary" || w.Code == "unlike_metrics" {
			all = append(all, w)
		}
	}
	if r.Against != nil && r.Against.Unreadable > 0 {
		all = append(all, param.Warningf(NotCompared, "version %d cannot read %d of the rows, so they count for neither "+
			"model: parley evaluate shows why", version, r.Against.Unreadable))
	}
	return all
}

// evaluate measures the candidate, beside another model unless that is nil.
func (g Gate) evaluate(ctx context.Context, against *predict.Scorer) (*Result, error) {
	if g.Holdout != nil && g.Candidate.Output == predict.Items {
		return g.evaluateHeldEvents(ctx, against)
	}
	r, err := g.evaluateOn(ctx, against, g.Holdout)
	if h := g.Holdout; param.KindOf(err) == param.Invalid && h != nil && h.EndFile-h.FirstFile < g.Train.Files() {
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
	open := func(m *artifact.Model, in offline.Input) (*offline.Dataset, error) {
		return offline.Reread(ctx, m, in, cmp.Or(g.Test, g.Train), held)
	}
	j := g.Candidate.Job
	if against != nil && j.Run.Publish.ComparesRetrieval(&j.Model) { // the job itself measures only the candidate
		o.Corpus = func(m *artifact.Model, in offline.Input) (*offline.Dataset, error) {
			return offline.Reread(ctx, m, in, g.Train, nil)
		}
	}
	r, err := run(ctx, g.Candidate, offline.Input{}, o, open)
	if err == nil && against != nil && g.whyOtherLoss() != "" { // only the other metrics are compared
		delete(r.Against.Differences, "loss")
		r.Warnings = slices.DeleteFunc(r.Warnings, func(w param.Warning) bool { return w.Code == "unlike_metrics" })
	}
	return r, err
}
