package lda

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg/topicmath"
)

// EM ends in local optima in which one real subject has two topics, or a topic has no subject, while another topic
// mixes two subjects. So worker 0 periodically merges redundant topics into others, and splits mixed topics into the
// freed ones.
//
// Both cases are recognized by a topic's top terms: those with a probability of at least topProbability, which occur
// too often to be overfitted. A topic whose top terms have less than leastTopShare of its tokens is too flat to judge,
// and is left alone.
const topProbability, leastTopShare = 0.002, 0.05

// After seeding, the topics are reorganized up to reorganizations times, every reorganizeEvery rounds. All workers
// gather evidence in the evidenceRounds rounds before each time.
const reorganizations, reorganizeEvery, evidenceRounds = 4, 24, 16

// Schedule reports whether a round gathers evidence, and whether it reorganizes the topics and clears the evidence. A
// warm start never reorganizes, so that its topics keep their numbers.
func Schedule(j *job.Job, perEpoch, round int64) (gathers, reorganizes bool) {
	since := round - SeedingRounds(j, perEpoch)
	if j.Model.Init != "" || since <= 0 || since > reorganizations*reorganizeEvery || round+reorganizeEvery >= perEpoch*int64(j.Run.Epochs) {
		return false, false
	}
	return since%reorganizeEvery >= reorganizeEvery-evidenceRounds, since%reorganizeEvery == 0
}

// evidence has the statistics that reveal redundant and mixed topics, one element per topic. It is stored in the tail's
// second slot, and counts only the tokens of each topic's top terms.
type evidence struct {
	// cohesion counts the tokens that follow another top-term token of the topic in the same document. It is near 0 for
	// a topic of unrelated terms.
	cohesion []float32
	// dispersion is the same count, but only for tokens that repeat a term, each weighted by the inverse of its
	// probability. Once multiplied by the total probability of the top terms, it equals cohesion if all documents draw
	// from one distribution, and is twice as large for two subjects without common terms.
	dispersion []float32
}

func evidenceOf(slot []float32, topics int) *evidence {
	return &evidence{slot[:topics], slot[topics : 2*topics]}
}

// add adds the evidence of a document whose E-step has just run.
func (e *evidence) add(d *pruned, values []float32) {
	width := topicmath.Padded(len(d.Topics))
	for q, k := range d.Topics {
		if d.counts[q] < 1 {
			continue
		}
		var tokens, squares, repeats float32
		for j, n := range values {
			if p, share := d.table[j*width+q], d.shares[j*width+q]; p >= topProbability {
				square := float32(min(n, 1) * n * share * share)
				tokens, squares, repeats = tokens+float32(n*share), squares+square, repeats+square*max(0, n-1)/p
			}
		}
		e.cohesion[k] += (float32(tokens*tokens) - squares) / max(1, tokens)
		e.dispersion[k] += repeats / max(1, tokens)
	}
}

// overlaps sums the Bhattacharyya coefficients between the topics' distributions over terms, or over documents.
type overlaps struct {
	topics int
	sums   []float32
}

func newOverlaps(topics int) *overlaps { return &overlaps{topics, make([]float32, topics*topics)} }

// add adds one term's or one document's counts in the given topics.
func (o *overlaps) add(topics []uint32, counts []float32) {
	for i, a := range topics {
		for j, b := range topics {
			o.sums[int(a)*o.topics+int(b)] += float32(math.Sqrt(float64(counts[i]) * float64(counts[j])))
		}
	}
}

func (o *overlaps) total(k int) float64 { return float64(o.sums[k*o.topics+k]) }

// distance returns 1 minus the Bhattacharyya coefficient of two topics: 0 for equal distributions, and 1 for disjoint
// ones. Each topic gets pseudoCount of mass that the other lacks, so that little data cannot make them look close.
func (o *overlaps) distance(a, b int, pseudoCount float64) float64 {
	return 1 - float64(o.sums[a*o.topics+b])/math.Sqrt((o.total(a)+pseudoCount)*(o.total(b)+pseudoCount))
}

// termOverlaps returns the overlaps of the topics over their top terms, among the terms of a batch.
func termOverlaps(terms []batchTerm, scale []float32) *overlaps {
	o := newOverlaps(len(scale))
	var topics []uint32
	var probabilities []float32
	counts := make([]float32, len(scale))
	for _, t := range terms {
		t.counts.Expand(counts) // the caller has checked the topics
		topics, probabilities = topics[:0], probabilities[:0]
		for k, n := range counts {
			if n*scale[k] >= topProbability {
				topics, probabilities = append(topics, uint32(k)), append(probabilities, n*scale[k])
			}
		}
		o.add(topics, probabilities)
	}
	return o
}

// Moves lists changes to the topics, each as three topic numbers. The first topic is merged into the second, and is
// then refilled with a part of the third.
type Moves []float32

// Valid reports whether the moves are well formed.
func (m Moves) Valid(topics int) bool {
	return len(m)%3 == 0 && !slices.ContainsFunc(m, func(k float32) bool { return !(k >= 0 && k < float32(topics)) })
}

// Apply applies the moves to a vector with one count per topic. half is the fraction of a split topic that is moved.
func (m Moves) Apply(counts []float32, half float32) {
	for ; len(m) > 0; m = m[3:] {
		freed, merged, split := int(m[0]), int(m[1]), int(m[2])
		counts[merged] += counts[freed]
		counts[freed], counts[split] = half*counts[split], (1-half)*counts[split]
	}
}

// rating says what merging a topic into its nearest larger topic would lose, and what splitting it would gain.
type rating struct {
	topic, nearest int
	loss, gain     float64 // both are measured in tokens
	relativeLoss   float64 // loss divided by the topic's tokens
}

// rate rates the topics that have enough top terms. Two topics are near each other if they share either their terms or
// their documents.
func (e *evidence) rate(totals []float32, terms, documents *overlaps, documentTokens float64) (all []rating) {
	ratios := make([]float64, len(totals))
	for k := range ratios {
		ratios[k] = terms.total(k) * float64(e.dispersion[k]/max(1, e.cohesion[k]))
	}
	// Compare with the median topic, since real documents repeat terms in every topic.
	usual := max(1, slices.Sorted(slices.Values(ratios))[(len(ratios)-1)/2])
	for k, total := range totals {
		if terms.total(k) < leastTopShare {
			continue
		}
		r, least := rating{topic: k, nearest: slices.Index(totals, largest(totals))}, 1.0
		for other := range totals {
			if distance := terms.distance(k, other, 1e-6) * documents.distance(k, other, documentTokens); totals[other] > total && distance < least {
				r.nearest, least = other, distance
			}
		}
		cohesion := max(0, float64(e.cohesion[k])) / terms.total(k) // extrapolate from the top terms to all terms
		r.loss, r.gain = least*cohesion, (min(2, ratios[k]/usual)-1)*cohesion
		r.relativeLoss = r.loss / float64(total)
		all = append(all, r)
	}
	return all
}

// A topic is redundant if its relative loss is below redundantShare times the upper quartile of all topics. It is
// merged only if splitting another topic gains more than leastGain times its loss.
const redundantShare, leastGain = 0.6, 2

// chooseMoves pairs the most redundant topics with the most mixed ones. Several may be merged into one, but otherwise a
// topic is part of only one move.
func chooseMoves(ratings []rating) (moves Moves) {
	mixed, changed, grown := slices.Clone(ratings), map[int]bool{}, map[int]bool{}
	slices.SortStableFunc(mixed, func(a, b rating) int { return cmp.Compare(b.gain, a.gain) })
	slices.SortStableFunc(ratings, func(a, b rating) int { return cmp.Compare(a.relativeLoss, b.relativeLoss) })
	for _, r := range ratings {
		if r.relativeLoss >= redundantShare*ratings[len(ratings)*3/4].relativeLoss {
			break
		}
		isFree := func(m rating) bool { return !changed[m.topic] && !grown[m.topic] && m.topic != r.nearest }
		at := slices.IndexFunc(mixed, func(m rating) bool { return isFree(m) && m.topic != r.topic })
		if isFree(r) && !changed[r.nearest] && at >= 0 && mixed[at].gain > leastGain*r.loss {
			changed[r.topic], changed[mixed[at].topic], grown[r.nearest] = true, true, true
			moves = append(moves, float32(r.topic), float32(r.nearest), float32(mixed[at].topic))
		}
	}
	return moves
}
