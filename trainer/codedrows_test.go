package trainer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/storage/rowstore"
)

// syntheticBlocks gives rows whose label is their position, and whose only column follows from it. It counts the rows
// that it loads.
type syntheticBlocks struct {
	plan      *plan.Plan
	blockRows int64
	loaded    int
}

func columnAt(row int64) uint32 { return uint32(row * row % 997 * 300) }

func (s *syntheticBlocks) BlockRows() int64 { return s.blockRows }

func (s *syntheticBlocks) LoadBlock(_ context.Context, shards []plan.Shard) (*coded.Block, error) {
	b, cells := coded.Builder{Rows: batch.CSR{FirstRow: shards[0].FirstRow}}, coded.Cells{Number: coded.NoColumn}
	for _, shard := range shards {
		for row := shard.FirstRow; row < shard.FirstRow+shard.Rows; row++ {
			b.Rows.Labels = append(b.Rows.Labels, float32(row))
			cells.Columns, cells.Values = append(cells.Columns, columnAt(row)), append(cells.Values, 1)
		}
	}
	b.Add(0, cells, nil)
	s.loaded += b.Rows.Rows()
	return b.Finish(), nil
}

func (s *syntheticBlocks) Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	b, err := s.LoadBlock(ctx, s.plan.Train.Shards[id:id+1])
	rows := &cmp.Or(spare, new(batch.RowBuffer)).Rows
	new(coded.Expander).Expand(rows, b, 0, b.Rows())
	return rows, err
}

// checkPass checks that a pass has each of a worker's rows once, with the place of its column, and returns their number.
func checkPass(t *testing.T, w *SparseWorkers, a Assignment) (rows int) {
	pass := &SparsePass{workers: w, assignment: a, rows: w.rows.mu.workers[a.Worker()]}
	shards, columns := w.Plan.PassOf(a.Worker(), w.Plan.Train.Shards), pass.rows.columns.decode()
	var sparse batch.CSR
	err := pass.EachBlock(func(b *coded.Block) {
		new(coded.Expander).Expand(&sparse, b, 0, b.Rows())
		for i, label := range sparse.Labels {
			if row := shards[0].FirstRow + int64(rows); label != float32(row) || columns[sparse.Columns[i]] != columnAt(row) {
				t.Fatalf("row %d has the label %g and the column %d", row, label, columns[sparse.Columns[i]])
			}
			rows++
		}
	})
	places := pass.Places([]uint32{1, columns[5]})
	if err != nil || rows != len(shards)*int(shards[0].Rows) || !slices.Equal(places, []int{-1, 5}) {
		t.Fatalf("%d rows and the places %v: %v", rows, places, err)
	}
	return rows
}

// Passes have the same rows from memory and from disk, and read them again only if the store has lost them.
func TestRowsOfAPass(t *testing.T) {
	p := planOf(t, plan.CodedRows, "optimizer.kind=lbfgs", "run.batch=null", "run.workers=8")
	p.Train.Columns, p.Keys = 300_000, 300_001
	for name, blockRows := range map[string]int64{"blocks": 128, "expanded blocks": 128, "sparse rows": 0} {
		t.Run(name, func(t *testing.T) {
			loader, budget := &syntheticBlocks{plan: p, blockRows: blockRows * 3}, new(rowstore.Budget)
			budget.Observe(0, 200_000) // which holds some of the rows
			h := newHost(Config{Plan: p, Train: loader, TempDir: t.TempDir()}, budget)
			defer h.Close()
			if h.store.PutOnDisk(new(placeList)) == nil {
				t.Skip("the temporary directory is in memory, or full")
			}
			w, a := NewSparseWorkers(h, true), &activeWorker{host: h, worker: 3, ctx: t.Context()}
			if name == "blocks" {
				w.UseBlocks()
			}
			if err := w.Prepare(a); err != nil {
				t.Fatal(err)
			}
			if rows := checkPass(t, w, a); h.HasBlocks() != (loader.loaded == rows) {
				t.Errorf("%d rows were loaded for the first pass over %d", loader.loaded, rows)
			}
			loader.loaded = 0
			budget.Observe(200_000+budget.Taken(), 200_000)
			if checkPass(t, w, a); loader.loaded > 0 || budget.Taken() > 0 {
				t.Errorf("%d rows were loaded again, and %d bytes are in memory", loader.loaded, budget.Taken())
			}
			h.store.Close()
			if h.HasBlocks() {
				h.data.coded.store.Close()
			}
			checkPass(t, w, a)
		})
	}
}

func TestBlocksLeaveWithTheirWorker(t *testing.T) {
	p, budget := planOf(t, plan.CodedRows, "optimizer.kind=lbfgs", "run.batch=null", "run.workers=8"), new(rowstore.Budget)
	h := newHost(Config{Plan: p, Train: &syntheticBlocks{plan: p, blockRows: 1 << 14}, TempDir: t.TempDir()}, budget)
	defer h.Close()
	a, driver := &activeWorker{host: h, worker: 3, ctx: t.Context()}, &fullBatchDriver{host: h}
	driver.group, h.mu.driver, h.mu.workers[3] = NewFullBatchGroup(p, h.ranges, 1), driver, a
	if err := h.EachBlock(a, func(int, *coded.Block) {}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		returns, kept bool
		round         param.Round // that the others compute after the worker has left before round 5
	}{{true, true, 5}, {false, true, 4}, {false, false, 5}} {
		if !c.returns {
			delete(h.mu.workers, 3)
		}
		driver.group.Join(GroupMember{ID: 3})
		driver.drop(GroupMember{ID: 3, Round: 5})
		if driver.releaseDropped(c.round); (budget.Taken() > 0) != c.kept {
			t.Errorf("%+v: %d bytes are stored", c, budget.Taken())
		}
	}
}

// storingMethod stores a list beside the host's blocks, and then ends its worker.
type storingMethod struct {
	FullBatch
	host *Host
}

var errStored = errors.New("the list is stored")

func (m storingMethod) Prepare(a Assignment) error {
	if m.host.Store().PutInMemory(new(make(placeList, 1000))) == nil {
		return errors.New("the store has no room")
	}
	return cmp.Or(m.host.EachBlock(a, func(int, *coded.Block) {}), errStored)
}

// At each pause of a job all workers end, and the host then makes a new FullBatch. What the last one has stored must not
// pile up, and the coded blocks must stay.
func TestStoreEndsWithItsMethod(t *testing.T) {
	p, budget := planOf(t, plan.CodedRows, "optimizer.kind=lbfgs", "run.batch=null", "run.workers=8"), new(rowstore.Budget)
	loader, outcomes := &syntheticBlocks{plan: p, blockRows: 1 << 14}, make(chan Outcome, 1)
	h := newHost(Config{Plan: p, Train: loader, TempDir: t.TempDir(), Report: func(o Outcome) { outcomes <- o },
		FullBatch: func(h *Host) FullBatch { return storingMethod{host: h} }}, budget)
	var taken int64
	for pause := range 3 {
		loader.loaded = 0
		h.Assign(t.Context(), 3, param.Term(1+pause), 0, 1)
		if o := <-outcomes; !errors.Is(o.Err, errStored) {
			t.Fatal(o.Err)
		}
		h.goroutines.Wait()
		if pause == 0 {
			taken = budget.Taken()
		} else if budget.Taken() != taken || loader.loaded > 0 {
			t.Errorf("pause %d: %d bytes are stored instead of %d, and %d rows were loaded again", pause, budget.Taken(), taken, loader.loaded)
		}
	}
	if h.Close(); budget.Taken() > 0 {
		t.Errorf("%d bytes are left at the end", budget.Taken())
	}
}
