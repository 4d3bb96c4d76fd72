package runner

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"parley/internal/job"
	"parley/runner/selection"
	"parley/runner/survey"
)

// namedChoice is what validation has chosen for a model that the user has named.
type namedChoice struct {
	job.Variant                 // as selection.ChooseColumns returns it
	trees       []job.Candidate // nil if they keep their defaults
}

// chooseColumns returns the job of a model that the user has named, in which validation has chosen the types of the
// columns, the size of trees, and whether counts suit the Poisson loss.
func (c *chooser) chooseColumns(ctx context.Context, named *draftedJob) (j *draftedJob, err error) {
	var found namedChoice
	if named.draft.HasOpenColumns() || named.draft.HasOpenLoss() || c.mayEnlargeTrees(named.Job) {
		if err = c.tryNamed(ctx, named.Job, &found); err != nil {
			return nil, err
		}
	}
	if found.trees != nil {
		chosen := &job.Selection{Candidates: found.trees}
		if j, err = c.load(ctx, chosen.Chosen().Variant, c.limit.overrides()...); err == nil {
			j.Selection = chosen
		}
		return j, err
	}
	draft := named.draft.WithColumns(found.Variant)
	// Thousands of features take long to load.
	if found.Codes == nil && !c.limit.reached && bytes.Equal(draft.Text, named.draft.Text) {
		return named, nil
	}
	return c.loadDraft(ctx, draft, slices.Concat(c.overrides, c.limit.overrides()))
}

// mayEnlargeTrees is a quick test of whether a named model has trees whose size is worth a trial. Trials are compared
// as predictions of the mean, which rules out some losses.
func (c *chooser) mayEnlargeTrees(named *job.Job) bool {
	m, space := &named.Model, selection.Space{Rows: int(c.survey.Rows), Columns: len(c.survey.Columns), Outputs: 1}
	return c.draft.Family() == job.TreeFamily && m.Quantile == 0 && m.Loss.Formula() == nil && !m.RowLoss().Ranks &&
		c.constrained(space).HasOpenSize()
}

// tryNamed runs the trials with which the same command would begin without its model. So a column gets the same type
// whatever the model is, also if its loss cannot be compared row by row. The trials of trees follow.
func (c *chooser) tryNamed(ctx context.Context, named *job.Job, found *namedChoice) (err error) {
	open := *c
	open.overrides = withoutModel(c.overrides, named)
	if open.given, err = job.Given(open.overrides); err != nil {
		return err
	}
	task := survey.Regression
	if named.AutoLoss != "" || named.Model.OpenLoss != nil {
		task = ""
	} else if named.Model.RowLoss().Labels.AreClasses() || c.survey.Label.Values.Numbers == nil {
		task = survey.Classification
	}
	j, err := c.firstValid(ctx, c.survey, task, open.given, open.overrides)
	if err != nil { // some keys of data suit only the named model
		return nil
	} else if !j.draft.HasVariants() {
		found.Codes = j.draft.RatingIDs()
		return nil
	}
	open.draft = j.draft
	space, sample, err := c.screen(ctx, j.draft.ColumnVariants, j.Job)
	if c.draft.Family() == job.TreeFamily { // trees have no words
		space.Titles = nil
	}
	if columns := slices.Concat(space.Codes, space.Titles); sample != nil && (columns != nil || c.draft.HasOpenLoss()) {
		if columns != nil {
			c.notef("Choosing the types of %s by validation. To skip this, give their types in data.read.", strings.Join(columns, ", "))
		}
		if space.Losses = space.Losses[:1]; c.draft.HasOpenLoss() {
			space.Losses = []string{"poisson", "mse"}
		}
		err = open.onSample(ctx, sample, func() (err error) {
			found.Variant, err = selection.ChooseColumns(ctx, space, &open)
			return err
		})
	}
	if err != nil || sample == nil || c.limit.reached || !c.mayEnlargeTrees(named) || !space.HasOpenSize() {
		return err
	}
	c.notef("Choosing the size of the trees by validation. model.leaves or model.trees skips this.")
	err = c.onSample(ctx, sample, func() (err error) {
		found.trees, err = selection.ChooseTrees(ctx, space, string(named.Model.Loss), found.Codes, c)
		return err
	})
	if err == nil && found.trees == nil {
		c.notef("The trees keep their default size.")
	} else if err == nil {
		c.showChoice(space, found.trees)
	}
	return err
}

// withoutModel returns the overrides that describe the data of a job. A ranking becomes a regression on the grades, in
// which the groups only split the rows.
func withoutModel(overrides []string, j *job.Job) []string {
	kept := slices.DeleteFunc(slices.Clone(overrides), func(override string) bool {
		return !strings.HasPrefix(override, "data") && !strings.HasPrefix(override, "run.seed")
	})
	group := j.Data.Group
	switch {
	case group == "":
		return kept
	case j.Data.Split.Group == group:
		return append(kept, "data.group=null", "data.split.group="+strconv.Quote(group))
	}
	return append(kept, "data.group=null", job.ReadOverride(group, "ignore"))
}
