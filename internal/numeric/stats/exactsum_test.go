package stats

import (
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"testing"

	"parley/internal/linalg"
)

// TestAddAll compares with adding one value after another.
func TestAddAll(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 1))
	for _, orders := range []int{1, 30, 100, 1000, 2200} {
		var all, each ExactMoments
		values := make([]ValueCount, 3000)
		for i := range values {
			values[i] = ValueCount{math.Ldexp(2*r.Float64()-1, min(1024, r.IntN(orders)-orders/2)), max(1, r.Int64N(20)-15)}
			each.Add(values[i].Value, values[i].Rows, orders <= 1000)
		}
		all.AddAll(values, orders <= 1000)
		if all.total.units().Cmp(each.total.units()) != 0 || all.squares.units().Cmp(each.squares.units()) != 0 || !reflect.DeepEqual(all, each) {
			t.Errorf("the moments of numbers of %d binary orders differ", orders)
		}
	}
}

// TestAddDense compares with adding one value after another.
func TestAddDense(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 2))
	for n := range 200 {
		var all, each struct {
			ExactMoments
			Tails
			MagnitudeHistogram
		}
		top, orders, offset := 126-r.IntN(2)*r.IntN(1200), []int{1, 30, 1200}[n%3], float64(r.IntN(3)-1)*0.99
		for range 3 {
			d := Dense{Values: make([]float64, 1+r.IntN(1200))}
			for i := range d.Values {
				x := math.Ldexp(offset+(r.Float64()-0.5)/100, top-r.IntN(orders))
				if i > 0 && r.IntN(9) == 0 {
					x = d.Values[r.IntN(i)]
				}
				d.Values[i] = x
				each.ExactMoments.Add(x, 1, true)
				each.Tails.Add(x, 1)
				each.MagnitudeHistogram.Add(x, 1)
			}
			d.Least, d.Most = linalg.Bounds(d.Values)
			all.ExactMoments.AddDense(&d, true)
			all.Tails.AddDense(&d)
			all.MagnitudeHistogram.AddDense(&d)
		}
		sameSums := all.total.units().Cmp(each.total.units()) == 0 && all.squares.units().Cmp(each.squares.units()) == 0
		if !sameSums || !reflect.DeepEqual(all, each) {
			t.Fatalf("the statistics of %d binary orders below 2^%d differ", orders, top)
		}
	}
}

// wild returns a float64 of any finite magnitude.
func wild(r *rand.Rand) float64 {
	for {
		if x := math.Float64frombits(r.Uint64()); linalg.FiniteScalar(x) {
			return x
		}
	}
}

func TestSumIsExact(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, n := range []int{0, 1, 2, 1000, 5000} {
		var s ExactSum
		want := new(big.Rat)
		for range n {
			x := wild(r)
			if r.IntN(2) == 0 {
				x = float64(r.IntN(1000)) / 8
			}
			s.addOnce(x)
			want.Add(want, new(big.Rat).SetFloat64(x))
		}
		unit := new(big.Rat).SetFrac(big.NewInt(1), new(big.Int).Lsh(big.NewInt(1), sumUnit))
		if got := unit.Mul(unit, new(big.Rat).SetInt(s.units())); got.Cmp(want) != 0 {
			t.Errorf("sum of %d numbers is off", n)
		}
	}
}

func TestSumOfManyLargeNumbersDoesNotOverflow(t *testing.T) {
	for _, x := range []float64{math.MaxFloat64, -math.MaxFloat64, math.Nextafter(1, 0), -5e-324, math.Ldexp(math.Nextafter(2, 0), 20)} {
		var s ExactSum
		const n = 10_000
		for range n {
			s.addOnce(x)
		}
		if mean, deviation := moments(&s, &ExactSum{}, n); mean != x || deviation != 0 {
			t.Errorf("mean of %d times %v is %v", n, x, mean)
		}
	}
}

func TestMergedSumsAreTheSum(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	var whole, a, b ExactSum
	for range 3000 {
		x := wild(r)
		whole.addOnce(x)
		if r.IntN(3) == 0 {
			a.addOnce(x)
		} else {
			b.addOnce(x)
		}
	}
	a.Merge(&b)
	if a.units().Cmp(whole.units()) != 0 {
		t.Error("the merged sum is another")
	}
	var back ExactSum
	if !back.setUnits(whole.units()) || back.units().Cmp(whole.units()) != 0 {
		t.Error("units do not come back")
	}
	if back.setUnits(new(big.Int).Lsh(big.NewInt(1), 1<<14)) {
		t.Error("took more units than it can hold")
	}
}

func TestMomentsAreRoundedOnce(t *testing.T) {
	var total, squares ExactSum
	xs := []float64{1e8 + 1, 1e8 + 2, 1e8 + 3, 1e8 + 4} // rounded sums of squares lose all of the variance
	for _, x := range xs {
		total.addOnce(x)
		squares.addSquare(x, 1)
	}
	if mean, deviation := moments(&total, &squares, 4); mean != 1e8+2.5 || deviation != math.Sqrt(1.25) {
		t.Errorf("mean %v, deviation %v", mean, deviation)
	}
	var one, two ExactSum
	for range 7 {
		one.addOnce(0.1)
		two.addSquare(0.1, 1)
	}
	if mean, deviation := moments(&one, &two, 7); mean != 0.1 || deviation != 0 {
		t.Errorf("mean %v, deviation %v of a constant", mean, deviation)
	}
}

func BenchmarkSum(b *testing.B) {
	var s ExactSum
	x := 1.0
	for b.Loop() {
		s.addOnce(x)
		x += 0.37
	}
}

func TestAddTimes(t *testing.T) {
	for _, x := range []float64{0, 1, -0.1, 5e-324, -math.MaxFloat64, 1e22} {
		for _, n := range []int64{2, 1000, 3*mostTimes + 1} {
			var one, many ExactSum
			one.addOnce(x)
			for range 2 * spare {
				many.Add(x, n)
			}
			if want := new(big.Int).Mul(one.units(), big.NewInt(2*spare*n)); many.units().Cmp(want) != 0 {
				t.Errorf("%d times %g is wrong", n, x)
			}
		}
	}
}
