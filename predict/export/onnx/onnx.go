// Package onnx writes a model as an ONNX graph. Package export calls Write.
//
// The graph of a linear model, an additive model, boosted trees or a factorization machine has an input for each raw
// column, and computes the features that feature.Fitted describes. It computes in float64, and rounds to float32 where
// predict does. A row that predict would reject gets NaN. The graph of a network takes the feature matrix. The package
// has no state.
package onnx

import (
	"io"
	"math"

	"parley/internal/artifact"
	"parley/internal/param"
)

// Write writes the graph of a model. One that ONNX cannot compute is rejected with param.Invalid before anything is
// written.
func Write(w io.Writer, m *artifact.Model) error {
	if !HasFeatureSteps(m) && m.Sizes().Layers == nil {
		return param.Errorf(param.Invalid, "onnx is for the linear kinds, additive models, gbdt, fm, mlp and wide_deep, not for %s: choose npz or safetensors", m.Kind)
	}
	if err := checkSize(4 * int64(m.Layout().Keys())); err != nil {
		return err
	}
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	g := &graph{known: map[string]string{}, inputNames: map[string]bool{}}
	if HasFeatureSteps(m) {
		err = (&modelGraph{featureGraph: featureGraph{graph: g}, model: m}).build(j)
	} else {
		err = (&networkGraph{graph: g}).build(m, j)
	}
	if err != nil {
		return err
	}
	file := g.encode(m)
	if err := checkSize(int64(len(file))); err != nil {
		return err
	}
	_, err = w.Write(file)
	return err
}

// HasFeatureSteps reports whether the graph of a model takes raw rows, with their exposure.
func HasFeatureSteps(m *artifact.Model) bool {
	return m.IsLinear() || m.IsAdditive() || m.Kind == "fm" || m.Kind == "gbdt"
}

// checkSize rejects more bytes than readers of Protocol Buffers accept.
func checkSize(bytes int64) error {
	if bytes > math.MaxInt32 {
		return param.Errorf(param.Invalid, "onnx files are limited to less than 2 GiB, and the model has at least %d bytes: train a smaller one, score with parley predict, or choose npz or safetensors", bytes)
	}
	return nil
}
