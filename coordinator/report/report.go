package report

// This file turns the coordinator.Result of a job into report.json. The coordinator's driver calls New.
//
// The result's Train and Test are manifests, which describe the datasets: their hashes, columns and distinct Labels,
// the Window of partitions that was read, and the Folds of data.split. For each set of rows (train, holdout, test),
// Summaries has the sums from which its Metrics follow. A decision is a setting that was chosen automatically, with its
// reason. The consistency "bsp" means synchronous rounds, the only ones whose result does not depend on timing.

import (
	"encoding/json"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// Reporter is the hook of a kind with a section of its own in the report.
type Reporter interface {
	// Report adds that section. statistics are numbers about the trained model in a layout that only its kind knows,
	// such as the singular values of lsi. terms has the heaviest terms of each topic as JSON, for a topic model.
	Report(r *artifact.Report, statistics []float64, terms []byte)
}

// New returns the report of a job that is done. j is the job as it was submitted, version that of
// Parley, and nodes the number of nodes that have worked on it.
func New(j *job.Job, hooks kind.Hooks, x coordinator.Result, version string, nodes int) *artifact.Report {
	// Among the fields of x, Trained is the number of epochs of this run, which leaves out those before a resume.
	// Overrides are the settings that repeat a run which the time limit has cut short. Unknown counts the evaluated
	// nonzeros whose column the model lacks.
	rows := x.Rows
	decisions := append([]json.RawMessage{}, x.Train.Decisions...)
	for _, d := range x.Chosen {
		decisions = append(decisions, d.JSON())
	}
	r := &artifact.Report{
		Job:          j.Name,
		Parley:       version,
		ModelSHA256:  x.SHA256,
		DataSHA256:   x.DataSHA256,
		TestSHA256:   hashOf(x.Test),
		PlanSHA256:   x.Plan.Hash(),
		Reproducible: job.ConsistencyOf(j) == "bsp",
		Consistency:  job.ConsistencyOf(j),
		Kernels:      linalg.Kernels(),
		Tables:       plan.TablesOf(x.Train, x.Test),
		Rows:         rows,
		Columns:      x.Train.Columns,
		Epochs:       x.Epochs,
		Rounds:       uint64(x.Rounds),
		Objective:    x.Objective,
		Metrics:      metricsOf(x.Metrics),
		Seconds: artifact.Timings{
			Total:    x.Total.Seconds(),
			Profile:  x.ReadTime.Seconds(),
			Train:    x.TrainTime.Seconds(),
			Evaluate: x.EvaluateTime.Seconds(),
		},
		Evaluation: artifact.Evaluations{
			Train:   evaluation(x, plan.SetTrain),
			Test:    evaluation(x, plan.SetTest),
			Holdout: evaluation(x, plan.SetHoldout),
		},
		Split:           x.Split,
		Refit:           x.Plan.Job.Refitted,
		Threshold:       x.Threshold,
		FilteredRows:    filteredRows(x),
		HoldoutKeys:     holdoutKeys(x.Train.Folds),
		Overrides:       x.Overrides,
		StandardError:   x.StandardError,
		RowsPerSecond:   perSecond(float64(rows)*x.Trained, x.TrainTime),
		Utilization:     x.Utilization,
		Bytes:           artifact.Traffic{Pushed: x.Pushed, Pulled: x.Pulled},
		Nodes:           nodes,
		Restarts:        x.Restarts,
		RoundsRepeated:  uint64(x.Repeated),
		UnknownFeatures: x.Unknown,
		QuarantinedRows: x.Quarantined,
		Stream:          x.Stream,
		Decisions:       decisions,
		Warnings:        x.Warnings,
	}
	r.Window = x.Train.Window
	r.PartitionsSHA256 = x.Train.PartitionsSHA256
	if x.Test != nil {
		r.TestPartitionsSHA256 = x.Test.PartitionsSHA256
	}
	r.Publication = x.Publication
	r.StartFrom = startFrom(x.Plan)
	// Selection is set if validation has chosen this job among several drafts, the candidates.
	if j.Selection != nil {
		r.Candidates = j.Selection.Candidates
	}
	describeClasses(r, x)
	if h, ok := hooks.(Reporter); ok {
		h.Report(r, x.ModelStatistics, x.Terms)
	}
	return r
}

// startFrom returns what a job has taken from model.start_from, or nil if it has started from scratch. It may take the
// earlier model's parameters, the settings that its job has searched for, or both.
func startFrom(p *plan.Plan) *artifact.StartFrom {
	// Each method Why... returns the reason for not reusing something, or "" if it is reused.
	if p.Reuse().WhyFromScratch() != "" {
		return nil
	}
	return &artifact.StartFrom{
		ModelSHA256: p.Job.StartingPoint.SHA256(),
		Parameters:  p.Reuse().WhyNotParameters() == "",
		Searched:    p.Reuse().Searched(),
	}
}

// hashOf returns the hash of a dataset's rows, "" if there is no such dataset.
func hashOf(m *plan.Manifest) string {
	if m == nil {
		return ""
	}
	return m.SHA256
}

// filteredRows returns how many rows data.where has excluded from each dataset, nil for none.
func filteredRows(x coordinator.Result) (rows map[plan.Set]int64) {
	for set, m := range map[plan.Set]*plan.Manifest{plan.SetTrain: x.Train, plan.SetTest: x.Test} {
		if m == nil || m.Filtered == 0 {
			continue
		}
		if rows == nil {
			rows = map[plan.Set]int64{}
		}
		rows[set] = m.Filtered
	}
	return rows
}

// metricsOf arranges the metrics of each set of rows as the report and model.json have them.
func metricsOf(m map[plan.Set]map[string]float64) artifact.Metrics {
	return artifact.Metrics{
		Train:   artifact.MetricValues(m[plan.SetTrain]),
		Test:    artifact.MetricValues(m[plan.SetTest]),
		Holdout: artifact.MetricValues(m[plan.SetHoldout]),
	}
}

// perSecond returns a rate, or 0 if no time was measured.
func perSecond(n float64, d time.Duration) float64 {
	if d == 0 {
		return 0
	}
	return n / d.Seconds()
}

// describeClasses adds the names that the classes have in the data and, for a binary classifier, the positive class and
// the measures that suit a rare one.
func describeClasses(r *artifact.Report, x coordinator.Result) {
	classes := buffer.Map(x.Train.Labels, plan.Label.Text)
	names := artifact.ClassNames(x.Plan.Job.Data.Label, classes)
	if names != nil {
		classes = names
	}
	isBinary := len(classes) == 2 && x.Plan.Job.Model.RowLoss().Labels == objective.TwoClasses
	if isBinary {
		r.PositiveClass = classes[1]
	}
	all := r.Evaluation
	for set, e := range map[plan.Set]*artifact.Evaluation{
		plan.SetTrain:   all.Train,
		plan.SetTest:    all.Test,
		plan.SetHoldout: all.Holdout,
	} {
		if e == nil {
			continue
		}
		e.Confusion.Names = names
		if isBinary {
			e.PRAUC, e.PositiveShare = x.Summaries[set].AveragePrecision()
		}
	}
}

// evaluation returns the confusion matrix and the calibration curve of a set of rows, or nil.
func evaluation(x coordinator.Result, set plan.Set) *artifact.Evaluation {
	s := x.Summaries[set]
	e := &artifact.Evaluation{Confusion: &artifact.Confusion{}}
	switch classes := len(x.Train.Labels); {
	case s == nil:
		return nil
	case s.Kind == metric.Multiclass && classes <= param.FewLabels: // a larger matrix is unreadable
		e.Confusion.Counts = s.Confusion.Matrix(classes)
	case classes == 2 && (s.Kind == metric.Classification || s.Kind == metric.MarginClassification):
		e.Confusion.Counts = [][]int64{{s.TrueNegative, s.FalsePositive}, {s.FalseNegative, s.TruePositive}}
	default:
		return nil
	}
	e.Confusion.Labels = buffer.Map(x.Train.Labels, plan.Label.Text)
	// Metrics omit the expected calibration error if it is not finite. The curve is then left out too, since JSON has
	// no NaN.
	if _, finite := x.Metrics[set]["ece"]; !finite {
		return e
	}
	// The bins divide the predicted probabilities from 0 to 1 evenly, and Sum adds up those of a bin's rows.
	for i, b := range s.Calibration {
		e.Calibration = append(e.Calibration, artifact.CalibrationBin{
			From:            float64(i) / metric.Bins,
			To:              float64(i+1) / metric.Bins,
			Rows:            b.Rows,
			Positives:       b.Positives,
			MeanProbability: b.Sum / float64(max(1, b.Rows)),
		})
	}
	return e
}

// holdoutKeys returns the span of the keys that data.split has held out, or nil if there is none. A key is a row's
// value in the column by which the data is split. If that is a time, Reading says how its cells are read.
func holdoutKeys(f *plan.Folds) *artifact.HoldoutKeys {
	if f == nil || f.Held == nil {
		return nil
	}
	return &artifact.HoldoutKeys{Reading: f.Reading, Least: f.Held.Least, Most: f.Held.Most}
}
