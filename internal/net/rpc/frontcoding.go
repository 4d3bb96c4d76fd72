package rpc

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Most of a large transform is sorted lists of categories, which the coordinator compresses and sends while all trainers
// wait. Front coding first halves such lists, in a fraction of the time that zstd needs to find their repetitions.
//
// The separator of two JSON strings, and the prefix that the second shares with the first, are replaced by a single byte
// with the length of that prefix. That byte is a control character, of which compact JSON has none.
const (
	stringSeparator = `","`
	maxSharedPrefix = ' ' - 1
	// frontCodedMagic is followed by the length of the text as a uvarint, and by a zstd frame of the coded text.
	frontCodedMagic = "parley front coding 1\n"
)

func isPrefixLength(c byte) bool { return c <= maxSharedPrefix }

// CompressSorted is Compress for JSON with long lists of sorted strings. Only Decompress reads the result.
func CompressSorted(text []byte) []byte {
	if slices.ContainsFunc(text, isPrefixLength) {
		return Compress(text)
	}
	coded := make([]byte, 0, len(text))
	var previous []byte
	for s := range bytes.SplitSeq(text, []byte(stringSeparator)) {
		shared := 0
		for most := min(len(s), len(previous), maxSharedPrefix); shared < most && s[shared] == previous[shared]; {
			shared++
		}
		coded, previous = append(append(coded, byte(shared)), s[shared:]...), s
	}
	return append(binary.AppendUvarint([]byte(frontCodedMagic), uint64(len(text))), Compress(coded)...)
}

// decompressSorted is the inverse of CompressSorted, given what follows frontCodedMagic.
func decompressSorted(data []byte) ([]byte, error) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > maxPacked {
		return nil, errTruncated
	}
	coded, err := unpacker().DecodeAll(data[n:], nil)
	if err != nil {
		return nil, unpackError(err)
	}
	text := make([]byte, 0, int(size)+len(stringSeparator))
	var previous []byte
	for len(coded) > 0 && int(coded[0]) <= len(previous) && len(text) <= int(size) {
		begin, end := len(text), 1
		for end < len(coded) && !isPrefixLength(coded[end]) {
			end++
		}
		text = append(append(text, previous[:coded[0]]...), coded[1:end]...)
		previous, coded = text[begin:], coded[end:]
		text = append(text, stringSeparator...)
	}
	if len(coded) > 0 || len(text) != int(size)+len(stringSeparator) {
		return nil, errTruncated
	}
	return text[:size], nil
}
