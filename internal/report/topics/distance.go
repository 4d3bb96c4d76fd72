package topics

import (
	"math"

	"parley/internal/linalg"
)

// maxPairs limits the pairs of probabilities that are compared for the distances, to about a second of work.
// All pairs would be 5·10¹⁰ for 1,000 topics and 100,000 terms.
const maxPairs = 50_000_000

// magnitudes counts, for each term, the topics in which its probability has each binary exponent. Level i has
// the probabilities in [2⁻ⁱ, 2¹⁻ⁱ), and the last level also the smaller ones above 0.
type magnitudes [32][]int32

func newMagnitudes(terms int) *magnitudes {
	m := new(magnitudes)
	for level := range m {
		m[level] = make([]int32, terms)
	}
	return m
}

func (m *magnitudes) add(p []float64) {
	for c, x := range p {
		if x > 0 {
			m[min(max(1023-int(math.Float64bits(x)>>52), 0), len(m)-1)][c]++
		}
	}
}

// threshold returns the smallest probability to keep in the termIndex: the lowest power of 2, or 0, at which there are
// at most limit pairs of kept probabilities of the same term.
func (m *magnitudes) threshold(limit int64) float64 {
	topics, pairs := make([]int64, len(m[0])), int64(0)
	for level, counts := range m {
		for c, count := range counts {
			n := int64(count)
			pairs += n*topics[c] + n*(n-1)/2
			topics[c] += n
		}
		if pairs > limit {
			return math.Ldexp(1, 1-level)
		}
	}
	return 0
}

// termIndex is an inverted index of p(term|topic). It keeps the probabilities that reach a threshold, and
// replaces the others of each term by their mean. With a threshold of 0 it is exact.
type termIndex struct {
	topics    int
	threshold float64
	kept      [][]posting // by term, with ascending topics
	rest      []float64   // by term, the sum of the probabilities that are not kept
}

type posting struct {
	topic int
	p     float64
}

func newTermIndex(terms, topics int, threshold float64) *termIndex {
	return &termIndex{topics: topics, threshold: threshold, kept: make([][]posting, terms), rest: make([]float64, terms)}
}

func (x *termIndex) add(topic int, given []float64) {
	for c, p := range given {
		if p >= x.threshold && p > 0 {
			x.kept[c] = append(x.kept[c], posting{topic, p})
		} else {
			x.rest[c] += p
		}
	}
}

// background returns the probability of a term in the topics that are not kept.
func (x *termIndex) background(term int) float64 {
	return x.rest[term] / float64(max(x.topics-len(x.kept[term]), 1))
}

// divergences returns the matrix of Jensen-Shannon divergences between the topics, in nats:
//
//	JS(p, q) = Σ f(p[term], q[term]),  f(a, b) = (a ln a + b ln b)/2 - m ln m,  m = (a+b)/2
//
// A term adds nothing where both topics have its background. So each topic is first compared with the
// background, and the sum of two such results is then corrected for the terms that both topics keep.
func (x *termIndex) divergences() []float64 {
	n := x.topics
	d, alone := make([]float64, n*n), make([]float64, n)
	var correction []float64
	for term, kept := range x.kept {
		b := x.background(term)
		correction = correction[:0]
		for i, e := range kept {
			f := (xLogX(e.p)+xLogX(b))/2 - xLogX((e.p+b)/2)
			alone[e.topic] += f
			correction = append(correction, xLogX(e.p)/2-f)
			row := d[e.topic*n:][:n]
			for j, other := range kept[:i] {
				row[other.topic] += correction[i] + correction[j] - xLogX((e.p+other.p)/2)
			}
		}
	}
	for i := range n {
		for j := range i {
			d[i*n+j] = max(0, d[i*n+j]+alone[i]+alone[j])
			d[j*n+i] = d[i*n+j]
		}
	}
	return d
}

func xLogX(x float64) float64 {
	if x == 0 {
		return 0
	}
	return x * math.Log(x)
}

// saliency returns p(term)·KL(p(topic|term) ‖ p(topic)) for each term (Chuang, Manning and Heer, 2012).
func (x *termIndex) saliency(shares, overall []float64) []float64 {
	s := make([]float64, len(overall))
	for term, kept := range x.kept {
		if overall[term] == 0 {
			continue
		}
		others := 1.0
		for _, e := range kept {
			s[term] += shares[e.topic] * xLogX(e.p/overall[term])
			others -= shares[e.topic]
		}
		s[term] = overall[term] * (s[term] + others*xLogX(x.background(term)/overall[term]))
	}
	return s
}

// classicalMDS returns the first two principal coordinates of n points, given the matrix of their distances,
// which it overwrites.
func classicalMDS(d []float64, n int) [][2]number {
	at := make([][2]number, n)
	if n < 2 {
		return at
	}
	means, mean := make([]float64, n), 0.0
	for i := range d {
		d[i] *= d[i]
		means[i/n] += d[i] / float64(n)
		mean += d[i] / float64(n*n)
	}
	for i := range d {
		d[i] = (means[i/n] + means[i%n] - d[i] - mean) / 2
	}
	values, vectors := linalg.NewSpectrum(d, n).Eigen(n)
	for axis := range 2 {
		if values[axis] < 1e-12 { // rounding error, which the map would magnify
			break
		}
		scale := math.Copysign(math.Sqrt(values[axis]), vectors[axis])
		for i := range at {
			at[i][axis] = number(scale * vectors[i*n+axis])
		}
	}
	return at
}
