package datashard

import (
	"context"
	"fmt"
	"sync"

	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/feature/datastats"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file lets trainers merge large sets of categories among themselves, so that these need not pass through the
// coordinator. node/agent calls Fit for the units that the coordinator assigns to this trainer, and Hold and Partition
// when a merging trainer needs their categories. It also does the fetching.
//
//   - A unit is a fixed group of shards, usually 64, whose rows are fitted together. It has nothing to do with workers.
//   - The categories are the distinct values of categorical columns, with their counts. Ids and words are treated
//     alike.
//   - A partition has the categories with some of the values of a hash, so a category is in the same partition in all
//     units. One trainer merges each partition, and fetches its pieces from all the others. These are not the
//     partitions of files.
//   - A datastats.CategorySource names some units of the training or the test data, and the trainer that holds their
//     categories.
//   - A spool is bytes that are kept in memory up to a limit, and beyond it in a temporary file.

// FitPass is a trainer's part in one pass of fitting the features. If the data is large, it holds the categories of the
// units that it has read, until the trainers that merge them have fetched their partitions
// (docs/adr/0010-scan-and-fit.md). It is safe for concurrent use.
type FitPass struct {
	Train *Fitter // reads the training data
	Test  *Fitter // reads the test data; nil if the job has none

	maxBadRows int64          // how many bad rows each unit describes
	spooler    *spool.Spooler // holds the categories; nil if they are sent with the other statistics
	held       sync.Map       // of *heldCategories, by heldKey
	holdLocks  sync.Map       // of *sync.Mutex, by heldKey; one is locked while Hold reads its units
}

// heldCategories are the partitions of some units, one after the other.
type heldCategories struct {
	file   *rawfile.File // has the encoded partitions, in memory or on disk
	bounds []int64       // partition i is the bytes from bounds[i] up to bounds[i+1]
}

// maxHeldMemory is how many bytes of categories a FitPass keeps in memory at most. The rest goes to a temporary file.
// Categories can be as large as the data, and each partition is read only about once.
const maxHeldMemory = 128 << 20

// Up to these sizes, the coordinator merges the categories faster than the trainers would exchange them.
const (
	maxCentralRows      = 1 << 16  // the rows of the dataset, whatever its categories
	maxCentralTextBytes = 32 << 20 // its size, if it has more rows than that and only words to merge
)

// NewFitPass returns a pass whose units describe up to limit bad rows each.
func NewFitPass(train, test *Fitter, limit int64) *FitPass {
	p := &FitPass{Train: train, Test: test, maxBadRows: limit}
	// TermsRecur says that the job counts terms that most units share, as single words are and n-grams are not.
	// HasPartitions says that it has categorical columns or ids that can be merged by partition. A term is here a token
	// of text, and train.plan is the plan of the fit, not that of training.
	manyTerms := train.plan.TermsRecur() && train.loader.TextBytes() > maxCentralTextBytes
	if (train.plan.HasPartitions() || manyTerms) && train.loader.manifest.Rows > maxCentralRows {
		o := train.loader.options
		// The 0 here, and the size -1 in Fit, concern a spool's guard against decompression bombs, which is not needed.
		p.spooler = spool.NewSpooler(o.TempDir, min(o.MemoryLimit, maxHeldMemory), 0, o.Progress)
	}
	return p
}

// heldKey returns the key of some units in the maps of a FitPass.
func heldKey(s datastats.CategorySource) string { return fmt.Sprint(s.Test, s.Units) }

// Fit reads the units that s names, and returns their encoded statistics, which the coordinator merges, and their bad
// rows. If the pass holds categories, they stay here for Partition, and the result says where they are instead.
func (p *FitPass) Fit(ctx context.Context, s datastats.CategorySource) (encoded []byte, bad []plan.BadRow, err error) {
	f := p.Train
	if s.Test {
		f = p.Test
	}
	if f == nil {
		return nil, nil, param.Errorf(param.Invalid, "there is no test data with the units %v", s.Units)
	}
	// The last argument has the categories encoded by partition, so that CutPartitions can take them out of the
	// statistics. If there are any, it leaves s in their place, which tells the coordinator who holds them.
	encoded, bad, err = f.fitEncoded(ctx, s.Units, p.maxBadRows, p.spooler != nil)
	if err != nil || p.spooler == nil {
		return encoded, bad, err
	}
	partitions, encoded, err := datastats.CutPartitions(encoded, s)
	if err != nil {
		return nil, nil, err
	}
	out := p.spooler.NewSpool(f.loader.source.Path.String(), -1)
	bounds := []int64{0}
	for _, partition := range partitions {
		if _, err := out.Write(partition); err != nil {
			out.Discard()
			return nil, nil, err
		}
		bounds = append(bounds, out.Size)
	}
	if _, twice := p.held.LoadOrStore(heldKey(s), &heldCategories{out.Finish(), bounds}); twice {
		out.Discard() // the units were read before, with the same result
	}
	return encoded, bad, nil
}

// Hold reads the units of a source, unless their categories are here already. That replaces a holder that was lost.
func (p *FitPass) Hold(ctx context.Context, s datastats.CategorySource) (err error) {
	refit, _ := p.holdLocks.LoadOrStore(heldKey(s), new(sync.Mutex))
	refit.(*sync.Mutex).Lock()
	defer refit.(*sync.Mutex).Unlock()
	if _, has := p.held.Load(heldKey(s)); !has {
		_, _, err = p.Fit(ctx, s)
	}
	return err
}

// Partition returns a partition of the categories of a source, after Hold. The result may be in *buffer. The error is
// NotOwner if they are not held here, which is always so in a pass that sends them with the other statistics.
func (p *FitPass) Partition(s datastats.CategorySource, number int, buffer *[]byte) ([]byte, error) {
	found, _ := p.held.Load(heldKey(s))
	h, _ := found.(*heldCategories)
	if h == nil || number < 0 || number+1 >= len(h.bounds) {
		return nil, param.Errorf(param.NotOwner, "partition %d of the categories of the units %v is not on this node",
			number, s.Units)
	}
	return h.file.View(buffer, h.bounds[number], h.bounds[number+1])
}

// Close frees the categories.
func (p *FitPass) Close() {
	for key, h := range p.held.Range {
		p.held.Delete(key)
		_ = h.(*heldCategories).file.Close() // it is unlinked, so there is nothing to save
	}
}
