package scaling

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"

	"parley/internal/linalg"
)

// Conversion rewrites a model's parameters for other units of its inputs and outputs, such as from standardized to raw
// units. Given parameters for the inputs u = (v - Center) / Scale, it computes parameters that take the inputs v and
// make the same predictions, multiplied by a factor and shifted to the new unit of the label.
//
// Subtracting a center adds a constant to every row's output, and so does shifting a one-hot feature's parameters to
// the mean 0. The conversion moves these constants into the biases and, in a model with pairwise products, into the
// weights of the other columns. It must therefore see the parameters of such columns first: the caller passes all
// columns that Needs returns to Observe, in ascending order, and then calls Finish. After that, several goroutines may
// call Columns and Tail.
type Conversion struct {
	shape        Shape
	columns      []Column
	rest         float64
	offsets      []float64 // added to the outputs before factor and shift
	factor, root float64
	shift        float64
	constants    []columnConstant // ascending
	total        []float64        // the sum of the constants' parameters
	fixed        *Center          // the weight of the offset's column, or nil
}

// columnConstant is a constant that a Conversion moves into the biases: the center of a column, or the mean of a
// one-hot feature's parameters.
type columnConstant struct {
	ColumnSpan
	share      float64   // the weight of each column's parameters
	category   bool      // it is a one-hot feature's mean, which is subtracted from its columns
	parameters []float64 // the weighted sum of its columns' parameters
}

// ToRaw returns the conversion from the trained parameters to those that are saved.
func (s *Scaling) ToRaw() *Conversion {
	columns := slices.Clone(s.Columns)
	for _, kept := range s.Kept {
		columns[sort.Search(len(columns), func(i int) bool { return columns[i].Column >= kept.Column })].Center = 0
	}
	c := newConversion(s.Shape, columns, s.Rest, s.LabelScale, s.LabelCenter, s.Categories)
	c.offsets = s.Offsets
	if s.Offset != nil {
		c.fixed = &Center{s.Offset.Column, 1}
		c.shift -= s.Offset.Center
	}
	return c
}

// FromRaw returns the conversion from a saved model's parameters to those for training. centers are the values that the
// saved model subtracts from its columns.
func (s *Scaling) FromRaw(centers []Center) *Conversion {
	all := map[uint32]Column{}
	for _, c := range s.Columns {
		all[c.Column] = c
	}
	for _, kept := range centers {
		c := find(s.Columns, s.Rest, kept.Column)
		c.Center -= kept.Value
		all[c.Column] = c
	}
	var inverse []Column
	for _, column := range slices.Sorted(maps.Keys(all)) {
		c := all[column]
		inverse = append(inverse, Column{Column: column, Center: -c.Center / c.Scale, Scale: 1 / c.Scale})
	}
	c := newConversion(s.Shape, inverse, 1/s.Rest, 1/s.LabelScale, -s.LabelCenter/s.LabelScale, nil)
	if s.Offset != nil {
		c.fixed = &Center{s.Offset.Column, 0}
		c.shift += s.Offset.Center
	}
	return c
}

func newConversion(shape Shape, columns []Column, rest, factor, shift float64, categories []ColumnSpan) *Conversion {
	c := &Conversion{shape: shape, columns: columns, rest: rest, factor: factor, root: math.Sqrt(factor), shift: shift}
	for _, x := range columns {
		if x.Center != 0 {
			c.constants = append(c.constants, columnConstant{ColumnSpan: ColumnSpan{x.Column, x.Column + 1}, share: -x.Center / x.Scale})
		}
	}
	for _, span := range categories {
		c.constants = append(c.constants, columnConstant{ColumnSpan: span, share: 1 / float64(span.End-span.First), category: true})
	}
	slices.SortFunc(c.constants, func(a, b columnConstant) int { return cmp.Compare(a.First, b.First) })
	for i := range c.constants {
		c.constants[i].parameters = make([]float64, shape.Width)
	}
	return c
}

// Needs returns the columns whose parameters the caller must pass to Observe, in ascending order.
func (c *Conversion) Needs() (spans []ColumnSpan) {
	for _, k := range c.constants {
		if n := len(spans); n > 0 && spans[n-1].End == k.First {
			spans[n-1].End = k.End
		} else {
			spans = append(spans, k.ColumnSpan)
		}
	}
	if f := c.fixed; f != nil { // the last column: no server need hold it, but a sparse model must have it
		spans = append(spans, ColumnSpan{f.Column, f.Column + 1})
	}
	return spans
}

// constantsFrom returns the constants that include a column or follow it.
func (c *Conversion) constantsFrom(column uint32) []columnConstant {
	return c.constants[sort.Search(len(c.constants), func(i int) bool { return c.constants[i].End > column }):]
}

// Observe takes the parameters of whole columns, starting at column first. It skips those that are not needed.
func (c *Conversion) Observe(first uint32, keys []float32) {
	w := c.shape.Width
	end := first + uint32(len(keys)/w)
	for _, k := range c.constantsFrom(first) {
		if k.First >= end {
			break
		}
		for column := max(first, k.First); column < min(end, k.End); column++ {
			for j, x := range keys[int(column-first)*w:][:w] {
				k.parameters[j] += float64(k.share * float64(x))
			}
		}
	}
}

// Observed returns the state that Observe has accumulated, for Recall on another node.
func (c *Conversion) Observed() (all []float64) {
	for _, k := range c.constants {
		all = append(all, k.parameters...)
	}
	return all
}

// Recall restores the result of Observed, and calls Finish.
func (c *Conversion) Recall(observed []float64) {
	for _, k := range c.constants {
		observed = observed[copy(k.parameters, observed):]
	}
	c.Finish()
}

// Finish must be called after the last Observe, and before any parameters are converted.
func (c *Conversion) Finish() {
	c.total = make([]float64, c.shape.Width)
	for _, k := range c.constants {
		linalg.AddScaled(c.total, k.parameters, 1)
	}
}

// All observes and converts all keys of a model, in place.
func (c *Conversion) All(keys []float32) {
	end := len(keys) - c.shape.Tail
	c.Observe(0, keys[:end])
	c.Finish()
	c.Columns(0, keys[:end])
	c.Tail(keys[end:])
}

// Columns converts the keys of whole columns in place, from the given one on.
func (c *Conversion) Columns(first uint32, keys []float32) {
	c.rescale(first, keys)
	if f, w := c.fixed, c.shape.Width; f != nil && first <= f.Column && int(f.Column-first)*w < len(keys) {
		own := keys[int(f.Column-first)*w:][:w]
		clear(own)
		if c.shape.Direct > 0 {
			own[0] = float32(f.Value)
		}
	}
}

func (c *Conversion) rescale(first uint32, keys []float32) {
	if len(c.columns)+len(c.constants) == 0 && c.rest == 1 && c.factor == 1 {
		return
	}
	var few [32]float64 // single columns of sparse models take no allocation
	w := c.shape.Width
	values := slices.Grow(few[:0], w)[:w]
	columns := c.columns[sort.Search(len(c.columns), func(i int) bool { return c.columns[i].Column >= first }):]
	constants := c.constantsFrom(first)
	for column := first; len(keys) > 0; column, keys = column+1, keys[w:] {
		scale, own := c.rest, (*columnConstant)(nil)
		if len(columns) > 0 && columns[0].Column == column {
			scale = columns[0].Scale
			columns = columns[1:]
		}
		for len(constants) > 0 && constants[0].End <= column {
			constants = constants[1:]
		}
		if len(constants) > 0 && constants[0].First <= column {
			own = &constants[0]
		}
		if own != nil || scale != 1 || c.factor != 1 || c.shape.Pairs {
			c.column(keys[:w], values, scale, own)
		} else if c.rest == 1 { // skip the unchanged columns up to the next one with a scale or a constant
			same := uint32(len(keys)/w - 1)
			if len(columns) > 0 {
				same = min(same, columns[0].Column-column-1)
			}
			if len(constants) > 0 {
				same = min(same, constants[0].First-column-1)
			}
			column += same
			keys = keys[int(same)*w:]
		}
	}
}

// column converts the parameters of one column, which has the given scale. own is the constant that the column belongs
// to, or nil.
func (c *Conversion) column(keys []float32, values []float64, scale float64, own *columnConstant) {
	s := &c.shape
	if own == nil && linalg.IsZero(keys) {
		return
	}
	for j, x := range keys {
		values[j] = float64(x) / scale
		if own != nil && own.category {
			values[j] -= own.parameters[j]
		}
	}
	if s.Pairs {
		s.addPairs(values, values, c.total, 1)
		if own != nil { // a feature is not paired with itself
			s.addPairs(values, values, own.parameters, -1)
		}
	}
	for j, x := range values {
		keys[j] = float32(x * c.labelFactor(j))
	}
}

// labelFactor returns the factor by which a change of the label's scale multiplies parameter j of a column.
func (c *Conversion) labelFactor(j int) float64 {
	switch {
	case j < c.shape.Direct:
		return c.factor
	case c.shape.Pairs:
		return c.root
	}
	return 1
}

// addPairs adds the dot product of the factor vectors in a and b, multiplied by times, to each output.
func (s *Shape) addPairs(outputs, a, b []float64, times float64) {
	if s.OwnFactors {
		rank := (s.Width - s.Direct) / s.Outputs
		for k := range s.Outputs {
			at := s.Direct + k*rank
			outputs[k] += float64(times * linalg.Dot(a[at:at+rank], b[at:at+rank]))
		}
		return
	}
	product := float64(times * linalg.Dot(a[s.Direct:], b[s.Direct:]))
	for k := range s.Outputs {
		outputs[k] += product
	}
}

// Tail converts the parameters that follow those of the columns, in place.
func (c *Conversion) Tail(keys []float32) {
	s, tail := &c.shape, linalg.Doubles(keys)
	biases := tail[s.OutputBias:][:s.Outputs]
	if s.Pairs {
		s.addPairs(biases, c.total, c.total, 0.5)
		for _, k := range c.constants {
			s.addPairs(biases, k.parameters, k.parameters, -0.5)
		}
	}
	for k := range biases {
		if k < s.Direct {
			biases[k] += c.total[k]
		}
		if c.offsets != nil {
			biases[k] += c.offsets[k]
		}
		biases[k] = float64(biases[k]*c.factor) + c.shift
	}
	if s.Units > 0 {
		c.hidden(tail)
	}
	for i := s.Last.First; i < s.Last.End; i++ {
		tail[i] *= c.factor
	}
	linalg.Round(keys, tail)
}

// hidden converts the first hidden layer's biases, and the weights above units that change scale.
func (c *Conversion) hidden(tail []float64) {
	s, constants := &c.shape, c.constants
	biases, second := tail[s.HiddenBias:][:s.Units], tail[s.Second.First:s.Second.End]
	multiply := func(unit int, by float64) {
		biases[unit] = float64(biases[unit] * by)
		for i := unit; i < len(second); i += s.Units {
			second[i] /= by
		}
	}
	s.eachField(func(columns ColumnSpan, number bool, unit int) {
		for ; len(constants) > 0 && constants[0].First < columns.End; constants = constants[1:] {
			if k := &constants[0]; number { // a numeric field has no embedding: its value is the unit's input
				biases[unit] += k.share
			} else {
				linalg.AddScaled(biases[unit:][:s.Width-s.Direct], k.parameters[s.Direct:], 1)
			}
		}
		switch scale := find(c.columns, c.rest, columns.First).Scale; {
		// Training did not see this column, so its unit was constant. Fold it into the next layer's biases.
		case number && scale == withheld:
			for i := unit; i < len(second); i += s.Units {
				tail[s.HiddenBias+s.Units+i/s.Units] += float64(second[i] * biases[unit])
				second[i] = 0
			}
		case number:
			multiply(unit, scale)
		case s.Pairs:
			for j := range s.Width - s.Direct {
				multiply(unit+j, c.root)
			}
		}
	})
}
