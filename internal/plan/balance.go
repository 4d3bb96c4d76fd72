package plan

import (
	"slices"

	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/linalg"
)

// ClassWeights returns what the weights of rows are multiplied by in training, by class in
// the order of the labels, nil for a job that does not balance them so. Of n rows, n_k of
// class k of K,
//
//	n / (K · n_k)
//
// so that the rows of all classes weigh as much together, and a row 1 in the mean: that is
// scikit-learn's class_weight="balanced". Rows that are held out at random are counted too, since
// nobody has counted the others alone.
func (p *Plan) ClassWeights() []float32 {
	m := &p.Job.Model
	if m.ClassWeight == "" || m.OneAgainstRest() {
		return nil
	}
	var weights []float32
	for _, share := range sharesOf(p.Train) {
		weights = append(weights, float32(1/(float64(len(p.Train.Labels))*share)))
	}
	return weights
}

// ClassShares returns the shares of the classes among the rows, by which those of a model
// are balanced that learns each against the rest, in a problem of two classes of its own;
// nil where they are not.
func ClassShares(m *job.Model, train *Manifest) []float64 {
	if m.ClassWeight == "" || !m.OneAgainstRest() {
		return nil
	}
	return sharesOf(train)
}

func sharesOf(m *Manifest) (shares []float64) {
	rows := int64(0)
	for _, n := range m.LabelRows() {
		rows += n
	}
	for _, n := range m.LabelRows() {
		shares = append(shares, float64(n)/float64(rows))
	}
	return shares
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
