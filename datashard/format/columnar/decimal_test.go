package columnar

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"parley/internal/parse/decimal"
)

// TestShortDecimals: what is read fast is what the big numbers say.
func TestShortDecimals(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	short := 0
	for range 20_000 {
		digits := 1 + r.IntN(20)
		d := &Type{Digits: digits, Scale: r.IntN(digits + 1)}
		cell := fmt.Sprintf("%d", r.Int64N(1<<r.IntN(62)+1)-r.Int64N(100))
		if n := r.IntN(len(cell) + 1); r.IntN(2) == 0 {
			cell = cell[:n] + "." + cell[n:]
		}
		if r.IntN(20) == 0 {
			cell = []string{"", "-", ".", "1e5", "+1", "1.2.3", "--1"}[r.IntN(7)]
		}
		x, ok := unscaledShort([]byte(cell), d)
		if !ok {
			continue
		}
		short++
		want, ok := unscaledText([]byte(cell), d)
		if cell == "." || cell == "-." {
			t.Fatalf("%q was taken for a number", cell)
		}
		if !ok || !want.IsInt64() || want.Int64() != x {
			t.Fatalf("%q with %d digits, %d behind the point: %d, want %v (%v)", cell, d.Digits, d.Scale, x, want, ok)
		}
	}
	if short < 2000 {
		t.Errorf("only %d cells were read fast", short)
	}
}

// TestAppendShortDecimal: both ways of writing a decimal agree.
func TestAppendShortDecimal(t *testing.T) {
	for _, x := range []int64{0, 1, -1, 9, 10, 99, -100, 123456789, -1000000007, math.MaxInt64, math.MinInt64} {
		for scale := range maxInt64Digits + 1 {
			want := string(decimal.AppendScaled(nil, big.NewInt(x), scale))
			if got := string(AppendShortDecimal(nil, x, scale)); got != want {
				t.Errorf("%d with %d digits behind the point: got %s, want %s", x, scale, got, want)
			}
		}
	}
}
