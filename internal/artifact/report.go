package artifact

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// Report is report.json: the results, timings and warnings of a job.
type Report struct {
	Job          string             `json:"job"`    // the job's name
	Parley       string             `json:"parley"` // the version of Parley
	ModelSHA256  string             `json:"model_sha256"`
	DataSHA256   string             `json:"data_sha256"`
	TestSHA256   string             `json:"test_sha256,omitempty"` // the hash of data.test
	PlanSHA256   string             `json:"plan_sha256"`
	Tables       plan.TableVersions `json:"tables,omitempty"` // the versions of the tables that were read
	Reproducible bool               `json:"reproducible"`     // true with synchronous rounds (bsp)
	Consistency  string             `json:"consistency"`      // bsp, ssp or asp
	Kernels      string             `json:"kernels"`          // avx2 or portable
	Rows         int64              `json:"rows"`             // the number of training rows in an epoch
	Split        *plan.SplitSummary `json:"split,omitempty"`  // how data.split divided the rows
	Refit        *job.Refitted      `json:"refit,omitempty"`  // the model was trained on all rows, and the holdout is that of a first fit
	Columns      int64              `json:"columns"`
	Epochs       int                `json:"epochs"`
	Trees        *int               `json:"trees,omitempty"` // the boosting iterations that a model of trees has
	// ConfinedTrees is how many of these add nothing to rows that are later than the training rows.
	ConfinedTrees int `json:"confined_trees,omitempty"`
	// LateGain is the share by which the last quarter of the trained trees has improved the metric of early stopping.
	LateGain        float64            `json:"late_gain,omitempty"`
	Rounds          uint64             `json:"rounds"`
	Objective       float64            `json:"objective"`                // on the training data, with the penalty
	Threshold       *float64           `json:"threshold,omitempty"`      // as in model.json
	PositiveClass   string             `json:"positive_class,omitempty"` // of a binary classifier, as in the data
	Metrics         Metrics            `json:"metrics"`
	Evaluation      Evaluations        `json:"evaluation,omitzero"` // only for classifiers
	Topics          []Topic            `json:"topics,omitempty"`    // of a topic model, in its order
	Seconds         Timings            `json:"seconds"`
	RowsPerSecond   float64            `json:"rows_per_second"` // rows · epochs / seconds.train
	Utilization     *Utilization       `json:"utilization,omitempty"`
	Bytes           Traffic            `json:"bytes"`
	Nodes           int                `json:"nodes"`           // the number of nodes that took part
	Restarts        int                `json:"restarts"`        // how often workers were reassigned after a failure
	RoundsRepeated  uint64             `json:"rounds_repeated"` // rounds that ran again after a rollback
	QuarantinedRows int64              `json:"quarantined_rows"`
	FilteredRows    map[plan.Set]int64 `json:"filtered_rows,omitempty"` // the rows that the where condition has excluded
	UnknownFeatures int64              `json:"unknown_features"`        // values of the test data in columns that training never saw
	// StandardError is set if a classifier or a regression was measured on held-out or test rows.
	StandardError *StandardError `json:"standard_error,omitempty"`
	// HoldoutKeys is set if data.split has kept rows out of the saved model.
	HoldoutKeys *HoldoutKeys `json:"holdout_keys,omitempty"`
	// Window says which partitions of data.train the job has read, if it has any.
	Window *plan.Window `json:"window,omitempty"`
	// PartitionsSHA256 and TestPartitionsSHA256 are plan.Manifest.PartitionsSHA256 of data.train and data.test.
	PartitionsSHA256     string `json:"partitions_sha256,omitempty"`
	TestPartitionsSHA256 string `json:"test_partitions_sha256,omitempty"`
	// Publication is set for a batch job with run.publish, and for the rejected model of a stream.
	Publication *Publication `json:"publication,omitempty"`
	// StartFrom is set if the job has found a model at model.start_from that suits it.
	StartFrom *StartFrom `json:"start_from,omitempty"`
	// Folds is added by parley train --folds.
	Folds *CrossValidation `json:"folds,omitempty"`
	// Stream is set for a stream job. Rows counts all rows that the model has learned from then, and Metrics.Train
	// are their progressive metrics.
	Stream *Stream `json:"stream,omitempty"`
	// Overrides is set if run.time_limit has cut the job short. They train the same model without the limit.
	Overrides []string `json:"time_limit_overrides,omitempty"`
	// Candidates are the models among which validation has chosen the one of a drafted job.
	Candidates []job.Candidate `json:"candidates,omitempty"`
	// Decisions are the automatic choices of features (coltype.Decision) and of settings (choice.Decision).
	Decisions []json.RawMessage `json:"decisions"`
	// Warnings say why the model may not be what was meant.
	Warnings []param.Warning `json:"warnings"`
}

// StartFrom says what a job has taken from the model at model.start_from.
type StartFrom struct {
	ModelSHA256 string `json:"model_sha256"` // of the earlier model
	Parameters  bool   `json:"parameters"`   // the saved fit has started at its parameters
	// Searched has the settings that were taken, and is nil if the job has searched itself. The next job reads it.
	Searched *job.Searched `json:"searched,omitempty"`
}

// Topic describes one topic of a topic model. It has a Triplet if the model is lsi, and otherwise a Share.
type Topic struct {
	*Triplet
	Share *float64 `json:"share,omitempty"` // of the training data
	Terms []Term   `json:"terms,omitempty"` // those with the weights farthest from 0
}

// Triplet describes a singular triplet (σ, u, v) of lsi by its singular value σ and its relative residual ‖Aᵀu -
// σv‖/σ₁.
type Triplet struct {
	SingularValue float64 `json:"singular_value"`
	Residual      float64 `json:"residual"`
}

// Term is a term with its weight in a topic.
type Term struct {
	Term   string  `json:"term"`
	Weight float32 `json:"weight"`
}

// Metrics are the final metrics. Test is empty without test data, Holdout
// without rows held out.
type Metrics struct {
	Train   MetricValues `json:"train"`
	Test    MetricValues `json:"test,omitempty"`
	Holdout MetricValues `json:"holdout,omitempty"`
}

// StandardError is that of the loss on the held-out or test rows, as one of their Metrics.
type StandardError struct {
	Set    plan.Set `json:"set"`
	Rows   int64    `json:"rows"`
	Metric string   `json:"metric"`
	Value  float64  `json:"value"`
}

// Evaluations are the confusion matrices and calibration curves of each set of rows.
type Evaluations struct {
	Train   *Evaluation `json:"train,omitempty"`
	Test    *Evaluation `json:"test,omitempty"`
	Holdout *Evaluation `json:"holdout,omitempty"`
}

// Evaluation is the confusion matrix of one set of rows and, for models that predict probabilities,
// its calibration curve.
type Evaluation struct {
	Confusion   *Confusion       `json:"confusion,omitempty"`
	Calibration []CalibrationBin `json:"calibration,omitempty"`
	// PRAUC is the average precision of a binary classifier. That of random scores is PositiveShare.
	PRAUC         float64 `json:"pr_auc,omitempty"`
	PositiveShare float64 `json:"positive_share,omitempty"`
}

// Confusion is a confusion matrix: Counts[actual][predicted], in the order of Labels.
type Confusion struct {
	Labels []string  `json:"labels"`
	Counts [][]int64 `json:"counts"`
	Names  []string  `json:"names,omitempty"` // see ClassNames
}

// CalibrationBin counts the rows with a probability in (From, To]. The first bin includes 0.
type CalibrationBin struct {
	From            float64 `json:"from"`
	To              float64 `json:"to"`
	Rows            int64   `json:"rows"`
	Positives       int64   `json:"positives"`
	MeanProbability float64 `json:"mean_probability"` // 0 without rows
}

// Timings are the wall-clock times of a job, in seconds.
type Timings struct {
	Total    float64 `json:"total"`
	Profile  float64 `json:"profile"`
	Train    float64 `json:"train"`
	Evaluate float64 `json:"evaluate"`
}

// Traffic counts the bytes that trainers exchanged with servers.
type Traffic struct {
	Pushed int64 `json:"pushed"`
	Pulled int64 `json:"pulled"`
}

// MetricValues are metrics by name. A value that is not finite (the AUC of a single
// class) is null in JSON, which has no NaN.
type MetricValues map[string]float64

// MarshalJSON writes the values in the order of their names.
func (v MetricValues) MarshalJSON() ([]byte, error) {
	out := make(map[string]*float64, len(v))
	for name, value := range v {
		out[name] = nil
		if !math.IsNaN(value) && !math.IsInf(value, 0) {
			out[name] = &value
		}
	}
	return json.Marshal(out)
}

// UnmarshalJSON reads null as NaN.
func (v *MetricValues) UnmarshalJSON(text []byte) error {
	var in map[string]*float64
	if err := json.Unmarshal(text, &in); err != nil {
		return err
	}
	*v = make(MetricValues, len(in))
	for name, value := range in {
		(*v)[name] = math.NaN()
		if value != nil {
			(*v)[name] = *value
		}
	}
	return nil
}

// ReadReport reads output/report.json.
func ReadReport(output string) (*Report, error) {
	name := filepath.Join(output, ReportFile)
	text, err := readBounded(name, maxModelJSON)
	if err != nil {
		return nil, err
	}
	r := new(Report)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: %w", name, err)
	}
	return r, nil
}

// ReadJob reads output/job.json. The error is fs.ErrNotExist where there is none.
func ReadJob(output string) ([]byte, error) {
	return readBounded(filepath.Join(output, JobFile), maxModelJSON+job.MaxEarlier)
}

// TrainedUntil returns the column of a split by time, and its latest value that the model has been trained on. Both are
// empty if that is unknown.
func (r *Report) TrainedUntil() (column, value string) {
	switch split := r.Split; {
	case split == nil || split.By != "time":
		return "", ""
	case r.Refit == nil:
		return split.Column, split.TrainTo
	case split.UnusedRows > 0: // the second fit has trained on these too, and they are later than the holdout
		return "", ""
	default:
		return split.Column, split.HoldoutTo
	}
}

// MetricOrder lists the metrics of models in the order in which tables show them, losses first.
var MetricOrder = strings.Fields(`loss logloss hinge_loss accuracy auc pr_auc precision recall f1 ece
	ndcg_at_1 ndcg_at_5 ndcg_at_10 popularity_ndcg_at_10 recall_at_10 popularity_recall_at_10
	poisson_deviance gamma_deviance tweedie_deviance pinball_loss coverage popularity_coverage d2 mse rmse mae r2
	weighted_auc weighted_pr_auc weighted_accuracy weighted_ece perplexity explained mean_prediction mean_label`)

// MetricNames returns the keys of a map of metrics in MetricOrder, and those of each target after the others. Other keys
// come first. A metric of a single target is listed only by its short name.
func MetricNames[T any](metrics map[string]T) []string {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(metrics)), func(name string) bool {
		output, short := metric.CutTarget(name)
		_, hasShort := metrics[short]
		return output != "" && hasShort
	})
	slices.SortFunc(names, func(a, b string) int {
		ofA, a := metric.CutTarget(a)
		ofB, b := metric.CutTarget(b)
		order := slices.Index(MetricOrder, a) - slices.Index(MetricOrder, b)
		return cmp.Or(strings.Compare(ofA, ofB), order, strings.Compare(a, b))
	})
	return names
}
