// Package job parses and validates job files. Its main type is Job. Load and Parse turn YAML text and
// command-line overrides into a Job, or return Faults, which name each error with its file, line and
// key. Schema describes the file for editors. Canonical and Decode serialize a Job for other nodes.
//
// Commands call this package; all other packages only read the Job. It is plain data with all defaults
// applied, and is not modified after loading.
//
// The struct tags are the only definition of keys, bounds, allowed values and defaults. The decoder,
// Validate and Schema all read them (see keyspec.go). docs/job.md is the reference for the keys.
package job

// Job is one training run: data, model, optimizer and run settings.
type Job struct {
	// Name labels the run in status, logs and metrics. It is not part of the
	// result. The default comes from the file's name (see defaultName).
	Name string `yaml:"name" json:"name" jsonschema:"minLength=1,maxLength=64,pattern=^[A-Za-z0-9][A-Za-z0-9._-]*$" jsonschema_description:"Name of the job in status, logs and metrics; defaults to the file name, or to the directory name for job.yaml."`
	// Data says what is trained on and tested on.
	Data Data `yaml:"data" json:"data" jsonschema:"required" jsonschema_description:"Training and test data, and how features are built from them."`
	// Model says what is learned.
	Model Model `yaml:"model" json:"model" jsonschema:"required" jsonschema_description:"Model kind, architecture and regularization."`
	// Optimizer says how the parameters are updated.
	Optimizer Optimizer `yaml:"optimizer" json:"optimizer" jsonschema_description:"Optimizer and learning rate."`
	// Run says how the work is cut and how long it goes on.
	Run Run `yaml:"run" json:"run" jsonschema_description:"Epochs, batch size, parallelism, checkpoints and early stopping."`
	// Output is the directory, or the s3:// URL, that the model and the report are
	// written to. A directory is absolute after Load.
	Output string `yaml:"output" json:"output" jsonschema:"required,minLength=1" jsonschema_description:"Directory for the model and the report, relative to the job file, or an s3:// URL."`
	// Open says what is chosen from the data, nil for nothing.
	Open *AutoSettings `yaml:"-" json:"open,omitempty" jsonschema:"-"`
	// AutoLoss says that model.loss is only a placeholder until the labels are known, and which
	// losses they may choose from. It is "" where the loss is settled.
	AutoLoss string `yaml:"-" json:"auto_loss,omitempty" jsonschema:"-"`
	// AutoWorkers says that run.workers is the default for small data, and grows with larger data.
	AutoWorkers bool        `yaml:"-" json:"auto_workers,omitempty" jsonschema:"-"`
	AutoTopics  *AutoTopics `yaml:"-" json:"auto_topics,omitempty" jsonschema:"-"`
	// Task is what the job does instead of training, nil for a job that trains.
	Task *Task `yaml:"-" json:"task,omitempty" jsonschema:"-"`
	// AutoHash says that data.hash is the default of a stream, which a table of only numeric features drops.
	AutoHash bool `yaml:"-" json:"auto_hash,omitempty" jsonschema:"-"`
	// Search says what is chosen by trials, nil for nothing.
	Search *Search `yaml:"-" json:"search,omitempty" jsonschema:"-"`
}
