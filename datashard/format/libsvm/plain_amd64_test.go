package libsvm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// nearlyPlainLines returns lines of features around the limits of plainFeatures, some with a wrong byte.
func nearlyPlainLines(r *rand.Rand, lines int) (text []byte) {
	digits := func() string { return fmt.Sprintf("%09d", r.IntN(1e9))[:1+r.IntN(8+r.IntN(8)/7)] }
	for range lines {
		line, id, gaps := []byte("1"), 0, 1+r.IntN(9)
		for range r.IntN(12) + r.IntN(20)/19*r.IntN(200) {
			id += r.IntN(int(math.Pow10(r.IntN(gaps)))) + min(1, r.IntN(500))
			value := []string{"1", "16777217", "-0", digits(), digits() + "." + digits(), "-0." + digits(), "0." + digits()}[r.IntN(7)]
			if r.IntN(300) == 0 {
				value = []string{"", "-", ".", ".5", "-.5", "5.", "1.2.3", "--1", "1-1", "-1234567.5", "1e3"}[r.IntN(11)]
			} else if gaps%2 == 0 && len(value) > 7 { // so that long lines are plain to their end
				value = "2.5"
			}
			line = fmt.Appendf(line, " %d:%s", id, value)
		}
		if wrong := " \t\r#:.-+e/0\x00\xb1"; r.IntN(3) == 0 {
			line[r.IntN(len(line))] = wrong[r.IntN(len(wrong))]
		}
		text = append(append(text, line...), '\n')
	}
	return text
}

func TestPlainFeaturesChangeNothing(t *testing.T) {
	if !useSIMD {
		t.Skip("the processor lacks AVX2")
	}
	has512 := useAVX512
	defer func() { useSIMD, useAVX512 = true, has512 }()
	text := nearlyPlainLines(rand.New(rand.NewPCG(1, 2)), 20_000)
	for _, p := range []Parser{{Base: ZeroBased}, {Base: OneBased}, {HashBits: 18}, {HashBits: 7}} {
		parse := func(avx2, avx512 bool) (rows batch.CSR, bad table.BadRows) {
			useSIMD, useAVX512 = avx2, avx512
			p.Parse(&rows, nil, &bad, text)
			return rows, bad
		}
		want, wantBad := parse(false, false)
		sameBits := func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }
		for _, avx512 := range []bool{false, has512} {
			got, bad := parse(true, avx512)
			if !reflect.DeepEqual(got, want) || !slices.EqualFunc(got.Values, want.Values, sameBits) || !reflect.DeepEqual(bad, wantBad) {
				t.Errorf("base %d, %d bits, AVX-512 %v: other rows than without kernels", p.Base, p.HashBits, avx512)
			}
		}
	}
}

func TestMarkedFeaturesTakeTheUsualForms(t *testing.T) {
	if !useAVX512 {
		t.Skip("the processor lacks AVX-512")
	}
	var p Parser
	text := []byte("1.000000")
	for id := range 300 { // several pieces
		text = fmt.Appendf(text, " %d:%s", id*333333, []string{"1", "-0.25", "12", "-3", "123456.12345678"}[id%5])
	}
	got, end := p.markedFeatures(make([]uint64, 0, 308), append(text, '\n'), 8, 0)
	if len(got) != 300 || end != len(text) || got[1] != 333333<<32|0xBE800000 {
		t.Fatalf("%d features up to byte %d of %d", len(got), end, len(text))
	}
}

func TestAppendHashed(t *testing.T) {
	if !useSIMD {
		t.Skip("the processor lacks AVX2")
	}
	has512 := useAVX512
	defer func() { useAVX512 = has512 }()
	r := rand.New(rand.NewPCG(3, 4))
	for i := range 20_000 {
		p, features := Parser{HashBits: 1 + r.IntN(31)}, make([]uint64, 1+r.IntN(maxHashedRow+1), maxHashedRow+8)
		var want, got batch.CSR
		var pairs []uint64
		for k := range features {
			features[k] = r.Uint64()>>r.IntN(16)&^math.MaxUint32 | uint64(math.Float32bits(r.Float32()))
			pairs = append(pairs, p.hashedColumn(features[k]>>32)<<32|features[k]&math.MaxUint32)
		}
		p.sorter.Append(&want, pairs, p.HashBits)
		useAVX512 = has512 && i%2 == 0
		if len(features) > maxHashedRow || len(want.Columns) < len(features) {
			want = batch.CSR{}
		}
		if taken := appendHashed(&got, features, p.HashBits); taken != (want.Columns != nil) || !reflect.DeepEqual(got, want) {
			t.Fatalf("%d features, %d bits, AVX-512 %v: taken %v, %v, want %v", len(features), p.HashBits, useAVX512, taken, got, want)
		}
	}
}

func TestPlainFeaturesTakeTheUsualForms(t *testing.T) {
	if !useSIMD {
		t.Skip("the processor lacks AVX2")
	}
	const plain = " 1:1 20:-0.25 300:12 99999999:1.5"
	text := []byte(plain + " 100000000:1" + strings.Repeat("\n", 32))
	got, end := new(Parser).plainFeatures(make([]uint64, 8), text, 0, 1)
	if want := []uint64{1<<32 | 0x3F800000, 20<<32 | 0xBE800000, 300<<32 | 0x41400000, 99999999<<32 | 0x3FC00000}; !cmp.Equal(got, want) || end != len(plain) {
		t.Errorf("%x up to byte %d", got, end)
	}
	if got, _ := new(Parser).plainFeatures(make([]uint64, 2), text, 0, 1); len(got) != 2 {
		t.Errorf("%d features in room for 2", len(got))
	}
	if got, _ := new(Parser).plainFeatures(make([]uint64, 8), text[:31], 0, 1); len(got) != 0 {
		t.Errorf("%d features from less than a window of text", len(got))
	}
}
