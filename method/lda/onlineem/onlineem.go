// Package onlineem is the training method of model.kind lda: online expectation maximization (Cappé and
// Moulines, 2009). Workers push the expected counts of their mini-batches (lda.Learner), and the servers
// keep a moving average of them. The range of the tail also learns the priors, and decides when training
// ends. docs/adr/0037-topic-models.md has the reasons.
package onlineem

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/method/lda"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// Method has the settings of a job.
type Method struct {
	Job      *job.Job
	PerEpoch int64
	Tail     param.Key // the first parameter after the last term
}

// Pulled returns the floats that workers pull per parameter: 1 for dense counts, and 0 for sparse counts, which a
// trainer.PackedLearner pulls in packed form.
func (m Method) Pulled() int {
	if m.Job.SparseCounts() {
		return 0
	}
	return 1
}

// Worker returns nil, as for every mini-batch method.
func (Method) Worker(*trainer.Host) trainer.FullBatch { return nil }

// Server returns the update rule of a range.
func (m Method) Server(span param.Span) ps.Method {
	switch dense := (rule{method: m, tail: span.Lo >= m.Tail}); {
	case !m.Job.SparseCounts():
		return dense
	case dense.tail:
		return sparseTail{dense}
	}
	return sparseMethod{method: m}
}

// rule is the update rule for dense counts. It has one slot for the counts. In a warm start, a second slot has the
// earlier model's counts, which never decay.
type rule struct {
	optim.Rule // always nil, since workers take no local steps
	method     Method
	tail       bool
}

func (r rule) Slots() int {
	if r.method.Job.Model.Init != "" {
		return 2
	}
	return 1
}

func (rule) Pulled() int { return 1 }
func (rule) Pushed() int { return 1 }
func (rule) Lazy() bool  { return false }

// Local is true because a worker without rows still contributes to the tail.
func (rule) Local() bool { return true }

// Combine implements optim.Rule.
func (r rule) Combine(dst, src, change []float32, _ []uint32, round optim.RoundInfo, _ int) {
	m, n := r.method, len(change)
	var before []float32
	if r.tail {
		before = append(before, src[:n]...)
	}
	earlier := src[n:]
	if round.Turn == 0 {
		earlier = src[:len(earlier)]
	}
	copy(dst[n:], earlier)
	rate, rounds := m.rate(round.Turn), float64(m.PerEpoch)
	if m.Job.IsStream() {
		rate, rounds = m.streamRate(round)
	}
	topicmath.Blend(dst[:n], src[:n], change, float32(1-rate), float32(rate*rounds))
	if len(earlier) > 0 {
		topicmath.Blend(dst[:n], dst[:n], dst[n:], 1, float32(rate))
	}
	if topics := m.Job.Model.Topics; r.tail {
		m.advance(lda.TailOf(dst[:n], topics), lda.TailOf(before, topics), lda.TailOf(change, topics), round.Turn)
	}
}

// sparseTail is the update rule of the tail's range if the counts are sparse. It inserts a second slot, which sums the
// evidence for merging and splitting topics, and the sample weights.
type sparseTail struct{ rule }

func (r sparseTail) Slots() int { return r.rule.Slots() + 1 }
func (sparseTail) Pulled() int  { return 2 }
func (sparseTail) Pushed() int  { return 2 }

// Combine implements optim.Rule.
func (r sparseTail) Combine(dst, src, change []float32, _ []uint32, round optim.RoundInfo, _ int) {
	m, n := r.method, len(change)/2
	own := slices.Concat(src[:n], src[2*n:])
	r.rule.Combine(own, own, change[:n], nil, round, 0)
	copy(dst, own[:n])
	copy(dst[2*n:], own[n:])
	linalg.Add(dst[n:2*n], src[n:2*n], change[n:])
	if _, reorganizes := lda.Schedule(m.Job, m.PerEpoch, round.Turn); reorganizes {
		clear(dst[n : 2*n-lda.WeightSums])
		lda.Moves(change[n+1:][:int(change[n])]).Apply(lda.TailOf(dst[:n], m.Job.Model.Topics).Totals, 0.5)
	}
}

// rate returns the weight of a round in the moving average of the counts. Early on it falls like 1/√t. High rates let
// the topics reorganize, but make them forget rare terms unless each topic sees enough documents in a round, so the
// rate also grows with the documents per topic. Later it falls like 1/t, which averages the last few percent of all
// rounds. It never falls below 0.7 per pass, so the average spans about a pass at most.
func (m Method) rate(round int64) float64 {
	if round == 0 || m.PerEpoch == 1 { // a round that has all rows needs no averaging
		return 1
	}
	t, run := float64(round+1), &m.Job.Run
	early := min(max(float64(run.Batch*run.Workers)/float64(4*m.Job.Model.Topics), 0.25), 4)
	return min(1, max(1/t, min(math.Sqrt(early/t), 14*m.patience()/t), 0.7/float64(m.PerEpoch)))
}

// patience returns the factor by which the schedule is stretched. It grows with the number of random topics, since
// those take longer to settle than seeded ones.
func (m Method) patience() float64 { return float64(64+lda.RandomTopics(m.Job.Model.Topics)) / 64 }

// streamDocuments is about the largest number of recent documents over which a stream's topics are averaged.
const streamDocuments = 1 << 17

// streamRate is like rate, but for a stream, whose rounds differ in size. It also returns how many rounds of this size
// the counts stand for. The average spans the last third of the rounds, since no later pass brings back rare terms.
func (m Method) streamRate(round optim.RoundInfo) (rate, rounds float64) {
	if round.Steps == 0 { // no rows
		return 0, 0
	}
	rows, seen := float64(round.Rows), float64(round.Seen)
	early := min(max(rows/float64(4*m.Job.Model.Topics), 0.25), 4)
	t := seen / rows
	return min(1, max(1/t, min(math.Sqrt(early/t), 3/t), rows/streamDocuments)), min(seen, streamDocuments) / rows
}

// advance updates the priors and the training progress in the tail after a round.
func (m Method) advance(next, before, pushed lda.Tail, round int64) {
	model, pass := &m.Job.Model, round/m.PerEpoch
	withheld := lda.Withholds(m.Job, pass, before)
	alpha, eta := lda.Priors(model, before)
	// Learn the priors only after seeding has settled, and only while the counts do not include the held-out documents.
	if round >= lda.SeedingRounds(m.Job, m.PerEpoch)*3/2 && (withheld || pass == 0) {
		if model.Alpha == 0 {
			alpha = adapt(alpha, pushed.Progress[lda.AlphaUsed], pushed.Progress[lda.AlphaExpected])
		}
		if model.Eta == 0 {
			eta = adapt(eta, pushed.Progress[lda.EtaUsed], pushed.Progress[lda.EtaExpected])
		}
	}
	buffer.Fill(next.Alpha, alpha)
	*next.Eta, *next.Progress = eta, *before.Progress
	p := next.Progress
	p[lda.HeldLoss] += pushed.Progress[lda.HeldLoss]
	p[lda.HeldTokens] += pushed.Progress[lda.HeldTokens]
	if (round+1)%m.PerEpoch != 0 {
		return
	}
	loss := p[lda.HeldLoss] / max(p[lda.HeldTokens], 1e-9)
	switch {
	case p[lda.Phase] == lda.LastPass:
		p[lda.Phase] = lda.Done
	case withheld && pass > 0 && round >= m.minRounds() && model.Tolerance > 0 && float64(p[lda.PreviousLoss]-loss) < model.Tolerance:
		p[lda.Phase] = lda.LastPass
	}
	p[lda.PreviousLoss], p[lda.PassTokens] = loss, p[lda.HeldTokens]
	p[lda.HeldLoss], p[lda.HeldTokens] = 0, 0
}

// minRounds returns the first round at which training may stop. The last topics need time after they are seeded.
func (m Method) minRounds() int64 {
	const rounds, passes = 128, 30
	return lda.SeedingRounds(m.Job, m.PerEpoch) + min(int64(rounds*m.patience()), passes*m.PerEpoch)
}

// adapt takes a damped EM step for a prior: it multiplies it by (used/expected)^step. Pseudo-counts keep the ratio
// steady on small data.
func adapt(prior, used, expected float32) float32 {
	const pseudoCount, step = 10, 0.3
	ratio := (float64(used) + pseudoCount) / (float64(expected) + pseudoCount)
	return float32(min(max(float64(prior)*linalg.Exp(float64(step*linalg.Log(ratio))), 1e-5), 10))
}
