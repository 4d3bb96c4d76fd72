package gam

import (
	"context"
	"slices"

	"parley/internal/linalg"
)

// converge runs at most the given number of backfitting sweeps, until one lowers the objective by less than little, and
// then prunes the pairs. With learn, the sweeps also update the penalties.
//
// Backfitting alone is very slow where parts are correlated or classes are nearly separable, and the validation loss
// would then judge a model far from the one that is finally trained. So each sweep is followed by a line search along
// the combined change of the last two sweeps (the method of parallel tangents).
func (f *fit) converge(ctx context.Context, most int, learn bool, little float64) {
	earlier, last := &f.points[0], &f.points[1]
	last.set(f.vectors())
	for i := 0; i < most && ctx.Err() == nil; i++ {
		earlier, last = last, earlier
		last.set(f.vectors())
		gain := f.sweep(learn)
		if gain > little/4 && !slices.ContainsFunc(f.shapes, func(s *shape) bool { return s.monotone != 0 }) {
			gain += f.extrapolate(earlier.copies)
		}
		if gain < little && i > 0 {
			break
		}
	}
	for k := range f.outputs {
		f.prune(k)
	}
}

// point is a snapshot of a fit's vectors.
type point struct {
	copies map[*float64][]float64 // keyed by the address of the original's first element
	memory []float64
}

// vectors returns the margins and the parameters of all outputs.
func (f *fit) vectors() (all [][]float64) {
	for _, o := range f.outputs {
		all = append(all, o.margins)
		for _, p := range o.parts() {
			all = append(all, p.w)
		}
	}
	return all
}

func (p *point) set(vectors [][]float64) {
	p.copies, p.memory = map[*float64][]float64{}, p.memory[:0]
	for _, x := range vectors {
		p.memory = append(p.memory, x...)
		p.copies[&x[0]] = p.memory[len(p.memory)-len(x):]
	}
}

// extrapolate moves the fit further away from the earlier point from, in doubling steps, as long as that lowers the
// objective. It returns the decrease, and overwrites from.
func (f *fit) extrapolate(from map[*float64][]float64) (gain float64) {
	const first, longest = 0.3, 20
	vectors := f.vectors()
	for _, x := range vectors {
		linalg.AddScaled(from[&x[0]], x, -1)
	}
	move := func(step float64) {
		for _, x := range vectors {
			linalg.AddScaled(x, from[&x[0]], -step)
		}
		for k := range f.outputs {
			f.exponentiate(k)
		}
	}
	before := f.sweptObjective()
	for step := first; step < longest; step *= 2 {
		move(step)
		next := before - f.objective()
		if !(next > gain) {
			move(-step)
			break
		}
		gain = next
	}
	return gain
}

// sweptObjective is objective right after a sweep, which has already computed it unless the model is multinomial.
func (f *fit) sweptObjective() (sum float64) {
	if f.multinomial {
		return f.objective()
	}
	for _, o := range f.outputs {
		sum += o.swept
	}
	return sum
}

// objective returns the loss of the fit's training rows plus the penalties.
func (f *fit) objective() float64 {
	sum := f.totalLoss(f.loss, f.weights)
	for _, o := range f.outputs {
		sum += f.penalty(o, false)
	}
	return sum
}
