package boost

import (
	"slices"

	"parley/internal/linalg/parallel"
	"parley/trainer"
)

// A feature with statistics has at least three columns: its category, its count and a mean. All of them follow from the
// category and the fold, so only about 1,500 of their 500,000 combinations occur. A block therefore stores the three as
// a bundle: one two-byte code, which numbers the combinations. A row then takes one addition in place of three, and the
// bundle's histogram is spread over those of its columns afterwards. Bundles never leave the trainer.

const (
	wordBundles = 4 // the number of bundles in a 64-bit word
	// The code of a bundle is the number of its combination times the size of a bin, which saves the kernels a shift.
	binBytes        = 16
	maxCombinations = 1 << 16 / binBytes
)

// bundleLeafRows is the size of an average leaf from which bundles save more than it costs to spread their histograms.
// It affects only speed, and tests lower it.
var bundleLeafRows int64 = 2048

// rowFormat says where the words of a row have each one-byte column. The columns that have a byte of their own come
// first, and the bundles begin with the next word.
type rowFormat struct {
	singles []int // the layout.offsets of the columns that are in no bundle
	bundles []bundle
	slots   []slot // for each one-byte column
}

type bundle struct {
	tallied int    // the index into statisticsSetup.Features
	columns [3]int // of the category, the count and the first mean
	offsets [3]int // their layout.offsets
}

// slot is the position of a column in a row.
type slot struct {
	at             int // in bytes
	bundle, member int // indexes into rowFormat.bundles and bundle.columns; bundle is -1 if the column is in none
}

func (f *rowFormat) singleWords() int { return (len(f.singles) + wordColumns - 1) / wordColumns }

// words returns the number of 64-bit words that hold one row's one-byte columns.
func (f *rowFormat) words() int { return f.singleWords() + (len(f.bundles)+wordBundles-1)/wordBundles }

// arrange sets the rowFormat.
func (l *layout) arrange(bundles []bundle) {
	l.rowFormat = rowFormat{bundles: bundles, slots: make([]slot, l.narrow)}
	for c := range l.slots {
		if !slices.ContainsFunc(bundles, func(b bundle) bool { return slices.Contains(b.columns[:], c) }) {
			l.slots[c] = slot{at: len(l.singles), bundle: -1}
			l.singles = append(l.singles, l.offsets[c])
		}
	}
	for i, b := range bundles {
		for member, c := range b.columns {
			bundles[i].offsets[member] = l.offsets[c]
			l.slots[c] = slot{wordColumns*l.singleWords() + 2*i, i, member}
		}
	}
}

// chooseBundles returns a bundle for each feature with statistics whose three columns have no other features.
func (s *setup) chooseBundles(l *layout) (bundles []bundle) {
	if s.Statistics == nil || s.Rows < bundleLeafRows*int64(s.Leaves) {
		return nil
	}
	isShared := func(column int) bool { return len(l.columns[column].digits) > 1 }
	for i, feature := range s.Statistics.Features {
		first := s.firstStatistic() + i*s.width()
		category, count, mean := l.places[feature], l.places[first], l.places[first+1]
		b := bundle{tallied: i, columns: [3]int{category.column, count.column, mean.column}}
		// A category with a bin of its own has a combination for each cell. The others share a bin.
		most := category.bins*categoryCells + count.bins*mean.bins
		if most <= maxCombinations && !slices.ContainsFunc(b.columns[:], isShared) {
			bundles = append(bundles, b)
		}
	}
	return bundles
}

// codebook has the codes of a bundle in one fit.
type codebook struct {
	codes        []uint16 // indexed like a table of statistics.binTables
	combinations []uint64 // byte i of each is the code of bundle.columns[i]
}

// newCodebooks returns the codebook of each bundle, and drops the binTables that these replace.
func (e *encoder) newCodebooks(tables [][]uint8) []codebook {
	books := make([]codebook, len(e.bundles))
	var buffers trainer.BufferPool[uint16]
	parallel.Do(len(books), 4*categoryCells*len(e.targets), func(i int) {
		b, book := e.bundles[i], &books[i]
		bins, own := e.tallied[b.tallied].bins, tables[b.tallied*len(tables)/len(e.tallied):][:2]
		countBins, meanBins := e.columns[b.columns[1]].size(), e.columns[b.columns[2]].size()
		numbers := buffers.Get(byteBins * countBins * meanBins) // of the combinations, counted from 1
		defer buffers.Put(numbers)
		clear(numbers)
		book.codes = make([]uint16, len(own[0]))
		for cell := range book.codes {
			bin, count, mean := int(bins[cell/categoryCells]), int(own[0][cell]), int(own[1][cell])
			number := &numbers[(bin*countBins+count)*meanBins+mean]
			if *number == 0 {
				book.combinations = append(book.combinations, uint64(bin|count<<8|mean<<16))
				*number = uint16(len(book.combinations))
			}
			book.codes[cell] = (*number - 1) * binBytes
		}
		clear(own)
	})
	return books
}

// bundleSums has the histograms of the bundles while the histogram of a node is built.
type bundleSums struct {
	books   []codebook
	offsets []int  // where the bins of each bundle start
	bins    []sums // empty if no rows have been added since the last spread
	decoded [chunkRows]uint64
}

// add adds a chunk of rows, of whose words it gets those with bundles. If that is all that a node has, it adds them
// straight to the histogram, since they are fewer than the bins that would have to be spread.
func (b *bundleSums) add(histogram []sums, l *layout, words []wordChunk, values []sums) {
	if len(b.bins) == 0 && len(values) < chunkRows {
		for i, book := range b.books {
			decoded, shift := b.decoded[:len(values)], uint(i)%wordBundles*16
			for row, word := range words[i/wordBundles][:len(decoded)] {
				decoded[row] = book.combinations[uint16(word>>shift)/binBytes]
			}
			accumulate(histogram, l.bundles[i].offsets[:], decoded, values)
		}
		return
	}
	if len(b.bins) == 0 {
		b.offsets = b.offsets[:0]
		for _, book := range b.books {
			b.offsets, b.bins = append(b.offsets, len(b.bins)), append(b.bins, make([]sums, len(book.combinations))...)
		}
	}
	for w := range words {
		offsets := b.offsets[w*wordBundles : min((w+1)*wordBundles, len(b.offsets))]
		accumulateBundles(b.bins, offsets, words[w][:len(values)], values)
	}
}

// spread moves the sums of each bundle to the histograms of its columns.
func (b *bundleSums) spread(histogram []sums, l *layout) {
	for i := 0; len(b.bins) > 0 && i < len(b.books); i++ {
		accumulate(histogram, l.bundles[i].offsets[:], b.books[i].combinations, b.bins[b.offsets[i]:])
	}
	b.bins = b.bins[:0]
}
