package survey

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/numeric/stats"
)

func TestHistogramHoldsAllRows(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for i := range 3000 {
		kind := []Type{Integer, Number, Time}[i%3]
		scale := math.Pow(10, float64(r.IntN(30)-10))
		if kind == Integer {
			scale = float64(1 + r.IntN(10))
		}
		var values []stats.ValueCount
		rows := int64(0)
		for range 1 + r.IntN(60) {
			x := r.NormFloat64() * scale
			if r.IntN(20) == 0 {
				x *= 1000
			}
			if kind == Integer {
				x = math.Round(x)
			}
			values = append(values, stats.ValueCount{Value: x, Rows: 1 + int64(r.IntN(500))})
			rows += values[len(values)-1].Rows
		}
		slices.SortFunc(values, func(a, b stats.ValueCount) int { return int(math.Copysign(1, a.Value-b.Value)) })
		checkHistogram(t, values, rows, histogram(values, kind))
	}
	for _, ends := range [][2]float64{{-math.MaxFloat64, math.MaxFloat64}, {0, 5e-324}, {1e300, 1e300}, {1, math.Nextafter(1, 2)}, {-1e-300, 1e300}, {1e15, 1e15 + 1}} {
		values := []stats.ValueCount{{Value: ends[0], Rows: 1}, {Value: ends[1], Rows: 1}}
		for _, kind := range []Type{Number, Integer} {
			checkHistogram(t, values, 2, histogram(values, kind))
		}
	}
}

func checkHistogram(t *testing.T, values []stats.ValueCount, rows int64, bins []Bin) {
	t.Helper()
	sum := int64(0)
	for i, b := range bins {
		sum += b.Rows
		if i > 0 && b.From != bins[i-1].To || math.IsNaN(b.From) || b.To < b.From {
			t.Fatalf("bins %v", bins)
		}
	}
	if len(bins) > maxBins || sum != rows || bins[0].From > values[0].Value {
		t.Fatalf("%d bins of %d rows, not %d: %v of %v", len(bins), sum, rows, bins, values)
	}
}

func TestFarNumbersShareABin(t *testing.T) {
	values := []stats.ValueCount{{Value: -5000, Rows: 1}, {Value: 0, Rows: 500}, {Value: 1, Rows: 500}, {Value: 9, Rows: 500}, {Value: 9000, Rows: 1}}
	bins := histogram(values, Integer)
	first, last := bins[0], bins[len(bins)-1]
	if first != (Bin{-5000, 0, 1}) || last != (Bin{10, 9000, 1}) || len(bins) != 12 {
		t.Errorf("bins %v", bins)
	}
}

func TestBars(t *testing.T) {
	c := Column{Histogram: []Bin{{0, 1, 0}, {1, 2, 1}, {2, 3, 500}, {3, 4, 1000}}}
	if got := c.bars(); got != " ▁▄█" {
		t.Errorf("bars %q", got)
	}
	for range 20 - 4 {
		c.Histogram = append(c.Histogram, Bin{Rows: 10})
	}
	if got := len([]rune(c.bars())); got != 10 {
		t.Errorf("20 bins make %d bars", got)
	}
}

func TestWrittenNumbers(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{thousands(0), "0"}, {thousands(-1234567), "-1,234,567"}, {thousands(999), "999"}, {thousands(1000), "1,000"},
		{percent(1, 1_000_000), "<0.1%"}, {percent(999_999, 1_000_000), ">99.9%"}, {percent(0, 5), "0%"}, {percent(5, 5), "100%"}, {percent(1, 3), "33%"}, {percent(1, 20), "5.0%"},
		{number4(1234.4), "1,234"}, {number4(0.00001234567), "1.235e-05"}, {number4(2.5), "2.5"}, {number4(1e12), "1e+12"},
		{plainNumber(1234), "1234"}, {plainNumber(0.123456), "0.1235"},
		{size(999), "999 B"}, {size(47_661_447), "47.7 MB"},
		{short("a\nb\tc", 10), "a b c"}, {short("abcdef", 4), "abc…"},
		{distinct(&Column{Distinct: 106_468, About: true}), "about 106,000"},
	} {
		if c.got != c.want {
			t.Errorf("%q, not %q", c.got, c.want)
		}
	}
}

// BenchmarkTake reads cells of the kinds that there are: numbers, names and times.
func BenchmarkTake(b *testing.B) {
	var text strings.Builder
	text.WriteString("date,delay,distance,origin\n")
	r := rand.New(rand.NewPCG(7, 8))
	for range 100_000 {
		text.WriteString("2001-01-" + strconv.Itoa(10+r.IntN(20)) + " 12:" + strconv.Itoa(10+r.IntN(50)) + "," + strconv.Itoa(r.IntN(300)-50) + "," +
			strconv.FormatFloat(r.ExpFloat64(), 'g', 8, 64) + ",AP" + strconv.Itoa(r.IntN(300)) + "\n")
	}
	b.SetBytes(int64(text.Len()))
	for b.Loop() {
		take(b, "csv", text.String())
	}
}
