package scaling

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

// Penalty expresses a penalty on the parameters for raw rows in standardized units. If a saved parameter is k
// times the trained one θ, and the raw loss U times the standardized one, then the objective over U is
//
//	standardized loss + l2/2 · Σ (f·θ)² + l1/√U · Σ |f·θ|        with the penalty factor f = k/√U
//
// A nil Penalty has the factor 1 for all keys. A Penalty is immutable.
type Penalty struct {
	Columns []Column  // ascending; a column's factors are InColumn over its scale
	Rest    float64   // the scale of all other columns
	End     param.Key // the first key after those of the columns
	// InColumn has the factors of a column of scale 1, and Tail those of the keys from End on.
	InColumn []float64
	Tail     []float32
	RootLoss float64 // √U
}

// Penalty returns the penalty factors of a model with the given number of keys. It is nil if all would be 1.
func (s *Scaling) Penalty(keys param.Key) *Penalty {
	if s == nil || !s.RawPenalty {
		return nil
	}
	p := &Penalty{Rest: s.Rest, End: keys - param.Key(s.Shape.Tail), RootLoss: math.Sqrt(s.RawLoss(1))}
	for _, c := range s.Columns {
		if c.Scale != s.Rest {
			p.Columns = append(p.Columns, Column{Column: c.Column, Scale: c.Scale})
		}
	}
	if p.Columns == nil && s.Rest == 1 && s.LabelScale == 1 && s.LossScale == 0 && s.Custom == nil {
		return nil
	}
	c := newConversion(s.Shape, p.Columns, s.Rest, s.LabelScale, 0, nil) // without centers it multiplies each key by its k
	c.Finish()
	for j := range s.Shape.Width {
		p.InColumn = append(p.InColumn, c.labelFactor(j)/p.RootLoss)
	}
	p.Tail = slices.Repeat([]float32{float32(1 / p.RootLoss)}, s.Shape.Tail)
	c.Tail(p.Tail)
	if s.Balanced {
		p.balance(&s.Shape, s.LabelScale)
	}
	for i, f := range p.Tail {
		p.Tail[i] = min(f, maxFactor)
	}
	return p
}

// balance changes the penalty factors as if all layers of a network shared the label's scale equally. A saved network
// has all of that scale in its output layer. With ReLU both predict the same, so the optimum stays the same function.
func (p *Penalty) balance(s *Shape, labelScale float64) {
	share := linalg.Exp(linalg.Log(labelScale) / float64(s.Layers))
	for j := s.Direct; j < s.Width; j++ {
		p.InColumn[j] *= share
	}
	linalg.Scale(p.Tail, float32(share))
	linalg.Scale(p.Tail[s.Last.First:s.Last.End], float32(1/labelScale))
	s.eachField(func(_ ColumnSpan, number bool, unit int) {
		// A numeric field has no embedding, so its weights in the second layer take the embedding's share too.
		for i := int(s.Second.First) + unit; number && i < int(s.Second.End); i += s.Units {
			p.Tail[i] *= float32(share)
		}
	})
}

// maxFactor keeps factors finite.
const maxFactor = 1e30

// L1 converts an L1 strength from raw to standardized units. An L2 strength needs no conversion.
func (p *Penalty) L1(l1 float64) float64 {
	if p == nil {
		return l1
	}
	return l1 / p.RootLoss
}

// AppendFactors appends the factors of n keys, from the given one on. A nil Penalty appends nothing.
func (p *Penalty) AppendFactors(dst []float32, key param.Key, n int) []float32 {
	if p == nil {
		return dst
	}
	dst = slices.Grow(dst, n)
	width, end := param.Key(len(p.InColumn)), key+param.Key(n)
	for key < min(end, p.End) {
		scale := find(p.Columns, p.Rest, uint32(key/width)).Scale
		for j := key % width; j < width && key < end; j, key = j+1, key+1 {
			dst = append(dst, float32(min(p.InColumn[j]/scale, maxFactor)))
		}
	}
	if key < end {
		dst = append(dst, p.Tail[key-p.End:end-p.End]...)
	}
	return dst
}

// smallLabel is the scale of a label below which a network needs relieveHiddenLayers.
const smallLabel = 0.5

// adaptToPenalty adjusts the standardization of a job with an explicit penalty. There, scales do not change the optimum
// and act only as a preconditioner. Small scales are raised, since they would make the curvature of the penalty far
// exceed that of the loss.
func (s *Scaling) adaptToPenalty(m *job.Model, freeBias bool) {
	least := min(1, math.Sqrt(m.L2))
	if s.Custom != nil {
		least = min(1, math.Sqrt(m.L2/s.Custom.Curvature))
	}
	s.Columns, s.Rest = slices.Clone(s.Columns), max(s.Rest, least)
	for i := range s.Columns {
		c := &s.Columns[i]
		if !freeBias && c.Center != 0 { // a center would change the bias
			c.Center, c.Scale = 0, rootSumSquares(c.Center, c.Scale)
		}
		c.Scale = max(c.Scale, least)
	}
	if !freeBias {
		s.Kept = nil
	}
	if s.Shape.Units > 0 && s.LabelScale < smallLabel {
		s.relieveHiddenLayers(m)
	}
}

// relieveHiddenLayers weakens the penalty on the hidden layers of a network whose label has a small scale. Nearly all
// of the penalty would be on those layers, so they would shrink to 0 before the output layer has grown to make up for
// it. The layers are therefore balanced if possible (see Penalty.balance). The label's scale is also raised, by at most
// maxRaise, until their L2 strength is hiddenL2, except in a balanced mlp, which does better without.
func (s *Scaling) relieveHiddenLayers(m *job.Model) {
	const hiddenL2, maxRaise = 1e-3, 10
	power := 2.0 // the hidden layers' L2 strength is divided by the label's scale to this power
	s.Balanced = m.Activation == "relu" && !s.Shape.Pairs
	if s.Balanced {
		power -= 2 / float64(s.Shape.Layers)
	}
	if !s.Balanced || s.Shape.Direct > 0 {
		wanted := linalg.Exp(linalg.Log(m.L2/hiddenL2) / power)
		s.LabelScale = max(s.LabelScale, min(wanted, maxRaise*s.LabelScale, 1))
	}
}

// centersDespitePenalty reports whether the columns of a job with model.penalize_bias are centered. Centering shifts
// the bias, so it is done only if a mini-batch optimizer needs it, and the penalty on that shift is negligible.
func centersDespitePenalty(j *job.Job, stats *Statistics) bool {
	const negligible = 1e-3 // of the standardized loss
	m := &j.Model
	bias, l1, l2 := 0.0, m.L1, m.L2 // in standardized units, for weights of about 1
	switch {
	case stats.Spread > 0:
		bias = math.Abs(stats.LabelQuantile) / stats.Spread
		l2 *= stats.Spread
	case m.RowLoss().Labels == objective.Numbers && stats.LabelDeviation > 0:
		bias = math.Abs(stats.LabelMean) / stats.LabelDeviation
		l1 /= stats.LabelDeviation
	case m.RowLoss().Labels == objective.Counts:
		bias = math.Abs(linalg.Log(stats.Rate))
	}
	for _, c := range stats.Columns {
		bias = rootSumSquares(bias, c.Center/c.Scale)
	}
	return !j.Method().FullBatch() && bias > 1 && float64(l2/2*bias*bias)+float64(l1*bias) < negligible
}

func rootSumSquares(a, b float64) float64 { return math.Sqrt(float64(a*a) + float64(b*b)) }
