package rpc

import (
	"cmp"
	"encoding/binary"
	"sync"

	"parley/internal/linalg/parallel"
)

// Versions 0.4.0 and 0.5.0 store a large transform in the coordinator's state with front coding, which this file reads.
//
// The separator of two JSON strings, and the prefix that the second shares with the first, are replaced by a single byte
// with the length of that prefix. That byte is a control character, of which compact JSON has none.
const (
	stringSeparator = `","`
	maxSharedPrefix = ' ' - 1
	// The text is coded in independent chunks of this size.
	frontCodedChunk = 512 << 10
	// frontCodedMagic is followed by the length of the text, and then by the length and the zstd frame of each coded chunk.
	// The lengths are uvarints.
	frontCodedMagic = "parley front coding 1\n"
)

func isPrefixLength(c byte) bool { return c <= maxSharedPrefix }

// codedChunks holds memory for coded chunks, which are at most one byte longer than their text.
var codedChunks = sync.Pool{New: func() any { return new([frontCodedChunk + 1]byte) }}

// decompressSorted returns the text, given what follows frontCodedMagic.
func decompressSorted(data []byte) ([]byte, error) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > maxPacked {
		return nil, errTruncated
	}
	frames, ok := cutFields(data[n:])
	if !ok || uint64(len(frames)) != (size+frontCodedChunk-1)/frontCodedChunk {
		return nil, errTruncated
	}
	text, errs := make([]byte, size), make([]error, len(frames))
	parallel.Spans(len(text), frontCodedChunk, len(text), func(lo, hi int) {
		scratch, i := codedChunks.Get().(*[frontCodedChunk + 1]byte), lo/frontCodedChunk
		defer codedChunks.Put(scratch)
		coded, err := unpacker().DecodeAll(frames[i], scratch[:0])
		if errs[i] = unpackError(err); err == nil && !expandFrontCoded(text[lo:hi], coded) {
			errs[i] = errTruncated
		}
	})
	return text, cmp.Or(errs...)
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
