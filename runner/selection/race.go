package selection

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// entry is a variant with its fits, which are those of the first few folds.
type entry struct {
	job.Variant
	fits    []TrialResult
	ahead   []TrialResult // those of the next folds, which extend has yet to accept
	failure string
	patient bool // its trees have a lower rate than those of other trials
}

// try validates a variant on the first fold. It returns nil if the variant is invalid, fails, or was tried before.
func (s *search) try(v job.Variant) *entry {
	if slices.ContainsFunc(s.entries, func(e *entry) bool { return reflect.DeepEqual(e.Variant, v) }) || !s.accepts(v) {
		return nil
	}
	e := &entry{Variant: v}
	if e.failure = s.extend(e, 1); s.err == nil { // an error of the Trainer says nothing about the variant
		s.entries = append(s.entries, e)
	}
	if e.failure != "" {
		return nil
	}
	return e
}

// vary tries a changed copy of an entry's variant.
func (s *search) vary(e *entry, change func(*job.Variant)) *entry {
	v := e.Variant
	change(&v)
	return s.try(v)
}

// challenge returns the better of an entry and a changed copy of it.
func (s *search) challenge(e *entry, change func(*job.Variant)) *entry {
	return s.better(e, s.vary(e, change))
}

// trainAhead trains all folds that some entries lack of the given number together.
func (s *search) trainAhead(folds int, entries ...*entry) {
	var trials []Trial
	var owners []*entry
	for _, e := range entries {
		for fold := len(e.fits) + len(e.ahead); fold < folds; fold++ {
			trials, owners = append(trials, s.trial(e, fold)), append(owners, e)
		}
	}
	if trials == nil || s.err != nil {
		return
	}
	var fits []TrialResult
	s.asked = append(s.asked, trials...)
	fits, s.err = s.train(trials, s.likely(entries))
	for i, fit := range fits {
		owners[i].ahead = append(owners[i].ahead, fit)
	}
}

// extend trains an entry until it has the given number of folds. If it cannot, it returns the reason.
func (s *search) extend(e *entry, folds int) (failure string) {
	s.trainAhead(folds, e)
	for fold := len(e.fits); fold < folds; fold++ {
		if s.err != nil {
			return s.err.Error()
		}
		fit := e.ahead[0]
		differs := func(other *entry) bool { return fold < len(other.fits) && len(other.fits[fold].Rows) != len(fit.Rows) }
		switch {
		case fit.Error != "":
			return fit.Error
		case len(fit.Rows) == 0 || slices.ContainsFunc(s.entries, differs):
			return "it cannot read the same validation rows as the other candidates"
		case slices.ContainsFunc(fit.Rows, func(o metric.Outcome) bool { return !(lossOf(&o) < math.Inf(1)) }):
			return "its validation loss is not finite"
		}
		e.fits, e.ahead, s.work = append(e.fits, fit), e.ahead[1:], s.work+s.workOf(fit)
	}
	return ""
}

// iterationWork estimates the work of one tree for each output, as the number of cells that they visit. The fixed costs
// are like those of some further rows and columns.
func (s Space) iterationWork() int {
	const fixedRows, fixedColumns = 2000, 10
	return (s.Rows + fixedRows) * (s.Columns + fixedColumns) * s.Outputs
}

// workOf estimates the work of a fit. An additive model takes about as long as additiveTrees trees.
func (s *search) workOf(fit TrialResult) int {
	const additiveTrees = 100
	return s.iterationWork() * max(fit.Trees, additiveTrees)
}

const (
	// budget is the work after which close races get no further folds.
	budget = 200_000_000
	// A relative gain below negligible never justifies a more complex model. One above substantial is worth further
	// folds to find, and a change of the family even while it is in doubt.
	negligible, substantial = 0.002, 0.02
	// Trees gain more from further rows than additive models do. So they are credited with this share of the loss for
	// each doubling from the sample to all rows. The credit is limited, or trees would win on any data that is large
	// enough, although an additive model goes on learning rare categories too.
	creditPerDoubling, creditedDoublings = 0.005, 5
	// The job also has a lower learning rate than a trial, and its folds back. That gains the more, the more trees the
	// trial could use, and about creditOfLongest if it used all.
	creditOfLongest = 0.03
)

// better returns the challenger if it clearly beats the incumbent, which is usually the simpler of the two. While that is
// in doubt, both are validated on further folds. Either may be nil.
func (s *search) better(incumbent, challenger *entry) *entry {
	if incumbent == nil || challenger == nil {
		return cmp.Or(incumbent, challenger)
	}
	d, limit := s.contest(incumbent, challenger), budget
	switch {
	case s.isSmall() && !s.IsWide(): // a fold takes little time, and says little
		limit += s.work
	case incumbent.Family == challenger.Family: // the race between the families matters most, and comes last
		limit /= 4
	case s.isLarge():
		limit = s.work + 2*budget
	}
	for d.isOpen() && d.folds < Folds && !s.ByTime && s.work < limit {
		s.trainAhead(d.folds+1, incumbent, challenger)
		if s.extend(incumbent, d.folds+1) != "" || s.extend(challenger, d.folds+1) != "" {
			break
		}
		d = s.contest(incumbent, challenger)
	}
	needed := d.standardError
	switch toward := towardTrees(incumbent, challenger); {
	case toward < 0: // an additive model may win by the level of later rows too, since only it follows a trend
	case toward == 0 && challenger.Loss == "mse" && incumbent.Loss != "mse":
		// With a logarithmic link, one unusual row can get a huge prediction. Validation seldom has such a row, so the
		// doubt counts for the squared loss.
		d.gain, needed = d.gain+float64(needed/2), 0
	case s.ByTime && s.isLarge() && toward > 0 && 0 < s.Years && s.Years < 1:
		// No model can learn the seasons yet, so keeping the last level, as trees do, is more than luck.
		needed = max(needed, substantial)
	case s.ByTime: // a single period can favor a model by chance, in a way that its own rows do not show
		needed = max(1.5*needed, substantial+max(0, levelError(incumbent)-levelError(challenger))/d.loss)
	case toward > 0 && s.isLarge() && incumbent.Words == nil:
		// The job has half as many rows again as a trial. Trees gain more from those, so the doubt counts for them.
		d.gain, needed = d.gain+min(needed, substantial), 0
	case toward > 0:
		needed = min(needed, substantial)
	}
	if d.gain > max(negligible, needed) {
		return challenger
	}
	return incumbent
}

// betterOnAllRows is better for a richer model that needs many rows to pay off. If the sample has only a part of the
// rows, that model is the incumbent, unless the table is wide and both need many rows.
func (s *search) betterOnAllRows(simpler, richer *entry) *entry {
	if s.Doublings > 0 && !s.IsWide() {
		return s.better(richer, simpler)
	}
	return s.better(simpler, richer)
}

// periods is the number of parts of the latest rows that count as independent of each other.
const periods = 8

// levelError returns the part of an entry's mean squared error that is due to missing the mean label of each period.
// Who comes closest to the level of a series is mostly luck, so that alone must not win a race.
func levelError(e *entry) float64 {
	rows := e.fits[0].Rows
	if !isRegression(&rows[0]) {
		return 0
	}
	var squares, total float64
	for period := range slices.Chunk(rows, (len(rows)+periods-1)/periods) {
		var excess, weight float64
		for _, o := range period {
			excess, weight = excess+float64(o.Weight*(o.Prediction-o.Label)), weight+o.Weight
		}
		squares, total = squares+excess*excess/weight, total+weight
	}
	return squares / total
}

// contest is compare with a credit for what trees gain between a trial and the job, less what the other model gains.
func (s *search) contest(a, b *entry) difference {
	d := s.compare(a, b)
	length := max(s.lengthOf(a), s.lengthOf(b))
	if !s.isLarge() || a.patient || b.patient { // the rate of its trials is closer to that of the job
		length *= length
	}
	credit := float64(creditPerDoubling * float64(min(s.Doublings, creditedDoublings)))
	credit += float64(creditOfLongest * length)
	credit -= s.linearCredit(a) + s.linearCredit(b)
	d.gain += float64(credit * towardTrees(a, b))
	return d
}

// difference compares two entries on the folds that both have.
type difference struct {
	folds, rows int
	loss        float64 // the mean loss of the first entry
	// gain is by how much the loss of the second entry is lower. It and its standard error are fractions of loss.
	gain, standardError float64
}

// isOpen reports whether the true gain may be nothing, but may also be substantial.
func (d difference) isOpen() bool {
	const fewRows = 150
	doubt := float64(1.5 * d.standardError)
	if d.rows < fewRows { // these often lack the large losses, which make up most of the standard error
		doubt += doubt
	}
	return d.gain-doubt < 0 && d.gain+doubt > substantial
}

// compare pairs the losses of two entries row by row, which cancels the noise that they share. Neighbors in time are
// not independent, so under a split by time the standard error is that of a few periods, and not of the rows.
func (s *search) compare(a, b *entry) difference {
	d := difference{folds: min(len(a.fits), len(b.fits))}
	var gains, weights []float64 // of each row or period
	var loss float64
	// Copies are no further evidence, so a row with hundreds of them must not decide a race.
	const mostCopies = 5
	copies := map[[3]float64]int{}
	for fold := range d.folds {
		rows, size := a.fits[fold].Rows, 1
		if s.ByTime {
			size = (len(rows) + periods - 1) / periods
		}
		for i := range rows {
			if i%size == 0 {
				gains, weights = append(gains, 0), append(weights, 0)
			}
			own, weight := lossOf(&rows[i]), rows[i].Weight
			other := lossOf(&b.fits[fold].Rows[i])
			if key := [3]float64{rows[i].Label, own, other}; s.ByCopies {
				if copies[key]++; copies[key] > mostCopies {
					continue
				}
			}
			gains[len(gains)-1] += float64(weight * (own - other))
			weights[len(weights)-1] += weight
			loss += float64(weight * own)
		}
		d.rows += len(rows)
	}
	gain, weight, squares := linalg.Sum(gains), linalg.Sum(weights), 0.0
	for i := range gains {
		deviation := gains[i] - gain*weights[i]/weight
		squares += float64(deviation * deviation)
	}
	loss = max(loss, 1e-100) // a perfect model must not make the ratios infinite
	d.loss, d.gain, d.standardError = loss/weight, gain/loss, math.Sqrt(squares)/loss
	// Trees stop where the validation rows say, so they have fitted a parameter to each fold. As in AIC, that flatters
	// the sum of log losses by about 1, and the sum of squared errors by two average ones.
	optimism := float64(d.folds) / max(float64(d.rows)*d.loss, float64(10*d.folds))
	if isRegression(&a.fits[0].Rows[0]) {
		optimism = float64(2*d.folds) / float64(d.rows)
	}
	d.gain = min(1, d.gain-float64(optimism*towardTrees(a, b)))
	return d
}

// towardTrees returns 1 if only the second entry has trees, -1 if only the first has, and otherwise 0.
func towardTrees(a, b *entry) float64 {
	has := map[job.Family]float64{job.TreeFamily: 1}
	return has[b.Family] - has[a.Family]
}

func isRegression(o *metric.Outcome) bool {
	return o.Kind != metric.Classification && o.Kind != metric.Multiclass
}

// lossOf returns the log loss of a row, or its squared error. The latter can compare regressions with different losses,
// since they all predict the mean.
func lossOf(o *metric.Outcome) float64 {
	if !isRegression(o) {
		return o.Loss
	}
	residual := o.Prediction - o.Label
	return float64(residual * residual)
}

// constantFor returns the constant model that is best for the validation rows of an entry: their mean label, or the
// shares of their classes.
func constantFor(e *entry) *entry {
	var labels, weight float64
	classes := map[int32]float64{}
	for _, fit := range e.fits {
		for _, o := range fit.Rows {
			labels, weight = labels+float64(o.Weight*o.Label), weight+o.Weight
			classes[o.Actual] += o.Weight
		}
	}
	// Its job is a linear model whose penalty leaves only the intercept.
	constant := &entry{Variant: job.Variant{Family: job.ConstantFamily, Settings: []string{"model.l2=1e9"}}}
	for _, fit := range e.fits {
		rows := slices.Clone(fit.Rows)
		for i := range rows {
			rows[i].Prediction, rows[i].Loss = labels/weight, -linalg.Log(classes[rows[i].Actual]/weight)
		}
		constant.fits = append(constant.fits, TrialResult{Rows: rows})
	}
	return constant
}

// Explain says why the candidate with the lowest loss was not chosen. It returns "" if that one was chosen.
func (s Space) Explain(candidates []job.Candidate) string {
	chosen := (&job.Selection{Candidates: candidates}).Chosen()
	lowest := chosen
	for i, c := range candidates {
		if c.Value != nil && *c.Value < *lowest.Value {
			lowest = &candidates[i]
		}
	}
	if lowest == chosen {
		return ""
	}
	choseTrees, refusedTrees := chosen.Family == job.TreeFamily, lowest.Family == job.TreeFamily
	var why string
	switch {
	case choseTrees && !refusedTrees:
		why = "trees gain more from the full training than from a trial"
	case refusedTrees && !choseTrees && (s.IDGain > 0 || s.IsWide() && s.Doublings > 0):
		why = "a model with so many weights gains more from the rows beyond this sample"
	case s.ByTime:
		why = "such a lead on the latest rows can be the luck of one period"
	default:
		why = "its lead is too small or too uncertain to count"
	}
	return fmt.Sprintf("The %s of %q is lower, but %s.", lowest.Metric, lowest.Name, why)
}
