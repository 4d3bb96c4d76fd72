package rpc

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
)

// sortedIDs returns the JSON of some sorted lists of hexadecimal ids.
func sortedIDs(lists, length int) []byte {
	r, all := rand.New(rand.NewPCG(1, 2)), make([][]string, lists)
	for i := range all {
		for range length {
			all[i] = append(all[i], fmt.Sprintf("%08x", r.Uint32()))
		}
		slices.Sort(all[i])
	}
	text, _ := json.Marshal(all)
	return text
}

func TestCompressSorted(t *testing.T) {
	ids := sortedIDs(2, 60000)
	texts := [][]byte{nil, ids, []byte("[\"a\",\"ab\",\n\"b\"]")}
	r, pieces := rand.New(rand.NewPCG(3, 4)), []string{`","`, `"`, `,`, `\`, "a", "é", " ", strings.Repeat("x", 31)}
	for range 500 {
		var text []byte
		for range r.IntN(12) {
			text = append(text, pieces[r.IntN(len(pieces))]...)
		}
		texts = append(texts, text)
	}
	for _, text := range texts {
		if got, err := Decompress(CompressSorted(text)); err != nil || !bytes.Equal(got, text) {
			t.Fatalf("%.200q comes back as %.200q (%v)", text, got, err)
		}
	}
	if got, plain := len(CompressSorted(ids)), len(Compress(ids)); got > plain*9/10 {
		t.Errorf("sorted ids take %d bytes, and %d without front coding", got, plain)
	}
	for name, coded := range map[string]string{"too short": "\x00a", "too long": "\x00abc\x03", "no such prefix": "\x00a\x02"} {
		frame := Compress([]byte(coded))
		data := slices.Concat([]byte(frontCodedMagic), []byte{6, byte(len(frame))}, frame)
		if _, err := Decompress(data); param.KindOf(err) != param.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// CompressSorted writes the format as versions 0.4.0 and 0.5.0 do.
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
