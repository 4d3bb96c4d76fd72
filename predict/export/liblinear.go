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

// solvers name, by the kind of a model, the solver_type of liblinear whose
// predictions are those of the kind: L2R_LR also gives probabilities, and MCSVM_CS
// takes the largest of one margin a class, as softmax does, but gives none. (Those
// that liblinear makes of several margins are not softmax's, but those of classes that
// were learned each against the rest.)
var solvers = map[string]string{
	"logistic": "L2R_LR",
	"hinge":    "L2R_L1LOSS_SVC_DUAL",
	"softmax":  "MCSVM_CS",
	"linear":   "L2R_L2LOSS_SVR",
	"quantile": "L2R_L1LOSS_SVR_DUAL",
}

// liblinear writes the text that liblinear's save_model writes and its load_model
// reads: a header, then a line of weights a feature, the bias last as the weight of
// a feature that is always 1.
func liblinear(w io.Writer, m *artifact.Model) error {
	if err := m.RefuseAdditive("liblinear has one weight per column", "choose sql, npz or safetensors"); err != nil {
		return err
	}
	solver, loss := solvers[m.Kind], kind.Of(m.Kind).Loss("")
	switch {
	case loss.Link == objective.Log:
		return param.Errorf(param.Invalid, "liblinear has no count model, whose prediction is the exponential of the margin: choose npz or csv")
	case solver == "":
		return param.Errorf(param.Invalid, "liblinear does not support %s models: choose npz or safetensors", m.Kind)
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
	share := 1.0 // of the difference of two margins, as weigh has it
	if m.OneAgainstRest() {
		solver, share = "L2R_LR", 0.5 // of two classes each margin is the other's negative
	} else if loss.Labels == objective.Classes && classes == 2 {
		solver = "L2R_LR" // of one margin, as weigh makes it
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

// appendWeights appends the weights of a feature as decimals that read back as the same
// float64. liblinear has one margin for two classes, whose sigmoid is the softmax
// of two: a share of that of the second class less that of the first.
func appendWeights[T float32 | float64](line []byte, weights []T, share float64) []byte {
	if len(weights) == 2 {
		return append(strconv.AppendFloat(line, share*(float64(weights[1])-float64(weights[0])), 'g', -1, 64), ' ')
	}
	for _, v := range weights {
		line = append(strconv.AppendFloat(line, float64(v), 'g', -1, 64), ' ')
	}
	return line
}

// labelsOf returns the line of labels, none for a regression. Of two classes the
// first label is the one of margins above 0, the positive one.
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
