package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

// eachRow calls check with rows of all short lengths, with the vector kernels and without. A third of the values are 0.
func eachRow(check func(rng *rand.Rand, row []float32)) {
	run := func() {
		rng := rand.New(rand.NewPCG(4, 5))
		for n := range 500 {
			row := make([]float32, 1+n%50)
			for j := range row {
				row[j] = float32(rng.NormFloat64() * float64(rng.IntN(3))) // which gives -0 too
			}
			check(rng, row)
		}
	}
	run()
	portably(run)
}

func TestWaysToSparseRowsAgree(t *testing.T) {
	eachRow(func(rng *rand.Rand, row []float32) {
		var wantIndex []uint32
		var wantValues []float32
		var wantLargest float32
		holed := slices.Clone(row)
		missing := row[rng.IntN(len(row))]
		for j, x := range row {
			if x != 0 {
				wantIndex = append(wantIndex, uint32(j))
				wantValues = append(wantValues, x)
			}
			if x == missing {
				holed[j] = float32(math.NaN())
			}
			wantLargest = max(wantLargest, x, -x)
		}
		index, values := make([]uint32, Padded(len(row))), make([]float32, Padded(len(row)))
		n := Nonzeros(index, values, row)
		if !slices.Equal(index[:n], wantIndex) || !slices.Equal(values[:n], wantValues) {
			t.Fatalf("Nonzeros of %v: %v, %v", row, index[:n], values[:n])
		}
		if n > 0 && LargestColumn(Shuffle(index[:n])) != wantIndex[n-1] {
			t.Fatalf("LargestColumn of %v is wrong", index[:n])
		}
		columns := make([]uint32, len(row))
		largest := MarkZeros(columns, holed, 0, missing)
		for j := range columns {
			columns[j] |= uint32(j)
		}
		n = Compact(columns, holed, columns, holed)
		if largest != wantLargest || !slices.Equal(columns[:n], wantIndex) || !slices.Equal(holed[:n], wantValues) {
			t.Fatalf("MarkZeros and Compact of %v: %v, %v, %v", row, largest, columns[:n], holed[:n])
		}
	})
}

func TestLeadingStopsAtTheFirstMismatch(t *testing.T) {
	eachRow(func(rng *rand.Rand, row []float32) {
		var s Intervals
		s.Append(99, 0, 0)
		index := buffer.Sequence[uint32](len(row))
		for j, x := range row {
			s.Append(index[j], x-1, x+1)
		}
		want := rng.IntN(len(row) + 1)
		if want < len(row) && rng.IntN(4) == 0 {
			index[want]++
		} else if want < len(row) {
			row[want] = []float32{row[want] - 1, row[want] + 1, float32(math.NaN())}[rng.IntN(3)]
		}
		if got := s.Leading(1, index, row); got != want {
			t.Fatalf("%d of %d, want %d", got, len(row), want)
		}
	})
}

func TestFullRowsGiveTheBitsOfSparseOnes(t *testing.T) {
	eachRow(func(rng *rand.Rand, weights []float32) {
		d := len(weights)
		matrix, margins := make([]float32, 3*d), make([]float64, 3)
		for i := range matrix {
			matrix[i] = float32(rng.NormFloat64() * Exp(20*rng.Float64()))
		}
		DotRows(margins, matrix, weights)
		for i, got := range margins {
			if want := GatherDot(buffer.Sequence[uint32](d), matrix[i*d:][:d], weights); got != want {
				t.Fatalf("DotRows of %d columns: %v, want %v", d, got, want)
			}
		}
		scaled, centers, factors := make([]float32, d), Doubles(matrix[:d]), Doubles(matrix[d:2*d])
		ShiftAndScale(scaled, weights, centers, factors)
		for j, got := range scaled {
			if want := float32((float64(weights[j]) - centers[j]) * factors[j]); got != want {
				t.Fatalf("ShiftAndScale of %d columns: %v, want %v", d, got, want)
			}
		}
	})
}

func TestFunctionsOfManyNumbersGiveTheBitsOfSingleOnes(t *testing.T) {
	eachRow(func(rng *rand.Rand, row []float32) {
		x := Doubles(slices.Concat(row, Shuffle(slices.Clone(row))))
		x[0] *= 1000
		all := slices.Clone(x)
		if SigmoidAll(all); !slices.Equal(all, buffer.Map(x, Sigmoid)) {
			t.Fatalf("SigmoidAll of %v: %v", x, all)
		}
		edge := x[rng.IntN(len(x))]
		above := slices.DeleteFunc(slices.Clone(x), func(v float64) bool { return v <= edge })
		if got := CountAbove(x, edge); got != int64(len(above)) {
			t.Fatalf("%d of %v are above %v", got, x, edge)
		}
		copy(all, x)
		SoftmaxRows(all, len(row))
		for margins := range slices.Chunk(x, len(row)) {
			Softmax(margins, margins)
		}
		if !slices.Equal(all, x) {
			t.Fatalf("SoftmaxRows: %v, want %v", all, x)
		}
	})
}
