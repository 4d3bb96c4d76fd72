package boost

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
)

// Histograms are pushed in a packed form, which is exact, and shrinks with the number of rows that a trainer has added.
// It consists of groups of up to groupBins bins. A group has a header, and then the fields of its non-empty bins. Each
// field has as many bytes as the largest of the group needs. docs/formats/wire.md has a diagram.
//
// Fields are read and written as whole words that overlap, so that the loops have no branches. packedPadding bytes
// follow the last group, so that these words stay within the message.
const groupBins, packedPadding = 64, 16

// groupHeader describes the bins of a group.
type groupHeader struct {
	present uint64 // bit i says that bin i is not empty
	fieldSizes
}

// fieldSizes is a struct of its own because the compiler keeps only those with up to four fields in registers.
type fieldSizes struct {
	// The first field of a bin is its gradient, in two's complement.
	gradientBytes uint8
	// A long bin then has its Hessian and its rows. A short bin has only one more field, of hessianBytes, with the
	// Hessian in the low hessianBits, and the rows above them.
	hessianBytes, hessianBits, rowBytes uint8
}

const groupHeaderBytes = 12

func readGroupHeader(data []byte) groupHeader {
	return groupHeader{binary.LittleEndian.Uint64(data), fieldSizes{data[8], data[9], data[10], data[11]}}
}

func (h groupHeader) write(dst []byte) {
	binary.LittleEndian.PutUint64(dst, h.present)
	dst[8], dst[9], dst[10], dst[11] = h.gradientBytes, h.hessianBytes, h.hessianBits, h.rowBytes
}

func (h groupHeader) binBytes() int {
	return int(h.gradientBytes) + int(h.hessianBytes) + int(h.rowBytes)
}

// bytes returns the size of the group, including the header.
func (h groupHeader) bytes() int { return groupHeaderBytes + bits.OnesCount64(h.present)*h.binBytes() }

// gap returns what one row adds to a short bin's packed word, less what it adds to the field on the wire. Subtracting
// it for each row moves the count down to the Hessian, with a multiplication in place of masks and shifts.
func (h groupHeader) gap(f *scale) uint64 { return 1<<f.shift - 1<<h.hessianBits }

// magnitude returns a number with as many bits as x needs in two's complement.
func magnitude(x int64) uint64 { return uint64(x ^ x<<1) }

// signed reads a gradient from the low bytes of a word. unused is the number of bits above it.
func signed(word uint64, unused uint8) int64 { return int64(word<<(unused&63)) >> (unused & 63) }

// bytesFor returns the number of bytes that x needs, and maskOf the mask that selects that many.
func bytesFor(x uint64) uint8   { return uint8(bits.Len64(x)+7) / 8 }
func maskOf(bytes uint8) uint64 { return 1<<(8*bytes) - 1 }

// pack appends the packed form of a histogram in this scale to dst.
func (f *scale) pack(dst []byte, histogram []int64) []byte {
	at, groupWords := len(dst), groupBins*binWords(f.long)
	most := (len(histogram)/groupWords+1)*groupHeaderBytes + 8*len(histogram) + packedPadding
	dst = slices.Grow(dst, most)[:at+most]
	for ; len(histogram) > 0; histogram = histogram[min(groupWords, len(histogram)):] {
		var h groupHeader
		if group, fields := histogram[:min(groupWords, len(histogram))], dst[at+groupHeaderBytes:]; f.long {
			h = packLong(fields, buffer.View[longBin](group))
		} else {
			h = f.packShort(fields, buffer.View[sums](group))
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
		gradients, packed = gradients|magnitude(bin.gradient), packed|bin.packed
		present |= (bin.packed | -bin.packed) >> 63 << (i & 63)
	}
	return present, gradients, packed
}

func (f *scale) packShort(dst []byte, bins []sums) (h groupHeader) {
	present, gradients, packed := describe(bins)
	shift := f.shift & 63
	h.present, h.gradientBytes, h.hessianBits = present, bytesFor(gradients|1), uint8(bits.Len64(packed&(1<<shift-1)))
	gap := h.gap(f)
	h.hessianBytes = bytesFor(packed - packed>>shift*gap)
	second, step := int(h.gradientBytes&15), h.binBytes()
	for at := 0; present != 0; at, present = at+step, present&(present-1) {
		bin, fields := bins[bits.TrailingZeros64(present)], (*[16]byte)(dst[at:at+16])
		binary.LittleEndian.PutUint64(fields[:], uint64(bin.gradient))
		binary.LittleEndian.PutUint64(fields[min(second, 8):], bin.packed-bin.packed>>shift*gap)
	}
	return h
}

func packLong(dst []byte, bins []longBin) (h groupHeader) {
	var present, gradients, hessians, rows uint64
	for i := len(bins) - 1; i >= 0; i-- {
		bin := bins[i]
		gradients, hessians, rows = gradients|magnitude(bin.gradient), hessians|uint64(bin.hessian), rows|uint64(bin.rows)
		present = 2*present + uint64(-bin.rows)>>63
	}
	h.present, h.gradientBytes = present, bytesFor(gradients|1)
	h.hessianBytes, h.rowBytes = bytesFor(hessians), bytesFor(rows)
	second, third, step := int(h.gradientBytes), int(h.gradientBytes+h.hessianBytes), h.binBytes()
	for at := 0; present != 0; at, present = at+step, present&(present-1) {
		bin := bins[bits.TrailingZeros64(present)]
		binary.LittleEndian.PutUint64(dst[at:], uint64(bin.gradient))
		binary.LittleEndian.PutUint64(dst[at+second:], uint64(bin.hessian))
		binary.LittleEndian.PutUint64(dst[at+third:], uint64(bin.rows))
	}
	return h
}

// isPacked reports whether data is the packed form of a histogram with the given number of bins.
func isPacked(data []byte, bins int) bool {
	for ; bins > 0; bins -= groupBins {
		if len(data) < groupHeaderBytes {
			return false
		}
		h := readGroupHeader(data)
		if bits.Len64(h.present) > bins || max(h.gradientBytes, h.hessianBytes, h.rowBytes) > 8 || h.bytes() > len(data) {
			return false
		}
		data = data[h.bytes():]
	}
	return len(data) == packedPadding
}

// addPacked adds a packed histogram in this scale to another histogram. data must be empty, or satisfy isPacked.
func (f *scale) addPacked(histogram []int64, data []byte) {
	for at := 0; len(data) > packedPadding; at += groupBins * binWords(f.long) {
		h, fields := readGroupHeader(data), data[groupHeaderBytes:]
		if f.long {
			addLong(buffer.View[longBin](histogram[at:]), h, fields)
		} else {
			f.addShort(buffer.View[sums](histogram[at:]), h, fields)
		}
		data = data[h.bytes():]
	}
}

func (f *scale) addShort(bins []sums, h groupHeader, data []byte) {
	unused, mask, shift, gap := 64-8*h.gradientBytes, maskOf(h.hessianBytes), h.hessianBits&63, h.gap(f)
	second, step := int(h.gradientBytes&15), h.binBytes()
	for at, present := 0, h.present; present != 0; at, present = at+step, present&(present-1) {
		bin, fields := &bins[bits.TrailingZeros64(present)], (*[16]byte)(data[at:at+16])
		bin.gradient += signed(binary.LittleEndian.Uint64(fields[:]), unused)
		field := binary.LittleEndian.Uint64(fields[min(second, 8):]) & mask
		bin.packed += field + field>>shift*gap
	}
}

func addLong(bins []longBin, h groupHeader, data []byte) {
	unused, hessianMask, rowMask := 64-8*h.gradientBytes, maskOf(h.hessianBytes), maskOf(h.rowBytes)
	second, third, step := int(h.gradientBytes), int(h.gradientBytes+h.hessianBytes), h.binBytes()
	for at, present := 0, h.present; present != 0; at, present = at+step, present&(present-1) {
		bin := &bins[bits.TrailingZeros64(present)]
		bin.gradient += signed(binary.LittleEndian.Uint64(data[at:]), unused)
		bin.hessian += int64(binary.LittleEndian.Uint64(data[at+second:]) & hessianMask)
		bin.rows += int64(binary.LittleEndian.Uint64(data[at+third:]) & rowMask)
	}
}
