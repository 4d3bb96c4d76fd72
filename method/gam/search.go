package gam

import (
	"context"
	"math"
	"runtime"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

const (
	// These are thresholds on a gain in the mean loss, as fractions of search.unit. Sweeps and tuning end when they
	// gain less than negligible, and the search for pairs ends when a round gains less than worthwhile.
	negligible, worthwhile = 2e-3, 1e-2
	// With fewer than fewRows rows, a gain is often chance, so the information criterion alone is not trusted.
	fewRows = 400
	// Pairs are added in up to maxRounds rounds, each of which tries at most proposed pairs per output. With
	// model.interactions auto, the model has at most maxPairs.
	maxRounds, proposed, maxPairs = 6, 12, 200
)

// search fits one model to all rows of the sample and, in the same steps, one for each validation fold without that
// fold's rows. Their validation loss decides which steps are kept.
type search struct {
	ctx       context.Context
	plan      *plan.Plan
	fits      []*fit // the fit to all rows, followed by one for each validation fold
	nullLoss  float64
	validated int        // the number of validation rows in all folds
	scratches []*scratch // one for each fit that runs at a time
}

func newSearch(ctx context.Context, p *problem, of *plan.Plan) *search {
	const enough = 700 // folds are added until there are this many validation rows
	s := &search{ctx: ctx, plan: of, fits: []*fit{p.newFit(0)}}
	// Add another fold if the number of fits is odd, since two cores run it at no extra cost. With data.split, aim at
	// ten times as many validation rows.
	for fold := 1; fold <= of.Train.Folds.Validating() && (s.validated < enough || len(s.fits)%2 == 1 || of.Train.Folds != nil && s.validated < 10*enough); fold++ {
		if f := p.newFit(uint8(fold)); len(f.held) > 0 && len(f.held) < p.rows() {
			s.fits, s.validated = append(s.fits, f), s.validated+len(f.held)
		}
	}
	s.scratches = buffer.Map(s.fits, func(f *fit) *scratch { return f.scratch })
	s.nullLoss = s.fits[0].meanLoss()
	return s
}

// meanLoss returns the mean loss over all rows of the sample, including the fit's validation rows.
func (f *fit) meanLoss() float64 { return f.totalLoss(f.measure, f.design.weights) / float64(f.rows()) }

// unit returns the scale by which gains in the mean loss are judged: what the model has gained over the null model, or
// the remaining loss if that is less. It is at least 1% of the remaining loss, so that a model that has gained nothing
// still has a threshold.
func (s *search) unit() float64 {
	f := s.fits[0]
	loss := f.meanLoss()
	left := loss
	if !f.likelihood {
		f.derive(0)
		left = f.outputs[0].dispersion / 2
	}
	return max(min(s.nullLoss-loss, left), 0.01*left)
}

// each calls do with every fit, on all cores, and gives each a scratch of its own.
func (s *search) each(fits []*fit, do func(i int, f *fit)) {
	for len(s.scratches) < len(fits) {
		s.scratches = append(s.scratches, fits[0].newScratch())
	}
	parallel.Do(len(fits), math.MaxInt32, func(i int) {
		fits[i].scratch = s.scratches[i]
		do(i, fits[i])
	})
}

func clones(fits []*fit) []*fit {
	all := make([]*fit, len(fits))
	parallel.Do(len(fits), len(fits)*fits[0].rows(), func(i int) { all[i] = fits[i].clone() })
	return all
}

// sweeps runs at most the given number of sweeps on each fit, until one gains a negligible amount. With learn, the
// sweeps also update the penalties.
func (s *search) sweeps(fits []*fit, most int, learn bool) {
	little := negligible * s.unit() * float64(fits[0].rows())
	s.each(fits, func(_ int, f *fit) { f.converge(s.ctx, most, learn, little) })
}

// heldOut returns the loss of each validation row of each fit.
func heldOut(fits []*fit) (losses []float64) {
	for _, f := range fits {
		if f.forecastsSplit && f.held != nil {
			f = f.atValidationLevel()
		}
		own := make([]float64, len(f.held))
		eachSpan(len(own), func(lo, hi int) {
			for j := lo; j < hi; j++ {
				own[j] = f.rowLoss(f.measure, f.held[j])
			}
		})
		losses = append(losses, own...)
	}
	return losses
}

// advantage compares two models by their losses on the same rows. It returns the mean amount by which losses are lower
// than others, and the z-score of that paired difference.
func advantage(losses, others []float64) (mean, z float64) {
	var squares float64
	for i, x := range losses {
		d := others[i] - x
		mean, squares = mean+d, squares+float64(d*d)
	}
	return mean / float64(max(1, len(losses))), mean / math.Sqrt(squares+1e-300)
}

// run takes the steps of the search, and reports whether the result is clearly better than the linear model.
func (s *search) run() (helps bool) {
	s.sweeps(s.fits, 3, true)
	s.sharpen(true)
	var straight []float64
	var before float64
	s.speculate(func() { straight, before = s.tryLinear() }, (*search).fitTerms)
	return s.beats(straight, before)
}

// speculate calls try, which on large samples rarely replaces the fits, and then rest. The steps of a fit are too short
// to use many cores. So with spare cores, rest starts at once on copies, and is repeated if the fits are replaced.
func (s *search) speculate(try func(), rest func(*search)) {
	const coresPerFit = 4
	first := s.fits[0]
	if runtime.GOMAXPROCS(0) < coresPerFit*len(s.fits) || first.smoothing > 0 { // sharpen changes the loss of all fits
		try()
		rest(s)
		return
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	ahead := &search{ctx: ctx, plan: s.plan, fits: clones(s.fits), nullLoss: s.nullLoss, validated: s.validated}
	ahead.each(ahead.fits, func(int, *fit) {}) // gives them scratches of their own
	var group panics.WaitGroup
	group.Go(func() { rest(ahead) })
	try()
	if s.fits[0] == first {
		group.Wait()
		s.fits = ahead.fits
		return
	}
	cancel()
	group.Wait()
	rest(s)
}

// tryLinear returns the validation losses and the information criterion of the best linear model. The fits only take
// over a stronger penalty, since fully converged slopes can separate the classes and leave the curves nothing to explain.
func (s *search) tryLinear() (losses []float64, criterion float64) {
	linear := *s
	linear.fits = clones(s.fits)
	for _, f := range linear.fits {
		if f.pooled { // the model to beat is the one that the job would train instead
			f.pooling = commonPenalty
		}
	}
	linear.sweeps(linear.fits, 20, true)
	linear.tune(linearParts)
	if factor := linear.fits[0].factors[linearParts]; factor > 1 {
		s.fits = clones(s.fits)
		for _, f := range s.fits {
			f.factors[linearParts] = factor
		}
	}
	return heldOut(linear.fits), linear.criterion()
}

// fitTerms adds the curves, and then the pairs.
func (s *search) fitTerms() {
	for _, f := range s.fits {
		f.addCurves()
	}
	s.sweeps(s.fits, 8, true)
	s.sharpen(true)
	s.speculate(func() {
		s.relaxCaps()
		if len(s.fits[0].lines) > 0 {
			s.tune(curveParts)
		} else {
			s.tune(linearParts)
		}
	}, (*search).addPairs)
	s.relaxFloors()
	// Large groups can fit most of the noise, which lowers the estimated dispersion and so their own penalties. They
	// drift in this way while pairs are added.
	if f := s.fits[0]; f.pooled && !f.likelihood && len(f.pairs()) > 0 {
		s.tune(linearParts)
	}
}

// beats reports whether the current fits are clearly better than earlier ones, given those fits' validation losses and
// information criterion. The thresholds on z and on the gain are tuned, and ask for more evidence on fewer rows: they
// trade keeping curves that fit noise against missing real ones.
func (s *search) beats(losses []float64, criterion float64) bool {
	mean, z := advantage(heldOut(s.fits), losses)
	rows, gain := s.fits[0].rows(), criterion-s.criterion()
	// A few outliers can hide a real gain from the validation loss, so a large gain in the criterion is enough. That
	// does not hold with data.split, since the criterion assumes independent rows.
	if rows >= fewRows && z > -1 && gain > 40 && s.plan.Train.Folds == nil {
		return true
	}
	// The criterion is too strict for a classifier's pooled curves, since it counts their shared degrees of freedom
	// once for each curve.
	if s.fits[0].likelihood {
		return s.nats(mean) > 5 && (z > 2.6 || z > 1.1 && rows >= 200 || z > 0.5 && rows >= 1000)
	}
	if rows < fewRows {
		return z > 2.3 && gain > 10
	}
	// The criterion is no guide with large groups, whose shared degrees of freedom it counts once for each group.
	if s.fits[0].pooled && rows >= 1000 && z > 0.5 && mean > worthwhile*s.unit() {
		return true
	}
	return z > 2 || z > 0.5 && gain > 10
}

// nats converts a mean gain in a classifier's validation loss to the total gain in log-likelihood over all validation
// rows. A z-score is not enough where classes are nearly separable: many tiny gains can be significant, and still add
// up to less than one unseen error would cost.
func (s *search) nats(mean float64) float64 {
	weights := s.fits[0].weights
	return mean * float64(s.validated) * float64(len(weights)) / linalg.Sum(weights)
}

// sharpen narrows the smoothing of the pinball loss's kink as the residuals shrink, and then refits. The width follows
// the median absolute residual, and falls by at most a factor of 10 per call. learn is as for sweeps.
func (s *search) sharpen(learn bool) {
	f, q := s.fits[0], s.plan.Job.Model.Quantile
	if f.smoothing == 0 {
		return
	}
	sizes := make([]float64, f.rows())
	for i, m := range f.outputs[0].margins {
		sizes[i] = math.Abs(float64(f.labels[i]) - m)
	}
	slices.Sort(sizes)
	f.smoothing = float64(rounded(max(f.smoothing/10, min(f.smoothing, float64(q*(1-q))/2*sizes[len(sizes)/2]))))
	f.loss = s.plan.Job.Model.Objective(nil).Smoothed(objective.Smoothing{Width: f.smoothing})
	s.sweeps(s.fits, 3, learn)
}

// criterion returns half of Akaike's information criterion (AIC) of the fit to all rows: the negative log-likelihood
// plus the effective degrees of freedom. If the dispersion is estimated, the former is n/2·log(dispersion), up to a
// constant.
func (s *search) criterion() float64 {
	f := s.fits[0]
	n := float64(f.rows())
	value := float64(n * f.meanLoss())
	if f.derive(0); !f.likelihood {
		value = float64(n / 2 * linalg.Log(f.outputs[0].dispersion))
	}
	for _, o := range f.outputs {
		value += o.freedom()
	}
	return value
}

func (f *fit) addCurves() {
	for _, o := range f.outputs {
		for curve := range f.lines {
			// A curve of only two knots adds nothing to its line.
			if s := f.shapes[curve]; s.size > 2 || s.monotone != 0 || f.axis(curve).Chain() < 2 {
				o.terms = append(o.terms, &term{part: part{class: curveParts, w: make([]float64, s.size)}, shape: s, curve: curve})
			}
		}
	}
}

// tune multiplies the penalties of a class of parts by step or 1/step, repeatedly, as long as the validation loss
// falls. Weakening them takes more evidence than strengthening, since it risks overfitting. If the curves' penalties
// fall, those of the slopes fall too, which keeps the two in balance.
func (s *search) tune(c class) {
	const step, mostSteps = 3.0, 8
	best, steps := s.fits[1:], 0
	if len(best) == 0 {
		return
	}
	for directions := []float64{1 / step, step}; steps < mostSteps; steps++ {
		var trials []*fit
		for _, by := range directions {
			for _, f := range clones(best) {
				if f.factors[c] *= by; c == curveParts && by < 1 {
					f.factors[linearParts] *= by
				}
				trials = append(trials, f)
			}
		}
		s.sweeps(trials, 2, false)
		if n := len(best); len(trials) > n && linalg.Sum(heldOut(trials[n:])) < linalg.Sum(heldOut(trials[:n])) {
			trials, directions = trials[n:], directions[1:]
		}
		trials, directions = trials[:len(best)], directions[:1]
		gain, z := advantage(heldOut(trials), heldOut(best))
		weaker := directions[0] < 1
		if z < 0.3 || weaker && (z < 0.7 || best[0].likelihood && s.nats(gain) < 2.5) || gain < negligible*s.unit() {
			break
		}
		best = trials
	}
	if steps > 0 {
		s.fits = append(clones(s.fits[:1]), best...)
		s.fits[0].factors = best[0].factors
		s.sweeps(s.fits[:1], 2*steps, false)
	}
}

// addPairs adds pairs in rounds, while they lower the validation loss.
func (s *search) addPairs() {
	m, all := &s.plan.Job.Model, s.fits[0]
	limit := min(maxPairs, maxPenalties/len(all.outputs)-len(all.lines))
	if m.Interactions != nil {
		limit = min(*m.Interactions, maxPenalties/len(all.outputs)-len(all.lines))
	}
	if !m.GAM || limit <= 0 {
		return
	}
	pairs, without := all.allPairs(), s.fits
	for _, f := range s.fits {
		f.underdispersed = true
	}
	for round := range maxRounds {
		before, proposals := s.fits, make([][]proposal, len(s.fits))
		s.fits = clones(before)
		s.each(s.fits, func(i int, f *fit) { proposals[i] = f.screen(pairs, proposed) })
		for i, f := range s.fits {
			for _, x := range proposals[i] {
				if p := pairs[x.pair]; p.shape == nil {
					p.shape = newShape(f.Basis, []int{p.a.axis, p.b.axis})
				}
			}
			f.propose(pairs, proposals[i], limit)
		}
		if len(proposals[0]) == 0 {
			s.fits = before
			break
		}
		s.sweeps(s.fits, 3, true)
		s.sharpen(true)
		gain, z := advantage(heldOut(s.fits), heldOut(before))
		if gain < 0 && round == 0 {
			s.tune(pairParts)
			gain, z = advantage(heldOut(s.fits), heldOut(before))
		}
		if gain < 0 && (z < -1 || round == 0) {
			s.fits = before
		}
		if gain < worthwhile*s.unit() {
			break
		}
	}
	if len(s.fits[0].pairs()) > 0 {
		s.tune(pairParts)
		if _, z := advantage(heldOut(s.fits), heldOut(without)); z < 0.5 {
			s.fits = without
		}
	}
}
