package migrate

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// Releases 0.4.0 and 0.5.0 store a large transform in the coordinator's state with front coding, which this file reads.
//
// The separator of two JSON strings, and the prefix that the second shares with the first, are replaced by a single byte
// with the length of that prefix. That byte is a control character, of which compact JSON has none.
const (
	stringSeparator = `","`
	maxSharedPrefix = ' ' - 1
	// The text is coded in independent chunks of this size.
	frontCodedChunk = 512 << 10
	// FrontCodedMagic is followed by the length of the text, and then by the length and the zstd frame of each coded chunk.
	// The lengths are uvarints.
	FrontCodedMagic = "parley front coding 1\n"
)

var errFrontCoding = errors.New("the front-coded text is damaged")

func isPrefixLength(c byte) bool { return c <= maxSharedPrefix }

// FrontCoded returns the text, given what follows FrontCodedMagic. It refuses a text of more than limit bytes.
func FrontCoded(data []byte, limit uint64) ([]byte, error) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > limit {
		return nil, errFrontCoding
	}
	data = data[n:]
	text := make([]byte, size)
	for chunk := range slices.Chunk(text, frontCodedChunk) {
		length, n := binary.Uvarint(data)
		if n <= 0 || length > uint64(len(data)-n) {
			return nil, errFrontCoding
		}
		coded, err := zstd.DecodeTo(nil, data[n:][:length])
		if err != nil || !expandFrontCoded(chunk, coded) {
			return nil, errFrontCoding
		}
		data = data[n:][length:]
	}
	if len(data) > 0 {
		return nil, errFrontCoding
	}
	return text, nil
}

// expandFrontCoded decodes a chunk. It reports whether the result exactly fills text.
func expandFrontCoded(text, coded []byte) bool {
	begin, end := 0, 0 // of the current string
	for i, c := range coded {
		switch shared := int(c); {
		case !isPrefixLength(c) && end < len(text):
			text[end] = c
			end++
		case i == 0 && shared == 0: // no separator precedes the first string
		case shared > end-begin || end+len(stringSeparator)+shared > len(text):
			return false
		default:
			next := end + copy(text[end:], stringSeparator)
			begin, end = next, next+copy(text[next:], text[begin:begin+shared])
		}
	}
	return end == len(text)
}
