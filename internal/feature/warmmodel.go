package feature

import (
	"encoding/json"

	"parley/internal/diagnostics/related"
	"parley/internal/job"
	"parley/internal/numeric/basis"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// WarmStartModel describes the columns and labels of the model that a warm start continues (model.init).
// The command that submits the job packs it into the job, so that it reaches the coordinator and
// the trainers, which need not see the model, and is there again when the job is resumed.
type WarmStartModel struct {
	Transform   *Transform `json:",omitempty"` // nil where rows were taken as they are
	Columns     int64
	ZeroBased   bool
	Words       []string  `json:",omitempty"` // the vocabulary of bags of words
	Labels      []float32 `json:",omitempty"` // of the classes, ascending
	LabelNames  []string  `json:",omitempty"` // of Labels, where labels are names
	LabelCodes  bool      `json:",omitempty"` // see Transform.LabelCodes
	LabelOffset float64   `json:",omitempty"` // see Transform.LabelOffset
	Clip        []float32 `json:",omitempty"` // least and greatest prediction
	// FixedFields says that the model cannot take another field (see Layout.Fields).
	FixedFields bool            `json:",omitempty"`
	Rows        *related.Sketch `json:",omitempty"` // of its training rows
	// Partitions is nil unless these rows were partitions of a dataset.
	Partitions *Partitions `json:",omitempty"`
	// Additive is nil unless the model has curves or pairs.
	Additive *AdditiveModel `json:",omitempty"`
}

// Partitions is the path of a dataset, with the plan.Window of it that a job has read.
type Partitions struct{ Path, Key, First, Last string }

// AdditiveModel has the terms and the tensors of an additive model. The search of its warm start needs them, whereas
// the parameters of other models go straight to the servers.
type AdditiveModel struct {
	Basis                  *basis.Basis
	Weights, Effects, Bias []float32
	Centers                map[uint32]float64 `json:",omitempty"` // what the model subtracts from some columns
}

// Pack returns e as compressed JSON in base64.
func (e *WarmStartModel) Pack() (string, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return "", err
	}
	return job.PackEarlier(text), nil
}

// UnpackEarlier is the inverse of Pack. It returns nil for the empty text of a job without a warm
// start. The error is Corrupt.
func UnpackEarlier(packed string) (*WarmStartModel, error) {
	if packed == "" {
		return nil, nil
	}
	e := new(WarmStartModel)
	if err := json.NewDecoder(job.ReadEarlier(packed)).Decode(e); err != nil {
		return nil, param.Errorf(param.Corrupt, "the job's description of the earlier model is corrupt: %v", err)
	}
	if n := len(e.LabelNames); n > 0 && n != len(e.Labels) || len(e.Clip) != 0 && len(e.Clip) != 2 || e.Columns < 0 ||
		e.Columns > param.MaxColumns {
		return nil, param.Errorf(param.Corrupt, "the job's description of the earlier model is inconsistent")
	}
	return e, nil
}

// Place maps the earlier model's sparse columns to those of the new rows. words is the new vocabulary, or nil for
// numbered features, which keep their ids. lacking lists the earlier words that are not in it; their columns come last.
func (e *WarmStartModel) Place(words []string, zeroBased bool) (column func(uint32) uint32, lacking []string) {
	if words == nil || e.Words == nil {
		if zeroBased && !e.ZeroBased {
			return func(c uint32) uint32 { return c + 1 }, nil
		}
		return func(c uint32) uint32 { return c }, nil
	}
	index := table.NewIndex(words)
	for _, word := range e.Words {
		if !index.Has(word) {
			index[word] = len(words) + len(lacking)
			lacking = append(lacking, word)
		}
	}
	return func(c uint32) uint32 { return uint32(index[e.Words[min(int(c), len(e.Words)-1)]]) }, lacking
}

// Classes returns the earlier model's classes if they include all of names, so that each class keeps its number.
// Otherwise, and if e is nil, it returns names.
func (e *WarmStartModel) Classes(names []string) []string {
	if e == nil || names == nil {
		return names
	}
	known := table.NewIndex(e.LabelNames)
	for _, name := range names {
		if !known.Has(name) {
			return names
		}
	}
	return e.LabelNames
}
