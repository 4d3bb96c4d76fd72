package trainer

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// singleShard has one data shard.
type singleShard struct{ rows *batch.CSR }

func (f singleShard) Load(context.Context, param.ShardID, *batch.RowBuffer) (*batch.CSR, error) {
	return f.rows, nil
}

// fielded are rows with one column of each field, which begin at the given columns.
func fielded(rows int, starts []uint32, columns uint32) *batch.CSR {
	rng := rand.New(rand.NewPCG(1, uint64(rows)))
	data := &batch.CSR{Offsets: []uint32{0}}
	for range rows {
		for i, first := range starts {
			end := columns
			if i+1 < len(starts) {
				end = starts[i+1]
			}
			data.Columns, data.Values = append(data.Columns, first+rng.Uint32N(end-first)), append(data.Values, 1)
		}
		data.Labels, data.Offsets = append(data.Labels, 0), append(data.Offsets, uint32(len(data.Columns)))
	}
	return data
}

func groupsOf(t *testing.T, rows *batch.CSR, columns uint32, fields []batch.Field) *columnGroups {
	t.Helper()
	p := &plan.Plan{Train: &plan.Manifest{Columns: int64(columns), Fields: fields, Shards: plan.Shards{{Rows: int64(rows.Rows())}}}}
	g, err := findGroups(t.Context(), p, singleShard{rows})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// TestGroups: categories of many columns are found in the rows, if nobody has said where they are.
// They move by themselves, and small ones together.
func TestGroups(t *testing.T) {
	starts := []uint32{0, 300, 302, 305, 700}
	rows := fielded(20_000, starts, 900)
	var fields []batch.Field
	for _, first := range starts {
		fields = append(fields, batch.Field{First: first})
	}
	for _, known := range [][]batch.Field{nil, fields} {
		g := groupsOf(t, rows, 900, known)
		if !slices.Equal(g.starts, starts) || !slices.Equal(g.groupOfRun, []int{0, 1, 1, 2, 3}) || g.count != 4 || g.withBias != 0 {
			t.Errorf("with %d known fields: %+v", len(known), g)
		}
	}
}

// TestGroupsAreFew, however many nonzeros a row has.
func TestGroupsAreFew(t *testing.T) {
	var starts []uint32
	for c := range uint32(300) {
		starts = append(starts, c*100)
	}
	if g := groupsOf(t, fielded(50, starts, 30_000), 30_000, nil); g.count > param.MostGroups || g.count < 2 {
		t.Errorf("%d groups", g.count)
	}
}

// TestDivide: no run has two columns of a row.
func TestDivide(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 200 {
		var pairs []adjacentColumns
		for range rng.IntN(30) {
			left := rng.Uint32N(50)
			pairs = append(pairs, adjacentColumns{left, left + 1 + rng.Uint32N(20)})
		}
		g := &columnGroups{starts: splitIntoRuns(pairs)}
		for _, p := range pairs {
			if g.runOf(p.left) == g.runOf(p.right) {
				t.Fatalf("columns %v are both in run %d of %v", p, g.runOf(p.left), g.starts)
			}
		}
	}
}

// TestChoose: over a sweep each column has its turn once.
func TestChoose(t *testing.T) {
	g := groupsOf(t, fielded(20_000, []uint32{0, 300, 302}, 700), 700, nil)
	setOf := func(columns []uint32) columnSet { return newColumnSet(701, columns) }
	for _, columns := range [][]uint32{nil, {1, 299, 300, 301, 650}} {
		choices, turns := g.selections(columns, 700, setOf), map[uint32]int{}
		for number := 1; number <= g.count; number++ {
			for _, key := range choices[g.selectionIndex(number)].set.appendPositions(nil) {
				turns[key]++
			}
		}
		want := len(columns)
		if columns == nil {
			want = 700
		}
		if len(turns) != want+1 || slices.ContainsFunc([]uint32{1, 299, 300, 700}, func(key uint32) bool { return turns[key] != 1 }) {
			t.Errorf("%d columns have a turn, want %d: %v", len(turns), want+1, turns)
		}
		if first := choices[g.selectionIndex(0)].set.appendPositions(nil); len(first) != want+1 {
			t.Errorf("the first round names %d columns", len(first))
		}
	}
}

// unreadableShard fails to load the shard with one ID, and has no rows in the others.
type unreadableShard param.ShardID

func (s unreadableShard) Load(_ context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	if id == param.ShardID(s) {
		return nil, errors.New("unreadable")
	}
	return &batch.CSR{Offsets: []uint32{0}}, nil
}

func TestFindGroupsNamesTheUnreadableShard(t *testing.T) {
	p := &plan.Plan{Train: &plan.Manifest{Shards: make(plan.Shards, 3*sampledShards)}}
	if _, err := findGroups(t.Context(), p, unreadableShard(6)); err == nil || err.Error() != "load data shard 6: unreadable" {
		t.Errorf("got %v", err)
	}
}
