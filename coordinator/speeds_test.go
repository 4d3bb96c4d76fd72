package coordinator

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// noisyJob is a meteredJob whose workers follow the speeds, and whose passes take random times.
type noisyJob struct {
	*meteredJob
	random *rand.Rand
	// Each trainer's time is multiplied by a log-normal factor. spread is the standard deviation of its logarithm,
	// memory its correlation with that of the pass before, and pauses the share of passes that take three times as long.
	spread, memory, pauses float64
	drift                  [4]float64
	shares                 []int
	moves                  int
}

// step places the workers, and runs a pass in which each trainer is slower than usual by a factor.
func (j *noisyJob) step(factors ...float64) {
	var capacities []capacity
	for _, node := range j.nodes {
		capacities = append(capacities, j.members.capacityOf(node))
	}
	j.shares = sharesOf(capacities, len(j.workers.all), j.workers.teamCost)
	rest, moved := j.workers.all, false
	for i, share := range j.shares {
		j.drift[i] = j.memory*j.drift[i] + math.Sqrt(1-j.memory*j.memory)*j.spread*j.random.NormFloat64()
		seconds := float64(share) / 4 * factors[i] * math.Exp(j.drift[i])
		if j.random.Float64() < j.pauses {
			seconds *= 3
		}
		for _, w := range rest[:share] {
			if w.node != j.nodes[i] {
				w.node, w.term, moved = j.nodes[i], w.term+1, true
			}
			w.status.Round = j.passes*meteredRounds + 1
			w.status.Busy += time.Duration(seconds * float64(time.Second))
		}
		rest = rest[share:]
	}
	if moved {
		j.moves++
	}
	j.passes++
	j.measure(j.nodes, 1e6)
}

// Equal trainers with noisy times hardly ever exchange workers. After all that noise, trainers that are really slow
// still lose workers soon, and get them back when they recover.
func TestSpeedsUnderNoise(t *testing.T) {
	const seeds, passes = 30, 260
	for _, c := range []struct {
		spread, memory, pauses float64
		moves, delay           float64 // the limits of the mean number of moves, and of passes until the relief
	}{
		{0.15, 0, 0, 0.1, 3},
		{0.3, 0, 0, 1, 5},
		{0.3, 0.7, 0, 3.5, 20},
		{0.2, 0, 0.05, 2.5, 10},
		{0.5, 0.3, 0, 3.5, 20},
	} {
		moves, delay := 0.0, 0.0
		for seed := range uint64(seeds) {
			j := &noisyJob{meteredJob: newMeteredJob("lsi"), random: rand.New(rand.NewPCG(seed, 1)),
				spread: c.spread, memory: c.memory, pauses: c.pauses}
			for range passes {
				j.step(1, 1, 1, 1)
			}
			moves += float64(j.moves) / seeds
			third := []float64{1, 4}[seed%2] // two slow trainers take turns at being the slowest
			for ; j.shares[3] > 2 && j.passes < 2*passes; delay += 1.0 / seeds {
				j.step(1, 1, third, 4)
			}
			for j.shares[3] > 0 && j.shares[3] < 3 { // one without workers is not measured
				if j.step(1, 1, 1, 1); j.passes > 4*passes {
					t.Fatalf("%+v, seed %d: the shares are still %v long after the recovery", c, seed, j.shares)
				}
			}
		}
		t.Logf("%+v: %.1f moves, and relief after %.1f passes", c, moves, delay)
		if moves > c.moves || delay > c.delay {
			t.Error("that is too many")
		}
	}
}
