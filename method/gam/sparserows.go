package gam

import (
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/storage/rowstore"
	"parley/trainer"
)

// blockRows is the approximate number of sparse rows that are processed together, few enough to stay in the CPU cache.
const blockRows = 2048

// workerDesigns has the rows of a worker whose data has no coded blocks.
type workerDesigns struct {
	columns []uint32 // ascending; the designs have the places of their columns in this list
	stored  []storedDesign
}

// storedDesign stands for the rows of some shards.
type storedDesign struct {
	shards  []param.ShardID
	trained int64 // the number of their training rows, including those of weight 0, which the design omits
	item    *rowstore.Item
}

// prepareDesigns is Prepare without coded blocks.
func (w *workers) prepareDesigns(a trainer.Assignment) (err error) {
	own, ok := w.designs.Load(a.Worker())
	if !ok {
		if own, err = w.storeDesigns(a); err != nil {
			return err
		}
		w.designs.Store(a.Worker(), own)
	}
	w.PrepareColumns(a, own.(*workerDesigns).columns)
	return nil
}

// storeDesigns reads all rows of a worker. The places of its columns are known only then, so it stores them twice.
func (w *workers) storeDesigns(a trainer.Assignment) (*workerDesigns, error) {
	own, index, store := new(workerDesigns), w.newIndex(w.slopeColumns()), w.host.Store()
	var spare batch.RowBuffer
	for shards := w.Plan.Pass(a.Worker()); len(shards) > 0; {
		s, d, err := w.load(a, shards, &spare)
		if err != nil {
			return nil, err
		}
		index.Mark(d.plain.Columns)
		s.item = store.Put(d)
		own.stored, shards = append(own.stored, s), shards[len(s.shards):]
	}
	own.columns = index.Number()
	for i, s := range own.stored {
		own.stored[i].item = nil
		if d := rowstore.Get(s.item, new(rowstore.Buffer[design])); d != nil {
			own.stored[i].item = store.Put(d.renumbered(index))
		}
		s.item.Free()
	}
	return own, nil
}

// newIndex returns an index for the columns of one worker, in which some are marked.
func (w *workers) newIndex(columns []uint32) *batch.ColumnIndex {
	p := w.Plan
	index := batch.NewColumnIndexFor(p.Train.Columns, p.Train.Rows/int64(p.Job.Run.Workers)*p.RowValues())
	index.Mark(columns)
	return index
}

// renumbered returns a design that has the ranks of its plain columns in an index, and shares all else with d.
func (d *design) renumbered(index *batch.ColumnIndex) *design {
	placed := *d
	placed.plain.Columns = index.Of(nil, d.plain.Columns)
	return &placed
}

// load returns the rows of the first few of some shards, with their original columns.
func (w *workers) load(a trainer.Assignment, shards []param.ShardID,
	spare *batch.RowBuffer) (storedDesign, *design, error) {
	s, d := storedDesign{}, new(design)
	for n := 0; n < len(shards) && d.rows() < blockRows; n++ {
		rows, err := a.Load(shards[n], spare)
		if err != nil {
			return s, nil, err
		}
		s.shards = shards[:n+1]
		trains := w.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
		for i := range rows.Rows() {
			if trains(i) {
				s.trained++
			}
		}
		d.add(w.Locator, w.curved, rows, trains)
	}
	return s, d, nil
}

// addDesigns adds the rows of a worker to the sums. It loads those again that the store does not have.
func (p *pass) addDesigns(a trainer.Assignment) (err error) {
	var spare batch.RowBuffer
	var memory rowstore.Buffer[design]
	var index *batch.ColumnIndex
	found, _ := p.designs.Load(a.Worker())
	own := found.(*workerDesigns)
	for _, s := range own.stored {
		d := rowstore.Get(s.item, &memory)
		if d == nil {
			if index == nil {
				index = p.newIndex(own.columns)
				index.Number()
			}
			if _, d, err = p.load(a, s.shards, &spare); err != nil {
				return err
			}
			d = d.renumbered(index)
		}
		p.trained, p.margins = p.trained+s.trained, buffer.Zeros(p.margins, d.rows()*p.outputs)
		a.Compute(func() { p.add(d) })
	}
	return nil
}
