package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"
)

// narrowed encodes x. It is repeated, so that it passes through the vector kernel and the scalar tail.
func narrowed(e Encoding, x float32) uint16 {
	halves := make([]uint16, 17)
	e.narrow(halves, slices.Repeat([]float32{x}, len(halves)))
	if halves[0] != halves[16] {
		panic(fmt.Sprintf("%v of %v: %04x", e, x, halves))
	}
	return halves[0]
}

// widened decodes h in the same way.
func widened(e Encoding, h uint16) float32 {
	x := make([]float32, 17)
	e.widen(x, slices.Repeat([]uint16{h}, len(x)))
	if math.Float32bits(x[0]) != math.Float32bits(x[16]) {
		panic(fmt.Sprintf("%v of %04x: %v", e, h, x))
	}
	return x[0]
}

// TestSpecialValues pins the bits of overflows, infinities and NaNs, at every position among ordinary values.
func TestSpecialValues(t *testing.T) {
	for _, c := range []struct {
		e        Encoding
		in, back uint32
		half     uint16
	}{
		{F16, 0x477fefff, 0x477fe000, 0x7bff}, {F16, 0x477ff000, 0x477fe000, 0x7bff}, {F16, 0xff7fffff, 0xc77fe000, 0xfbff},
		{F16, 0x7f800000, 0x7f800000, 0x7c00}, {F16, 0xff800000, 0xff800000, 0xfc00},
		{F16, 0x7f800001, 0x7fc00000, 0x7e00}, {F16, 0xffffffff, 0xffc00000, 0xfe00},
		{BF16, 0x7f7f7fff, 0x7f7f0000, 0x7f7f}, {BF16, 0x7f7f8000, 0x7f7f0000, 0x7f7f}, {BF16, 0xff7fffff, 0xff7f0000, 0xff7f},
		{BF16, 0x7f800000, 0x7f800000, 0x7f80}, {BF16, 0x7f800001, 0x7fc00000, 0x7fc0}, {BF16, 0xffffffff, 0xffff0000, 0xffff},
	} {
		for at := range 37 {
			x, b := slices.Repeat([]float32{1}, 37), make([]byte, 1+2*37)[1:] // not aligned
			x[at] = math.Float32frombits(c.in)
			c.e.encode(b, x)
			c.e.decode(x, b)
			half, back := binary.LittleEndian.Uint16(b[2*at:]), math.Float32bits(x[at])
			if x[at] = 1; half != c.half || back != c.back || slices.Min(x) != 1 || slices.Max(x) != 1 {
				t.Fatalf("%v of %08x at %d: %04x and back %08x, want %04x and %08x; the others are %v", c.e, c.in, at, half, back, c.half, c.back, x)
			}
		}
	}
	if got := math.Float32bits(widened(F16, 0xfc01)); got != 0xff802000 {
		t.Errorf("a signaling NaN is decoded as %08x", got)
	}
}

// TestHalf: every half survives, and what lies between two goes to the nearer one.
func TestHalf(t *testing.T) {
	for h := range uint32(0x7c00) {
		x := widened(F16, uint16(h))
		if want := halfValue(h); float64(x) != want {
			t.Fatalf("%04x is %v, not %v", h, x, want)
		}
		if narrowed(F16, x) != uint16(h) || narrowed(F16, -x) != uint16(h|0x8000) {
			t.Fatalf("%04x comes back as %04x", h, narrowed(F16, x))
		}
		if h == 0x7bff {
			break
		}
		mid := float32((halfValue(h) + halfValue(h+1)) / 2)
		if got := uint32(narrowed(F16, mid)); got != h+h&1 {
			t.Fatalf("the middle above %04x goes to %04x", h, got)
		}
		if got := uint32(narrowed(F16, math.Nextafter32(mid, 0))); got != h {
			t.Fatalf("below the middle above %04x: %04x", h, got)
		}
		if got := uint32(narrowed(F16, math.Nextafter32(mid, 1e9))); got != h+1 {
			t.Fatalf("over the middle above %04x: %04x", h, got)
		}
	}
}

func halfValue(h uint32) float64 {
	if h < 0x400 {
		return math.Ldexp(float64(h), -24)
	}
	return math.Ldexp(float64(h&0x3ff|0x400), int(h>>10)-25)
}

func TestBrain(t *testing.T) {
	for h := range uint32(0x7f80) {
		x := widened(BF16, uint16(h))
		if narrowed(BF16, x) != uint16(h) || narrowed(BF16, -x) != uint16(h|0x8000) {
			t.Fatalf("%04x comes back as %04x", h, narrowed(BF16, x))
		}
		if h == 0x7f7f {
			break
		}
		mid := math.Float32frombits(h<<16 | 0x8000)
		if a, b, c := narrowed(BF16, mid), narrowed(BF16, math.Float32frombits(h<<16|0x7fff)), narrowed(BF16, math.Float32frombits(h<<16|0x8001)); uint32(a) != h+h&1 || uint32(b) != h || uint32(c) != h+1 {
			t.Fatalf("about the middle above %04x: %04x %04x %04x", h, a, b, c)
		}
	}
}

// TestExtremes: finite values stay finite, others stay what they are or become NaN.
func TestExtremes(t *testing.T) {
	inf, nan := float32(math.Inf(1)), float32(math.NaN())
	for e := range encodings {
		x := []float32{math.MaxFloat32, -math.MaxFloat32, math.SmallestNonzeroFloat32, 0, 65520}
		e.Round(x, x)
		for i, v := range x {
			if v-v != 0 {
				t.Errorf("%v: value %d becomes %v", e, i, v)
			}
		}
		for _, bad := range []float32{inf, -inf, nan} {
			y := []float32{1, bad}
			e.Round(y, y)
			if y[1]-y[1] == 0 {
				t.Errorf("%v: %v becomes %v", e, bad, y[1])
			}
		}
	}
	tiny := []float32{math.SmallestNonzeroFloat32, -3 * math.SmallestNonzeroFloat32, 0}
	Int8.Round(tiny, tiny)
	for _, v := range tiny {
		if v-v != 0 {
			t.Errorf("int8 of the smallest: %v", tiny)
		}
	}
}

// TestInt8: within half a step of the block's scale; the largest is kept but for
// the rounding of the scale.
func TestInt8(t *testing.T) {
	x := make([]float32, 1000)
	for i := range x {
		x[i] = float32(math.Sin(float64(i))) * float32(i+1)
	}
	y := make([]float32, len(x))
	Int8.Round(y, x)
	for i := range x {
		s := scale(x[i/block*block : min(len(x), (i/block+1)*block)])
		if d := math.Abs(float64(x[i] - y[i])); d > 0.5001*float64(s) {
			t.Errorf("%v becomes %v with scale %v", x[i], y[i], s)
		}
	}
}

// TestRound: Round says what decode of encode gives.
func TestRound(t *testing.T) {
	for e := range Masked {
		for _, n := range []int{0, 1, 255, 256, 257, 1000} {
			x := floats(n)
			b, got, want := make([]byte, e.Size(n)), make([]float32, n), make([]float32, n)
			e.encode(b, x)
			e.decode(got, b)
			e.Round(want, x)
			for i := range got {
				if got[i] != want[i] {
					t.Fatalf("%v: value %d of %d is %v, not %v", e, i, n, got[i], want[i])
				}
			}
		}
		if p, err := ParseEncoding(e.String()); p != e || err != nil {
			t.Errorf("parse %v: %v, %v", e, p, err)
		}
	}
	if _, err := ParseEncoding("f64"); err == nil {
		t.Error("there is no f64")
	}
}

func BenchmarkEncoding(b *testing.B) {
	const n = 65536
	x, y := make([]float32, n), make([]float32, n)
	for i := range x {
		x[i] = float32(math.Sin(float64(i)))
	}
	for _, e := range []Encoding{F16, BF16, Int8} {
		packed := make([]byte, e.Size(n))
		e.encode(packed, x)
		run := func(name string, f func()) {
			b.Run(fmt.Sprintf("%v/%s/64k", e, name), func(b *testing.B) {
				b.SetBytes(4 * n)
				for b.Loop() {
					f()
				}
			})
		}
		run("encode", func() { e.encode(packed, x) })
		run("decode", func() { e.decode(y, packed) })
		run("round", func() { e.Round(y, x) })
	}
}
