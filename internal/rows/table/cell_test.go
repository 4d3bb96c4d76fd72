package table

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// TestAppendNumber compares with strconv.
func TestAppendNumber(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	check := func(x float64) {
		want := strconv.FormatFloat(x, 'g', -1, 64)
		if math.Abs(x) <= 1<<53 && x == math.Trunc(x) {
			want = strconv.FormatInt(int64(x), 10)
		}
		if got := string(AppendNumber(nil, x)); got != want {
			t.Fatalf("%s, not %s", got, want)
		}
	}
	for _, x := range []float64{0, math.Copysign(0, -1), 0.5, -0.5, 1e-4, -1e-4, 9e-5, 1e-300, 999999.9999, 1e6 + 0.5, 1e15, 1 << 53, -1 << 53, 1e16, math.NaN(), math.Inf(1), math.Inf(-1), 0.1 + 0.2} {
		check(x)
	}
	tries := 50_000
	if testing.Short() {
		tries = 5_000
	}
	for range tries {
		n := float64(r.IntN(2e9) - 1e9)
		for _, scale := range []float64{1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e9} {
			check(n / scale)
			check(math.Nextafter(n/scale, 0))
		}
	}
}

// TestAppendTime compares with package time, also around the ends of years and centuries.
func TestAppendTime(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	check := func(ns int64) {
		want := time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
		if got := string(appendTime(nil, ns)); got != want {
			t.Fatalf("%d: %s, not %s", ns, got, want)
		}
	}
	for year := 1678; year < 2262; year++ {
		for _, day := range []time.Time{time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(year, 3, 1, 0, 0, 0, 0, time.UTC)} {
			for _, ns := range []int64{-86400e9 - 1, -1, 0, 1, 86399e9, 86400e9} {
				check(day.UnixNano() + ns)
			}
		}
	}
	for range 50_000 {
		check(int64(r.Uint64()))
		check(int64(r.Uint64()) / 1e6 * 1e6)
	}
}
