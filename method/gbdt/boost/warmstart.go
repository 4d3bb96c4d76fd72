package boost

import (
	"slices"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/gbdt"
)

// warmStart maps the trees of the earlier model (model.init) to this job's features and categories, so that their
// predictions stay the same.
type warmStart struct {
	Features []continued // one for each feature of the earlier model
	// Correction is plan.Correction, which is added to the bias when the model is saved. It is subtracted from the
	// earlier model's bias for training.
	Correction float32
}

// continued maps a feature of the earlier model to its counterpart in this job.
type continued struct {
	Feature int32
	// Imputed is the value that the earlier model substituted for a missing number. It is set only if the feature has
	// since gained a missing indicator, so that the old splits must say where missing numbers go.
	Imputed *float32 `json:",omitempty"`
	// Added lists the categories that are new in this job, and Other says that the earlier model treated them as its
	// last category, "other". See feature.Span.NewCategories.
	Added []uint32 `json:",omitempty"`
	Other bool     `json:",omitempty"`
}

// Prior returns the encoded trees and biases of a saved model, from which a warm start continues.
func (Hooks) Prior(m *artifact.Model) ([]float32, error) {
	file, err := m.Params()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	layout := m.Layout()
	tail := make([]float32, layout.Tail)
	return tail, file.ReadTail(tail, layout)
}

// newWarmStart maps the features of model.init to spans, or returns nil if the job has no earlier model. For tables,
// the earlier model's features are the first spans, in the same order.
func newWarmStart(sample *choice.Sample, spans []feature.Span) (*warmStart, error) {
	earlier, err := feature.UnpackEarlier(sample.Job.Data.Earlier)
	if earlier == nil {
		return nil, err
	}
	w, before := &warmStart{Correction: plan.Correction(sample.Job)}, earlier.Transform.Layout().Spans()
	if sample.Train.Sparse != (before == nil) {
		return nil, param.Errorf(param.Invalid, "the trees of model.init are for another data format: remove model.init")
	}
	if sample.Train.Sparse {
		place, _ := earlier.Place(sample.Train.Names, sample.Train.ZeroBased)
		for column := range uint32(earlier.Columns) {
			w.Features = append(w.Features, continued{Feature: int32(place(column))})
		}
	}
	for i, was := range before {
		c := continued{Feature: int32(i)}
		c.Added, c.Other = spans[i].NewCategories(&was)
		if was.Numeric && spans[i].End-spans[i].First > was.End-was.First {
			c.Imputed = new(was.Imputed())
		}
		w.Features = append(w.Features, c)
	}
	return w, nil
}

// initial returns the model to which the job adds its trees: an empty forest with the initial margins, or in a warm
// start the converted earlier model, which prior (history.prior) encodes.
func (s *setup) initial(prior []byte) (forest *gbdt.Forest, bias []float32, err error) {
	forest = &gbdt.Forest{Outputs: len(s.Bias)}
	forest.Features = buffer.Map(s.Features[:s.firstStatistic()], func(b binning) gbdt.Feature { return b.Feature })
	if s.Warm == nil {
		return forest, s.Bias, nil
	}
	tail := buffer.View[float32](slices.Clone(prior))
	words := max(0, len(tail)-forest.Outputs)
	earlier, err := gbdt.Decode(tail[:words])
	if err != nil {
		return nil, nil, err
	}
	if len(earlier.Features) != len(s.Warm.Features) || earlier.Outputs != forest.Outputs || len(earlier.Statistics)%(1+forest.Outputs) != 0 {
		return nil, nil, errMalformed
	}
	for _, x := range earlier.Statistics {
		c := &s.Warm.Features[x.Feature]
		forest.Statistics = append(forest.Statistics, c.convertStatistic(x, forest.Features[c.Feature]))
	}
	forest.Trees = earlier.Trees
	for _, t := range forest.Trees {
		for i := range t {
			if n := &t[i]; n.Left != 0 {
				s.Warm.Features[n.Feature].convert(n, earlier.Features[n.Feature])
			}
		}
	}
	tail[words] -= s.Warm.Correction
	return forest, tail[words:], nil
}

// convertStatistic returns a statistic of the earlier model for this job's feature f. Its new categories get the value
// that the earlier model had for them.
func (c *continued) convertStatistic(earlier gbdt.Statistic, f gbdt.Feature) gbdt.Statistic {
	none := len(earlier.Values) - 1
	unseen := earlier.Values[none]
	if c.Other {
		unseen = earlier.Values[none-1]
	}
	values, shift := slices.Repeat([]float32{unseen}, int(f.End-f.First+1)), 0
	for category, x := range earlier.Values[:none] {
		values[c.renumber(uint32(category), &shift)] = x
	}
	values[len(values)-1] = earlier.Values[none]
	return gbdt.Statistic{Feature: c.Feature, Values: values}
}

// renumber returns this job's number of a category of the earlier model. It must be called for ascending categories,
// with the same shift, which counts the new categories that were inserted before the current one.
func (c *continued) renumber(category uint32, shift *int) uint32 {
	for *shift < len(c.Added) && c.Added[*shift] <= category+uint32(*shift) {
		*shift++
	}
	return category + uint32(*shift)
}

// convert rewrites a split of the earlier model to use this job's feature index and category numbers.
func (c *continued) convert(n *gbdt.Node, earlier gbdt.Feature) {
	n.Feature = c.Feature
	if c.Imputed != nil {
		n.MissingLeft = *c.Imputed <= n.Threshold
	}
	var categories []uint32
	if c.Other && slices.Contains(n.Categories, earlier.End-earlier.First-1) {
		categories = slices.Clone(c.Added)
	}
	shift := 0
	for _, category := range n.Categories {
		categories = append(categories, c.renumber(category, &shift))
	}
	slices.Sort(categories)
	n.Categories = categories
}
