package boost

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/objective"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
	"parley/trainer"
)

// This file has the first round of a job with statistics, in which trainers and ranges sum the rows of each category.

// rowTerms returns what each row adds to the sums of its categories: its weight, and its weighted residual for each
// output. A residual is the negative gradient of the loss under the model without trees, so it suits every loss, and
// accounts for offsets and exposures. The mean of a category is then its Newton step, up to a constant factor.
// margins are those of that model.
func rowTerms(null *gbdt.Model, bias []float32, rows *batch.CSR, margins []float64) (terms []float64) {
	residuals, terms := slices.Clone(margins), make([]float64, 0, len(margins)+rows.Rows())
	if null.Loss.Function != nil {
		objective.DeriveAll(null.Loss.Function, make([]float64, len(margins)), residuals, make([]float64, len(margins)), rows.Labels)
	}
	for i, label := range rows.Labels {
		weight, own := batch.Weight(rows.Weights, i), residuals[i*len(bias):][:len(bias)]
		count := weight
		switch {
		case null.Loss.Function == nil:
			linalg.Softmax(own, own)
			if class, found := slices.BinarySearch(null.Labels, label); found {
				own[class]--
			}
		case null.Loss.Labels == objective.Counts: // the information of a row is its mean to the power 2-p
			count *= linalg.Exp(float64((2 - null.Loss.Power) * (margins[i] - float64(bias[0]))))
		}
		terms = append(terms, count)
		for _, gradient := range own {
			terms = append(terms, -weight*gradient)
		}
	}
	return terms
}

// Terms are summed in fixed point, with termOne steps for the term of a typical row. maxTerm keeps the sums of 2³² rows
// within 63 bits, and only clips outliers of over 250,000 times the usual size.
const (
	termBits = 12
	termOne  = 1 << termBits
	maxTerm  = 1 << 30
)

// termUnit returns the size of a step of term j, in the units of categorySums. residual is statisticsSetup.Residual.
func termUnit(j int, residual float64) float64 {
	if j == 0 {
		return 1.0 / termOne
	}
	return residual / termOne
}

// quantize stores a row's terms in fixed point.
func (s *statisticsSetup) quantize(dst []int32, terms []float64) {
	for j, x := range terms {
		// A term is NaN only if the loss is not finite, which the first tree reports.
		if dst[j] = 0; !math.IsNaN(x) {
			dst[j] = int32(math.RoundToEven(max(-maxTerm, min(x/(s.Typical*termUnit(j, s.Residual)), maxTerm))))
		}
	}
}

// tally has the fixed-point sums of one feature over some rows. Only the cells that have rows are stored: each as its
// distance from the previous one, followed by its sums.
type tally struct {
	index        int // into statisticsSetup.Features
	cells, width int
	// countShift is the number of low bits that are 0 in the first sum of all cells, and so are not stored. Without
	// weights, that sum is a number of rows times termOne, and then mostly takes one byte in place of two or three.
	countShift int
	data       []byte
}

func (t *tally) code(c *stats.Codec) {
	// The countShift shares an integer with the width, so that it is 0 in the checkpoints of release 0.6.0, which have
	// only the width. That is below widths, since only jobs of up to mostStatisticOutputs outputs have statistics.
	const widths = 1 << 8
	const _ uint = widths - (2 + mostStatisticOutputs) // does not compile if a width could reach widths
	format := t.countShift*widths + t.width
	stats.CodeInts(c, &t.index, &t.cells, &format)
	t.countShift, t.width = format/widths, format%widths
	c.Require(t.width > 0 && t.cells > 0 && t.cells <= maxIntegers/max(1, t.width) && t.countShift <= termBits)
	t.data = c.Bytes(t.data)
}

// set stores dense sums.
func (t *tally) set(sums []int64) {
	counts := int64(termOne) // this bit limits the shift
	for at := 0; at < len(sums); at += t.width {
		counts |= sums[at]
	}
	t.countShift = bits.TrailingZeros64(uint64(counts))
	data, next := make([]byte, 0, len(sums)), 0
	for cell := range t.cells {
		own := sums[cell*t.width:][:t.width]
		if own[0] == 0 && !slices.ContainsFunc(own[1:], func(x int64) bool { return x != 0 }) {
			continue
		}
		data = binary.AppendUvarint(data, uint64(cell-next))
		next = cell + 1
		data = binary.AppendVarint(data, own[0]>>t.countShift)
		for _, x := range own[1:] {
			data = binary.AppendVarint(data, x)
		}
	}
	t.data = data
}

// fill sets a tally to what count adds to dense sums of 0. The features of a round share their memory through buffers,
// since a scratch would keep it for too long.
func (t *tally) fill(buffers *trainer.BufferPool[int64], count func(sums []int64)) {
	sums := buffers.Get(t.cells * t.width)
	defer buffers.Put(sums)
	clear(sums)
	count(sums)
	t.set(sums)
}

// addTally adds the stored sums to dense ones, each times the factor for its place in a cell, and reports whether they
// are well-formed.
func addTally[Sum int64 | float32, Factor int64 | float64](sums []Sum, t *tally, factors []Factor) bool {
	data, width := t.data, len(factors)
	factors = slices.Clone(factors)
	factors[0] *= Factor(int64(1) << t.countShift)
	for at, cell := 0, 0; at < len(data); cell++ {
		gap, end := readUvarint(data, at)
		if cell += int(min(gap, uint64(t.cells))); end < 0 || (cell+1)*width > len(sums) {
			return false
		}
		own := sums[cell*width:][:width]
		for j, factor := range factors {
			var x uint64
			if x, end = readUvarint(data, end); end < 0 {
				return false
			}
			own[j] += Sum(Factor(int64(x>>1)^-int64(x&1)) * factor) // undoes the zigzag encoding
		}
		at = end
	}
	return true
}

// readUvarint returns the uvarint at a position and its end, which is -1 if it is malformed. Nearly all have one to four
// bytes, in no order that a processor could predict, so these are decoded without branches.
func readUvarint(data []byte, at int) (x uint64, end int) {
	if at+4 <= len(data) {
		word := binary.LittleEndian.Uint32(data[at:])
		if stops := ^word & 0x80808080; stops != 0 {
			word &= stops ^ (stops - 1)
			return uint64(word&0x7f | word>>1&0x3f80 | word>>2&0x1fc000 | word>>3&0xfe00000), at + 1 + bits.TrailingZeros32(stops)>>3
		}
	}
	x, n := binary.Uvarint(data[at:])
	if n <= 0 {
		return 0, -1
	}
	return x, at + n
}

// emptyTally returns the tally of feature s.Statistics.Features[i] over no rows.
func (s *setup) emptyTally(i int) tally {
	f := &s.Features[s.Statistics.Features[i]]
	return tally{index: i, cells: int(f.End-f.First+1) * categoryCells, width: s.width()}
}

// tallyWords returns the number of sums of all features.
func (s *setup) tallyWords() (n int) {
	for i := range s.Statistics.Features {
		t := s.emptyTally(i)
		n += t.cells * t.width
	}
	return n
}

// tallyBlocks returns the encoded tallies of the rows of some blocks for each range. The ranges share the features.
func (s *setup) tallyBlocks(blocks []*block, rows, ranges int) [][]byte {
	tallies := make([]tally, len(s.Statistics.Features))
	var buffers trainer.BufferPool[int64]
	parallel.Do(len(tallies), 4*(rows*len(tallies)+s.tallyWords()), func(i int) {
		t := s.emptyTally(i)
		t.fill(&buffers, func(sums []int64) {
			var categories []uint32
			for _, k := range blocks {
				categories = k.pending.categories[i].load(categories, k.rows)
				addTerms(sums, t.width, categories, k.folds, k.pending.terms)
			}
		})
		tallies[i] = t
	})
	encoded := make([][]byte, ranges)
	for i, owner := range dealLargestFirst(buffer.Map(tallies, func(t tally) int { return t.cells }), ranges) {
		c := stats.NewEncoder(encoded[owner])
		tallies[i].code(c)
		encoded[owner] = c.Encoded()
	}
	return encoded
}

// addTerms adds the terms of rows to the sums of their cells. It is not inlined, for the same reason as pickBytes.
//
//go:noinline
func addTerms(sums []int64, width int, categories []uint32, folds []uint8, terms []int32) {
	for row, category := range categories {
		at, from := (int(category)*categoryCells+int(folds[row]))*width, row*width
		sums[at] += int64(terms[from])
		sums[at+1] += int64(terms[from+1])
		for j := 2; j < width; j++ {
			sums[at+j] += int64(terms[from+j])
		}
	}
}

// mergeTallies returns the total for each feature of some encoded tallies, or nil if they are malformed.
func mergeTallies(encoded []byte) []tally {
	parts, totals := map[int][]tally{}, []tally{}
	words := 0
	for c := stats.NewDecoder(encoded); !c.Complete(); {
		var t tally
		if t.code(c); c.Failed() {
			return nil
		}
		if parts[t.index] == nil {
			totals, words = append(totals, t), words+t.cells*t.width
		}
		parts[t.index] = append(parts[t.index], t)
		if first := parts[t.index][0]; t.cells != first.cells || t.width != first.width || words > maxIntegers {
			return nil
		}
	}
	valid := slices.Repeat([]bool{true}, len(totals))
	var buffers trainer.BufferPool[int64]
	parallel.Do(len(totals), 10*len(encoded), func(i int) {
		totals[i].fill(&buffers, func(sums []int64) {
			for _, t := range parts[totals[i].index] {
				valid[i] = valid[i] && addTally(sums, &t, slices.Repeat([]int64{1}, t.width))
			}
		})
	})
	if slices.Contains(valid, false) {
		return nil
	}
	return totals
}
