package trainer

import (
	"slices"

	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/storage/rowstore"
)

// This file says where a host, which runs one job on one trainer, gets its rows. Methods reach it through Host, and the
// evaluation calls it directly. The sets of rows (plan.Set) are:
//   - SetTrain, the rows that are learned from, and SetHoldout, the rows of the same data that are held out.
//   - SetValidation, further rows of that data, on which a trial is scored or the number of trees is chosen.
//   - SetTest, the rows of the separate test data. Config.Held is its manifest, which describes its shards.
//   - SetWeighted, the rows on which run.stop validates (plan.StopSet: the test data, or else the holdout), with class
//     weights. Early stopping uses it if Plan.WeighsStop is true.
//
// Class weights multiply each row's weight by a factor for its label. To standardize rows is to center and scale them,
// so that training does not depend on their units.

// datasets gives a host the rows of its job's sets (plan.Set), and says which rows of a shard belong to a set. The
// training rows and the holdout share the shards of the training data, and the test data has shards of its own. Rounds
// read standardized rows from config.Train, whereas evaluations read rows in their original units from here.
//
// Its fields do not change after newDatasets, and it is safe for concurrent use.
type datasets struct {
	// config is the host's configuration.
	config *Config
	// unweighted loads the training data as it is. It serves the holdout, to which class weights do not apply.
	unweighted ShardLoader
	// weighted loads the training data with class weights, but not standardized.
	weighted ShardLoader
	// coded keeps the training data as coded blocks. It is nil if the job does not use them.
	coded *codedRows
	// scaler standardizes rows for training. It is nil if the job trains in the original units.
	scaler *scaling.RowScaler
	// hasUnseenClasses says that the test data has classes that the training data, and so the model, lacks.
	hasUnseenClasses bool
}

// newDatasets returns the datasets of a job. It replaces config.Train by the loader that rounds use, which also applies
// class weights and standardizes. For a model kind that needs it, both config.Train and config.Test then reject
// negative values. Coded blocks are stored within budget.
func newDatasets(config *Config, budget *rowstore.Budget) *datasets {
	d := &datasets{
		config:           config,
		coded:            newCodedRows(config.Plan, config.Train, budget, config.TempDir),
		scaler:           config.Plan.Scaling.Rows(),
		hasUnseenClasses: config.Plan.UnseenClasses(config.Held) != nil,
	}
	if d.coded != nil {
		config.Train = d.coded
	}
	// Values says which feature values the model kind accepts. Every choice but AnyValues rules out negative ones.
	if k := config.Plan.Job.Model.About(); k.Values != kind.AnyValues {
		config.Train = onlyNonnegative(config.Train, config.Plan.Train, k.Name)
		config.Test = onlyNonnegative(config.Test, config.Held, k.Name)
	}
	d.unweighted = config.Train
	d.weighted, config.Train = d.forTraining(config.Train)
	return d
}

// close frees the coded blocks.
func (d *datasets) close() {
	if d.coded != nil {
		d.coded.store.Close()
	}
}

// forTraining applies the class weights to rows. It returns two loaders of the result: one in the original units, and
// one standardized. They are the same if the job does not standardize.
func (d *datasets) forTraining(rows ShardLoader) (raw, standardized ShardLoader) {
	p := d.config.Plan
	if weights := p.ClassWeights(); weights != nil {
		rows = withClassWeights(rows, p.Train.LabelValues(), weights)
	}
	if d.scaler == nil {
		return rows, rows
	}
	return rows, mappedShards{rows, func(rows *batch.CSR, spare *batch.RowBuffer) (*batch.CSR, error) {
		// Rows of weight 0 lose their values, which add nothing to the loss but could overflow a margin.
		return d.scaler.ApplyIn(spare, rows).WithoutWeightless(), nil
	}}
}

// dataOf returns the data that has the rows of a set, in their own units.
func (d *datasets) dataOf(set plan.Set) (*plan.Manifest, ShardLoader) {
	switch p := d.config.Plan; set {
	case plan.SetWeighted:
		manifest, shards := d.dataOf(plan.StopSet(p.Job))
		return manifest, withClassWeights(shards, p.Train.LabelValues(), p.ClassWeights())
	case plan.SetTest:
		return d.config.Held, d.config.Test
	case plan.SetHoldout:
		return d.config.Plan.Train, d.unweighted
	}
	return d.config.Plan.Train, d.weighted
}

// NewSummary returns an empty summary for rows of a set, for a method that computes its own metrics.
func (h *Host) NewSummary(set plan.Set) *metric.Summary { return h.data.newSummary(set) }

// newSummary returns an empty summary for rows of a set.
func (d *datasets) newSummary(set plan.Set) *metric.Summary {
	manifest, _ := d.dataOf(set)
	sum := metric.NewSummary(manifest.Rows)
	p := d.config.Plan
	// Counted says that a row's weight is the number of identical rows that it stands for, and ByCount makes the
	// summary count it so. With class weights, the weights of training rows are no longer counts.
	sum.ByCount = p.Train.Counted && (set == plan.SetTest || set == plan.SetHoldout || p.Job.Model.ClassWeight == "")
	return sum
}

// LoadSet returns an unstandardized shard of a data set, for a method that computes its own validation metrics. The
// returned filter selects the rows that belong to the set, except test rows of classes that the model lacks. The rows
// for run.stop get class weights if Plan.WeighsStop is true.
func (h *Host) LoadSet(a Assignment, set plan.Set, id param.ShardID,
	spare *batch.RowBuffer) (*batch.CSR, func(i int) bool, error) {
	_, shards := h.data.dataOf(set)
	if p := h.config.Plan; set == plan.StopSet(p.Job) && p.WeighsStop() {
		_, shards = h.data.dataOf(plan.SetWeighted)
	}
	rows, err := a.(*activeWorker).loadFrom(shards, id, spare)
	if err != nil {
		return nil, nil, err
	}
	belongs := h.data.rowFilter(set, rows)
	if set != plan.SetTest || !h.data.hasUnseenClasses {
		return rows, belongs, nil
	}
	classes := h.config.Plan.Train.LabelValues()
	return rows, func(i int) bool { return belongs(i) && slices.Contains(classes, rows.Labels[i]) }, nil
}

// rowFilter tells which rows of a data shard belong to a set. Bad rows, which could not be parsed, belong to none.
func (d *datasets) rowFilter(set plan.Set, rows *batch.CSR) func(i int) bool {
	first := rows.FirstRow
	// Members decides by a row's position in the data, or by its fold (rows.Folds) if the job has data.split.
	if set != plan.SetTest {
		return d.config.Plan.Members(set, first, rows.Folds)
	}
	return func(i int) bool { return !d.config.Held.IsBad(first + int64(i)) }
}

// measuredRows is rowFilter for metrics. It leaves out a table's rows of weight 0: their features were not read, so
// they would count in auc and accuracy with a false prediction.
func (d *datasets) measuredRows(set plan.Set, rows *batch.CSR) func(i int) bool {
	belongs := d.rowFilter(set, rows)
	if !slices.Contains(rows.Weights, 0) {
		return belongs
	}
	// A row of weight 0 that does have values, such as a sparse one, is still measured.
	return func(i int) bool { return belongs(i) && (rows.Weights[i] != 0 || rows.Offsets[i] < rows.Offsets[i+1]) }
}
