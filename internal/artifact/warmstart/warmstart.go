// Package warmstart prepares a job that continues an earlier model (model.init), or that takes it as a shortcut
// (model.start_from).
//
// For a shortcut, the submitting command calls [StartingPoint]. The nodes that need the earlier parameters call
// [OpenPinned] and [MatchColumns].
//
// For model.init, [Model.Apply] rejects a job whose kind or features are incompatible with that model, and records in
// the job what the nodes need to check the rest against the data. The command line calls it before it submits a job. A
// Model is immutable, and may be applied to any number of jobs.
package warmstart

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/migrate"
	"parley/internal/param"
)

// Model is the model that a job starts from. A nil Model stands for a job without model.init.
type Model struct {
	stored *artifact.Model // only its metadata is used, so its files may be gone
	packed string          // the value of job.Data.Earlier
}

// New returns the Model of a stored one, whose files are not needed afterwards. report is nil, or tells which partitions
// it was trained on.
func New(stored *artifact.Model, report *artifact.Report) (*Model, error) {
	packed, err := packEarlier(stored, report)
	if err != nil {
		return nil, err
	}
	return &Model{stored, packed}, nil
}

// Apply returns an Invalid error if the job is incompatible with the model. Otherwise it records in the job the
// SHA-256 of the model's parameters, its columns and its labels. They are compared with the data once that has
// been read, and each parameter server opens the model itself.
func (m *Model) Apply(j *job.Job) error {
	if m == nil {
		return nil
	}
	if err := adopt(m.stored, j); err != nil {
		return param.Errorf(param.Invalid, "model.init: %w", err)
	}
	j.Model.InitSHA256, j.Data.Earlier = m.stored.SHA256(), m.packed
	return nil
}

// packEarlier returns the encoded description of a model that is stored in the job. The error is Invalid if that is
// too large.
func packEarlier(m *artifact.Model, report *artifact.Report) (string, error) {
	e, err := m.Earlier()
	if err != nil {
		return "", err
	}
	text, _ := m.Read(artifact.BaselineFile) // a copy of a model may lack it, which only costs a warning
	if baseline, err := drift.Decode(text); err == nil && baseline != nil {
		e.Rows = baseline.Rows
	}
	if earlier, err := m.MadeBy(); err == nil && report != nil && report.Window != nil {
		w := report.Window
		e.Partitions = &feature.Partitions{Path: earlier.Data.Train.Path.String(), Key: w.Key, First: w.First, Last: w.Last}
	}
	return packWithin(e, job.MaxEarlier)
}

// packWithin packs a description, which must not exceed limit bytes.
func packWithin(e *feature.WarmStartModel, limit int) (string, error) {
	packed, err := e.Pack()
	if err != nil || len(packed) <= limit {
		return packed, err
	}
	return "", param.Errorf(param.Invalid, "the model is too large for a warm start, with %d MB of dictionaries and terms "+
		"where the limit is %d MB: retrain on all rows with model.start_from, or train both models with data.hash",
		len(packed)>>20, limit>>20)
}

// adopt checks that the job has the model's kind and compatible features, and makes the job use the model's
// network, loss and rules for reading columns.
func adopt(m *artifact.Model, j *job.Job) error {
	name := j.Model.Init
	if m.Kind != j.Model.Kind {
		return param.Errorf(param.Invalid, "%s is a %s model, but model.kind is %s: change the kind, or use another model", name, m.Kind, j.Model.Kind)
	}
	var earlier job.Job
	if err := json.Unmarshal(m.Job, &earlier); err != nil {
		return param.Errorf(param.Corrupt, "the job of %s: %w", name, err)
	}
	if err := j.CheckCurves(&earlier.Model); err != nil {
		return err
	}
	if is := j.Model.Standardize; is != nil && !reflect.DeepEqual(is, earlier.Model.Standardize) {
		return param.Errorf(param.Invalid, "%s was not trained with model.standardize=%t, and an update keeps the units of its columns: remove the key, or use another model", name, *is)
	}
	j.Model.Standardize = earlier.Model.Standardize
	j.ContinueModel(&earlier.Model)
	if j.Model.OpenLoss != nil {
		j.SetLoss(string(earlier.Model.Loss), earlier.Model.ExpectedLabel)
	}
	j.Model.ContinueLoss(&earlier.Model)
	if a, b, frozen := earlier.Model.RowLoss(), j.Model.RowLoss(), j.Model.About().FrozenParts; frozen != "" && a.Labels != b.Labels {
		return param.Errorf(param.Invalid, "%s has the loss %s, whose %s mean something else under the job's loss %s: set model.loss to %[2]s, or use another model", name, a.Name, frozen, b.Name)
	}
	was, is := &earlier.Data, &j.Data
	// Stream jobs hash by default, so the two jobs may differ in data.hash although the user has set it in neither.
	if is.Hash == nil && (j.IsStream() || earlier.IsStream()) {
		is.Hash = was.Hash
	}
	if was.Text != nil && is.Text != nil {
		continueText(was.Text, is.Text)
	}
	for _, x := range []struct {
		key  string
		same bool
	}{
		{"data.hash", reflect.DeepEqual(was.Hash, is.Hash)},
		{"data.text", reflect.DeepEqual(tokenization(was.Text), tokenization(is.Text))},
		{"data.scale", was.Scale == is.Scale},
	} {
		if !x.same {
			return param.Errorf(param.Invalid, "%s was trained with a different %s, so its columns differ: use the same setting, or another model", name, x.key)
		}
	}
	// An untyped model cannot follow data.read. A user's model has no columns, and its new code gets today's checks.
	if (len(is.Read) == 0 || !migrate.Options(was.Rules).Untyped) && !j.Model.About().RunsCode {
		is.Rules = was.Rules // other rules would give different columns
	}
	return checkFeatures(name.String(), was.Features, is.Features)
}

// continueText copies the analyzer and the stop words of the model (was) to the job (is), where the two may differ only
// because of defaults. The job then tokenizes as the model did.
func continueText(was, is *job.Text) {
	if was.Analyzer == "" && is.Analyzer == "word" {
		is.Analyzer = ""
	}
	if is.Stop.Is("auto") || was.Stop.Is("auto") && is.Stop.Is("none", "english") {
		is.Stop = was.Stop
	}
}

// tokenization returns the settings that define terms and their weights. It omits those that only select terms,
// which the model's vocabulary overrides.
func tokenization(t *job.Text) job.Text {
	if t == nil {
		return job.Text{}
	}
	u := *t
	u.Label, u.MinDF, u.MaxDF, u.MaxTerms, u.LimitsFrom, u.WordsOnly = "", 0, 0, 0, 0, false
	u.AutoLimits, u.MinTerms, u.Numbers = false, 0, new(!t.DropsNumbers())
	if len(u.Field) < 2 { // the terms of a single column do not carry its name
		u.Field = nil
	}
	return u
}

// checkFeatures rejects a feature that is computed from the same columns as in the model, but differently. New
// features are allowed, and start with zero weights.
func checkFeatures(name string, was, is []job.Feature) error {
	for i, f := range is {
		for _, g := range was {
			if inputsOf(f) == inputsOf(g) && !sameFeature(f, g) {
				return param.Errorf(param.Invalid, "%s was trained with a different data.features[%d] (%s): use the same setting, or another model", name, i, inputsOf(f))
			}
		}
	}
	return nil
}

func inputsOf(f job.Feature) string {
	return fmt.Sprint(append([]string{f.Numeric + f.Category + f.Time + f.Ignore}, f.Cross...))
}

func sameFeature(f, g job.Feature) bool {
	return f.Numeric == g.Numeric && slices.Equal(f.Transform, g.Transform) && f.Scale == g.Scale && f.Bins == g.Bins && f.Missing == g.Missing
}
