package report

// This file describes the model that a job saves: model.json, and the files beside its parameters. The coordinator's
// driver calls it when a node is to write the model.
//
// Most of it comes from the manifest of the training data (plan.Manifest), which describes its rows and columns. Its
// Transform is the fitted preprocessing, whose large dictionaries are kept apart; WholeTransform has both. Its Baseline
// has the histograms against which drift is measured. Sparse data has numbered columns instead of a table's, and Names
// may have a word for each. A vocabulary file names the model's columns.

import (
	"slices"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/plan"
)

// Describer is an optional hook for model kinds that add keys of their own to model.json.
type Describer interface {
	// Describe adds these keys, given the plan of the saved model.
	Describe(*artifact.Model, *plan.Plan)
}

// Model returns model.json as far as the coordinator knows it. j is the job as it was submitted, and version that of
// Parley. The caller adds the hash of the plan, which is slow to compute. Beside it, the result tells the writing node
// how to turn the servers' parameters into the saved ones.
func Model(j *job.Job, hooks kind.Hooks, machine *coordinator.Machine, version string,
	metrics map[plan.Set]map[string]float64) artifact.ModelDescription {
	// linear says that a search has fallen back to a linear model, which is to be saved as one of the requested kind.
	p, linear := machine.SavedPlan()
	train := p.Train
	// The saved job has its addresses redacted (Public). It lacks what is only needed to run it: the columns of a warm
	// start's model (Earlier), and the settings of the quasi-Newton method (Path). Kernels names the numerical kernels
	// that this node uses.
	m := &artifact.Model{
		Kind:         j.Model.Kind,
		Parley:       version,
		Job:          p.Job.Public().WithoutEarlier().WithoutPath().Canonical(),
		DataSHA256:   train.SHA256,
		Kernels:      linalg.Kernels(),
		Columns:      train.Columns,
		ZeroBased:    train.ZeroBased,
		TableColumns: train.TableColumns,
		Metrics:      metricsOf(metrics),
		// These are a classifier's decision threshold, the calibration of a regression's prediction intervals, the
		// largest training label, and what was subtracted from the labels and is added to predictions.
		Threshold:    machine.Threshold(),
		Intervals:    machine.Intervals(),
		LargestLabel: machine.LargestLabel(),
		LabelOffset:  train.LabelOffset,
		MultiClass:   j.Model.MultiClass,
		Tensors:      artifact.TensorsOf(p.Layout),
	}
	if l := machine.Job().Model.RowLoss().Labels; l.AreClasses() {
		m.Labels = train.LabelValues()
		m.LabelNames = train.LabelNames()
	}
	if !j.IsStream() {
		// These fingerprints let a later comparison notice that it measures this model on its own training rows.
		m.TrainedFiles = machine.Manifest().TrainedFiles()
		m.TrainedContents = machine.Manifest().TrainedContents()
	}
	// Training has standardized the columns, which saving folds into the parameters. Kept are the centers that are too
	// large for that, and which the saved model subtracts itself.
	if p.Scaling != nil {
		m.Centers = p.Scaling.Kept
	}
	if h, ok := hooks.(Describer); ok {
		h.Describe(m, p)
	}
	// The model is the user's own program, whose tensors are read from the ranges one by one.
	if p.Job.Model.About().RunsCode {
		// CodeUpload identifies the code that the client has uploaded, if it has.
		return artifact.ModelDescription{Model: m, Ranges: p.Ranges, CodeUpload: j.Uploads.Inputs[job.CodeKey]}
	}
	if linear {
		return artifact.ModelDescription{Model: m, Scaling: p.Scaling, Linear: true}
	}
	// SparseSave is nil unless the model may be saved in the sparse format, which it then is if most of it is 0.
	return artifact.ModelDescription{Model: m, Scaling: p.Scaling, Sparsely: p.SparseSave()}
}

// ModelFiles returns the other files of a model by name: the feature transform, the baseline for drift and the
// vocabulary of sparse rows. artifact.Save derives the vocabulary of a table from the transform. The files are valid
// while train is reachable.
func ModelFiles(k *kind.Kind, train *plan.Manifest) map[string][]byte {
	files := map[string][]byte{}
	if train.Baseline != nil {
		files[artifact.BaselineFile] = train.Baseline
	}
	if train.Transform != nil {
		files[artifact.TransformFile] = train.WholeTransform()
	}
	// A kind has no features if its rows have only ids, as with als, or if it is a user's own model. Ids get no
	// vocabulary file, which would be slow to build.
	if !k.HasFeatures() {
		return files
	}
	if text := sparseVocabulary(train); text != nil {
		files[artifact.VocabularyFile] = text
	}
	return files
}

// Vocabulary returns the text of the model's vocabulary file, or nil if it has none.
func Vocabulary(train *plan.Manifest) []byte {
	if train.Sparse {
		return sparseVocabulary(train)
	}
	t, _ := feature.DecodeParts(train.Transform, train.Lists) // trainers report a malformed transform
	return artifact.VocabularyOf(t)
}

// sparseVocabulary returns the vocabulary file of sparse rows that have a word for each column, or else nil.
func sparseVocabulary(train *plan.Manifest) []byte {
	words := train.Names
	// After a warm start, the words that only the initial model had follow those of the data.
	if train.Earlier != nil {
		words = slices.Concat(words, train.Earlier.Words)
	}
	if !train.Sparse || int64(len(words)) != train.Columns {
		return nil
	}
	return artifact.Vocabulary(words)
}
