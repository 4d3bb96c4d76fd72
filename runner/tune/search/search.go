package search

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// Search proposes the settings of one batch of trials after another.
type Search struct {
	dimensions []Dimension
	trials     int
	batch      int // see SetBatch
	random     *rand.Rand
	tried      []trial
	seen       map[string]bool
}

// trial is an evaluated point, with a coordinate in [0, 1] for each dimension.
type trial struct {
	at   []float64
	loss float64 // NaN if the trial has failed
}

// New returns a search with a budget of the given number of trials.
func New(dimensions []Dimension, trials int, seed uint64) *Search {
	return &Search{dimensions: dimensions, trials: trials, batch: 1, random: rand.New(rand.NewPCG(seed, 0)),
		seen: map[string]bool{}}
}

// SetBatch sets how many settings the Gaussian process proposes before it sees their losses. Larger batches can run
// side by side, but find less in the same number of trials, since their trials do not learn from each other.
func (s *Search) SetBatch(size int) { s.batch = max(1, size) }

// Settings are a value for each dimension.
type Settings struct {
	Values []string
	at     []float64
}

// Observe records the loss of settings, or NaN if their trial failed.
func (s *Search) Observe(x Settings, loss float64) { s.tried = append(s.tried, trial{x.at, loss}) }

// NextBatch returns settings that it has not returned before, up to a limit, or none if the space is exhausted. They do
// not depend on each other's losses, so they can be tried side by side. Observe all of them before the next call.
func (s *Search) NextBatch(limit int) (batch []Settings) {
	var process *gaussianProcess
	switch initial := s.initialTrials() - len(s.tried); {
	case s.coversGrid():
	case initial > 0:
		limit = min(limit, initial)
	default:
		limit, process = min(limit, s.batch), s.fit()
	}
	for range limit {
		x, ok := s.next(process)
		if !ok {
			break
		}
		if batch = append(batch, x); process != nil {
			process = process.believing(s.coordinates(x.at))
		}
	}
	return batch
}

// next returns new settings: the most promising ones if there is a process that knows of any.
func (s *Search) next(process *gaussianProcess) (x Settings, ok bool) {
	if s.coversGrid() {
		return s.nextOnGrid()
	}
	if process != nil {
		if x, ok = s.bestCandidate(process); ok && s.isNew(x) {
			return x, true
		}
	}
	return s.nextQuasiRandom()
}

// coversGrid reports whether the trials suffice for all settings.
func (s *Search) coversGrid() bool { return s.gridSize() > 0 && s.gridSize() <= s.trials }

// gridSize returns the number of distinct settings, or 0 if there are too many to enumerate.
func (s *Search) gridSize() int {
	n := 1
	for i := range s.dimensions {
		if n *= s.dimensions[i].Size(); n > 1<<20 || n == 0 {
			return 0
		}
	}
	return n
}

// initialTrials returns the number of quasi-random trials before the Gaussian process is used. They fill whole
// batches.
func (s *Search) initialTrials() int {
	least := max(3, min(2+2*len(s.dimensions), s.trials/2))
	return (least + s.batch - 1) / s.batch * s.batch
}

func (s *Search) settings(at []float64) Settings {
	x := Settings{at: at}
	for i := range s.dimensions {
		x.Values = append(x.Values, s.dimensions[i].at(at[i]))
	}
	return x
}

func (x *Settings) name() string { return strings.Join(x.Values, "\x00") }

// isNew marks settings as proposed, and reports whether they were new.
func (s *Search) isNew(x Settings) bool {
	name := x.name()
	defer func() { s.seen[name] = true }()
	return !s.seen[name]
}

// nextOnGrid does a grid search in which the last dimension varies fastest.
func (s *Search) nextOnGrid() (Settings, bool) {
	n, all := len(s.seen), s.gridSize()
	if n >= all {
		return Settings{}, false
	}
	at := make([]float64, len(s.dimensions))
	for i := len(at) - 1; i >= 0; i-- {
		size := s.dimensions[i].Size()
		at[i] = (float64(n%size) + 0.5) / float64(size)
		if s.dimensions[i].Values == nil {
			at[i] = float64(n%size) / float64(max(1, size-1))
			if d := &s.dimensions[i]; d.LogScale { // integers are not evenly spaced on a log scale
				at[i] = math.Log((d.From+float64(n%size))/d.From) / math.Log(d.To/d.From)
			}
		}
		n /= size
	}
	x := s.settings(at)
	return x, s.isNew(x)
}

// nextQuasiRandom returns the next unused point of a low-discrepancy sequence, in which each coordinate advances by a
// fixed irrational step.
func (s *Search) nextQuasiRandom() (Settings, bool) {
	const attempts = 1000
	for i := range attempts {
		if x := s.settings(s.quasiRandomPoint(len(s.seen) + i)); s.isNew(x) {
			return x, true
		}
	}
	return Settings{}, false
}

// quasiRandomPoint returns point n of the low-discrepancy sequence.
func (s *Search) quasiRandomPoint(n int) []float64 {
	// The positive root of x^(d+1) = x + 1 gives the steps with the lowest discrepancy.
	root, d := 1.5, float64(len(s.dimensions))
	for range 50 {
		root = math.Pow(1+root, 1/(d+1))
	}
	at := make([]float64, len(s.dimensions))
	for i := range at {
		_, at[i] = math.Modf(0.5 + float64(n+1)*math.Pow(root, -float64(i+1)))
	}
	return at
}

// candidates is the number of random points that are compared before each trial.
const candidates = 1000

// bestCandidate returns the candidate with the highest expected improvement.
func (s *Search) bestCandidate(f *gaussianProcess) (best Settings, ok bool) {
	top := slices.MinFunc(s.tried, func(a, b trial) int {
		// cmp.Compare puts NaN first. Negating and swapping its arguments keeps the order of numbers, and puts NaN
		// last.
		return cmp.Compare(-b.loss, -a.loss)
	})
	most := math.Inf(-1)
	for i := range candidates {
		at := make([]float64, len(s.dimensions))
		width := []float64{0, 0.02, 0.1, 0.3}[i%4] // of a step from the best point; 0 samples the whole space
		for j := range at {
			if at[j] = s.random.Float64(); width > 0 {
				at[j] = min(max(top.at[j]+width*s.random.NormFloat64(), 0), 1)
			}
		}
		x := s.settings(at)
		if s.seen[x.name()] {
			continue
		}
		if gain := f.expectedImprovement(s.coordinates(at)); gain > most {
			best, most, ok = x, gain, true
		}
	}
	return best, ok && most > minImprovement
}

// minImprovement is the smallest useful expected improvement, in standard deviations of the losses so far. Below it the
// search explores instead.
const minImprovement = 1e-3

func (s *Search) coordinates(at []float64) (all []float64) {
	for i := range s.dimensions {
		all = s.dimensions[i].coordinates(all, at[i])
	}
	return all
}
