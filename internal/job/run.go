package job

import (
	"slices"
	"strings"
	"time"

	"parley/internal/compat"
	"parley/internal/param"
)

// Run holds the epochs, batch size, parallelism, checkpoints and early stopping.
type Run struct {
	// Epochs is the number of passes over the training rows. Time grows in
	// proportion.
	Epochs int `yaml:"epochs" json:"epochs" jsonschema:"minimum=1,maximum=1000000,default=5" jsonschema_description:"Number of passes over the training data."`
	// Tolerance ends lbfgs when the norm of the gradient is this share of what it was at the
	// beginning, and newton when the Newton decrement is; 0 for the other methods, which have no such end.
	Tolerance float64 `yaml:"tolerance" json:"tolerance,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Convergence tolerance: lbfgs stops when the gradient norm, and newton when the Newton decrement, falls to this fraction of its initial value; 1e-6 by default. Without optimizer.kind it selects newton, or lbfgs if model.l1 is set."`
	// Parts is how many parts of the rows take turns to be held out while newton looks for the
	// penalty that suits them best. It begins with model.l2, and trains on all rows at the end.
	// With 0 it keeps model.l2. It is not a key of the job file: package choice sets it.
	Parts int `yaml:"-" json:"parts,omitempty" jsonschema:"-"`
	// Validation makes the job a trial of a search. It is not a key of the job file: package choice sets it.
	Validation *TrialFold `yaml:"-" json:"validation,omitempty" jsonschema:"-"`
	// Solver is set by package choice too, for newton in jobs that are not Legacy.
	Solver *param.NewtonSettings `yaml:"-" json:"solver,omitempty" jsonschema:"-"`
	// Rules is the version of the training defaults, 0 for version 1. It is not a key of the job
	// file: an interrupted job resumes under the rules that it began with.
	Rules compat.RunRules `yaml:"-" json:"rules,omitempty" jsonschema:"-"`
	// Batch is the number of rows in a worker's contribution. Larger ones mean
	// fewer rounds and less traffic, smaller ones learn more from an epoch.
	Batch int `yaml:"batch" json:"batch" jsonschema:"minimum=1,maximum=1048576,default=1024" jsonschema_description:"Batch size: rows per worker and round. The default is 8192 for adagrad with linear models and binary fm, 32 for mlp and 128 for wide_deep; for lda it follows the data."`
	// Workers is the number of logical workers. It is part of the plan, so of
	// the result: more allow more trainers and cores, and average more
	// contributions a round.
	Workers int `yaml:"workers" json:"workers" jsonschema:"minimum=1,maximum=4096,default=8" jsonschema_description:"Number of workers, which the trainers share; it limits parallelism and affects the trained model. The default is 4 for adagrad with linear models and binary fm, for newton and lbfgs, and for networks and topic models. It grows with the size of the data, up to 64."`
	// Ranges is the number of slices of the key space that servers own. It is
	// not part of the result: more balance better over more servers, and cost a
	// message each a round.
	Ranges int `yaml:"ranges" json:"ranges" jsonschema:"minimum=1,maximum=65536,default=4" jsonschema_description:"Number of parameter ranges, which limits the number of parameter servers; does not affect the trained model."`
	// MaxServers is the number of parameter servers that have ranges, at most; 0 is
	// all that there are and those that come. It is not part of the result.
	MaxServers int `yaml:"max_servers" json:"max_servers,omitempty" jsonschema:"minimum=0,maximum=65536,default=0" jsonschema_description:"Maximum number of parameter servers that the job uses; 0 is all."`
	// MaxTrainers is the number of trainers that host workers, at most; 0 is all
	// that there are and those that come. It is not part of the result.
	MaxTrainers int `yaml:"max_trainers" json:"max_trainers,omitempty" jsonschema:"minimum=0,maximum=65536,default=0" jsonschema_description:"Maximum number of trainers that the job uses; 0 is all."`
	// Priority orders the queued jobs of one token: higher ones start first. It is not part of
	// the result.
	Priority int `yaml:"priority" json:"priority,omitempty" jsonschema:"minimum=-1000,maximum=1000,default=0" jsonschema_description:"Queue priority among the jobs of one token; higher starts first. Does not affect the trained model."`
	// Seed chooses all random numbers: same job, same seed, same bits.
	Seed uint64 `yaml:"seed" json:"seed" jsonschema:"minimum=0,maximum=18446744073709551615,default=1" jsonschema_description:"Random seed."`
	// Consistency says what a round may read. bsp: what all have written in the
	// round before, and the result is the same bits on any number of nodes. ssp:
	// what is at most Staleness rounds older. asp: what is there. With these two a
	// slow worker holds up others less or never, and the bits depend on timing.
	Consistency string `yaml:"consistency" json:"consistency" jsonschema:"enum=bsp,enum=ssp,enum=asp,default=bsp" jsonschema_description:"Consistency model: bsp is synchronous, ssp allows parameters up to staleness rounds old, asp is asynchronous."`
	// Staleness is the number of rounds that a worker may run ahead of the
	// slowest: at least 1 with ssp, and 0 with bsp and asp, which have no such
	// bound to choose.
	Staleness int `yaml:"staleness" json:"staleness" jsonschema:"minimum=0,maximum=1000000,default=0" jsonschema_description:"Number of rounds that a worker may run ahead of the slowest, for ssp, where the default is 4."`
	// Replicas is the number of servers that hold each range. With 2, the death of a server sends
	// nobody back. It is not part of the result.
	Replicas int `yaml:"replicas" json:"replicas" jsonschema:"minimum=1,maximum=2,default=1" jsonschema_description:"Number of servers that hold each range; with 2, a server failure causes no rollback to a checkpoint."`
	// Resume says what becomes of the job when all nodes that worked on it were started anew: auto,
	// or never for a job that only its user resumes. Empty is auto.
	Resume string `yaml:"resume" json:"resume,omitempty" jsonschema:"enum=auto,enum=never" jsonschema_description:"Behavior after a restart of the whole cluster: auto (the default) resumes from the last checkpoint, never waits for parley job resume."`
	// Wire is what the values of pulls and pushes are encoded as: shorter ones
	// halve or quarter the traffic and round what is sent.
	Wire string `yaml:"wire" json:"wire" jsonschema:"enum=f32,enum=f16,enum=bf16,enum=int8,default=f32" jsonschema_description:"Precision of the values sent between trainers and servers; affects the trained model."`
	// Checkpoint says when the state is saved; Parse sets it always, and nil is
	// never.
	Checkpoint *Checkpoint `yaml:"checkpoint" json:"checkpoint,omitempty" jsonschema_description:"Checkpoint interval and location, or off."`
	// Stop ends the run early; nil runs all epochs.
	Stop *EarlyStopping `yaml:"stop" json:"stop,omitempty" jsonschema_description:"Early stopping."`
	// Until makes the training data a stream: UntilForever or UntilNow. It is empty for a dataset that ends.
	Until string `yaml:"until" json:"until,omitempty" jsonschema:"enum=forever,enum=now" jsonschema_description:"Trains on a stream: forever has no end, now ends at the offsets that the stream has at the start."`
	// Publish is set exactly if Until is.
	Publish *Publish `yaml:"publish" json:"publish,omitempty" jsonschema_description:"When a stream job publishes its model."`
}

// RunRules is Run.Rules of new jobs.
const RunRules = 3

// Has reports whether the job's version of the training rules has a behavior.
func (j *Job) Has(b compat.RunBehavior) bool { return j.Run.Rules.Has(b) }

// PoolsCurvature reports whether the preconditioner of the job is the same for all classes.
func (j *Job) PoolsCurvature() bool {
	return j.Has(compat.PooledCurvature) && j.Method().Name == "lbfgs"
}

// HasPenaltyFactors reports whether the job's explicit penalty is solved in standardized units, with a factor for
// each parameter. Before version 3 of the training rules such jobs trained on unscaled rows, as the solvers of
// inference and additive models do.
func (j *Job) HasPenaltyFactors() bool {
	return j.Model.RawPenalty && j.Has(compat.PenaltyFactors) && !j.Model.Inference && !j.Additive()
}

// TakesLocalSteps reports whether workers take a step for each row, and servers average their changes.
func (j *Job) TakesLocalSteps() bool {
	return !j.Model.About().Gradients && (j.Optimizer.Kind == "sgd" || j.Optimizer.Kind == "adagrad")
}

// Checkpoint says when and where the state of a run is saved.
type Checkpoint struct {
	// Every is the time from one checkpoint to the next, a duration such as 30s,
	// from 1s to 24h, or "off" for none. Interval reads it.
	Every string `yaml:"every" json:"every" jsonschema:"default=30s" jsonschema_description:"Checkpoint interval, such as 30s or 5m, from 1s to 24h, or off."`
	// Keep is how many complete checkpoints are kept; older ones are deleted.
	Keep int `yaml:"keep" json:"keep" jsonschema:"minimum=1,maximum=1000,default=3" jsonschema_description:"Number of checkpoints to keep."`
	// To is the directory or the s3:// URL that they are written to, which all
	// servers must see. A directory is absolute after Load.
	To string `yaml:"to" json:"to,omitempty" jsonschema:"minLength=1" jsonschema_description:"Directory shared by all servers, relative to the job file, or an s3:// URL; defaults to checkpoints in the output."`
}

// The bounds of Checkpoint.Every, and its word for no checkpoints.
const (
	mostOften, leastOften = time.Second, 24 * time.Hour
	off                   = "off"
)

// Interval returns the time from one checkpoint to the next: 0 when there are
// none, which is so of nil too. The job must be valid.
func (c *Checkpoint) Interval() time.Duration {
	if c == nil || c.Every == off {
		return 0
	}
	every, err := time.ParseDuration(c.Every)
	if err != nil {
		panic("job: interval of an invalid checkpoint: " + err.Error())
	}
	return every
}

// formatDuration returns a duration in its shortest notation, so that equal jobs have
// equal bytes: 1m for 1m0s.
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

// EarlyStopping ends a run before its last epoch. The metric is measured after each epoch,
// on the test data or the rows held out.
type EarlyStopping struct {
	// Metric is the one that must get better. The default is logloss for logistic and softmax,
	// hinge_loss for hinge, rmse for linear and poisson_deviance for poisson; that of fm and mlp is their loss's.
	Metric string `yaml:"metric" json:"metric" jsonschema:"enum=logloss,enum=accuracy,enum=auc,enum=precision,enum=recall,enum=f1,enum=mse,enum=rmse,enum=mae,enum=r2,enum=ece,enum=hinge_loss,enum=poisson_deviance,enum=gamma_deviance,enum=tweedie_deviance,enum=pinball_loss,enum=d2,enum=perplexity" jsonschema_description:"Validation metric for early stopping; the default is logloss for logistic and softmax, hinge_loss for hinge, rmse for linear, poisson_deviance, gamma_deviance and tweedie_deviance for their kinds, pinball_loss for quantile and perplexity for lda; for fm and mlp it depends on the loss."`
	// Patience is the number of epochs in a row without a better value that end
	// the run.
	Patience int `yaml:"patience" json:"patience" jsonschema:"minimum=1,maximum=1000000,default=2" jsonschema_description:"Number of consecutive epochs without improvement after which training stops."`
	// MinDelta is what a value must be better than the best one by to count, in
	// the metric's unit.
	MinDelta float64 `yaml:"min_delta" json:"min_delta" jsonschema:"minimum=0,default=0" jsonschema_description:"Minimum change of the metric that counts as an improvement."`
}

// HigherIsBetter reports whether a larger value of the metric is a better one, as
// of accuracy, rather than a smaller one, as of losses and errors.
func (s *EarlyStopping) HigherIsBetter() bool { return HigherIsBetter(s.Metric) }

// HigherIsBetter reports the same of any metric of a report.
func HigherIsBetter(metric string) bool {
	return slices.Contains([]string{"accuracy", "auc", "precision", "recall", "f1", "r2", "d2", "explained"}, metric)
}
