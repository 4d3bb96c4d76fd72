// Package job parses and validates job files. Its main type is Job. Load and Parse turn YAML text and
// command-line overrides into a Job, or return Faults, which name each error with its file, line and
// key. Schema describes the file for editors. Canonical and Decode serialize a Job for other nodes.
//
// Commands call this package; all other packages only read the Job. It is plain data with all defaults
// applied, and is not modified after loading. Load makes its paths absolute.
//
// The struct tags are the only definition of keys, bounds, allowed values and defaults. The decoder,
// Validate and Schema all read them (see keyspec.go). docs/reference/job.md is the reference for the keys.
// Fields with the tag jsonschema:"-" are not keys, but derived settings (see Resolved). Model says how to add keys
// for a model kind. The tag affects defines when two jobs are the same (see same.go).
//
// runrules.go has the version of the training rules, by which the jobs of earlier releases are recognized and
// migrated (docs/adr/0050-one-implementation.md). Package kind lists the model kinds and training methods.
package job

// Job is one training run: data, model, optimizer and run settings.
type Job struct {
	Name      string    `json:"name" affects:"placement" jsonschema:"minLength=1,maxLength=64,pattern=^[A-Za-z0-9][A-Za-z0-9._-]*$" jsonschema_description:"Name of the job in status, logs and metrics; defaults to the file name, or to the directory name for job.yaml."`
	Data      Data      `json:"data" jsonschema:"required" jsonschema_description:"Training and test data, and how features are built from them."`
	Model     Model     `json:"model" jsonschema:"required" jsonschema_description:"Model kind, architecture and regularization."`
	Optimizer Optimizer `json:"optimizer" jsonschema_description:"Optimizer and learning rate."`
	Run       Run       `json:"run" jsonschema_description:"Epochs, batch size, parallelism, checkpoints and early stopping."`
	Output    string    `json:"output" affects:"placement" jsonschema:"required,minLength=1" jsonschema_description:"Directory for the model and the report, relative to the job file, or an s3:// URL."`
	Resolved
	// StartingPoint is nil until the submitting command has resolved model.start_from.
	StartingPoint *StartingPoint `json:"starting_point,omitempty" jsonschema:"-"`
	// Origin is empty in a decoded job, since it is no part of the canonical JSON.
	Origin Origin `json:"-" affects:"placement" jsonschema:"-"`
}
