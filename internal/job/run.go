package job

import (
	"slices"
	"strings"
	"time"

	"parley/internal/numeric/metric"
	"parley/internal/process/panics"
)

// Run holds the epochs, batch size, parallelism, checkpoints and early stopping.
type Run struct {
	Epochs    int     `json:"epochs" jsonschema:"minimum=1,maximum=1000000,default=5" jsonschema_description:"Number of passes over the training data."`
	Tolerance float64 `json:"tolerance,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Convergence tolerance of newton, quasi_newton and lbfgs: they stop when the predicted decrease of the objective is below its square times the decrease so far; 1e-6 by default, except that quasi_newton stops sooner. Without optimizer.kind it selects newton, or lbfgs if model.l1 is set."`
	ResolvedRun
	Batch       int    `json:"batch" jsonschema:"minimum=1,maximum=1048576,default=1024" jsonschema_description:"Batch size: rows per worker and round. The default is 8192 for adagrad with linear models and binary fm, 32 for mlp and 128 for wide_deep, which grow on large data; for lda it follows the data."`
	Workers     int    `json:"workers" jsonschema:"minimum=1,maximum=4096,default=8" jsonschema_description:"Number of workers, which the trainers share; it limits parallelism and affects the trained model. The default is 4 for adagrad with linear models and binary fm, for newton, quasi_newton and lbfgs, and for networks and topic models. It grows with the size of the data: up to 64, and for full-batch methods, whose model it changes only by rounding, up to 256."`
	Steps       int    `json:"steps,omitempty" affects:"placement" jsonschema:"minimum=1,maximum=1048576" jsonschema_description:"Number of optimizer steps in a round, for a PyTorch module with one worker; does not affect the trained model. By default a round lasts a few seconds, if its rows fit into memory."`
	Ranges      int    `json:"ranges" jsonschema:"minimum=1,maximum=65536,default=4" jsonschema_description:"Number of parameter ranges, which limits the number of parameter servers; does not affect the trained model. For large models the default grows with the servers, up to 256."`
	MaxServers  int    `json:"max_servers,omitempty" affects:"placement" jsonschema:"minimum=0,maximum=65536,default=0" jsonschema_description:"Maximum number of parameter servers that the job uses; 0 is all."`
	MaxTrainers int    `json:"max_trainers,omitempty" affects:"placement" jsonschema:"minimum=0,maximum=65536,default=0" jsonschema_description:"Maximum number of trainers that the job uses; 0 is all."`
	Priority    int    `json:"priority,omitempty" affects:"placement" jsonschema:"minimum=-1000,maximum=1000,default=0" jsonschema_description:"Queue priority among the jobs of one token; higher starts first. Does not affect the trained model."`
	Seed        uint64 `json:"seed" jsonschema:"minimum=0,maximum=18446744073709551615,default=1" jsonschema_description:"Random seed."`
	Consistency string `json:"consistency" jsonschema:"enum=bsp,enum=ssp,enum=asp,default=bsp" jsonschema_description:"Consistency model: bsp is synchronous, ssp allows parameters up to staleness rounds old, asp is asynchronous."`
	Staleness   int    `json:"staleness" jsonschema:"minimum=0,maximum=1000000,default=0" jsonschema_description:"Number of rounds that a worker may run ahead of the slowest, for ssp, where the default is 4."`
	Replicas    int    `json:"replicas" affects:"placement" jsonschema:"minimum=1,maximum=2,default=1" jsonschema_description:"Number of servers that hold each range; with 2, a server failure causes no rollback to a checkpoint."`
	Resume      string `json:"resume,omitempty" affects:"placement" jsonschema:"enum=auto,enum=never" jsonschema_description:"Behavior after a restart of the whole cluster: auto (the default) resumes from the last checkpoint, never waits for parley job resume."`
	Wire        string `json:"wire" jsonschema:"enum=f32,enum=f16,enum=bf16,enum=int8,default=f32" jsonschema_description:"Precision of the values sent between trainers and servers; affects the trained model."`
	// Parse always sets Checkpoint. nil means no checkpoints.
	Checkpoint *Checkpoint    `json:"checkpoint,omitempty" affects:"placement" jsonschema_description:"Checkpoint interval and location, or off."`
	Stop       *EarlyStopping `json:"stop,omitempty" jsonschema_description:"Early stopping."`
	Curve      string         `json:"curve,omitempty" affects:"placement" jsonschema:"enum=fast,enum=full,enum=off" jsonschema_description:"Validation during training. fast (the default) leaves out the slow metrics of gbdt, such as auc, and most epochs of other kinds. full measures all that it can, and off nothing."`
	Until      string         `json:"until,omitempty" jsonschema:"enum=forever,enum=now" jsonschema_description:"Trains on a stream: forever has no end, now ends at the offsets that the stream has at the start."`
	// Publish is always set for a stream.
	Publish *Publish `json:"publish,omitempty" jsonschema_description:"Keeps the job's models as numbered versions of the output, and publishes only those that meet the requirements."`
	// TimeLimit counts as placement, so that a job can be resumed with another limit. Cut has its effect on the model.
	TimeLimit string `json:"time_limit,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"Wall-clock time for the whole command, such as 90s or 30m. The choice of the model and the training end early enough to save the best model so far."`
	Cut       *Cut   `json:"cut,omitempty" jsonschema_description:"Ends the job where time_limit has ended an earlier run, to train the same model. That run's report has the values."`
}

// The values of Run.Curve, other than its default.
const (
	CurveFull = "full"
	CurveOff  = "off"
)

// Checkpoint says when and where the state of a run is saved.
type Checkpoint struct {
	Every string `json:"every" jsonschema:"default=30s" jsonschema_description:"Checkpoint interval, such as 30s or 5m, from 1s to 24h, or off."`
	Keep  int    `json:"keep" jsonschema:"minimum=1,maximum=1000,default=3" jsonschema_description:"Number of checkpoints to keep."`
	To    string `json:"to,omitempty" jsonschema:"minLength=1" jsonschema_description:"Directory shared by all servers, relative to the job file, or an s3:// URL; defaults to checkpoints in the output."`
}

// The bounds of Checkpoint.Every, its default, and its word for no checkpoints.
const (
	minInterval, maxInterval = time.Second, 24 * time.Hour
	defaultInterval          = "30s"
	off                      = "off"
)

// Interval returns the checkpoint interval, or 0 if c is nil or off. The job must be valid.
func (c *Checkpoint) Interval() time.Duration {
	if c == nil || c.Every == off {
		return 0
	}
	return panics.Must(time.ParseDuration(c.Every))
}

// IntervalAdapts reports whether the user has left the checkpoint interval open, so that it may grow with the cost of a
// checkpoint.
func (j *Job) IntervalAdapts() bool {
	return j.Run.Checkpoint != nil && j.Run.Checkpoint.Every == defaultInterval && !j.FixedInterval
}

// formatDuration returns the shortest notation of a duration, such as 1m for 1m0s.
func formatDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// canonicalInterval returns a valid interval in the notation of formatDuration, and any other text unchanged.
func canonicalInterval(text string) string {
	if every, err := time.ParseDuration(text); err == nil && intervalFault(text) == "" {
		return formatDuration(every)
	}
	return text
}

// EarlyStopping ends training when a validation metric, which is computed after each epoch, stops improving.
type EarlyStopping struct {
	Metric   string  `json:"metric" jsonschema:"minLength=1" jsonschema_description:"Validation metric for early stopping; the default is logloss for logistic and softmax, hinge_loss for hinge, rmse for linear, poisson_deviance, gamma_deviance and tweedie_deviance for their kinds, pinball_loss for quantile and perplexity for lda; for fm, networks and gbdt it depends on the loss. A custom model has loss, and the metrics of model.targets and model.retrieval."`
	Patience int     `json:"patience" jsonschema:"minimum=1,maximum=1000000,default=2" jsonschema_description:"Number of consecutive epochs without improvement after which training stops; for gbdt, of trees, 50 by default."`
	MinDelta float64 `json:"min_delta" jsonschema:"minimum=0,default=0" jsonschema_description:"Minimum change of the metric that counts as an improvement."`
}

// PausesForCurve reports whether a job can have a validation curve by pausing its workers. Evaluating a topic model or
// a recommender would take too long for that.
func (j *Job) PausesForCurve() bool {
	k, m := j.Model.About(), j.Method()
	return k.Supervised() && !k.PartsOnWorkers && !m.Validates && !m.ModelAtEnd && j.Run.Stop == nil && !j.IsStream()
}

// StopByEvaluation returns run.stop if the model is evaluated for it after each epoch, and nil if the training method
// validates by itself, or if a first fit has chosen the epochs.
func (j *Job) StopByEvaluation() *EarlyStopping {
	if j.Method().Validates || j.Refitted != nil {
		return nil
	}
	return j.Run.Stop
}

// HigherIsBetter reports whether the metric is maximized.
func (s *EarlyStopping) HigherIsBetter() bool { return HigherIsBetter(s.Metric) }

// HigherIsBetter reports whether larger values of a metric are better.
func HigherIsBetter(name string) bool {
	_, name = metric.CutTarget(name)
	name = strings.TrimPrefix(strings.TrimPrefix(name, "popularity_"), "weighted_")
	higher := []string{"accuracy", "auc", "pr_auc", "precision", "recall", "f1", "r2", "d2", "explained",
		"ndcg_at_1", "ndcg_at_5", "ndcg_at_10", "recall_at_10"}
	return slices.Contains(higher, name)
}
