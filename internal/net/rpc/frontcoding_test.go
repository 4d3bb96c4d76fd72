package rpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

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

func BenchmarkCompressSorted(b *testing.B) {
	text := sortedIDs(10, 128000)
	for name, compress := range map[string]func([]byte) []byte{"zstd": Compress, "front coding": CompressSorted} {
		packed := compress(text)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				compress(text)
			}
			b.ReportMetric(float64(len(packed)), "bytes")
		})
		b.Run(name+" back", func(b *testing.B) {
			for b.Loop() {
				_, _ = Decompress(packed)
			}
		})
	}
}
