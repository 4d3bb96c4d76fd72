package migrate

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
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

func TestFrontCoded(t *testing.T) {
	ids := sortedIDs(2, 60000)
	texts := [][]byte{nil, ids}
	r, pieces := rand.New(rand.NewPCG(3, 4)), []string{`","`, `"`, `,`, `\`, "a", "é", " ", strings.Repeat("x", 31)}
	for range 500 {
		var text []byte
		for range r.IntN(12) {
			text = append(text, pieces[r.IntN(len(pieces))]...)
		}
		texts = append(texts, text)
	}
	for _, text := range texts {
		if got, err := FrontCoded(frontCode(text), 1<<30); err != nil || !bytes.Equal(got, text) {
			t.Fatalf("%.200q comes back as %.200q (%v)", text, got, err)
		}
	}
	for name, coded := range map[string]string{"too short": "\x00a", "too long": "\x00abc\x03", "no such prefix": "\x00a\x02"} {
		frame := zstd.EncodeTo(nil, []byte(coded))
		data := slices.Concat([]byte{6, byte(len(frame))}, frame)
		if _, err := FrontCoded(data, 1<<30); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// frontCode writes the format as releases 0.4.0 and 0.5.0 do, without the magic.
func frontCode(text []byte) []byte {
	data := binary.AppendUvarint(nil, uint64(len(text)))
	for chunk := range slices.Chunk(text, frontCodedChunk) {
		frame := zstd.EncodeTo(nil, appendFrontCoded(nil, chunk))
		data = append(binary.AppendUvarint(data, uint64(len(frame))), frame...)
	}
	return data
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
