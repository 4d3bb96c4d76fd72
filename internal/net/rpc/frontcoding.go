package rpc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/parallel"
)

// Most of a large transform is sorted lists of categories, which the coordinator compresses and sends while all trainers
// wait. Front coding first halves such lists, in a fraction of the time that zstd needs to find their repetitions.
//
// The separator of two JSON strings, and the prefix that the second shares with the first, are replaced by a single byte
// with the length of that prefix. That byte is a control character, of which compact JSON has none.
const (
	stringSeparator = `","`
	maxSharedPrefix = ' ' - 1
	// The text is coded in independent chunks of this size, on all cores.
	frontCodedChunk = 512 << 10
	// frontCodedMagic is followed by the length of the text, and then by the length and the zstd frame of each coded chunk.
	// The lengths are uvarints.
	frontCodedMagic = "parley front coding 1\n"
)

func isPrefixLength(c byte) bool { return c <= maxSharedPrefix }

// CompressSorted is Compress for JSON with long lists of sorted strings. Only Decompress reads the result.
func CompressSorted(text []byte) []byte {
	chunks := slices.Collect(slices.Chunk(text, frontCodedChunk))
	encoder := newPacker(min(maxPackerCores, runtime.GOMAXPROCS(0), 1+len(chunks)))
	parallel.Do(len(chunks), len(text), func(i int) {
		if slices.ContainsFunc(chunks[i], isPrefixLength) {
			chunks[i] = nil
			return
		}
		scratch := codedChunks.Get().(*[frontCodedChunk + 1]byte)
		defer codedChunks.Put(scratch)
		chunks[i] = encoder.EncodeAll(appendFrontCoded(scratch[:0], chunks[i]), nil)
	})
	parts := [][]byte{binary.AppendUvarint([]byte(frontCodedMagic), uint64(len(text)))}
	for _, frame := range chunks {
		if frame == nil {
			return Compress(text)
		}
		parts = append(parts, binary.AppendUvarint(nil, uint64(len(frame))), frame)
	}
	return slices.Concat(parts...)
}

// codedChunks holds memory for coded chunks, which are at most one byte longer than their text.
var codedChunks = sync.Pool{New: func() any { return new([frontCodedChunk + 1]byte) }}

func appendFrontCoded(coded, text []byte) []byte {
	var previous []byte
	for s := range bytes.SplitSeq(text, []byte(stringSeparator)) {
		shared := 0
		for most := min(len(s), len(previous), maxSharedPrefix); shared < most && s[shared] == previous[shared]; {
			shared++
		}
		coded, previous = append(append(coded, byte(shared)), s[shared:]...), s
	}
	return coded
}

// decompressSorted is the inverse of CompressSorted, given what follows frontCodedMagic.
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

// expandFrontCoded is the inverse of appendFrontCoded. It reports whether the result exactly fills text.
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
