package gbdt

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/testing/fuzztest"
)

var testFeatures = []Feature{{0, 1, true}, {1, 3, true}, {3, 6, false}, {8, 150, false}, {150, 152, true}, {152, 153, false}}

const testColumns = 153

// randomNumber often equals a threshold, or 0.
func randomNumber(r *rand.Rand) float32 { return float32(r.IntN(81)-40) / 4 }

func randomForest(r *rand.Rand, features []Feature, outputs int, leaves ...int) *Forest {
	f := &Forest{Outputs: outputs, Features: features}
	for i, x := range features {
		for j := 0; !x.Numeric && j < i%3+1 && i != 2; j++ {
			s := Statistic{Feature: int32(i)}
			for range x.End - x.First + 1 {
				s.Values = append(s.Values, randomNumber(r))
			}
			f.Statistics = append(f.Statistics, s)
		}
	}
	leaf := func() Node {
		return Node{Value: float32(r.NormFloat64() * math.Exp(-20*r.Float64())), Rows: 1 << r.IntN(16)}
	}
	for _, size := range slices.Repeat(leaves, outputs) {
		t := Tree{leaf()}
		for t.Leaves() < size {
			if i := r.IntN(len(t)); t[i].IsLeaf() {
				t[i] = randomSplit(r, f, int32(len(t)))
				t = append(t, leaf(), leaf())
			}
		}
		t.sumRows()
		f.Trees = append(f.Trees, t)
	}
	return f
}

func randomSplit(r *rand.Rand, f *Forest, children int32) Node {
	swap, features := r.Int32N(2), f.Features
	n := Node{Left: children + swap, Right: children + 1 - swap, Feature: r.Int32N(int32(len(features))), Gain: r.Float32()}
	x := features[n.Feature]
	if x.Numeric {
		n.Threshold, n.MissingLeft = randomNumber(r), r.IntN(2) == 0
		return n
	}
	if first, end := f.StatisticsOf(n.Feature); first < end && r.IntN(2) == 0 {
		n.Statistic, n.Threshold = int32(1+first+r.IntN(end-first)), randomNumber(r)
		return n
	}
	for category := range x.End - x.First {
		if r.IntN(3) == 0 {
			n.Categories = append(n.Categories, category)
		}
	}
	return n
}

func randomRows(r *rand.Rand, features []Feature, n int) *batch.CSR {
	rows := &batch.CSR{Labels: make([]float32, n), Offsets: []uint32{0}}
	add := func(column uint32, value float32) {
		rows.Columns, rows.Values = append(rows.Columns, column), append(rows.Values, value)
	}
	for range n {
		for _, x := range features {
			switch choice := r.IntN(6); {
			case choice == 0:
			case x.Numeric:
				add(x.First, randomNumber(r))
			default: // an unseen value of a cross has fractions
				add(x.First+r.Uint32N(x.End-x.First), min(1, float32(choice)/2))
			}
			if x.Numeric && x.End > x.First+1 && r.IntN(4) == 0 {
				add(x.First+1, 1)
			}
		}
		add(testColumns+5, 1)
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows
}

func denseRow(rows *batch.CSR, i int) []float32 {
	row := make([]float32, testColumns)
	columns, values, _ := rows.Known(i, testColumns)
	for j, column := range columns {
		row[column] = values[j]
	}
	return row
}

// expectation returns the mean leaf below a node, given the features of a row that have a bit in known.
func expectation(f *Forest, t Tree, at int32, row []float32, known uint) float64 {
	n := t[at]
	if n.IsLeaf() {
		return float64(n.Value)
	}
	if known>>n.Feature&1 == 0 {
		share := float64(t[n.Left].Rows) / float64(n.Rows)
		return share*expectation(f, t, n.Left, row, known) + (1-share)*expectation(f, t, n.Right, row, known)
	}
	x := f.Features[n.Feature]
	own := row[x.First:x.End]
	left := own[0] <= n.Threshold
	if n.Statistic > 0 {
		left = f.Statistics[n.Statistic-1].Values[slices.Index(append(slices.Clone(own), 1), 1)] <= n.Threshold
	} else if !x.Numeric {
		left = slices.Contains(n.Categories, uint32(slices.Index(own, 1)))
	} else if len(own) == 2 && own[1] == 1 {
		left = n.MissingLeft
	}
	if left {
		return expectation(f, t, n.Left, row, known)
	}
	return expectation(f, t, n.Right, row, known)
}

// checkMargins compares single rows, blocks and their mixture with the definition, bit for bit and with all kernels.
func checkMargins(t *testing.T, s *scorer, rows *batch.CSR) {
	want := make([]float64, rows.Rows()*s.Outputs)
	for i := range rows.Rows() {
		row := denseRow(rows, i)
		for j, tree := range s.Trees {
			want[i*s.Outputs+j%s.Outputs] += expectation(s.Forest, tree, 0, row, math.MaxUint)
		}
	}
	for _, useSIMD = range []bool{false, useSIMD} {
		for _, s.minBlockRows = range []int{1, blockRows, blockRows + 1} {
			got := make([]float64, len(want))
			s.addMargins(got, inputRows{CSR: rows})
			if !slices.Equal(got, want) {
				t.Errorf("%d trees, SIMD %v, blocks from %d rows: the margins differ", len(s.Trees), useSIMD, s.minBlockRows)
			}
		}
	}
}

func TestMargins(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, leaves := range [][]int{nil, {1}, {2}, {3, 1, 31, 256, 257, maxLeaves, 5}, slices.Repeat([]int{4}, 50)} {
		for _, outputs := range []int{1, 3} {
			s, _ := newScorer(randomForest(r, testFeatures, outputs, leaves...))
			checkMargins(t, s, randomRows(r, testFeatures, 2*blockRows+77))
		}
	}
}

func TestSHAPValuesAreShapleyValues(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	const outputs = 2
	for trial := range 60 {
		n := 1 + trial%len(testFeatures)
		s, _ := newScorer(randomForest(r, testFeatures[:n], outputs, 1, 2, 1+3*trial))
		rows, output, want := randomRows(r, s.Features, 1), r.IntN(outputs), make([]float64, n)
		worth := make([]float64, 1<<n)
		for known := range worth {
			for i := output; i < len(s.Trees); i += outputs {
				worth[known] += expectation(s.Forest, s.Trees[i], 0, denseRow(rows, 0), uint(known))
			}
		}
		for known := range len(worth) - 1 {
			size := float64(bits.OnesCount(uint(known)))
			for i := range want {
				want[i] += (worth[known|1<<i] - worth[known]) * math.Gamma(size+1) * math.Gamma(float64(n)-size) / math.Gamma(float64(n+1))
			}
		}
		got := s.shapValues(rows.Columns, rows.Values, output)
		if !slices.EqualFunc(got, want, func(x, y float64) bool { return math.Abs(x-y) < 1e-12 }) {
			t.Errorf("trial %d: got %v, want %v", trial, got, want)
		}
	}
}

func TestQuadratureIsExact(t *testing.T) {
	for _, n := range []int{1, 2, 3, 4, 5, 8, 13, 32, 200} {
		points := gaussLegendre(n)
		for degree := range 2 * n {
			var integral float64
			for _, p := range points {
				integral += p.weight * math.Pow(p.t, float64(degree))
			}
			if !(math.Abs(integral*float64(degree+1)-1) < 1e-10) {
				t.Fatalf("%d points give %v for the degree %d", n, integral, degree)
			}
		}
	}
}

func TestCodec(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for trees := range 8 {
		f := randomForest(r, testFeatures, 2, slices.Repeat([]int{trees}, trees)...)
		words := f.Words()
		got, err := Decode(words)
		if diff := cmp.Diff(f, got); err != nil || diff != "" {
			t.Fatal(err, diff)
		}
		for _, bad := range [][]float32{nil, words[:len(words)-1], slices.Concat(words, []float32{0}), {0.5}, {float32(math.NaN())}} {
			if _, err := Decode(bad); param.KindOf(err) != param.Corrupt {
				t.Errorf("%d of %d words: %v", len(bad), len(words), err)
			}
		}
	}
}

func TestDecodeRejectsOtherGraphs(t *testing.T) {
	leaf, full := Node{Rows: 1}, Node{Rows: math.MaxUint32}
	for name, tree := range map[string]Tree{
		"cycle":         {{Left: 1, Right: 2}, {Left: 3, Right: 0}, leaf, leaf},
		"two parents":   {{Left: 1, Right: 2}, {Left: 2, Right: 3}, leaf, leaf},
		"one child":     {{Left: 1, Right: 1}, leaf},
		"no parent":     {leaf, leaf},
		"too many rows": {{Left: 1, Right: 2}, leaf, full},
	} {
		if _, err := Decode((&Forest{Outputs: 1, Features: testFeatures, Trees: []Tree{tree}}).Words()); param.KindOf(err) != param.Corrupt {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// checkDamaged requires that bytes are refused, or are a forest that works.
func checkDamaged(t *testing.T, data []byte) {
	tail := make([]float32, len(data)/wordBytes+1)
	for i, b := range data {
		tail[i/wordBytes] += float32(int(b) << (i % wordBytes * 8))
	}
	m, err := (&Model{Loss: objective.Of("mse").New(objective.Settings{}), Columns: testColumns}).Compile(tail)
	if err != nil || len(m.(*Model).scorer.Features) > bits.UintSize {
		return
	}
	s := m.(*Model).scorer
	rows := randomRows(rand.New(rand.NewPCG(7, 8)), s.Features, 1)
	checkMargins(t, s, rows)
	if values := s.shapValues(rows.Columns, rows.Values, 0); slices.ContainsFunc(values, math.IsNaN) {
		t.Errorf("SHAP values %v", values)
	}
}

func validBytes() (data []byte) {
	for _, word := range randomForest(rand.New(rand.NewPCG(9, 10)), testFeatures, 1, 1, 9, 3).Words() {
		data = append(data, byte(int(word)), byte(int(word)>>8), byte(int(word)>>16))
	}
	return data
}

func TestDamagedBytes(t *testing.T) {
	valid := validBytes()
	for i, b := range valid {
		for _, other := range []byte{0, 1, 2, b - 1, b + 1, b ^ 128, 127} {
			checkDamaged(t, slices.Concat(valid[:i], []byte{other}, valid[i+1:]))
		}
	}
}

func FuzzCompile(f *testing.F) {
	f.Add(validBytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		fuzztest.Allocates(t, 4<<20+1000*len(data), func() { checkDamaged(t, data) })
	})
}

func BenchmarkMargins(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, leaves := range []int{31, 255} {
		s, _ := newScorer(randomForest(r, testFeatures, 1, slices.Repeat([]int{leaves}, 400)...))
		for _, n := range []int{1, s.minBlockRows - 1, s.minBlockRows, blockRows} {
			rows, margins := randomRows(r, testFeatures, n), make([]float64, n)
			s.addMargins(margins, inputRows{CSR: rows})
			b.Run(fmt.Sprintf("leaves=%d/rows=%d", leaves, n), func(b *testing.B) {
				for b.Loop() {
					s.addMargins(margins, inputRows{CSR: rows})
				}
			})
		}
	}
}
