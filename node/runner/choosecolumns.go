package runner

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/survey"
	"parley/internal/job"
	"parley/internal/tune/selection"
)

// chooseColumns returns the job of a model that the user has named, in which validation has chosen the types of the
// columns.
func (c *chooser) chooseColumns(ctx context.Context, named *draftedJob) (_ *draftedJob, err error) {
	var codes, titles []string
	if named.draft.HasOpenColumns() {
		if codes, titles, err = c.tryColumns(ctx, named.Job); err != nil {
			return nil, err
		}
	}
	draft := named.draft.WithColumns(codes, titles)
	// Thousands of features take long to load.
	if codes == nil && !c.limit.reached && bytes.Equal(draft.Text, named.draft.Text) {
		return named, nil
	}
	return c.loadDraft(ctx, draft, slices.Concat(c.overrides, c.limit.overrides()))
}

// tryColumns runs the trials with which the same command would begin without its model. So a column gets the same type
// whatever the model is, also if its loss cannot be compared row by row.
func (c *chooser) tryColumns(ctx context.Context, named *job.Job) (codes, titles []string, err error) {
	open := *c
	open.overrides = withoutModel(c.overrides, named)
	if open.given, err = job.Given(open.overrides); err != nil {
		return nil, nil, err
	}
	task := survey.Regression
	if named.AutoLoss != "" || named.Model.OpenLoss != nil {
		task = ""
	} else if named.Model.RowLoss().Labels.AreClasses() || c.survey.Label.Values.Numbers == nil {
		task = survey.Classification
	}
	j, err := c.firstValid(ctx, c.survey, task, open.given, open.overrides)
	if err != nil { // some keys of data suit only the named model
		return nil, nil, nil
	} else if !j.draft.HasVariants() {
		return j.draft.RatingIDs(), nil, nil
	}
	open.draft = j.draft
	space, sample, err := c.screen(ctx, j.draft.ColumnVariants, j.Job)
	if c.draft.Family() == job.TreeFamily { // trees have no words
		space.Titles = nil
	}
	if sample == nil || space.Codes == nil && space.Titles == nil {
		return nil, nil, err
	}
	c.notef("Choosing the types of %s by validation. data.read skips this.",
		strings.Join(slices.Concat(space.Codes, space.Titles), ", "))
	err = open.onSample(ctx, sample, func() (err error) {
		codes, titles, err = selection.ChooseColumns(ctx, space, &open)
		return err
	})
	return codes, titles, err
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
