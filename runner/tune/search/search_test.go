package search

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func isWhole(key string) bool { return key == "epochs" }

func dimensions(t *testing.T, texts ...string) (all []Dimension) {
	t.Helper()
	for _, text := range texts {
		d, err := ParseDimension(text, isWhole)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, d)
	}
	return all
}

func number(t *testing.T, text string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// seeds returns the number of seeds to try: n, or one under -short.
func seeds(n uint64) uint64 {
	if testing.Short() {
		return 1
	}
	return n
}

// run searches and returns the least loss.
func run(t *testing.T, s *Search, trials int, loss func(values []string) float64) float64 {
	t.Helper()
	best := math.Inf(1)
	for batch := s.NextBatch(trials); batch != nil; batch = s.NextBatch(trials) {
		for _, x := range batch {
			y := loss(x.Values)
			s.Observe(x, y)
			if trials--; y < best {
				best = y
			}
		}
	}
	return best
}

// branin is a function that searches are commonly tried on. Its least value is 0.397887, at
// three places.
func branin(x, y float64) float64 {
	a := y - 5.1/(4*math.Pi*math.Pi)*x*x + 5/math.Pi*x - 6
	return a*a + 10*(1-1/(8*math.Pi))*math.Cos(x) + 10
}

func TestBranin(t *testing.T) {
	const trials = 25
	runs := seeds(10)
	var near, nearByChance uint64
	for seed := range runs {
		loss := func(v []string) float64 { return branin(number(t, v[0]), number(t, v[1])) }
		if run(t, New(dimensions(t, "x=-5..10", "y=0..15"), trials, seed), trials, loss) < 0.8 {
			near++
		}
		r, best := rand.New(rand.NewPCG(seed, 1)), math.Inf(1)
		for range trials {
			best = min(best, branin(15*r.Float64()-5, 15*r.Float64()))
		}
		if best < 0.8 {
			nearByChance++
		}
	}
	if 10*near < 8*runs || near <= nearByChance {
		t.Errorf("%d of %d searches came near the least value, and %d by chance", near, runs, nearByChance)
	}
}

// TestMixedSettings has a rate that diverges above 0.1, a kind that fails, and a number of which
// the middle is best.
func TestMixedSettings(t *testing.T) {
	for seed := range seeds(5) {
		s := New(dimensions(t, "rate=1e-5..10", "kind=a,b,c", "rank=2,4,8,16"), 30, seed)
		best := run(t, s, 30, func(v []string) float64 {
			rate, rank := number(t, v[0]), number(t, v[2])
			switch {
			case v[1] == "b":
				return math.NaN()
			case rate > 0.1:
				return 1e9 * rate
			}
			x := math.Log10(rate) + 2 // best at 0.01
			return 1 + x*x/10 + math.Abs(math.Log2(rank)-2)/10 + map[string]float64{"a": 0.2, "c": 0}[v[1]]
		})
		if best > 1.05 {
			t.Errorf("seed %d: the best loss is %g, and 1 can be had", seed, best)
		}
	}
}

func TestAllSettingsOfASmallSpace(t *testing.T) {
	s := New(dimensions(t, "a=1,2", "b=x,y,z", "epochs=1..2"), 12, 1)
	seen := map[string]bool{}
	n := 0
	run(t, s, 100, func(values []string) float64 {
		seen[strings.Join(values, " ")], n = true, n+1
		return 1
	})
	if n != 12 || len(seen) != 12 {
		t.Errorf("%d settings, %d different ones, want 12", n, len(seen))
	}
}

// TestNoSettingTwice: a search ends when nothing is left to try, and the same seed tries the same.
func TestNoSettingTwice(t *testing.T) {
	var before [][]string
	for range 2 {
		s := New(dimensions(t, "epochs=1..12", "b=x,y"), 20, 7)
		var all [][]string
		seen := map[string]bool{}
		run(t, s, 40, func(v []string) float64 {
			if seen[v[0]+v[1]] {
				t.Fatalf("%v again", v)
			}
			seen[v[0]+v[1]], all = true, append(all, v)
			return number(t, v[0])
		})
		if before != nil && !cmp.Equal(before, all) {
			t.Errorf("the same seed has tried other settings: %s", cmp.Diff(before, all))
		}
		before = all
	}
}

func TestParseDimension(t *testing.T) {
	for text, want := range map[string]Dimension{
		"l2=1e-8..1e-2":       {Key: "l2", From: 1e-8, To: 1e-2, LogScale: true},
		"momentum=0.5..0.99":  {Key: "momentum", From: 0.5, To: 0.99},
		"epochs=1..100":       {Key: "epochs", From: 1, To: 100, LogScale: true, Integer: true},
		"l1=0..1":             {Key: "l1", From: 0, To: 1},
		"rank=8,2,4":          {Key: "rank", Values: []string{"2", "4", "8"}, numbers: true},
		"kind = newton, sgd":  {Key: "kind", Values: []string{"newton", "sgd"}},
		"ngrams=[1, 1],[1,2]": {Key: "ngrams", Values: []string{"[1, 1]", "[1,2]"}},
	} {
		d, err := ParseDimension(text, isWhole)
		if diff := cmp.Diff(want, d, cmp.AllowUnexported(Dimension{})); diff != "" || err != nil || !IsSpace(text) {
			t.Errorf("%s: %v (-want +got)\n%s", text, err, diff)
		}
	}
	for text, want := range map[string]string{
		"l2=1..": "l2=1..: a range needs two numbers, the smaller one first, such as l2=1e-6..1e-2", "l2=2..1": "l2=2..1: a range needs two numbers, the smaller one first, such as l2=1e-6..1e-2",
		"k=1,,2": "k=1,,2: empty value: write a comma-separated list, such as k=1,2,4", "k=a,a": "k=a,a: duplicate value a", "epochs=0.5..3": "epochs=0.5..3: epochs is an integer: write a range such as 1..10",
	} {
		if _, err := ParseDimension(text, isWhole); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	for _, text := range []string{"model.l2=1", "data.train.path=../x.csv", "data.missing=[a,b]", "model.loss.expression=max(margin,label)"} {
		if IsSpace(text) {
			t.Errorf("%s is taken for several values", text)
		}
	}
}

func TestBatchSizes(t *testing.T) {
	for size, want := range map[int][]int{0: {4, 1, 1, 1, 1, 1, 1}, 3: {6, 3, 1}, 8: {8, 2}} {
		const trials = 10
		s := New(dimensions(t, "x=0..1"), trials, 1)
		s.SetBatch(size)
		var sizes []int
		for left := trials; left > 0; left -= sizes[len(sizes)-1] {
			batch := s.NextBatch(left)
			for _, x := range batch {
				s.Observe(x, math.Abs(x.at[0]-0.3))
			}
			sizes = append(sizes, len(batch))
		}
		if !cmp.Equal(sizes, want) {
			t.Errorf("the size %d gives the batches %v, want %v", size, sizes, want)
		}
	}
}

// Otherwise all settings of a batch would be next to the most promising point.
func TestBelievedPointPromisesLess(t *testing.T) {
	s := New(dimensions(t, "x=0..1"), 16, 1)
	run(t, s, 4, func(v []string) float64 { return math.Abs(number(t, v[0]) - 0.3) })
	p := s.fit()
	x, _ := s.bestCandidate(p)
	at := s.coordinates(x.at)
	if before, after := p.expectedImprovement(at), p.believing(at).expectedImprovement(at); !(after < 0.8*before) {
		t.Errorf("the expected improvement is %g, and was %g", after, before)
	}
}
