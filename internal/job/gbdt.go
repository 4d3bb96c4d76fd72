package job

import (
	"fmt"
	"slices"

	"parley/internal/numeric/objective"
)

// TreeOptions holds the keys of gbdt. Those that are 0 are chosen from the data.
type TreeOptions struct {
	Trees          int     `json:"trees,omitempty" jsonschema:"minimum=1,maximum=100000,auto" jsonschema_description:"Number of boosting iterations of gbdt, each with one tree, or one for each class; auto (the default) lets validation choose it."`
	Leaves         int     `json:"leaves,omitempty" jsonschema:"minimum=2,maximum=4096" jsonschema_description:"Maximum number of leaves of a tree, for gbdt; the default grows with the rows."`
	Depth          int     `json:"depth,omitempty" jsonschema:"minimum=1,maximum=64" jsonschema_description:"Maximum depth of a tree, for gbdt; by default about twice that of a balanced tree."`
	MinRows        int     `json:"min_rows,omitempty" jsonschema:"minimum=1,maximum=1000000000" jsonschema_description:"Minimum number of training rows in a leaf, for gbdt; 20 by default, and fewer on small data."`
	Bins           int     `json:"bins,omitempty" jsonschema:"minimum=2,maximum=4095" jsonschema_description:"Maximum number of bins of a numeric feature, for gbdt; 255 by default, and fewer on small data."`
	RowFraction    float64 `json:"row_fraction,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Fraction of the rows that each tree of gbdt is fitted to; 1 by default if model.trees is set."`
	ColumnFraction float64 `json:"column_fraction,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Fraction of the features that each tree of gbdt may split; 1 by default if model.trees is set."`
	RandomSplits   bool    `json:"random_splits,omitempty" jsonschema:"default=false" jsonschema_description:"Whether each node of gbdt chooses its split among a few random thresholds of some random features, which overfits less."`
	// Monotone has constraints by column. Unlike those in data.features, they leave the features to type inference.
	Monotone map[string]string `json:"monotone,omitempty" jsonschema:"enum=increasing,enum=decreasing" jsonschema_description:"Monotone constraints of gbdt, by numeric column."`
	// AutoKeys lists those of treeKeys that the job file leaves out. It stays in the completed job.
	AutoKeys []string `json:"auto_keys,omitempty" jsonschema:"-"`
}

var treeKeys = []string{"model.trees", "model.leaves", "model.min_rows", "model.bins", "model.row_fraction", "model.column_fraction",
	"model.l2", "optimizer.rate", "run.ranges"}

// treePatience is the default of run.stop.patience: a tree changes the model much less than an epoch of other kinds.
const treePatience = 50

func (o *TreeOptions) applyDefaults(d *decoder, j *Job) {
	o.AutoKeys = slices.DeleteFunc(slices.Clone(treeKeys), d.given)
	d.defaultAutoLoss(j)
	if j.Run.Stop != nil && !d.given("run.stop.patience") {
		j.Run.Stop.Patience = treePatience
	}
}

func (o *TreeOptions) choosesEpochs() bool {
	return o.Trees == 0 || slices.Contains(o.AutoKeys, "model.trees")
}

// FixesTrees reports whether the options set the number of the trees, and whether they set their size.
func (o *TreeOptions) FixesTrees() (number, size bool) {
	return o.Trees != 0, o.Leaves != 0 || o.Depth != 0
}

// ValidatedTrees reports whether model.trees is the number that the trials of a draft have found.
func (j *Job) ValidatedTrees() bool {
	chosen := j.Selection.Chosen()
	return chosen != nil && slices.Contains(chosen.Settings, fmt.Sprint("model.trees=", j.Model.Trees))
}

func (o *TreeOptions) check(c *checker, j *Job) {
	if c.given("run.epochs") {
		c.idle("run.epochs", "does nothing for model.kind gbdt; set model.trees")
	}
	if j.Optimizer.Rate > 1 {
		c.fault("optimizer.rate", "must be at most 1 for model.kind gbdt, not %v", j.Optimizer.Rate)
	}
	if t := j.Model.Threshold; t != nil && t.Value == nil && j.Data.Test == nil && !j.HoldsOut() {
		c.fault("model.threshold", "cannot be chosen on the training rows, which trees fit much better than new rows; add data.holdout or data.test")
	}
	c.treeFeatures(j)
}

// treeFeatures rejects the features that trees cannot split.
func (c *checker) treeFeatures(j *Job) {
	if j.Data.Text != nil {
		c.fault("data.text", "text features are not for model.kind gbdt, which needs few dense features; use a linear model, or a table without data.text")
	}
	if j.Data.Hash != nil && !c.isDefault("data.hash") {
		c.fault("data.hash", "is not for model.kind gbdt, which splits categories without hashing; remove it")
	}
	if j.Data.Train.Format == "vw" {
		c.fault("data.train.format", "vw has hashed features, which are not for model.kind gbdt; use a linear model or fm")
	}
	for i, f := range j.Data.Features {
		path := itemOf("data.features", i)
		if f.Spline != 0 {
			c.idle(join(path, "spline"), "does nothing for model.kind gbdt, whose trees find curves themselves; remove it")
		}
		if f.Slope {
			c.fault(join(path, "slope"), "is not for model.kind gbdt, whose trees find interactions themselves; remove the cross")
		}
		if f.Monotone != "" && j.AutoLoss == "" && j.Model.RowLoss().Labels == objective.Classes {
			c.fault(join(path, "monotone"), "is not for model.loss softmax, which has trees for each class; remove it")
		}
	}
}
