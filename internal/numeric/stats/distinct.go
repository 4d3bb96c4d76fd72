package stats

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg"
)

// This file has two estimators of the number of distinct values.

const registerBits = 14

// HyperLogLog estimates the number of distinct values within about 1% (Flajolet, Fusy, Gandouet and Meunier, 2007).
type HyperLogLog [1 << registerBits]uint8

// Add counts a value by its hash.
func (h *HyperLogLog) Add(hash uint64) {
	register := &h[hash>>(64-registerBits)]
	*register = max(*register, uint8(1+bits.LeadingZeros64(hash<<registerBits|1<<(registerBits-1))))
}

// Merge adds the values of g.
func (h *HyperLogLog) Merge(g *HyperLogLog) {
	for i, rank := range g {
		h[i] = max(h[i], rank)
	}
}

// Estimate returns the estimated number of distinct hashes.
func (h *HyperLogLog) Estimate() int64 {
	const m = 1 << registerBits
	sum := 0.0
	for _, rank := range h {
		sum += math.Ldexp(1, -int(rank))
	}
	estimate := 0.7213 / (1 + 1.079/m) * m * m / sum
	if empty := bytes.Count(h[:], []byte{0}); estimate < 2.5*m && empty > 0 { // linear counting
		estimate = m * linalg.Log(m/float64(empty))
	}
	return int64(math.Round(estimate))
}

// sampledValues is the size of a DistinctSample. It gives a standard error of about 6%.
const sampledValues = 256

// DistinctSample counts the rows of the distinct values with the smallest hashes (Bar-Yossef and others, 2002). It is
// coarser than a HyperLogLog, but it tells for certain that no value recurs, as in a column of row numbers. The result
// does not depend on the order of the values. The zero value is empty.
type DistinctSample struct {
	rows    int64
	sampled []hashCount // by ascending hash
}

type hashCount struct {
	hash uint64
	rows int64
}

// Add counts n rows of a value by its hash.
func (s *DistinctSample) Add(hash uint64, n int64) {
	s.rows += n
	if len(s.sampled) < sampledValues || hash <= s.sampled[sampledValues-1].hash {
		s.insert(hashCount{hash, n})
	}
}

func (s *DistinctSample) insert(v hashCount) {
	at, found := slices.BinarySearchFunc(s.sampled, v.hash, func(e hashCount, hash uint64) int {
		return cmp.Compare(e.hash, hash)
	})
	if found {
		s.sampled[at].rows += v.rows
	} else if at < sampledValues {
		s.sampled = slices.Insert(s.sampled[:min(len(s.sampled), sampledValues-1)], at, v)
	}
}

// Merge adds the values of t.
func (s *DistinctSample) Merge(t *DistinctSample) {
	s.rows += t.rows
	for _, v := range t.sampled {
		s.insert(v)
	}
}

// Estimate returns the number of distinct values. It is exact for a few values, and if none recurs.
func (s *DistinctSample) Estimate() int64 {
	if len(s.sampled) < sampledValues {
		return int64(len(s.sampled))
	}
	var rows int64
	for _, v := range s.sampled {
		rows += v.rows
	}
	// The mean count of the sampled values gives the better estimate, unless they miss one that fills many rows. The
	// density of their hashes shows that.
	byCounts := float64(s.rows) * sampledValues / float64(rows)
	byHashes := (sampledValues - 1) * 0x1p64 / float64(s.sampled[sampledValues-1].hash)
	if 0.7*byHashes < byCounts && byCounts < 1.4*byHashes {
		return int64(math.Round(byCounts))
	}
	return int64(min(byHashes, float64(s.rows)))
}

// Code encodes or decodes s.
func (s *DistinctSample) Code(c *Codec) {
	c.Counts(&s.rows)
	before := uint64(0)
	CodeList(c, &s.sampled, func(v *hashCount) {
		v.hash = before + c.Uvarint(v.hash-before)
		v.rows = c.Positive(v.rows)
		c.Require(v.hash >= before)
		before = v.hash
	})
	c.Require(len(s.sampled) <= sampledValues)
}
