package lanczos

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// planOf returns a plan over rows of 50 columns, of which some are held out.
func planOf(t *testing.T, rows int64) *plan.Plan {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte("{data: {train: {path: /none}, holdout: 0.2}, model: {kind: lsi}, run: {workers: 3}, output: /none}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := &plan.Manifest{Rows: rows, Columns: 50}
	for row := int64(0); row < rows; row += plan.ShardRows(rows) {
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: row, Rows: min(plan.ShardRows(rows), rows-row)})
	}
	return plan.New(j, m)
}

// assignment is worker 1, with the rows of rowAt.
type assignment struct {
	plan *plan.Plan
	fail error
}

func (assignment) Worker() param.Worker     { return 1 }
func (assignment) Round() param.Round       { return 0 }
func (assignment) Context() context.Context { return context.Background() }
func (assignment) Compute(f func())         { f() }
func (assignment) CountLoaded(int)          {}

func (a assignment) Load(id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	s := a.plan.Train.Shards[id]
	c := &batch.CSR{FirstRow: s.FirstRow, Offsets: []uint32{0}, Labels: make([]float32, s.Rows)}
	for row := s.FirstRow; row < s.FirstRow+s.Rows; row++ {
		c.Weights = append(c.Weights, float32(1+row%3)/2)
		columns, values := rowAt(row)
		c.Columns, c.Values = append(c.Columns, columns...), append(c.Values, values...)
		c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
	}
	return c, a.fail
}

func rowAt(row int64) (columns []uint32, values []float32) {
	for k := range row % 4 { // some rows are empty
		columns = append(columns, uint32(row*7%40+k*3))
		values = append(values, float32(row+k))
	}
	return columns, values
}

// TestGram compares products with those by hand, and has the same bits however many of the
// shards are listed.
func TestGram(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testGram(t, 0) })
	t.Run("centered", func(t *testing.T) { testGram(t, 3) })
}

func testGram(t *testing.T, center float64) {
	p := planOf(t, 700)
	a := assignment{plan: p}
	const width, from, n = 5, 1, 3
	all := int(p.Train.Columns) + 2
	panel := make([]float32, all*n)
	for i := range panel {
		panel[i] = float32(math.Sin(float64(i)))
	}
	var mean []float64
	if center != 0 {
		mean = append(slices.Repeat([]float64{center}, all-2), 0, 0)
	}
	want, learned := make([]float64, all*n), int64(0)
	for row := range p.Train.Rows {
		if !p.Trains(row) || !slices.Contains(p.Pass(1), param.ShardID(row/p.Train.Shards[0].Rows)) {
			continue
		}
		learned++
		columns, values := rowAt(row)
		for c, m := range mean {
			columns, values = append(columns, uint32(c)), append(values, float32(-m))
		}
		for k := range n {
			y := 0.0
			for j, c := range columns {
				y += float64(values[j]) * float64(panel[int(c)*n+k])
			}
			for j, c := range columns {
				want[int(c)*n+k] += float64(values[j]) * y * float64(1+row%3) / 2
			}
		}
	}
	var first [][]float32
	for name, most := range map[string]cacheLimits{"none": {}, "by row": {byRow: 1 << 20}, "by column": {byColumn: 1 << 20},
		"narrow": {}} {
		g, err := newGramMultiplier(p, a, most)
		if err != nil {
			t.Fatal(err)
		}
		if (len(g.shards) == 0) != (most != cacheLimits{}) || (g.columns != nil) != (name == "by column") {
			t.Errorf("%s: %d shards are not cached, transposed: %t", name, len(g.shards), g.columns != nil)
		}
		parts := [][]float32{make([]float32, 16*width), make([]float32, (all-16)*width)}
		begin := g.begin
		if name == "narrow" { // which is rounded differently
			begin = g.beginNarrow
		}
		x, err := begin(a, mean, panel, from, n, new(trainer.BufferPool[float64]))
		if err != nil || x.trainingRows != learned {
			t.Fatalf("%+v: not %d rows, %v", x, learned, err)
		}
		x.finish(stripe{parts[1], width, 1}, 16)
		x.finish(stripe{parts[0], width, 1}, 0)
		if first == nil && name != "narrow" {
			first = parts
		}
		for i, part := range parts {
			if name != "narrow" && !slices.Equal(part, first[i]) {
				t.Errorf("%s: other bits", name)
			}
		}
		for i, x := range slices.Concat(parts...) {
			row, k := i/width, i%width-from
			if k < 0 || k >= n {
				if x != 0 {
					t.Fatalf("row %d, column %d: %v", row, i%width, x)
				}
				continue
			}
			if y := want[row*n+k]; math.Abs(float64(x)-y) > 1e-6*(math.Abs(y)+1e6) {
				t.Fatalf("row %d, column %d: %v, want %v", row, i%width, x, y)
			}
		}
	}
	if _, err := newGramMultiplier(p, assignment{plan: p, fail: errors.New("no disk")}, cacheLimits{byRow: 1}); err == nil {
		t.Error("no error of a shard that cannot be read")
	}
}

// memoryLimit is a trainer.MemoryGuard that grants everything.
type memoryLimit int64

func (m memoryLimit) Limit() int64                      { return int64(m) }
func (memoryLimit) Require(int64, string, string) error { return nil }

// A worker caches all its rows if its node has the memory, and otherwise none.
func TestCachedRows(t *testing.T) {
	p := planOf(t, 700)
	p.Train.Columns = 1 << 16
	p = plan.New(p.Job, p.Train)
	for limit, uncached := range map[memoryLimit]int{1 << 30: 0, 1 << 14: len(p.Pass(1))} {
		w, a := new(Lanczos).Worker(trainer.NewHost(trainer.Config{Plan: p, Memory: limit})).(*hostWorkers), assignment{plan: p}
		if err := w.Prepare(a); err != nil {
			t.Fatal(err)
		}
		g, _ := w.grams.Load(a)
		if got := len(g.(*gramMultiplier).shards); got != uncached {
			t.Errorf("with %d bytes, %d shards are not cached, want %d", limit, got, uncached)
		}
	}
}
