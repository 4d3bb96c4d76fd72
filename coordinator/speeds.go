package coordinator

// This file rebalances a running job when one trainer turns out to be slower than its cores suggest. The
// trainingWorkflow has it measure with each Tick. readspeeds.go does the same for the phases before training.
//
// A pass is one epoch of a full-batch method, in whose first round the workers compute on all their rows. A trainer's
// share is its number of workers. Its capacity (capacity.go) is its number of cores and their speed, relative to the
// fastest node's. For n workers it takes capacity.time(n) = max(n, cores) / cores / speed, in multiples of the time
// that a core of speed 1 takes for one worker. sharesOf finds the shares that minimize the longest of these times, the
// makespan. Placement follows member.speed, whereas member.latestSpeed is only reported.

import (
	"fmt"
	"math"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/param"
)

// speedMeter measures how long each trainer takes for a pass of a full-batch method. When other shares would shorten
// the job enough, it changes the speeds of the members, and placement moves the workers and ranges accordingly
// (docs/adr/0051-blocks-and-shares.md).
//
// It compares the trainers over a window of passes in which no worker has moved. A window that speaks for other shares
// is a possible imbalance, and the following windows are averaged with it until the evidence suffices or is gone. How
// much suffices depends on the noise, which the meter learns from imbalances that have passed by themselves and from
// its own moves.
type speedMeter struct {
	*jobContext
	// workers report the time that their trainers have computed.
	workers *workerSet
	// terms are those of the workers in the current window. Another term means that a worker has moved.
	terms []param.Term
	// start has each trainer's reading at the start of the window. It is nil if none is open.
	start map[param.NodeID]passReading
	// recent has each trainer's last two readings. A trainer that waits for the others is one pass ahead of them, so
	// its previous reading is the one to compare.
	recent map[param.NodeID][2]passReading
	// imbalance has the windows so far that speak for other shares. It is zero if the last one did not.
	imbalance imbalance
	// noise is the most evidence that a recent imbalance has had. One that has moved workers counts too, so that each
	// move in a series needs twice the evidence of the one before.
	noise float64
}

// imbalance collects consecutive windows whose mean speaks for other shares.
type imbalance struct {
	// windows is their number.
	windows float64
	// logs has the sum of the logarithms of each trainer's seconds per pass. A single long pause weighs less in the
	// geometric mean than in the arithmetic one.
	logs map[param.NodeID]float64
	// evidence is the highest value so far of the number of windows times the logarithm of the factor by which their
	// mean exceeds the threshold for a move. A lasting difference makes it grow with every window, and noise does not.
	evidence float64
}

// add adds a window, and returns each trainer's mean seconds per pass.
func (s *imbalance) add(seconds map[param.NodeID]float64) map[param.NodeID]float64 {
	s.windows++
	if s.logs == nil {
		s.logs = map[param.NodeID]float64{}
	}
	means := map[param.NodeID]float64{}
	for node, x := range seconds {
		s.logs[node] += linalg.Log(x)
		means[node] = linalg.Exp(s.logs[node] / s.windows)
	}
	return means
}

// closeImbalance forgets the current imbalance, if there is one, and counts its evidence as noise.
func (s *speedMeter) closeImbalance() {
	s.noise = max(s.noise, s.imbalance.evidence)
	s.imbalance = imbalance{}
}

// passReading is a trainer's total computing time after some passes.
type passReading struct {
	// workers is the number of workers that the trainer has.
	workers int
	// passes is the number of passes that the job had finished there.
	passes int64
	// busy is how long the trainer had computed by then, for all its workers, since they were assigned
	// (WorkerStatus.Busy).
	busy time.Duration
}

const (
	// minWindow is how long the slowest trainer must have computed in a window, so that brief pauses do not count.
	minWindow = 500 * time.Millisecond
	// mixedPasses is the least length of a window if the trainers are not compared over exactly the same passes. Passes
	// differ in cost, and this many average out the difference.
	mixedPasses = 8
	// worthwhileTime is the share of its length to which a move must shorten a pass. A higher value would balance more
	// finely, but move workers more often.
	worthwhileTime = 0.85
	// minEvidence is the evidence that a move needs without noise. That is one window if the move halves the time of a
	// pass, and two if it saves a good third.
	minEvidence = 0.5
	// noiseFactor times the noise is needed in addition.
	noiseFactor = 2
	// noiseDecay multiplies the noise after each window, which halves it in 230 windows.
	noiseDecay = 0.997
	// recoveryFactor is how many times as fast as its share assumes a trainer must be to count as recovered. It is well
	// above 1, so that variation does not move workers back and forth.
	recoveryFactor = 1.7
	// movePasses is the cost of moving a worker, in passes: fetching and parsing its rows on the new trainer takes
	// about as long as that many passes over them. Boosted trees must also be applied to them: see kind.Method.Replay.
	movePasses = 8
	// expectedPasses is the least estimate of the remaining passes, whose number is unknown since a method stops when
	// it converges. Otherwise the estimate is the number done so far. It exceeds movePasses, so that an early move can
	// pay.
	expectedPasses = 12
)

// read returns the reading of each trainer, as of the same pass where that is known. It returns nil unless every worker
// has finished a round where it is now.
func (s *speedMeter) read() map[param.NodeID]passReading {
	readings := map[param.NodeID]passReading{}
	perEpoch := s.data.plan.PerEpoch
	terms := make([]param.Term, len(s.workers.all))
	least := int64(math.MaxInt64)
	for i, w := range s.workers.all {
		if w.state != assigned || w.status.Busy == 0 {
			return nil
		}
		r := readings[w.node]
		r.workers++
		if r.workers == 1 { // an epoch begins with its pass, which has ended once a worker is beyond that round
			r.passes = int64((w.status.Round + perEpoch - 1) / perEpoch)
			r.busy = w.status.Busy
		}
		readings[w.node] = r
		terms[i] = w.term
		least = min(least, r.passes)
	}
	if !slices.Equal(terms, s.terms) {
		s.terms = terms
		s.start = nil
		s.recent = map[param.NodeID][2]passReading{}
		s.imbalance = imbalance{}
	}
	for node, r := range readings {
		recent := s.recent[node]
		if recent[1].passes != r.passes {
			recent = [2]passReading{recent[1], r}
			s.recent[node] = recent
		}
		if r.passes > least && recent[0].passes == least {
			readings[node] = recent[0]
		}
	}
	return readings
}

// measure closes the window if it is long enough, and may then change the speeds. trainers are all that may have
// workers, and target is the last round of the job.
func (s *speedMeter) measure(trainers []param.NodeID, target param.Round) {
	now := s.read()
	if len(now) < 2 || len(trainers) < 2 {
		return
	}
	samePass := areOfSamePass(now)
	// A window whose readings are all of one pass can be shorter (see mixedPasses), so such a start replaces a mixed
	// one.
	if s.start == nil || samePass && !areOfSamePass(s.start) {
		s.start = now
		return
	}
	seconds := map[param.NodeID]float64{}
	longest := time.Duration(0)
	done := int64(0)
	for node, r := range now {
		passes := r.passes - s.start[node].passes
		busy := r.busy - s.start[node].busy
		if passes < 1 || busy <= 0 || !samePass && passes < mixedPasses {
			return
		}
		seconds[node] = busy.Seconds() / float64(passes)
		longest = max(longest, busy)
		done = max(done, r.passes)
	}
	if longest >= minWindow {
		s.start = now
		s.noise = float64(s.noise * noiseDecay)
		left := min(int64(target/s.data.plan.PerEpoch)-done, max(done, expectedPasses))
		s.rebalance(trainers, s.imbalance.add(seconds), done, left)
	}
}

// areOfSamePass reports whether all readings are of the same pass.
func areOfSamePass(readings map[param.NodeID]passReading) bool {
	passes := map[int64]bool{}
	for _, r := range readings {
		passes[r.passes] = true
	}
	return len(passes) == 1
}

// rebalance derives the trainers' speeds from their seconds per pass. It stores them in the members, which makes
// placement move workers, only if the time saved over passesLeft passes exceeds the cost of the moves, and the evidence
// stands out from the noise.
func (s *speedMeter) rebalance(trainers []param.NodeID, seconds map[param.NodeID]float64,
	passesDone, passesLeft int64) {
	capacities := make([]capacity, len(trainers))
	held := make([]int, len(trainers))
	unit := 0.0 // the seconds for which a core of speed 1 computes a worker's pass
	slowest := trainers[0]
	for i, node := range trainers {
		capacities[i] = s.members.capacityOf(node)
		held[i] = s.start[node].workers
		if held[i] == 0 { // it keeps the speed that it had last
			continue
		}
		// own is the seconds for which one core of this trainer computes a worker's pass. The least of them becomes
		// unit.
		own := seconds[node] / capacity{cores: capacities[i].cores, speed: 1}.time(held[i])
		capacities[i].speed = 1 / own
		if unit == 0 || own < unit {
			unit = own
		}
		if seconds[node] > seconds[slowest] {
			slowest = node
		}
	}
	// The event is about the trainer that has recovered by the largest factor, or else about the slowest.
	subject, recovery := slowest, 0.0
	for i, node := range trainers {
		if held[i] == 0 {
			continue
		}
		capacities[i].speed *= unit
		s.members.find(node).latestSpeed = capacities[i].speed
		// Among many trainers, one that has recovered shortens a pass only a little. It still gets its share back.
		factor := capacities[i].speed / s.members.capacityOf(node).speed / recoveryFactor
		if factor > max(1, recovery) {
			subject, recovery = node, factor
		}
	}
	// A trainer sends sums of its workers' contributions, and the division decides how many. teamCost is the time for
	// sending one, in workers that a core computes meanwhile, and sharesOf weighs it against an even division.
	shares := sharesOf(capacities, len(s.workers.all), s.workers.teamCost)
	loading := 0.0 // the longest time for which a trainer would load the rows of its new workers
	// Replay is the fraction of each past epoch's work that a worker repeats when it moves, as for boosted trees.
	passesOfMove := movePasses + float64(s.data.plan.Job.Method().Replay*float64(passesDone))
	for i, c := range capacities {
		loading = max(loading, passesOfMove*c.time(max(0, shares[i]-held[i])))
	}
	before, after := makespan(capacities, held), makespan(capacities, shares)
	// excess is the factor by which the gain exceeds the threshold for a move. Like loading, the times are in multiples
	// of unit.
	// recovery is 0 unless a trainer has recovered, and then justifies a move that gains less.
	excess := max(worthwhileTime*before/after, recovery)
	if unit == 0 || excess <= 1 || after >= before || (before-after)*float64(passesLeft) < loading {
		s.closeImbalance()
		return
	}
	evidence := float64(s.imbalance.windows * linalg.Log(excess))
	s.imbalance.evidence = max(s.imbalance.evidence, evidence)
	if evidence < minEvidence+float64(noiseFactor*s.noise) {
		return
	}
	s.closeImbalance()
	for i, node := range trainers {
		s.members.find(node).speed = capacities[i].speed
	}
	if subject != slowest {
		s.emit(Event{
			Kind:    "balance",
			Code:    artifact.CodeWorkersMoved,
			Node:    subject,
			Message: fmt.Sprintf("node %s is faster than it was: moving workers to it", subject),
		})
		return
	}
	s.emit(Event{
		Kind: "balance",
		Code: artifact.CodeWorkersMoved,
		Node: slowest,
		Message: fmt.Sprintf(
			"node %s takes %.2g s for a pass, and the others wait for it: moving workers, "+
				"which should shorten a pass to %.2g s",
			slowest, seconds[slowest], after*unit),
	})
}
