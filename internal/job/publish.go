package job

// This file has the keys of run.publish, which streams and batch jobs share (docs/adr/0064-versions.md).

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/diagnostics/require"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
)

// Publish says which models of a job become versions of its output.
type Publish struct {
	Every   string `json:"every" jsonschema:"default=5m" jsonschema_description:"For streams: the publication interval, such as 30s or 5m, from 1s to 24h."`
	Require string `json:"require,omitempty" jsonschema:"minLength=1" jsonschema_description:"Requirements that a model must meet to be published, such as auc>=0.7; separate several with commas. A batch job can also compare with the current version, as in difference.logloss.low<=0."`
	Keep    int    `json:"keep" jsonschema:"minimum=1,maximum=1000,default=5" jsonschema_description:"Number of published versions to keep."`
	// Always is nil if the key is not given, so that the jobs of earlier releases keep their text.
	Always *bool `json:"always,omitempty" jsonschema_description:"Whether a stream with until: now publishes its last model even if that fails the requirements. By default it is rejected, and the command exits with 4."`
}

// Interval returns the time between the publications of a stream. The job must be valid.
func (p *Publish) Interval() time.Duration { return (&Checkpoint{Every: p.Every}).Interval() }

// Requirements returns the parsed Require. The job must be valid.
func (p *Publish) Requirements() require.List {
	if p.Require == "" {
		return nil
	}
	list, _ := require.Parse(p.Require) // Validate has parsed it
	return list
}

// OverrulesGate reports whether the model with which a stream ends is published even if it fails.
func (p *Publish) OverrulesGate() bool { return p.Always != nil && *p.Always }

// Publishes reports whether the job is a batch job whose model becomes a version of its output.
func (j *Job) Publishes() bool { return j.Run.Publish != nil && !j.IsStream() }

// KeepsVersions reports whether the job's output holds numbered versions: it is a stream, or a batch job that Publishes.
func (r *Run) KeepsVersions() bool { return r.Publish != nil }

// Publishing is what the command has found out when it submitted a batch job with run.publish.
type Publishing struct {
	// Identity is the job's Identity at that time. A resumed job keeps it, although its tables have been pinned since.
	Identity string `json:"identity"`
	// Current is the version that the new model is compared with. It is nil if the output has none.
	Current *CurrentVersion `json:"current,omitempty"`
	// AllowExec is the user's consent to running the code of Current, even if that is not the job's own.
	AllowExec bool `json:"allow_exec,omitempty"`
}

// CurrentVersion describes the version of an output that is in use.
type CurrentVersion struct {
	Version     int    `json:"version"`
	ModelSHA256 string `json:"model_sha256"`
	// TimeColumn is the data.split.time of its job, and TrainedUntil the latest value in that column that it has been
	// trained on, as in plan.SplitSummary. Both are empty if its job had no such split.
	TimeColumn   string `json:"time_column,omitempty"`
	TrainedUntil string `json:"trained_until,omitempty"`
	// Measures are those that its own job has recorded on the rows of Set, before it has learned them.
	Set      string             `json:"set,omitempty"`
	Measures map[string]float64 `json:"measures,omitempty"`
	// BeatsConstant says that its own job has found it far better than a constant, or without a measure of that, no worse.
	BeatsConstant bool `json:"beats_constant,omitempty"`
	// Gain is that measure, as in artifact.Publication, or 0.
	Gain float64 `json:"gain,omitempty"`
	// ChangedInputs are the columns with whose change it was published, so that this change is intended.
	ChangedInputs []string `json:"changed_inputs,omitempty"`
}

// OtherCode returns the error of a comparison that would run the version's code, for which it lacks consent.
func (v *CurrentVersion) OtherCode() error {
	return fmt.Errorf("version %d, the current one, has other code than this job, and the comparison would run that "+
		"code: add --allow-exec if you trust it", v.Version)
}

// CurrentVersionKey is the key of the current version among Uploads.Inputs.
const CurrentVersionKey = "output.current"

// Current returns the version that the job's model is compared with, or nil.
func (r *Resolved) Current() *CurrentVersion {
	if r.Publishing == nil {
		return nil
	}
	return r.Publishing.Current
}

// AsWritten returns the job without what its command has added from this machine and from the state of the output. Two
// runs of one job file have the same result here, whatever has been published between them.
func (j *Job) AsWritten() *Job {
	written := j.WithoutResolvedStart().WithUploads(Uploads{})
	written.Spent = 0
	written.Publishing = nil
	return written
}

// Identity returns a hash of the settings that decide which model a job trains from given rows. Together with the hash
// of the rows, it tells whether a run only repeats an earlier one. So it leaves out where the rows are, the job's
// placement, which model start_from finds, run.publish and the release. Other paths count relative to the output, so that
// a project can be moved.
func (j *Job) Identity() string {
	same := j.AsWritten().Public().placedLike(&Job{})
	same.Run.Publish = nil
	same.Run.Rules = 0
	same.Data.Rules = 0
	for _, s := range []*Source{&same.Data.Train, same.Data.Test} { // Public has copied the test source
		if s != nil {
			s.Path = ""
			s.Labels = Location(relativeToOutput(j.Output, s.Labels.Full()))
			s.Vocab = Location(relativeToOutput(j.Output, s.Vocab.Full()))
		}
	}
	if same.Model.StartFrom != "" {
		same.Model.StartFrom = "."
	}
	// The earlier model counts by its path, and not by its hash. If it is the job's own output, the hash changes with each
	// publication, and a repeated command would learn the same rows twice.
	same.Model.Init = Location(relativeToOutput(j.Output, j.Public().Model.Init.Full()))
	same.Model.InitSHA256 = ""
	same.Model.CustomOptions = same.Model.withArchiveNames()
	return fmt.Sprintf("%x", sha256.Sum256(same.Canonical()))
}

// relativeToOutput returns a path as it is seen from a job's output. It leaves it alone unless both are on a disk.
func relativeToOutput(output, path string) string {
	if relative, err := filepath.Rel(output, path); err == nil && filepath.IsAbs(path) {
		return filepath.ToSlash(relative)
	}
	return path
}

// publish checks the keys of run.publish.
func (c *checker) publish(j *Job) {
	p := j.Run.Publish
	switch {
	case p == nil || c.isBad("run.until"):
		return
	case j.IsStream():
		c.publishInterval(p.Every)
	case p.Every != newWithDefaults[Publish]().Every:
		c.idle("run.publish.every", "is only for streams, since a batch job publishes once; set run.until, or remove it")
	case p.OverrulesGate():
		c.idle("run.publish.always", "is only for streams, since a batch job always obeys its requirements; remove it")
	}
	if p.Require == "" {
		return
	}
	_, err := require.Parse(p.Require)
	lossIsKnown := j.AutoLoss == "" && j.Model.OpenLoss == nil && !c.isBad("model.kind")
	switch {
	case err != nil:
	case !j.IsStream() && j.Data.Test == nil && !j.HoldsOut():
		err = errors.New("needs rows that the model is not trained on; set data.holdout or data.test")
	case lossIsKnown:
		err = j.CheckRequirements()
	}
	if err != nil {
		c.fault("run.publish.require", "%v", err)
	}
}

func (c *checker) publishInterval(every string) {
	if _, err := time.ParseDuration(every); err != nil {
		c.fault("run.publish.every", "must be a duration with a unit, such as 30s, 5m or 1h30m, not %q", shorten(every))
	} else if fault := intervalFault(every); fault != "" {
		c.fault("run.publish.every", "%s", fault)
	}
}

// CheckRequirements returns an error if run.publish.require names something that is not measured for the model. The
// loss of the model must be settled.
func (j *Job) CheckRequirements() error {
	for _, r := range j.Run.Publish.Requirements() {
		if err := j.checkMeasure(r.Metric); err != nil {
			return err
		}
	}
	return nil
}

// checkMeasure checks the name in a requirement. A stream has only the metrics of training, and a batch job has all
// that parley evaluate --require takes.
func (j *Job) checkMeasure(name string) error {
	metrics := j.Model.Metrics()
	if !j.IsStream() {
		metrics = gatedMetrics(j)
	}
	metric, bound, isDifference := require.CutDifference(name)
	_, isDrift := require.CutDrift(name)
	switch compared := j.ComparedMetrics(); {
	case slices.Contains(metrics, name):
		return nil
	case j.IsStream() && isDifference:
		return fmt.Errorf("a stream is not compared with its current version, so it has no %s; use %s",
			printable(name), orList(metrics))
	case j.IsStream():
	case name == "rows" || name == "bad_rows":
		return nil
	case (name == require.Signal || name == require.LostFit) && j.MeasuresSignal():
		return nil
	case isDrift && !j.Model.About().MeasuresDrift():
		return fmt.Errorf("drift is not measured for the model %s, so it has no %s; remove it", j.Model.Kind, printable(name))
	case isDrift:
		return nil // the columns are known only when the features have been fitted
	case isDifference && len(compared) == 0:
		return fmt.Errorf("two %s models cannot be compared, so there is no %s; use %s",
			j.Model.Kind, printable(name), orList(metrics))
	case isDifference && !slices.Contains(compared, metric):
		return fmt.Errorf("the model %s has no %s; use difference.METRIC, with .low or .high if you like, for %s",
			j.Model.Kind, printable(name), orList(compared))
	case isDifference && bound != "" && metric == "coverage" && j.Model.About().Recommends:
		return fmt.Errorf("coverage has no confidence interval, so there is no %s; use difference.coverage", printable(name))
	case isDifference:
		return nil
	}
	if !j.IsStream() {
		metrics = append(metrics, "rows", "bad_rows")
		if j.Model.About().MeasuresDrift() {
			metrics = append(metrics, "psi")
		}
	}
	return fmt.Errorf("the model %s has no metric %s; use %s", j.Model.Kind, printable(name), orList(metrics))
}

// MeasuresSignal reports whether the gate of a batch job has require.Signal and require.LostFit. They need a label and a
// prediction for each row.
func (j *Job) MeasuresSignal() bool {
	k := j.Model.About()
	return k.Supervised() && !k.Recommends && !k.RunsCode && !j.Model.RowLoss().Ranks
}

// EvaluatedMetrics returns the metrics that parley evaluate gives for the job's model. TestPublishEveryKind in
// test/process keeps the two in agreement.
func (j *Job) EvaluatedMetrics() []string {
	loss := j.Model.RowLoss()
	var more []string
	switch {
	case j.Model.About().Recommends:
		more = []string{"popularity_ndcg_at_10", "popularity_recall_at_10", "popularity_coverage"}
	case j.Model.About().RunsCode:
		more = j.Model.targetMetrics(func(output string) []string { return ForTarget(j, output).EvaluatedMetrics() })
	case len(loss.Metrics) == 0: // lsi has no metric to stop by, but is measured as nmf is
		more = []string{"explained"}
	case loss.Ranks:
	case loss.Labels == objective.TwoClasses && loss.Margins:
		more = []string{"pr_auc", "mean_label"}
	case loss.Labels == objective.TwoClasses:
		more = []string{"pr_auc", "mean_prediction", "mean_label"}
	case loss.Labels == objective.Counts:
		more = []string{"rmse", "mse", "r2", "mean_prediction", "mean_label"}
	case loss.Name == "quantile":
		more = []string{"coverage", "mean_prediction", "mean_label"}
	case loss.Labels == objective.Numbers:
		more = []string{"mean_prediction", "mean_label"}
	}
	all := slices.Concat(loss.Metrics, more)
	if j.Data.Weight != nil && loss.Labels.AreClasses() {
		for _, name := range []string{"accuracy", "auc", "pr_auc", "ece"} {
			if slices.Contains(all, name) {
				all = append(all, "weighted_"+name)
			}
		}
	}
	return all
}

// gatedMetrics returns the metrics that the gate of a batch job has.
func gatedMetrics(j *Job) []string {
	return append(j.EvaluatedMetrics(), j.Model.Retrieval.Metrics()...)
}

// differences returns the metrics whose differences the requirements name. p may be nil.
func (p *Publish) differences() (metrics []string) {
	if p == nil {
		return nil
	}
	for _, r := range p.Requirements() {
		if name, _, isDifference := require.CutDifference(r.Metric); isDifference {
			metrics = append(metrics, name)
		}
	}
	return metrics
}

// ComparedMetrics returns the metrics for which a comparison of two models gives a difference.
func (j *Job) ComparedMetrics() []string {
	if len(j.Model.RowLoss().Metrics) == 0 {
		return nil
	}
	return slices.DeleteFunc(gatedMetrics(j), func(name string) bool {
		_, name = metric.CutTarget(name)
		return slices.Contains(require.NotCompared, name) || strings.HasPrefix(name, "popularity_")
	})
}
