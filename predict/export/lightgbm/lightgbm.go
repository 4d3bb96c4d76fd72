// Package lightgbm writes boosted trees as a model file of LightGBM. Package export calls Write.
//
// Each feature of the trees is one input of the file, and each split one split, so the SHAP values are the same too.
// Thresholds are in the units of the raw columns. The package has no state.
package lightgbm

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/method/gbdt"
	"parley/predict/trees"
)

// objectives has LightGBM's name of each loss.
var objectives = map[string]string{"squared": "regression", "logistic": "binary sigmoid:1", "softmax": "multiclass",
	"poisson": "poisson", "gamma": "gamma", "tweedie": "tweedie", "quantile": "quantile", "lambdarank": "lambdarank"}

type exporter struct {
	*trees.Model
	inputs []input // by feature
	notes  []string
}

// Write writes a model. The notes say what its user must do, beyond passing the raw columns, to get the predictions of
// parley predict. A model that LightGBM cannot compute is rejected with param.Invalid before anything is written.
func Write(w io.Writer, stored *artifact.Model) (notes []string, err error) {
	if stored.Kind != "gbdt" {
		return nil, param.Errorf(param.Invalid, "lightgbm is for gbdt, not for %s: train with --model gbdt, or choose another format, such as npz", stored.Kind)
	}
	e := new(exporter)
	if e.Model, err = trees.Read(stored); err != nil {
		return nil, err
	}
	objective := objectives[e.Job.Model.RowLoss().Name]
	if objective == "" {
		return nil, param.Errorf(param.Invalid, "LightGBM lacks the loss %s: score with parley predict", e.Job.Model.Loss)
	}
	if e.Outputs > 1 {
		objective += fmt.Sprint(" num_class:", e.Outputs)
	}
	if err := e.addInputs(); err != nil {
		return nil, err
	}
	e.noteOutputs()
	if e.Job.Model.Loss.Formula() != nil {
		e.note("LightGBM lacks the custom loss: it predicts the same, but refit and further training would minimize "+
			"its objective %s instead. Use model.init to continue with your loss", objective)
	}
	err = e.write(w, objective)
	return e.notes, err
}

// note adds a note, unless it is there already.
func (e *exporter) note(format string, values ...any) {
	if text := fmt.Sprintf(format, values...); !slices.Contains(e.notes, text) {
		e.notes = append(e.notes, text)
	}
}

func (e *exporter) noteOutputs() {
	if offset := e.Job.Data.Offset; offset != nil {
		e.note("LightGBM predicts without data.offset: add the column %s to its raw score", offset.Column)
	}
	if exposure := e.Job.Data.Exposure; exposure != nil {
		e.note("LightGBM predicts the rate for the exposure 1: multiply it by the column %s", exposure.Column)
	}
	if threshold := e.Stored.Threshold; threshold != nil {
		e.note("LightGBM has no decision threshold: the class is positive where its prediction is above %v", *threshold)
	}
}

func (e *exporter) write(to io.Writer, objective string) error {
	var names, infos []string
	categories := [][]json.RawMessage{}
	for _, in := range e.inputs {
		names, infos = append(names, in.name), append(infos, in.info)
		if in.categories != nil {
			categories = append(categories, in.categories)
		}
	}
	texts, sizes := e.treeTexts()
	w := bufio.NewWriter(to)
	fmt.Fprintf(w, "tree\nversion=v4\nnum_class=%d\nnum_tree_per_iteration=%[1]d\n", e.Outputs)
	fmt.Fprintf(w, "label_index=0\nmax_feature_idx=%d\nobjective=%s\n", len(names)-1, objective)
	writeList(w, "feature_names", names)
	writeList(w, "feature_infos", infos)
	writeList(w, "tree_sizes", sizes)
	fmt.Fprintf(w, "\n%send of trees\n\n", strings.Join(texts, ""))
	e.writeParameters(w, strings.Fields(objective)[0])
	fmt.Fprint(w, "pandas_categorical:")
	if err := json.NewEncoder(w).Encode(categories); err != nil {
		return err
	}
	return w.Flush()
}

// writeParameters writes the settings of the training. Booster.params, and so refit and shap, know the objective only
// from this section.
func (e *exporter) writeParameters(w io.Writer, objective string) {
	m := &e.Job.Model
	fmt.Fprintf(w, "parameters:\n[boosting: gbdt]\n[objective: %s]\n[num_class: %d]\n", objective, e.Outputs)
	fmt.Fprintf(w, "[learning_rate: %v]\n[num_leaves: %d]\n", e.Job.Optimizer.Rate, m.Leaves)
	fmt.Fprintf(w, "[min_data_in_leaf: %d]\n[lambda_l2: %v]\n", m.MinRows, m.L2)
	switch objective {
	case "quantile":
		fmt.Fprintf(w, "[alpha: %v]\n", m.Quantile)
	case "tweedie":
		fmt.Fprintf(w, "[tweedie_variance_power: %v]\n", m.Power)
	}
	fmt.Fprint(w, "\nend of parameters\n\n")
}

// treeTexts returns the section of each tree. LightGBM has no bias, so the first tree of each output includes it.
// That tree has the shrinkage 1, as in LightGBM's own files, since a refit starts from the margin 0.
func (e *exporter) treeTexts() (texts []string, sizes []int) {
	all := e.Trees
	if len(all) == 0 {
		all = slices.Repeat([]gbdt.Tree{{{Rows: 1}}}, e.Outputs)
	}
	for i, source := range all {
		t := tree{source: source, inputs: e.inputs, boundaries: []int{0}, shrinkage: e.Job.Optimizer.Rate}
		if i < e.Outputs {
			t.bias, t.shrinkage = float64(e.Bias[i])+e.Stored.LabelOffset, 1
		}
		t.add(0)
		text := t.text(i)
		texts, sizes = append(texts, text), append(sizes, len(text))
	}
	return texts, sizes
}

func writeList[T any](w io.Writer, key string, values []T) {
	text := fmt.Sprint(values)
	fmt.Fprintf(w, "%s=%s\n", key, text[1:len(text)-1])
}
