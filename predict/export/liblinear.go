package export

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

// solvers maps a model kind to the solver_type under which liblinear makes the same predictions. L2R_LR also gives
// probabilities. softmax uses MCSVM_CS, which predicts the class with the largest margin but gives no probabilities:
// liblinear's multiclass probabilities are one-vs-rest, and would differ from those of softmax.
var solvers = map[string]string{
	"logistic": "L2R_LR",
	"hinge":    "L2R_L1LOSS_SVC_DUAL",
	"softmax":  "MCSVM_CS",
	"linear":   "L2R_L2LOSS_SVR",
	"quantile": "L2R_L1LOSS_SVR_DUAL",
}

// liblinear writes the text format of liblinear's save_model and load_model: a header, and then one line of weights per
// feature. The bias comes last, as the weight of a feature that is always 1.
func liblinear(w io.Writer, m *artifact.Model) error {
	if err := m.RefuseAdditive("liblinear has one weight per column", "choose sql, npz or safetensors"+orLinear(m)); err != nil {
		return err
	}
	solver, loss := solvers[m.Kind], kind.Of(m.Kind).Loss("")
	switch {
	case loss.Link == objective.Log:
		return param.Errorf(param.Invalid, "liblinear has no count model, whose prediction is the exponential of the margin: choose npz or csv%s", orLinear(m))
	case solver == "":
		return param.Errorf(param.Invalid, "liblinear does not support %s models: choose npz or safetensors%s", m.Kind, orLinear(m))
	case m.Columns >= math.MaxInt32:
		return param.Errorf(param.Invalid, "liblinear supports fewer than %d columns, but the model has %d", math.MaxInt32, m.Columns)
	}
	l, err := m.Linear()
	if err != nil {
		return err
	}
	defer l.Close()
	classes := max(2, len(l.Bias))
	labels, err := labelsOf(m, classes)
	if err != nil {
		return err
	}
	if loss.Margins { // liblinear decides at the margin 0
		l.Bias[0] -= m.DecisionThreshold()
	}
	share := 1.0 // scales the difference of two classes' weights: see appendWeights
	if m.OneAgainstRest() {
		solver, share = "L2R_LR", 0.5 // with two classes, the difference is twice the margin
	} else if loss.Labels == objective.Classes && classes == 2 {
		solver = "L2R_LR" // appendWeights reduces the two margins to one
	}
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "solver_type %s\nnr_class %d\n%snr_feature %d\nbias 1\nw\n", solver, classes, labels, m.Columns)
	var line []byte
	err = l.Each(func(_ int64, weights []float32) error {
		line = append(appendWeights(line[:0], weights, share), '\n')
		_, err := out.Write(line)
		return err
	})
	if err != nil {
		return err
	}
	out.Write(append(appendWeights(line[:0], l.Bias, share), '\n')) // Flush returns its error
	return out.Flush()
}

// appendWeights appends the weights of a feature as decimals that read back as the same float64. For two classes
// liblinear has a single weight, so it appends share·(weights[1] - weights[0]): the sigmoid of the difference of two
// margins equals their softmax.
func appendWeights[T float32 | float64](line []byte, weights []T, share float64) []byte {
	if len(weights) == 2 {
		return append(strconv.AppendFloat(line, share*(float64(weights[1])-float64(weights[0])), 'g', -1, 64), ' ')
	}
	for _, v := range weights {
		line = append(strconv.AppendFloat(line, float64(v), 'g', -1, 64), ' ')
	}
	return line
}

// labelsOf returns the header line that lists the labels, or "" for a regression. With two classes the positive one
// comes first, since liblinear predicts the first label for margins above 0.
func labelsOf(m *artifact.Model, classes int) (string, error) {
	if !kind.Of(m.Kind).Loss("").Labels.AreClasses() {
		return "", nil
	}
	if len(m.Labels) != classes {
		return "", param.Errorf(param.Corrupt, "the model has %d labels for %d classes", len(m.Labels), classes)
	}
	labels := slices.Clone(m.Labels)
	if classes == 2 {
		slices.Reverse(labels)
	}
	line := "label"
	for _, label := range labels {
		v := float64(label)
		if v != math.Trunc(v) || math.Abs(v) > math.MaxInt32 {
			return "", param.Errorf(param.Invalid, "liblinear's labels are integers, and %g is not: train on integer labels, or choose npz or csv", v)
		}
		line += fmt.Sprintf(" %d", int64(v))
	}
	return line + "\n", nil
}
