// Package topicmath has the kernels of LDA and NMF. It follows the rules of package linalg, except
// that sums are in float32: every function gives the same bits with SIMD and without.
//
// A table has a row of K numbers for each term, one after the other. Kernels work on whole vectors of 8,
// so they get vectors of Padded(K) numbers that end with zeros, and touch up to 7 numbers behind a row.
// Those must exist and be finite.
package topicmath

import "parley/internal/linalg"

// useSIMD says that the SIMD kernels are used.
var useSIMD = linalg.Kernels() != "portable"

const badLength = "topicmath: slices differ in length"

// Padded returns the length of a vector for so many topics.
func Padded(topics int) int { return (topics + 7) &^ 7 }

// Terms are the nonzeros of a document. Their number is a multiple of 4.
type Terms struct {
	starts []uint32 // the offset of each term's row in a table
	last   uint32   // the largest of them
	Counts []float32
	Ratios []float32 // the counts, until Expect sets them
}

// Set sets the terms to the nonzeros of a sparse row, for tables with rows of the given width. It pads them to a
// multiple of 4 with counts of 0.
func (t *Terms) Set(index []uint32, values []float32, width int) {
	t.starts, t.Counts = t.starts[:0], append(t.Counts[:0], values...)
	largest := uint32(0)
	for _, i := range index {
		t.starts, largest = append(t.starts, i*uint32(width)), max(largest, i)
	}
	if uint64(largest)*uint64(width) >= 1<<32 {
		panic("topicmath: a table has more than 2^32 elements")
	}
	t.last = largest * uint32(width)
	for len(t.starts)%4 != 0 {
		t.starts, t.Counts = append(t.starts, t.last), append(t.Counts, 0)
	}
	t.Ratios = append(t.Ratios[:0], t.Counts...)
}

// check panics unless a table has the rows of the terms, for a vector. It reports whether there are any.
func (t *Terms) check(table, vector []float32) bool {
	n := len(t.starts)
	if len(vector) == 0 || len(vector)%8 != 0 || len(t.Counts) != n || len(t.Ratios) != n || n > 0 && int(t.last)+len(vector) > len(table) {
		panic(badLength)
	}
	return n > 0
}

// Expect is the E-step of a mixture, and returns the sum of the ratios. For each term and its row of the table:
//
//	ratio = count / (row·theta + shift)
//	sums += ratio * row
func (t *Terms) Expect(sums, table, theta []float32, shift float32) float32 {
	if len(sums) != len(theta) {
		panic(badLength)
	}
	var lanes [4]float32
	switch {
	case !t.check(table, theta):
	case useSIMD:
		expectSIMD(&sums[0], &t.Ratios[0], &table[0], &t.starts[0], &t.Counts[0], &theta[0], len(theta), len(t.starts)/4, &shift, &lanes)
	default:
		t.expect(sums, table, theta, shift, &lanes)
	}
	return (lanes[0] + lanes[1]) + (lanes[2] + lanes[3])
}

func (t *Terms) expect(sums, table, theta []float32, shift float32, lanes *[4]float32) {
	for i, start := range t.starts {
		t.Ratios[i] = t.Counts[i] / (dot(table[start:][:len(theta)], theta) + shift)
		lanes[i%4] += t.Ratios[i]
	}
	t.Gather(sums, table)
}

// Gather adds a multiple of each term's row to sums:
//
//	sums += ratio * row
func (t *Terms) Gather(sums, table []float32) {
	switch {
	case !t.check(table, sums):
	case useSIMD:
		gatherSIMD(&sums[0], &table[0], &t.starts[0], &t.Ratios[0], len(sums), len(t.starts)/4)
	default:
		for at := 0; at < len(t.starts); at += 4 {
			r, starts := t.Ratios[at:at+4], t.starts[at:at+4]
			a, b, c, d := table[starts[0]:], table[starts[1]:], table[starts[2]:], table[starts[3]:]
			for k := range sums {
				sums[k] += (float32(r[0]*a[k]) + float32(r[1]*b[k])) + (float32(r[2]*c[k]) + float32(r[3]*d[k]))
			}
		}
	}
}

// Prefetch starts to load the rows of the first terms, in a table of some width, into the cache. Of long rows
// the processor loads the rest by itself.
func (t *Terms) Prefetch(table []float32, width, terms int) {
	if useSIMD && terms > 0 {
		prefetchSIMD(&table[0], &t.starts[:terms][0], min(width+15, 128), terms)
	}
}

func dot(x, y []float32) float32 {
	var s [8]float32
	for k := range x {
		s[k&7] += float32(x[k] * y[k])
	}
	return sumLanes(&s)
}

func sumLanes(s *[8]float32) float32 {
	return ((s[0] + s[1]) + (s[2] + s[3])) + ((s[4] + s[5]) + (s[6] + s[7]))
}

// Scatter adds a multiple of x to the row of each term:
//
//	row += ratio * x
func (t *Terms) Scatter(table, x []float32) {
	switch {
	case !t.check(table, x):
	case useSIMD:
		scatterSIMD(&table[0], &t.starts[0], &t.Ratios[0], &x[0], len(x), len(t.starts))
	default:
		for i, start := range t.starts {
			row := table[start:][:len(x)]
			for k := range row {
				row[k] += float32(t.Ratios[i] * x[k])
			}
		}
	}
}

// vectors returns how many of n leading elements the SIMD kernels take.
func vectors(n int) int {
	if useSIMD {
		return n &^ 7
	}
	return 0
}

// tiny is the least number that Blend keeps. Counts that decay would become subnormal, which is slow.
const tiny = 1e-12

// Blend mixes numbers that are not negative:
//
//	dst[i] = a*x[i] + b*y[i], or 0 if that is below 1e-12
func Blend(dst, x, y []float32, a, b float32) {
	if len(x) != len(dst) || len(y) != len(dst) {
		panic(badLength)
	}
	done := vectors(len(dst))
	if done > 0 {
		blendSIMD(&dst[0], &x[0], &y[0], done, &[3]float32{a, b, tiny})
	}
	for i := done; i < len(dst); i++ {
		if dst[i] = float32(a*x[i]) + float32(b*y[i]); dst[i] < tiny {
			dst[i] = 0
		}
	}
}

// Assign is a sweep of collapsed variational inference (CVB0; Asuncion et al., 2009) over the terms of a document. A
// token's topics follow from those of the other tokens. table and shares have a padded row for each term, and topics
// has the sum of the shares times the counts. For one term after the other:
//
//	topics -= count * shares
//	shares = row * (topics + max(count-1, 0)*shares + prior)
//	weight = Σ shares
//	shares /= weight
//	topics += count * shares
func Assign(shares, topics, weights, table, counts, prior []float32) {
	n := len(topics)
	if n == 0 || n%8 != 0 || len(prior) != n || len(weights) != len(counts) || len(table) != n*len(counts) || len(shares) != len(table) {
		panic(badLength)
	}
	if useSIMD && len(counts) > 0 {
		assignSIMD(&shares[0], &topics[0], &weights[0], &table[0], &counts[0], &prior[0], n, len(counts))
		return
	}
	for i, count := range counts {
		var s [8]float32
		shares, row, others := shares[i*n:][:n], table[i*n:][:n], max(count-1, 0)
		for k, share := range shares {
			topics[k] = max(topics[k]-float32(count*share), 0)
			shares[k] = float32((float32(others*share) + prior[k] + topics[k]) * row[k])
			s[k&7] += shares[k]
		}
		weights[i] = sumLanes(&s)
		for k, by := 0, 1/weights[i]; k < n; k++ {
			shares[k] = float32(shares[k] * by)
			topics[k] += float32(shares[k] * count)
		}
	}
}
