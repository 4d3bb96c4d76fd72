package evaluate

import (
	"maps"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/predict"
)

// Interval is the 95% confidence interval of a metric.
type Interval struct {
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

// checkOwnLoss rejects the options that need more of a user's own model than its loss and its targets give.
func (o *Options) checkOwnLoss(model *predict.Scorer) error {
	targets := slices.Collect(maps.Values(model.Job.Model.Targets))
	isLogistic := func(t job.Target) bool { return t.Loss().Labels == objective.TwoClasses }
	flag, advice := "", "omit it"
	switch {
	case len(o.By) > 0 && len(targets) == 0:
		flag, advice = "--by", "train it with model.targets, or select a segment with --where"
	case o.Importance:
		flag = "--importance"
	case o.Threshold != nil && !slices.ContainsFunc(targets, isLogistic):
		flag, advice = "--threshold", "it needs one of model.targets of the kind logistic"
	case o.Unlabeled:
		flag, advice = "--unlabeled", "give rows with all columns that the loss reads"
	case o.Predictions != "" && (len(targets) != 1 || targets[0].Loss().Labels == objective.Classes):
		flag, advice = "--predictions", "it needs model.targets with a single output of one number"
	default:
		return nil
	}
	return param.Errorf(param.Invalid, "%s does not apply to this %s model: %s", flag, model.Stored.Kind, advice)
}

func (t *batchTask) result(sums *batchSums) (*Result, error) {
	own, notes, stored := &sums.Loss[0], sums.Notes[0], t.models[0].Stored
	r := &Result{Kind: stored.Kind, ModelSHA256: stored.SHA256(), Rows: own.Rows, Batches: sums.Batches,
		BadRows: t.data[0].Rows - notes.Omitted - own.Rows, Metrics: own.Metrics(),
		Segments: []Segment{}, Drift: t.drift.Reports(&sums.Drift), Warnings: append([]param.Warning{}, t.warnings...)}
	var lines []string
	for i, d := range t.data {
		for _, line := range d.Warnings(sums.Notes[i]) {
			lines = append(lines, prefixOf[i]+line)
			r.Warnings = append(r.Warnings, param.Warningf("input", "%s%s", prefixOf[i], line))
		}
	}
	if r.Rows < 2 {
		lines = slices.Insert(lines, 0, "a batch needs at least 2 good rows, so give more of them")
		return nil, param.Errorf(param.Invalid, "no loss can be computed: %s", strings.Join(lines, "; "))
	}
	if own.Weight == 0 || len(t.models) > 1 && sums.Difference.Weight == 0 {
		return nil, param.Errorf(param.Invalid, "the model's loss is NaN in every batch: give rows with labels for "+
			"all its tasks, or let it return 0 for a mean over no rows")
	}
	if bounds, ok := intervalOverBatches(own, sums.Batches); ok {
		r.Intervals = map[string]Interval{"loss": bounds}
	}
	if len(t.models) > 1 {
		t.addComparison(r, sums)
	}
	r.Requirements = t.options.Require.Results(r.Measures())
	return r, nil
}

func (t *batchTask) addComparison(r *Result, sums *batchSums) {
	own, other := t.models[0], t.models[1]
	d := differenceOverBatches(&sums.Difference, sums.Batches)
	r.Against = &Comparison{ModelSHA256: other.Stored.SHA256(), Metrics: sums.Loss[1].Metrics(), Confidence: confidence,
		Differences: map[string]Difference{"loss": d}, Unreadable: r.BadRows - sums.Notes[0].Bad}
	sums.Ranks.addTo(r.Against)
	if sharesFiles(t.data[1], &own.Job.Data) || t.matcher.knows(sums.RowHashes) {
		r.Warnings = append(r.Warnings, artifact.WarnOfTrainingRows(otherModel))
	}
	// Whether two programs compute the same loss cannot be decided. With other labels they hardly do, and a mere factor
	// or temperature in other code would let an untrained model win.
	if a, b := labelsOf(own), labelsOf(other); a != b {
		r.Warnings = append(r.Warnings, param.Warningf("unlike_metrics", "the loss of the model reads %s, and that of the "+
			"other one %s, so their difference means nothing unless both measure the same", a, b))
	} else if !hasSameCode(own.Stored, other.Stored) {
		r.Warnings = append(r.Warnings, param.Warningf("unlike_metrics", "the two models have different code, and each has "+
			"computed its own loss. Their difference means nothing if the edit has changed the loss, as by a factor, a "+
			"temperature or a penalty: compare their predictions then"))
	}
}

func hasSameCode(a, b *artifact.Model) bool {
	return a.Files[artifact.CodeFile] == b.Files[artifact.CodeFile] && slices.Equal(a.EntryPoint, b.EntryPoint)
}

// labelsOf names the columns that only the loss of a model reads.
func labelsOf(m *predict.Scorer) string {
	var names []string
	for _, in := range m.Job.Model.Module.Encoding.Inputs {
		if in.LossOnly {
			names = append(names, in.Name)
		}
	}
	if names == nil {
		return "no label"
	}
	slices.Sort(names)
	return strings.Join(names, " and ")
}

// differenceOverBatches returns the mean of some differences between two models, one for each batch.
func differenceOverBatches(s *metric.Summary, batches int64) Difference {
	d := Difference{Difference: s.MeanLoss()}
	if bounds, ok := intervalOverBatches(s, batches); ok {
		d.Low, d.High = &bounds.Low, &bounds.High
	}
	return d
}

// intervalOverBatches returns Student's interval for a mean loss. The loss of a batch is a mean itself, and so close to
// normal that a few batches are enough.
func intervalOverBatches(s *metric.Summary, batches int64) (_ Interval, ok bool) {
	if batches < 2 {
		return Interval{}, false
	}
	n := float64(batches)
	quantile := distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile((1 + confidence) / 2)
	half := float64(quantile * s.LossError() * math.Sqrt(n/(n-1)))
	return Interval{s.MeanLoss() - half, s.MeanLoss() + half}, true
}
