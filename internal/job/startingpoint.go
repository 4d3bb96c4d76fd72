package job

import "math"

// StartingPoint is what the submitting command has found at model.start_from (docs/adr/0065-start-from.md). How much of
// it a job uses also depends on its rows, and plan.Plan decides that.
type StartingPoint struct {
	// Unusable says why the job starts from scratch. If it is set, the other fields are empty.
	Unusable string `json:"unusable,omitempty"`
	// ModelSHA256 identifies the earlier model. A node that finds another one there fails the job.
	ModelSHA256 string `json:"model_sha256,omitempty"`

	// These describe what the earlier model has learned from. Inputs is as in plan.Manifest, and Classes is a
	// plan.ClassesHash.
	Loss    Loss   `json:"loss,omitempty"`
	Inputs  string `json:"inputs,omitempty"`
	Classes string `json:"classes,omitempty"`
	// Shapes is plan.ShapesHash of a user's model.
	Shapes string `json:"shapes,omitempty"`
	// TrainedTo is the latest value of data.split.time that it has trained on, or "" if that is unknown.
	TrainedTo string `json:"trained_to,omitempty"`

	// Parameters says where the job can use the earlier parameters.
	Parameters ParameterUse `json:"parameters,omitempty"`
	Rank       int          `json:"rank,omitempty"` // of their vectors, for als

	// Searched is nil if the earlier job has no settings to pass on, and NoSearch then says why.
	Searched *Searched `json:"searched,omitempty"`
	NoSearch string    `json:"no_search,omitempty"`
}

// ParameterUse says which nodes read the earlier model of a StartingPoint. It is empty if none does.
type ParameterUse string

// The uses of an earlier model.
const (
	// OnServers is for linear models, als and users' models, whose ranges begin with the earlier parameters.
	OnServers ParameterUse = "servers"
	// InSearch is for an additive model. The trainer that has the sample reads its terms, penalties and parameters.
	InSearch ParameterUse = "search"
)

// Searched holds the settings that a job has chosen by searching. Later jobs pass them on unchanged and scale them to
// their own rows, so that rounding errors do not add up from day to day. A setting that was not searched is zero.
type Searched struct {
	// Rows are the training rows of the search. With data.refit they are those of the first fit.
	Rows int64 `json:"rows"`
	// Runs counts the jobs that have taken these settings since then, including the present one.
	Runs int `json:"runs"`
	// Files are the fingerprints of the files that the search has trained on, with spaces between them. Partition is the
	// last value of its window, if it had one.
	Files     string `json:"files,omitempty"`
	Partition string `json:"partition,omitempty"`

	L2     float64 `json:"l2,omitempty"`     // model.l2 for Rows rows
	Epochs int     `json:"epochs,omitempty"` // the trees of gbdt, or the epochs of a network
	// Linear says that a linear model has beaten the curves, the factors or the network.
	Linear bool `json:"linear,omitempty"`

	// These are the other keys of als.
	Rank       int     `json:"rank,omitempty"`
	Alpha      float64 `json:"alpha,omitempty"`
	Confidence string  `json:"confidence,omitempty"`
}

// ALSGrowth returns the factor by which the best model.l2 of als grows from one number of events to another. Its
// penalty is added to the summed loss, and its own search extrapolates from a sample by the same fourth root.
func ALSGrowth(from, to int64) float64 { return math.Sqrt(math.Sqrt(float64(to) / float64(from))) }

// WithoutResolvedStart returns a copy of the job that has nothing of the model at model.start_from.
func (j *Job) WithoutResolvedStart() *Job {
	without := *j
	without.StartingPoint = nil
	return &without
}

// SHA256 returns the hash of the model that the job has found at model.start_from, or "" if s is nil.
func (s *StartingPoint) SHA256() string {
	if s == nil {
		return ""
	}
	return s.ModelSHA256
}

// WithoutPaths returns a copy without what depends on the names of the data's files and directories. s may be nil.
func (s *StartingPoint) WithoutPaths() *StartingPoint {
	if s == nil || s.Searched == nil {
		return s
	}
	without := *s
	without.Searched = new(*s.Searched)
	without.Searched.Files = ""
	without.Searched.Partition = ""
	return &without
}

// Use returns where the job may read the model at model.start_from, or "" if s is nil.
func (s *StartingPoint) Use() ParameterUse {
	if s == nil {
		return ""
	}
	return s.Parameters
}

// AlignsVectors reports whether a completed job of als saves its vectors in the basis of the earlier model.
func (j *Job) AlignsVectors() bool {
	return j.StartingPoint.Use() == OnServers && j.Model.About().Recommends && j.StartingPoint.Rank == j.Model.Rank
}

// startFrom checks model.start_from.
func (c *checker) startFrom(j *Job) {
	const key = "model.start_from"
	c.outputPath(key, j.Model.StartFrom.Full())
	switch {
	case j.Model.StartFrom == "":
	case j.Model.Init != "":
		c.fault(key, "cannot be used together with model.init; keep model.start_from to retrain on all rows, "+
			"or model.init to add only new rows to the earlier model")
	case j.IsStream():
		c.fault(key, "is not for streams, which continue from their own checkpoints; remove it, "+
			"or begin the stream at another model with model.init")
	}
	if s := j.StartingPoint; s != nil && s.Searched != nil && s.Searched.Rows < 1 {
		c.fault("starting_point", "has settings that were searched on %d rows", s.Searched.Rows)
	}
}
