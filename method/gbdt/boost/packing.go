package boost

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
)

// Histograms are pushed in a packed form, which is exact, and shrinks with the number of rows that a trainer has added.
// It begins with the mean Hessian of the node's rows. In place of its Hessian, a bin has its excess: the difference to
// that mean times its rows. The excess is several bits shorter, and is 0 if all rows have the same Hessian.
//
// Groups of up to groupBins bins follow. A group has a header, and then the fields of its non-empty bins. Each field has
// as many bits as the largest of the group needs. docs/formats/wire.md has a diagram.
//
// Bins are read and written as whole words that overlap, so that the loops have no branches. packedPadding bytes
// follow the last group, so that these words stay within the message.
const meanBytes, groupBins, packedPadding = 8, 64, 16

// groupHeader describes the bins of a group.
type groupHeader struct {
	present uint64 // bit i says that bin i is not empty
	// These are the widths of a bin's fields, from the lowest to the highest. The fields of a short bin are joined to
	// one integer. Those of a long bin could exceed two words, so each takes whole bytes.
	gradientBits, excessBits, rowBits uint8
}

const groupHeaderBytes = 11

func readGroupHeader(data []byte) groupHeader {
	return groupHeader{binary.LittleEndian.Uint64(data), data[8], data[9], data[10]}
}

func (h groupHeader) write(dst []byte) {
	binary.LittleEndian.PutUint64(dst, h.present)
	dst[8] = h.gradientBits
	dst[9] = h.excessBits
	dst[10] = h.rowBits
}

func (h groupHeader) binBytes() int {
	return (int(h.gradientBits) + int(h.excessBits) + int(h.rowBits) + 7) / 8
}

// bytes returns the size of the group, including the header.
func (h groupHeader) bytes() int { return groupHeaderBytes + bits.OnesCount64(h.present)*h.binBytes() }

// magnitude returns a number with as many bits as x needs in two's complement.
func magnitude(x int64) uint64 { return uint64(x ^ x<<1) }

// biasOf returns what is added to a signed field of some width, so that it is not negative.
func biasOf(width uint8) uint64 { return maskOf(width) - maskOf(width)>>1 }

// maskOf returns the mask that selects a field of some width.
func maskOf(width uint8) uint64 { return 1<<width - 1 }

// meanHessian returns the mean Hessian of the rows in the histogram that a request asks for, rounded down.
func (r *request) meanHessian(histogram []int64, columns []column) uint64 {
	var total longBin
	if r.long {
		for _, bin := range firstOf(buffer.View[longBin](histogram), columns, r.sample) {
			total = total.plus(bin)
		}
	} else {
		total = r.lengthen(totalOf(firstOf(buffer.View[sums](histogram), columns, r.sample)))
	}
	return uint64(total.hessian / max(1, total.rows))
}

// pack appends the packed form of some columns of a histogram in this scale to dst. mean is its meanHessian.
func (f *scale) pack(dst []byte, histogram []int64, mean uint64) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, mean)
	at := len(dst)
	groupWords := groupBins * binWords(f.long)
	most := (len(histogram)/groupWords+1)*groupHeaderBytes + 8*len(histogram) + packedPadding
	dst = slices.Grow(dst, most)[:at+most]
	var short shortFormat
	for group := range slices.Chunk(histogram, groupWords) {
		var h groupHeader
		fields := dst[at+groupHeaderBytes:]
		if f.long {
			h = packLong(fields, buffer.View[longBin](group), int64(mean))
		} else {
			h = f.describeShort(buffer.View[sums](group), mean)
			short.set(f, h, mean)
			short.pack(fields, h.present, buffer.View[sums](group))
		}
		h.write(dst[at:])
		at += h.bytes()
	}
	clear(dst[at:][:packedPadding])
	return dst[:at+packedPadding]
}

// describe returns groupHeader.present, and the bits that any bin needs for its gradient and for its packed word.
func describe(bins []sums) (present, gradients, packed uint64) {
	i, present, gradients, packed := simdDescribe(bins)
	for ; i < len(bins); i++ {
		bin := bins[i]
		gradients |= magnitude(bin.gradient)
		packed |= bin.packed
		present |= (bin.packed | -bin.packed) >> 63 << (i & 63)
	}
	return present, gradients, packed
}

// describeShort returns the header for a group of short bins.
func (f *scale) describeShort(bins []sums, mean uint64) groupHeader {
	present, gradients, packed := describe(bins)
	shift := f.shift & 63
	meanRow := 1<<shift + mean // the packed word of one row with the mean Hessian
	var excesses uint64
	for _, bin := range bins[:bits.Len64(present)] { // an empty bin has no excess, and takes less time than skipping it
		excesses |= magnitude(int64(bin.packed - bin.packed>>shift*meanRow))
	}
	h := groupHeader{present, uint8(bits.Len64(gradients | 1)), uint8(bits.Len64(excesses)), uint8(bits.Len64(packed >> shift))}
	// No excess is greater than the sum of all Hessians, and newScale leaves that and the gradients a bit to spare.
	if h.gradientBits >= 64 || h.excessBits+h.rowBits > 64 {
		panic("boost: the sums of a histogram exceed their scale")
	}
	return h
}

// shortFormat converts the short bins of one group to their packed form and back. Its loops read the fields from memory,
// which is faster than local variables, since these would not all fit into registers.
type shortFormat struct {
	binBytes                        int
	shift, gradientBits, excessBits uint8  // those of the scale and of the groupHeader
	gradientBias, excessBias        uint64 // see biasOf
	gradientMask, restMask          uint64 // the rest of a bin is its excess and its rows
	// gap is what one row adds to sums.packed, less what it adds to the rest. Subtracting it for each row converts the
	// one to the other, with a multiplication in place of masks and shifts.
	gap uint64
	// The rest may span two words. restPlace is its place value in the low word, and highPlace that of the high word
	// in the rest.
	restPlace, highPlace uint64
}

func (x *shortFormat) set(f *scale, h groupHeader, mean uint64) {
	x.binBytes = h.binBytes()
	x.shift = uint8(f.shift)
	x.gradientBits = h.gradientBits
	x.excessBits = h.excessBits
	x.gradientBias = biasOf(h.gradientBits)
	x.excessBias = biasOf(h.excessBits)
	x.gradientMask = maskOf(h.gradientBits)
	x.restMask = maskOf(h.excessBits + h.rowBits)
	x.gap = 1<<f.shift + mean - 1<<h.excessBits
	x.restPlace = 1 << h.gradientBits
	x.highPlace = 1 << (64 - h.gradientBits)
}

// pack writes the bins that are present to dst.
func (x *shortFormat) pack(dst []byte, present uint64, bins []sums) {
	for at := 0; present != 0; present &= present - 1 {
		bin := bins[bits.TrailingZeros64(present)]
		words := (*[16]byte)(dst[at : at+16])
		high, low := bits.Mul64(bin.packed-bin.packed>>(x.shift&63)*x.gap+x.excessBias, x.restPlace)
		binary.LittleEndian.PutUint64(words[:], low+uint64(bin.gradient)+x.gradientBias)
		binary.LittleEndian.PutUint64(words[8:], high)
		at += x.binBytes
	}
}

// add adds what pack has written to the bins that are present.
func (x *shortFormat) add(bins []sums, present uint64, data []byte) {
	for at := 0; present != 0; present &= present - 1 {
		bin := &bins[bits.TrailingZeros64(present)]
		words := (*[16]byte)(data[at : at+16])
		low := binary.LittleEndian.Uint64(words[:])
		high := binary.LittleEndian.Uint64(words[8:])
		rest := (low>>(x.gradientBits&63) | high*x.highPlace) & x.restMask
		bin.gradient += int64(low&x.gradientMask - x.gradientBias)
		bin.packed += rest + rest>>(x.excessBits&63)*x.gap - x.excessBias
		at += x.binBytes
	}
}

// wholeBytes returns the width of a field for x in a long bin, which is a multiple of 8.
func wholeBytes(x uint64) uint8 { return uint8(bits.Len64(x)+7) &^ 7 }

func packLong(dst []byte, bins []longBin, mean int64) groupHeader {
	var present, gradients, excesses, rows uint64
	for i := len(bins) - 1; i >= 0; i-- {
		bin := bins[i]
		gradients |= magnitude(bin.gradient)
		excesses |= magnitude(bin.hessian - bin.rows*mean)
		rows |= uint64(bin.rows)
		present = 2*present + uint64(-bin.rows)>>63
	}
	h := groupHeader{present, wholeBytes(gradients | 1), wholeBytes(excesses), wholeBytes(rows)}
	second := int(h.gradientBits / 8)
	third := int(h.gradientBits/8 + h.excessBits/8)
	step := h.binBytes()
	gradientBias := biasOf(h.gradientBits)
	excessBias := biasOf(h.excessBits)
	for at := 0; present != 0; present &= present - 1 {
		bin := bins[bits.TrailingZeros64(present)]
		binary.LittleEndian.PutUint64(dst[at:], uint64(bin.gradient)+gradientBias)
		binary.LittleEndian.PutUint64(dst[at+second:], uint64(bin.hessian-bin.rows*mean)+excessBias)
		binary.LittleEndian.PutUint64(dst[at+third:], uint64(bin.rows))
		at += step
	}
	return h
}

// isPacked reports whether data is the packed form of a histogram with the given number of bins.
func isPacked(data []byte, bins int) bool {
	data = data[min(meanBytes, len(data)):]
	for ; bins > 0; bins -= groupBins {
		if len(data) < groupHeaderBytes {
			return false
		}
		h := readGroupHeader(data)
		if bits.Len64(h.present) > bins || max(h.gradientBits, h.excessBits, h.rowBits) > 64 || h.bytes() > len(data) {
			return false
		}
		data = data[h.bytes():]
	}
	return len(data) == packedPadding
}

// addPacked adds a packed histogram in this scale to another histogram. data must be empty, or satisfy isPacked.
func (f *scale) addPacked(histogram []int64, data []byte) {
	if len(data) == 0 {
		return
	}
	mean := binary.LittleEndian.Uint64(data)
	data = data[meanBytes:]
	var short shortFormat
	for at := 0; len(data) > packedPadding; at += groupBins * binWords(f.long) {
		h := readGroupHeader(data)
		fields := data[groupHeaderBytes:]
		if f.long {
			addLong(buffer.View[longBin](histogram[at:]), h, fields, int64(mean))
		} else {
			short.set(f, h, mean)
			short.add(buffer.View[sums](histogram[at:]), h.present, fields)
		}
		data = data[h.bytes():]
	}
}

func addLong(bins []longBin, h groupHeader, data []byte, mean int64) {
	second := int(h.gradientBits / 8)
	third := int(h.gradientBits/8 + h.excessBits/8)
	step := h.binBytes()
	gradientMask := maskOf(h.gradientBits)
	excessMask := maskOf(h.excessBits)
	rowMask := maskOf(h.rowBits)
	gradientBias := biasOf(h.gradientBits)
	excessBias := biasOf(h.excessBits)
	at := 0
	for present := h.present; present != 0; present &= present - 1 {
		bin := &bins[bits.TrailingZeros64(present)]
		rows := int64(binary.LittleEndian.Uint64(data[at+third:]) & rowMask)
		bin.gradient += int64(binary.LittleEndian.Uint64(data[at:])&gradientMask - gradientBias)
		bin.hessian += int64(binary.LittleEndian.Uint64(data[at+second:])&excessMask-excessBias) + rows*mean
		bin.rows += rows
		at += step
	}
}
