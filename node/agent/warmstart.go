package agent

import (
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/ps"
	"parley/trainer"
)

// warmStart reads an earlier model's parameters in the units that a job trains in.
type warmStart struct {
	*artifact.WarmStart
	layout     *kind.Layout
	conversion *scaling.Conversion // nil for a job that trains on raw rows
	finisher   trainer.Unfinisher  // nil for most kinds
	tail       []float32           // of the earlier model, for the finisher
	prior      []float32           // see priorReader
	correction float32             // that the job will add to the output bias: see plan.Correction
	// The fields below are for model.start_from, whose job has its own null model and label offset.
	offsets    []float64 // that trainers add to the output biases: see scaling.Scaling.Offsets
	labelShift float64   // the earlier model's label offset minus that of the job
}

func newWarmStart(b *artifact.WarmStart, to artifact.ModelDescription, j *job.Job) (*warmStart, error) {
	w := &warmStart{WarmStart: b, layout: to.Layout(), correction: plan.Correction(j)}
	w.finisher, _ = conversionOf(j).(trainer.Unfinisher)
	if w.finisher != nil {
		w.tail = make([]float32, w.layout.Tail)
		if err := b.Set(w.tail, w.layout.TailKey()); err != nil {
			return nil, err
		}
	}
	if to.Scaling == nil {
		return w, nil
	}
	w.offsets = to.Scaling.Offsets
	w.conversion = to.Scaling.FromRaw(b.Centers())
	for _, span := range w.conversion.Needs() {
		keys := make([]float32, int(span.End-span.First)*w.layout.Width)
		if err := b.Set(keys, param.Key(span.First)*param.Key(w.layout.Width)); err != nil {
			return nil, err
		}
		w.conversion.Observe(span.First, keys)
	}
	w.conversion.Finish()
	return w, nil
}

// set initializes a range with the earlier model's parameters. Those that the earlier model lacks get their values from
// drawn, or 0 if that is nil.
func (w *warmStart) set(r *ps.Range, drawn ps.Initializer) error {
	span, whole := r.Spec().Span, w.widened(r.Spec().Span)
	linear := drawn == nil && len(w.layout.Tensors) == 2 // in a linear model, the weights of unused columns stay 0
	if span.Lo < w.layout.TailKey() && (r.Spec().Wide || linear && w.IsSparse()) {
		return w.setSparse(r)
	}
	earlier := slices.Repeat([]float32{float32(math.NaN())}, whole.Len())
	if err := w.Set(earlier, whole.Lo); err != nil {
		return err
	}
	lacking := make([]bool, len(earlier))
	for i, x := range earlier {
		lacking[i] = x != x
		if lacking[i] {
			earlier[i] = 0
		}
	}
	w.convert(earlier, whole)
	values, skipped := make([]float32, span.Len()), int(span.Lo-whole.Lo)
	if drawn != nil {
		drawn.Draw(values, span.Lo)
	}
	for i := range values {
		if !lacking[skipped+i] {
			values[i] = earlier[skipped+i]
		}
	}
	return r.SetWeights(values)
}

// setSparse is set for only the columns whose earlier parameters are not all 0.
func (w *warmStart) setSparse(r *ps.Range) error {
	spec, width := r.Spec(), param.Key(w.layout.Width)
	whole := w.widened(spec.Span)
	var offsets []uint32
	var weights []float32
	add := func(key param.Key, values []float32) {
		for ; len(values) > 0; key, values = key+param.Key(spec.Width), values[spec.Width:] {
			if spec.Span.Contains(key) {
				offsets, weights = append(offsets, uint32((key-spec.Span.Lo)/param.Key(spec.Width))), append(weights, values[:spec.Width]...)
			}
		}
	}
	err := w.Each(int64(whole.Lo/width), int64(min(whole.Hi, w.layout.TailKey())/width), func(columns []uint32, rows []float32) error {
		for i, c := range columns {
			if row := rows[i*int(width):][:width]; !artifact.IsZero(row) {
				w.convert(row, param.Span{Lo: param.Key(c) * width, Hi: (param.Key(c) + 1) * width})
				add(param.Key(c)*width, row)
			}
		}
		return nil
	})
	if err == nil && whole.Hi > w.layout.TailKey() {
		tail := make([]float32, w.layout.Tail)
		err = w.Set(tail, w.layout.TailKey())
		w.convert(tail, param.Span{Lo: w.layout.TailKey(), Hi: whole.Hi})
		add(w.layout.TailKey(), tail)
	}
	if err != nil {
		return err
	}
	return r.SetColumns(offsets, weights)
}

// widened returns the keys of whole columns, and of the whole tail, that cover a span.
func (w *warmStart) widened(s param.Span) param.Span {
	width, keys := param.Key(w.layout.Width), param.Key(w.layout.Keys())
	tail := w.layout.TailKey()
	s.Lo = min(s.Lo, tail) / width * width
	if s.Hi > tail {
		return param.Span{Lo: s.Lo, Hi: keys}
	}
	return param.Span{Lo: s.Lo, Hi: (s.Hi + width - 1) / width * width}
}

func (w *warmStart) convert(keys []float32, whole param.Span) {
	if w.finisher != nil && uint64(whole.Hi) < w.layout.Keys() { // the tail has its own range
		w.finisher.Unfinish(keys, w.tail, w.Columns())
	}
	if uint64(whole.Hi) == w.layout.Keys() {
		plan.Correct(keys, w.layout, -w.correction)
		if w.labelShift != 0 { // a regression has one bias
			keys[len(keys)-1] += float32(w.labelShift)
		}
	}
	if w.conversion == nil {
		return
	}
	if uint64(whole.Hi) == w.layout.Keys() {
		end := len(keys) - w.layout.Tail
		w.conversion.Tail(keys[end:])
		for k, offset := range w.offsets { // the tail of a linear model is its biases
			keys[end+k] -= float32(offset)
		}
		keys = keys[:end]
	}
	w.conversion.Columns(uint32(whole.Lo/param.Key(w.layout.Width)), keys)
}
