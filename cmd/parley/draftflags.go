package main

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/job/kind"
	"parley/node/access"
)

const allRowsUsage = "draft the job from all rows (default: from a sample, beyond a million rows or fewer wide ones)"

// addDraftFlags adds the flags that fix some choices of a draft.
func (o *trainOptions) addDraftFlags(c *cobra.Command) {
	f, kinds := c.Flags(), kind.Names(kind.All)
	f.Var((*labelFlag)(&o.Draft.Label), "label", "with DATA: the `column` to predict")
	f.StringVar(&o.Draft.Model, "model", "", "with DATA: the `kind` of model: "+strings.Join(kinds, ", ")+
		", pca for principal components, or gam for an additive model "+
		"(default: for a table, validation chooses between gam and gbdt)")
	f.StringVar(&o.Draft.Task, "task", "", "with DATA: whether the labels are for classification, regression or "+
		"ranking, which needs data.group (default: guessed from the labels)")
	f.BoolVar(&o.Draft.AllRows, "all-rows", false, "with DATA: "+allRowsUsage)
	f.StringArrayVar(&o.Ignore, "ignore", nil,
		"leave this `column` out of the features; short for data.read.COLUMN=ignore, and may be repeated")
	encodingFlag(c, &o.Encoding)
	completeFlag(c, "model", oneOf(append(kinds, "pca")...))
	completeFlag(c, "task", oneOf("classification", "regression", "ranking"))
	completeFlag(c, "ignore", cobra.NoFileCompletions)
}

// labelFlag is the value of --label. As with any flag the last one counts, but a user who repeats it probably wants to
// predict several columns, so that gives a warning.
type labelFlag string

func (l *labelFlag) String() string { return string(*l) }
func (l *labelFlag) Type() string   { return "string" }

func (l *labelFlag) Set(column string) error {
	if earlier := access.Quoted(string(*l)); *l != "" && string(*l) != column {
		warnf("repeated_label", "--label is repeated, but a model predicts one column: %s replaces %s, which may "+
			"become a feature. Train one model for each label, and leave the others out with --ignore",
			access.Quoted(column), earlier)
	}
	*l = labelFlag(column)
	return nil
}
