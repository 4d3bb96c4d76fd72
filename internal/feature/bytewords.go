package feature

// The functions here look at up to 8 bytes of a cell at once, as a little-endian word, without
// branches that depend on the bytes.

const eachByte, highBits = 0x0101010101010101, 0x8080808080808080

// lowBytes has the mask of the first n bytes of a word.
var lowBytes = [9]uint64{0, 1<<8 - 1, 1<<16 - 1, 1<<24 - 1, 1<<32 - 1, 1<<40 - 1, 1<<48 - 1, 1<<56 - 1, 1<<64 - 1}

// bit is 1 for true.
func bit(is bool) byte {
	if is {
		return 1
	}
	return 0
}

// bytesBetween returns a mask with the high bit set in each byte of word whose value is from low to high. All bytes
// must be ASCII.
func bytesBetween(word, low, high uint64) uint64 {
	return (word + eachByte*(0x80-low)) &^ (word + eachByte*(0x7F-high)) & highBits
}

// digitsValue returns the number that the first size bytes of a word, which are digits, stand for.
func digitsValue(word uint64, size uint32) uint32 {
	v := word & (eachByte * 0xF) << ((64 - 8*size) & 63)
	v = v * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	v = v * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF
	return uint32(v * (10000<<32 + 1) >> 32)
}

// isPlainName is a fast test that spares most hexadecimal ids the parsers: if it is true, the cell is certainly no
// number, amount, time or missing value. It requires a lower-case letter next to a digit in a way that
// cell.MayBeNumberOrTime rules out, a letter other than the exponent e, and first and last bytes that cell.MayBeAmount
// rules out. word has the cell's first bytes, which must be ASCII, digits is the bytesBetween mask of its digits, and
// last is the cell's last byte.
func isPlainName(word, digits uint64, last byte) bool {
	letters := bytesBetween(word, 'a', 'j')
	touching := letters<<8&digits | digits<<8&letters&^bytesBetween(word, 'a', 'a')
	return touching != 0 && letters != bytesBetween(word, 'e', 'e') && plainEnds[byte(word)]&plainEnds[last] != 0
}

// plainEnds is 1 for the bytes with which an amount does not begin or end, unless cell.MayBeNumberOrTime is true.
var plainEnds = func() (all [256]byte) {
	for c := byte('0'); c <= 'z'; c++ {
		all[c] = bit(c != 'k' && c != 'r')
	}
	return all
}()
