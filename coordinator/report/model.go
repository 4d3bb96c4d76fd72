package report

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
	Describe(*artifact.Model, *plan.Plan)
}

// Model returns model.json as far as the coordinator knows it. j is the job as it was submitted,
// and version that of Parley. The caller adds the hash of the plan, which is slow to compute.
func Model(j *job.Job, hooks kind.Hooks, machine *coordinator.Machine, version string, metrics map[plan.Set]map[string]float64) artifact.ModelDescription {
	p, linear := machine.SavedPlan()
	train := p.Train
	m := &artifact.Model{Kind: j.Model.Kind, Parley: version, Job: p.Job.Public().WithoutEarlier().WithoutPath().Canonical(), DataSHA256: train.SHA256,
		Kernels: linalg.Kernels(), Columns: train.Columns, ZeroBased: train.ZeroBased,
		Metrics: metricsOf(metrics), Threshold: machine.Threshold(), Intervals: machine.Intervals(),
		LabelOffset: train.LabelOffset, MultiClass: j.Model.MultiClass, Tensors: artifact.TensorsOf(p.Layout)}
	if l := machine.Job().Model.RowLoss().Labels; l.AreClasses() {
		m.Labels, m.LabelNames = train.LabelValues(), train.LabelNames()
	}
	if p.Scaling != nil {
		m.Centers = p.Scaling.Kept
	}
	if h, ok := hooks.(Describer); ok {
		h.Describe(m, p)
	}
	if linear {
		return artifact.ModelDescription{Model: m, Scaling: p.Scaling, Linear: true}
	}
	return artifact.ModelDescription{Model: m, Scaling: p.Scaling, Sparsely: p.SparseSave()}
}

// ModelFiles returns the other files of a model by name: the feature transform and the vocabulary.
func ModelFiles(k *kind.Kind, train *plan.Manifest) map[string][]byte {
	if k.IDsOnly { // user and item ids get no vocabulary file, which would be slow to build
		return map[string][]byte{artifact.TransformFile: train.Transform}
	}
	files := map[string][]byte{}
	if train.Baseline != nil {
		files[artifact.BaselineFile] = train.Baseline
	}
	if train.Transform != nil {
		files[artifact.TransformFile] = train.Transform
	}
	if text, names := vocabulary(train); (train.Sparse || train.Transform != nil) && names == train.Columns {
		files[artifact.VocabularyFile] = text
	}
	return files
}

// vocabulary returns the names of the columns as the text of a vocabulary file, and their number. They come from the
// transform, unless the rows are sparse and keep their columns.
func vocabulary(train *plan.Manifest) (text []byte, names int64) {
	t, err := feature.Decode(train.Transform)
	keepsNames := train.Transform == nil || train.Sparse && !train.Hashed
	if keepsNames || err != nil || t.KeepsColumns() {
		words := train.Names
		if train.Earlier != nil {
			words = slices.Concat(words, train.Earlier.Words)
		}
		return artifact.Vocabulary(words), int64(len(words))
	}
	size := 0
	t.EachName(func(name []byte) { size, names = size+len(name)+1, names+1 })
	text = make([]byte, 0, size)
	t.EachName(func(name []byte) { text = artifact.AppendName(text, name) })
	return text, names
}
