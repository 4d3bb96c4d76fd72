package export

import (
	"fmt"
	"slices"

	"parley/datashard/format/npz"
	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job/kind"
	"parley/internal/plan"
	"parley/internal/report/display"
	"parley/predict/export/onnx"
)

// units say how the columns of a model follow from features in the units of the data: a column is (x - mean) / scale.
type units struct{ mean, scale []float64 }

// unitsOf returns the units of a model's columns. They are nil for hashed columns, and for sparse rows that are not
// scaled, whose millions of columns would only get zeros and ones. t may be nil.
func unitsOf(t *feature.Transform, columns int64) (u units) {
	scale := 1.0
	if t != nil && t.KeepsColumns() {
		factor, _ := t.SparseSteps()
		scale = 1 / float64(factor)
	}
	if !t.Layout().NamesAllColumns() && scale == 1 {
		return u
	}
	u = units{make([]float64, columns), slices.Repeat([]float64{scale}, int(columns))}
	for _, f := range t.Fitted() {
		if first, _ := f.Span(); f.IsNumeric() && f.Standardize {
			u.mean[first], u.scale[first] = f.Mean, f.Deviation
		}
	}
	return u
}

// withUnits adds the arrays mean and scale. A centered topic model has a tensor of that name, in the units of its
// columns. It is kept as feature_mean, and mean includes it, so that one formula serves all models.
func withUnits(arrays []npz.Array, u units, params *artifact.TensorFile) ([]npz.Array, error) {
	if u.mean == nil {
		return arrays, nil
	}
	if i := slices.IndexFunc(arrays, func(a npz.Array) bool { return a.Name == "mean" }); i >= 0 {
		center, err := params.Float32("mean")
		if err != nil {
			return nil, err
		}
		for j := range min(len(center), len(u.mean)) {
			u.mean[j] += float64(u.scale[j] * float64(center[j]))
		}
		arrays[i].Name = "feature_mean"
	}
	n := len(u.mean)
	return append(arrays, numberArray("mean", "<f8", n, u.mean), numberArray("scale", "<f8", n, u.scale)), nil
}

// Caveats returns what the user of an exported file must know before applying it to raw values.
func (f Format) Caveats(m *artifact.Model) (all []string, err error) {
	if f.Name == "liblinear" && m.ZeroBased {
		all = append(all, "the feature IDs of the training data start at 0, but liblinear's start at 1: "+
			"add 1 to the IDs in the data that you pass to liblinear")
	}
	features, err := f.warnOfFeatures(m)
	if err != nil {
		return nil, err
	}
	all = append(all, features, f.warnOfOffset(m))
	return slices.DeleteFunc(all, func(text string) bool { return text == "" }), nil
}

// warnOfOffset says how to apply the exposure or the offset if the file leaves it out. Otherwise it returns "".
func (f Format) warnOfOffset(m *artifact.Model) string {
	j, err := m.MadeBy()
	sizes := m.Sizes()
	switch {
	case err != nil: // a model can be exported without its job
		return ""
	case f.Name == "onnx" && j.Data.Exposure != nil && !onnx.HasFeatureSteps(m):
		return "the graph predicts the rate for the exposure 1: multiply its output by the column " +
			j.Data.Exposure.Column
	case f.Name != "onnx" && j.Data.Offset != nil && plan.Layers(sizes.Layers).LacksLinearPart(sizes.Factors):
		return fmt.Sprintf("the layers ignore data.offset: add the column %s to the output of the last one",
			j.Data.Offset.Column)
	}
	return ""
}

// warnOfFeatures names the feature steps that the file lacks. It returns "" if there are none.
func (f Format) warnOfFeatures(m *artifact.Model) (string, error) {
	if !slices.Contains([]string{"npz", "csv", "liblinear", "safetensors", "onnx"}, f.Name) || m.Kind == "als" {
		return "", nil
	}
	if kind.Of(m.Kind).RunsCode {
		return warnOfEncoding(m)
	}
	t, err := m.UnindexedTransform()
	if err != nil || t == nil {
		return "", err
	}
	if f.Name == "onnx" {
		return warnOfMarkers(t), nil
	}
	const convert = "parley data convert --model writes the features"
	if reasons := unsupported(t); f.Name == "npz" && reasons != nil {
		return fmt.Sprintf("the arrays are not enough to apply the model to raw rows: %s; %s, and --to onnx or sql may "+
			"have these steps", display.Abbreviate(reasons, 3), convert), nil
	}
	if changed := t.Rescaled(); f.Name != "npz" && changed != nil {
		return fmt.Sprintf("the weights do not apply to the raw values of %s, which the model standardizes, scales or "+
			"takes the logarithm of: --to npz has their means and scales, and %s",
			display.Abbreviate(changed, 5), convert), nil
	}
	return "", nil
}

// warnOfMarkers names the features that flag a marker, which a numeric input of ONNX cannot hold. It returns "" if there
// are none.
func warnOfMarkers(t *feature.Transform) string {
	var flags []string
	for _, f := range t.Fitted() {
		if f.Marker != "" {
			flags = append(flags, fmt.Sprintf("%q in %s", f.Marker, f.Column))
		}
	}
	if flags == nil {
		return ""
	}
	return fmt.Sprintf("the model tells %s from other missing values, but ONNX gets NaN for all of them, and so predicts "+
		"these rows differently: list the markers in data.missing and train again, or use --to sql",
		display.Abbreviate(flags, 3))
}

// warnOfEncoding is warnOfFeatures for a user's own model.
func warnOfEncoding(m *artifact.Model) (string, error) {
	j, err := m.MadeBy()
	if err != nil || len(j.Model.Tables) == 0 && len(j.Data.Features) == 0 {
		return "", err
	}
	return fmt.Sprintf("the file has all tensors, but not the ids of the tables and the scales of the features, which "+
		"are in the model's %s: to apply the model to raw rows, use parley.torch.load", artifact.TransformFile), nil
}
