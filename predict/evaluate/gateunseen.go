package evaluate

// This file keeps the comparison of a Gate fair. A model looks better on rows that it has learned, so these never count.

import (
	"context"
	"maps"
	"math"
	"slices"
	"sort"

	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/param"
)

// minUnseenShare is the least share of a holdout that can stand for it. A few late rows may be the latest by chance.
const minUnseenShare = 0.1

// addDifferences adds those between the models to a comparison. whole has measured both on all of its rows. It
// returns the held-out rows that are new to the current version, or all of them if those are too few.
func (g Gate) addDifferences(ctx context.Context, c *artifact.Comparison, whole *Result) (*holdout.Set, error) {
	unseen, isSure := g.unseenRows()
	if isSure && unseen == g.Holdout || !isSure && !whole.isOnTrainingRows() {
		return g.Holdout, nil
	}
	maps.DeleteFunc(c.Measures, func(name string, _ float64) bool {
		_, _, compares := require.CutDifference(name)
		return compares
	})
	if unseen != nil && unseen != g.Holdout && float64(unseen.Rows()) >= minUnseenShare*float64(g.Holdout.Rows()) {
		onUnseen := g
		onUnseen.Holdout = unseen
		r, err := onUnseen.evaluate(ctx, g.Current)
		if err != nil && param.KindOf(err) != param.Invalid {
			return nil, err
		}
		if err == nil && (isSure || !r.isOnTrainingRows()) {
			c.UnseenRows = r.Rows
			r.Against.addMeasures(c.Measures)
			return unseen, nil
		}
	}
	c.Recorded = true
	if g.Version.Set == string(c.Set) {
		addRecordedDifferences(c.Measures, g.Version.Measures, whole.Against)
	}
	return g.Holdout, nil
}

func (r *Result) isOnTrainingRows() bool {
	return slices.ContainsFunc(r.Warnings, func(w param.Warning) bool { return w.Code == artifact.ComparedOnTrainingRows })
}

// unseenRows returns the held-out rows that the current version was not trained on, or nil without a holdout. If both
// jobs are split by the same time, that is sure. Otherwise they are the rows of new files, which may be copies.
func (g Gate) unseenRows() (_ *holdout.Set, isSure bool) {
	if g.Holdout == nil {
		return nil, false
	}
	if later, ok := g.Holdout.After(g.Version.TimeColumn, g.Version.TrainedUntil); ok {
		return later, true
	}
	runs := newFiles(g.Manifest, g.Current.Stored)
	return g.Holdout.Where(func(row int64) bool {
		i := sort.Search(len(runs), func(i int) bool { return row < runs[i].rows.First+runs[i].rows.Rows })
		return i < len(runs) && runs[i].rows.First <= row
	}), false
}

// addRecordedDifferences compares the candidate's measures with those that the job of the current version has recorded
// before it learned the rows. paired compares it with that version as it is now, and gives the widths of the intervals.
//
// If the two jobs were measured on other rows, as after late ones, the sampling error of the metric itself widens the
// interval. The difference is then mostly that error, so only its bounds are given.
func addRecordedDifferences(own, recorded map[string]float64, paired *Comparison) {
	const rounding = 1e-9
	mean := own["mean_label"]
	sameRows := own["rows"] == recorded["rows"] && math.Abs(mean-recorded["mean_label"]) <= rounding*math.Abs(mean)
	for name, d := range paired.Differences {
		earlier, ok := recorded[name]
		if !ok {
			continue
		}
		difference := own[name] - earlier
		margin, hasMargin := paired.margins[name]
		if sameRows {
			own["difference."+name] = difference
			margin = 0
		}
		if d.Low != nil && (sameRows || hasMargin) {
			half := math.Hypot(d.Difference-*d.Low, margin)
			own["difference."+name+".low"] = difference - half
			own["difference."+name+".high"] = difference + half
		}
	}
}
