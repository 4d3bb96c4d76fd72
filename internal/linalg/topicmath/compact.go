package topicmath

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
)

// A CompactRow has a term's counts with one byte for each, which takes about a third of the bytes of its entries. Workers
// pull such rows. A count keeps three bits of its mantissa, so it is off by about 3%, without bias. That is
// below the noise of a mini-batch. docs/formats/wire.md has the layout.
type CompactRow []byte

// The code of a count is made of its exponent, relative to that of the row's largest count, and of codeBits bits of its
// mantissa. So the 256 codes span 32 powers of two.
const (
	codeBits, codeShift = 3, 23 - codeBits
	topExponent         = 255 >> codeBits // that of the largest count
)

// countOfCode has the count of each code, in a row whose largest count is between 1 and 2.
var countOfCode = func() (counts [256]float32) {
	for code := range uint32(256) {
		counts[code] = math.Float32frombits((code + (127-topExponent)<<codeBits) << codeShift)
	}
	return counts
}()

// compactHead is the size of a row's first two fields: its number of entries, and the exponent of its largest count.
const compactHead = 3

// CompactSize returns the bytes of a compact row with so many entries.
func CompactSize(entries, topics int) int { return compactHead + topicsSize(entries, topics) + entries }

// topicsSize returns the bytes that say which topics a row has. They are a list, unless a bitmap is no longer.
func topicsSize(entries, topics int) int { return min(entries*listedSize(topics), bitmapSize(topics)) }

func bitmapSize(topics int) int { return (topics + 7) / 8 }

// listedSize returns the bytes of a topic in a list.
func listedSize(topics int) int {
	if topics > 256 {
		return 2
	}
	return 1
}

// AppendCompact appends the compact row of some entries, whose topics must ascend.
func AppendCompact(dst []byte, entries []float32, topics int) []byte {
	words := buffer.View[uint32](entries)
	at, size := len(dst), topicsSize(len(words), topics)
	const slack = 8 // the bitmap is written a word at a time, before the codes
	dst = slices.Grow(dst, compactHead+size+len(words)+slack)[:at+compactHead+size+len(words)]
	binary.LittleEndian.PutUint16(dst[at:], uint16(len(words)))
	switch which := dst[at+compactHead : len(dst)+slack]; {
	case size == bitmapSize(topics):
		setBitmap(which, entries, uint32(topics))
	case size == len(words):
		for i, word := range words {
			which[i] = byte(word)
		}
	default:
		for i, word := range words {
			binary.LittleEndian.PutUint16(which[2*i:], uint16(word&topicMask))
		}
	}
	dst[at+2] = byte(setCodes(dst[len(dst)-len(words):], entries))
	return dst
}

// setBitmap writes a bit for each topic, in whole words of 64, which is set if one of the entries has the topic.
func setBitmap(bitmap []byte, entries []float32, topics uint32) {
	const mostKernelTopics = 256 // the kernel reads all entries for each word, so it is slower with many words
	rest := buffer.View[uint32](entries)
	for first := uint32(0); first < topics; first += 64 {
		word := uint64(0)
		if scatters && topics <= mostKernelTopics {
			word = topicBitsAVX512(&entries[0], len(entries), &[4]uint32{topicMask, first, 32, 1})
		} else {
			for ; len(rest) > 0 && rest[0]&topicMask < first+64; rest = rest[1:] {
				word |= 1 << (rest[0] % 64)
			}
		}
		binary.LittleEndian.PutUint64(bitmap[first/8:], word)
	}
}

// setCodes writes the code of each entry's count, and returns the exponent that the largest count may be rounded to.
//
// The rounding is stochastic, with a hash of the count as its noise. EM often changes a count by less than half a step in
// each round, so with rounding to the nearest it would stall.
func setCodes(codes []byte, entries []float32) (exponent uint32) {
	const mostNoise = 1<<codeShift - 1
	if scatters && len(entries) > 0 {
		return setCodesAVX512(&codes[0], &entries[0], len(entries), &[3]uint32{mostNoise, topExponent, noiseStep})
	}
	words, largest := buffer.View[uint32](entries), uint32(0)
	for _, word := range words {
		largest = max(largest, word)
	}
	exponent = (largest + mostNoise) >> 23
	// Subtracting offset from the bits of a count leaves its code in the upper bits. A tiny count gets the code 0.
	offset := (int(exponent) - topExponent) << 23
	for i, word := range words[:len(codes)] {
		codes[i] = byte(max(0, (int(word)+int(word*noiseStep>>(32-codeShift))-offset)>>codeShift))
	}
	return exponent
}

// CutCompact returns the first of some compact rows and the rest, and reports whether there is a whole row.
func CutCompact(rows []byte, topics int) (first CompactRow, rest []byte, ok bool) {
	if len(rows) < compactHead {
		return nil, nil, false
	}
	entries := CompactRow(rows).Entries()
	size := CompactSize(entries, topics)
	if entries > topics || size > len(rows) {
		return nil, nil, false
	}
	return rows[:size], rows[size:], true
}

// Entries returns the number of counts that are not 0.
func (r CompactRow) Entries() int { return int(binary.LittleEndian.Uint16(r)) }

// Expand overwrites a dense row, which has a count for each topic, and reports whether the compact row is well formed.
func (r CompactRow) Expand(dense []float32) (ok bool) {
	scale, size := math.Float32frombits(uint32(r[2])<<23), topicsSize(r.Entries(), len(dense))
	which, codes := r[compactHead:], r[compactHead+size:]
	if size == bitmapSize(len(dense)) {
		if countBits(which[:size]) != len(codes) || int(which[size-1])>>(len(dense)-8*(size-1)) != 0 {
			return false
		}
		expandCodes(dense, which[:size], codes, scale)
		return true
	}
	clear(dense)
	for i, code := range codes {
		k := int(which[i])
		if size > len(codes) {
			k = int(binary.LittleEndian.Uint16(which[2*i:]))
		}
		if k >= len(dense) {
			return false
		}
		dense[k] = countOfCode[code] * scale
	}
	return true
}

func countBits(bitmap []byte) (n int) {
	for ; len(bitmap) >= 8; bitmap = bitmap[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(bitmap))
	}
	for _, b := range bitmap {
		n += bits.OnesCount8(b)
	}
	return n
}

// expandCodes overwrites a dense row, given a code for each bit of its bitmap. The codes must follow the bitmap in memory,
// since the kernel reads that two bytes at a time.
func expandCodes(dense []float32, bitmap, codes []byte, scale float32) {
	if scatters {
		expandCodesAVX512(&dense[0], &bitmap[0], &codes[0], len(dense), &[2]uint32{math.Float32bits(countOfCode[0]), math.Float32bits(scale)})
		return
	}
	clear(dense)
	for first := 0; first < len(dense); first += 64 {
		word := uint64(0)
		for i, b := range bitmap[first/8 : min(first/8+8, len(bitmap))] {
			word |= uint64(b) << (8 * i % 64)
		}
		n := bits.OnesCount64(word)
		for _, code := range codes[:n] {
			dense[first+bits.TrailingZeros64(word)] = countOfCode[code] * scale
			word &= word - 1
		}
		codes = codes[n:]
	}
}

// Prefetch starts to load the row into the cache.
func (r CompactRow) Prefetch() {
	if words, start := buffer.View[float32](r), uint32(0); useSIMD && len(words) > 0 {
		prefetchSIMD(&words[0], &start, len(words), 1)
	}
}
