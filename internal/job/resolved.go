package job

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/internal/job/compat"
	"parley/internal/param"
)

// Resolved holds the settings that are not keys of the job file. The parser derives them from which keys are given,
// and package choice from the data. They are part of the canonical JSON, whose layout the hashes of jobs depend on,
// so each section embeds its own: see also ResolvedData, ResolvedRun and ResolvedFM.
type Resolved struct {
	// Auto says which training settings are chosen from the data. It is nil for none.
	Auto *AutoSettings `json:"open,omitempty" jsonschema:"-"`
	// AutoLoss is AnyLoss or ClassLoss while model.loss of a network or of trees is a placeholder until the labels are known.
	AutoLoss string `json:"auto_loss,omitempty" jsonschema:"-"`
	// AutoWorkers says that run.workers is the default for small data, and grows with larger data.
	AutoWorkers bool        `json:"auto_workers,omitempty" jsonschema:"-"`
	AutoTopics  *AutoTopics `json:"auto_topics,omitempty" jsonschema:"-"`
	// AutoRounds says that the job of a network sets nothing that determines its rounds, so that they may grow with the data.
	AutoRounds bool `json:"auto_rounds,omitempty" jsonschema:"-"`
	// AutoRanges says that run.ranges is the default, which may grow with the number of servers.
	AutoRanges bool `json:"auto_ranges,omitempty" jsonschema:"-"`
	// FixedInterval says that the job file sets run.checkpoint.every to its default value: see IntervalAdapts.
	FixedInterval bool `json:"fixed_interval,omitempty" affects:"placement" jsonschema:"-"`
	// Task is what the job does instead of training, nil for a job that trains.
	Task *Task `json:"task,omitempty" jsonschema:"-"`
	// AutoHash says that data.hash is the default of a stream. It is dropped if all features are numeric.
	AutoHash bool    `json:"auto_hash,omitempty" jsonschema:"-"`
	Search   *Search `json:"search,omitempty" jsonschema:"-"`
	Uploads  Uploads `json:"uploads,omitzero" affects:"placement" jsonschema:"-"`
	// Refitted is nil except in the second fit of data.refit, and so in the job of the model that it saves.
	Refitted *Refitted `json:"refitted,omitempty" jsonschema:"-"`
	// Selection is nil unless validation has chosen the job among several drafts.
	Selection *Selection `json:"selection,omitempty" affects:"placement" jsonschema:"-"`
	// Candidate says that the job is a trial of that choice. Only its predictions count, so it logs no epochs, and
	// neither looks for related rows nor samples a baseline for drift.
	Candidate bool `json:"candidate,omitempty" affects:"placement" jsonschema:"-"`
	// IgnoredKeys are the derived settings to which the job file gives another value than they have.
	IgnoredKeys []string `json:"ignored_keys,omitempty" affects:"placement" jsonschema:"-"`
	// Publishing is nil unless the job has been submitted, and Publishes.
	Publishing *Publishing `json:"publishing,omitempty" affects:"placement" jsonschema:"-"`
	// Spent is the part of run.time_limit that the command had used when it submitted the job.
	Spent time.Duration `json:"spent,omitempty" affects:"placement" jsonschema:"-"`
}

// ResolvedData holds the derived settings of Data.
type ResolvedData struct {
	// Rules is the version of the data rules that the job began with.
	Rules compat.DataRules `json:"rules,omitempty" jsonschema:"-"`
	// NoSplit says that the user asks for random rows, where a draft or trees would choose the latest ones.
	NoSplit bool `json:"no_split,omitempty" jsonschema:"-"`
	// Earlier has the columns and labels of model.init, as a packed feature.WarmStartModel. The submitting command sets it.
	Earlier string `json:"earlier,omitempty" jsonschema:"-"`
}

// ResolvedRun holds the derived settings of Run.
type ResolvedRun struct {
	// Parts is the number of cross-validation folds on which newton chooses the L2 strength, starting from model.l2.
	// With 0 it keeps model.l2.
	Parts int `json:"parts,omitempty" jsonschema:"-"`
	// Validation makes the job a trial of a Search.
	Validation *TrialFold `json:"validation,omitempty" jsonschema:"-"`
	// Rounds replaces kind.Method.Rounds, for a method whose rounds follow from the job and the data.
	Rounds int `json:"rounds,omitempty" jsonschema:"-"`
	// Consecutive says that each worker of a mini-batch method gets a run of consecutive shards instead of random ones.
	Consecutive bool `json:"consecutive,omitempty" jsonschema:"-"`
	// Solver configures newton.
	Solver *param.NewtonSettings `json:"solver,omitempty" jsonschema:"-"`
	// Rules is the version of the training rules that the job began with: see RunRules.
	Rules int `json:"rules,omitempty" jsonschema:"-"`
}

// The versions of the rules that new jobs have. Package compat names what they change.
const (
	Rules     = 10 // Data.Rules, for vw and the formats with columns
	AutoRules = 1  // AutoSettings.Rules
)

// AutoSettings says which settings package choice chooses from the data. Unless Given is set, they include the
// optimizer and run.epochs.
type AutoSettings struct {
	Rules int  `json:"rules"`
	L2    bool `json:"l2,omitempty"`
	// KeepEpochs says that run.epochs is not chosen either.
	KeepEpochs bool `json:"keep_epochs,omitempty"`
	// Given says that the job names its optimizer, or has a key that selects one. Then only newton's solver settings
	// are chosen from the data, and those settings whose field L2, Batch, Rate, Workers or Beta is true.
	Given   bool `json:"given,omitempty"`
	Batch   bool `json:"batch,omitempty"`
	Rate    bool `json:"rate,omitempty"`
	Workers bool `json:"workers,omitempty"`
	Beta    bool `json:"beta,omitempty"`
	// SelectedBy is the key that selected adagrad, ftrl, lbfgs or unregularized newton, in a job that names no optimizer.
	SelectedBy string `json:"selected_by,omitempty"`
}

// Search says that run.epochs is tuned by trials on a validation split of the training rows, and which
// other hyperparameters are tuned with it. The kind's choice.Searcher runs the search.
type Search struct {
	L2       bool `json:"l2,omitempty"`
	Batch    bool `json:"batch,omitempty"`
	Workers  bool `json:"workers,omitempty"`
	Rate     bool `json:"rate,omitempty"`
	Schedule bool `json:"schedule,omitempty"`
	// Baseline says that the linear model is a candidate too: the job says nothing about the network
	// or its training.
	Baseline bool `json:"baseline,omitempty"`
}

// TrialFold is the cross-validation fold, from 0 to Folds-1, on which a trial is validated.
type TrialFold struct {
	Folds int `json:"folds"`
	Fold  int `json:"fold"`
}

// isDerived reports whether a key is a derived setting, which the decoder skips instead of rejecting it as unknown.
// This lets users submit the canonical JSON of a job that names its optimizer as a job file.
func isDerived(path string, value *yamlNode) bool {
	if path == "open" {
		return slices.ContainsFunc(value.entries, func(e mappingEntry) bool { return e.key == "given" })
	}
	if path == "run.solver" { // solver: lbfgs is scikit-learn's parameter, and gets a suggestion
		return value.shape == mapping
	}
	return slices.Contains([]string{"auto_workers", "auto_ranges", "auto_rounds", "auto_topics", "data.text.limits_from", "data.text.auto_limits",
		"data.text.min_terms", "run.rules", "run.consecutive", "model.raw_penalty", "optimizer.damping",
		"ignored_keys", "fixed_interval", "data.train.pin", "data.test.pin"}, path)
}

// ignoredKeys returns the keys of d.derived whose values differ from those in the canonical JSON of the job.
func (d *decoder) ignoredKeys(j *Job) (keys []string) {
	if len(d.derived) == 0 {
		return nil
	}
	var canonical any
	if text, err := json.Marshal(j); err != nil || json.Unmarshal(text, &canonical) != nil {
		return nil // the job has faults, which are reported instead
	}
	for _, key := range slices.Sorted(maps.Keys(d.derived)) {
		value := canonical
		for name := range strings.SplitSeq(key, ".") {
			section, _ := value.(map[string]any)
			value = section[name]
		}
		omitted := value == nil && slices.Contains([]string{"false", "0"}, d.derived[key])
		isPin := strings.HasSuffix(key, ".pin") // a new job lists the files again
		if !omitted && !isPin && fmt.Sprint(value) != d.derived[key] {
			keys = append(keys, key)
		}
	}
	return keys
}

// KeyWarnings warns of the IgnoredKeys, and of a Selection that has found nothing to learn.
func (j *Job) KeyWarnings() (all []param.Warning) {
	if c := j.Selection.Chosen(); c != nil && c.Family == ConstantFamily {
		all = append(all, param.Warningf("constant_model", "no model has clearly beaten a constant in validation, so all rows get the same "+
			"prediction: add rows or better features, or train a model anyway with --model gam"))
	}
	if len(j.IgnoredKeys) == 0 {
		return all
	}
	return append(all, param.Warningf("ignored_key", "%s cannot be set, since Parley derives it from the other keys and the data: "+
		"the given value has no effect, so remove it", strings.Join(j.IgnoredKeys, " and ")))
}
