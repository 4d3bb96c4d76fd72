package plan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// ClassWeights returns the factor by which training multiplies the row weights of each class, in the order of the
// labels, or nil. Weights that the job lists are scaled to a mean of 1. With balanced, class k gets
//
//	n / (K · n_k)
//
// for n training rows, K classes and n_k training rows of class k. All classes then have the same total weight, and the
// mean row weight is 1, as with scikit-learn's class_weight="balanced".
func (p *Plan) ClassWeights() []float32 {
	m := &p.Job.Model
	if given, _ := p.GivenClassWeights(); given != nil { // the coordinator has checked them
		return p.Train.withMeanOne(given)
	}
	if m.ClassWeight != job.Balanced || m.OneAgainstRest() {
		return nil
	}
	classes := float64(len(p.Train.Labels))
	return buffer.Map(sharesOf(p.Train), func(share float64) float32 { return float32(1 / (classes * share)) })
}

// WeighsStop reports whether early stopping uses the loss with class weights, which is what training minimizes. The
// unweighted loss keeps falling while overfitting undoes the effect of the weights, so stopping on it would come far
// too late. Other metrics are never weighted.
func (p *Plan) WeighsStop() bool {
	j := p.Job
	if j.Run.Stop == nil || j.Model.ClassWeight == "" {
		return false
	}
	return j.Run.Stop.Metric == j.Model.RowLoss().Metrics[0] && p.ClassWeights() != nil
}

// GivenClassWeights returns the weights of a mapping in model.class_weight in the order of the labels, or nil.
// A class that it lacks has weight 1. The error is Invalid: it names a class that the data lacks.
func (p *Plan) GivenClassWeights() ([]float64, error) {
	given := p.Job.Model.ClassWeight.ByClass()
	if given == nil {
		return nil, nil
	}
	weights := slices.Repeat([]float64{1}, len(p.Train.Labels))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		k := p.Train.classNamed(name, p.Job.Data.Label)
		if k < 0 {
			return nil, param.Errorf(param.Invalid, "model.class_weight: the training data has no class %q", name)
		}
		weights[k] = given[name]
	}
	return weights, nil
}

// classNamed returns the index of a class by its name, its number or a key of data.label.map, or -1.
// The numbers of false and true are 0 and 1. label is data.label, and may be nil.
func (m *Manifest) classNamed(name string, label *job.Label) int {
	labels := m.Labels
	if k := slices.IndexFunc(labels, func(l Label) bool { return l.Text() == name }); k >= 0 {
		return k
	}
	x, err := strconv.ParseFloat(name, 64)
	known := err == nil
	if !known && label != nil {
		x, known = label.Map[name]
	}
	if known && (x == 0 || x == 1) {
		name = strconv.FormatBool(x == 1)
	}
	return slices.IndexFunc(labels, func(l Label) bool {
		return known && l.Name == "" && l.Value == float32(x) || strings.EqualFold(l.Text(), name)
	})
}

func (m *Manifest) withMeanOne(given []float64) []float32 {
	shares := sharesOf(m)
	if s := m.Statistics; s != nil && len(s.Classes) == len(shares) {
		shares = s.Shares(m.LabelRows())
	}
	mean := linalg.Dot(shares, given)
	return buffer.Map(given, func(w float64) float32 { return float32(w / mean) })
}

// ClassShares returns the class frequencies of a one-vs-rest model with balanced class weights, and else nil.
func ClassShares(m *job.Model, train *Manifest) []float64 {
	if m.ClassWeight != job.Balanced || !m.OneAgainstRest() {
		return nil
	}
	return sharesOf(train)
}

func sharesOf(m *Manifest) []float64 {
	rows := linalg.Sum(m.LabelRows())
	return buffer.Map(m.LabelRows(), func(n int64) float64 { return float64(n) / float64(rows) })
}

// Correction returns what is added to the output bias of a trained model, so that its probabilities are those
// of the population and not of the downsampled rows: ln(data.negative_rate), or 0. Downsampling multiplies the
// odds of each row by the same factor, so this is exact (King and Zeng, "Logistic regression in rare events
// data", 2001, equation 7).
func Correction(j *job.Job) float32 {
	if !j.Data.Downsampled() {
		return 0
	}
	return float32(linalg.Log(j.Data.NegativeRate))
}

// Correct adds a correction to the output bias of a model with one output. keys end with the layout's tail.
func Correct(keys []float32, l *kind.Layout, correction float32) {
	if correction == 0 {
		return
	}
	for _, t := range slices.Backward(l.Tensors) {
		if t.Name != "" {
			keys[len(keys)-l.Tail+t.First] += correction
			return
		}
	}
}
