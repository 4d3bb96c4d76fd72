package datashard

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"

	"parley/datashard/format/decoder"
	"parley/datashard/rowindex"
	"parley/datashard/shuffle"
	"parley/datashard/spool"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file keeps the splits of a dataset that this process has read. A split passes through two states, each reached
// once and on demand. It is open when its header is known and its data has random access, which may take decompressing
// it. It is decoded when its rows have also been found and indexed. extent.go reads rows from decoded splits.
//
// A split is a part of a file that one trainer can decode by itself, such as a byte range of text or some row groups of
// a Parquet file. The scan decodes the splits that it is given, and a reader any other whose rows it cannot get from
// another trainer. The shuffle (package shuffle) is the exchange that brings all rows of a user or a ranking group to
// one trainer; the store only owns its memory.

// SplitStore holds the splits that this process has opened or decoded, and serves their rows to other trainers. Each
// Scanner has one. It is safe for concurrent use.
type SplitStore struct {
	listing  *Listing                     // has the files
	decoder  *decoder.Decoder             // opens the splits
	decoding chan struct{}                // a semaphore that bounds the splits being opened to the number of cores
	shuffled *shuffle.Store               // the runs that this process has parsed for the shuffle
	mu       sync.Mutex                   // guards splits, but not their states
	splits   map[plan.SplitID]*splitState // those that have been asked for
}

// newSplitStore returns an empty store. spooler holds the runs of the shuffle.
func newSplitStore(l *Listing, d *decoder.Decoder, spooler *spool.Spooler) *SplitStore {
	return &SplitStore{
		listing:  l,
		decoder:  d,
		decoding: make(chan struct{}, runtime.GOMAXPROCS(0)),
		shuffled: shuffle.NewStore(spooler, l.source.Path.String()),
		splits:   map[plan.SplitID]*splitState{},
	}
}

// splitState is one split in the store. Errors are not kept: the next caller tries again.
type splitState struct {
	lock    chan struct{}                         // a cancelable mutex, held while it is opened or decoded
	opened  *rowindex.OpenSplit                   // nil until it is open; guarded by lock
	decoded atomic.Pointer[rowindex.DecodedSplit] // nil until it is decoded
}

// state returns the state of a split, which it creates on first use.
func (st *SplitStore) state(id plan.SplitID) *splitState {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.splits[id] == nil {
		st.splits[id] = &splitState{lock: make(chan struct{}, 1)}
	}
	return st.splits[id]
}

// close frees all splits. No other call may be in progress.
func (st *SplitStore) close() error {
	var errs []error
	for _, state := range st.splits {
		if state.opened != nil {
			errs = append(errs, state.opened.Data.Close())
		}
	}
	return errors.Join(append(errs, st.shuffled.Close())...)
}

// withSemaphore calls do while it holds a token of a semaphore.
func withSemaphore(ctx context.Context, semaphore chan struct{}, do func() error) error {
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
		return do()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// open returns a split with its header, and opens it if this is the first use.
func (st *SplitStore) open(ctx context.Context, id plan.SplitID) (s *rowindex.OpenSplit, err error) {
	state := st.state(id)
	err = withSemaphore(ctx, state.lock, func() (err error) {
		if state.opened == nil {
			err = withSemaphore(ctx, st.decoding, func() (err error) {
				state.opened, err = st.decoder.OpenSplit(ctx, id)
				return err
			})
		}
		s = state.opened
		return err
	})
	return s, err
}

// decode returns a split with its index, and reads all of it if this is the first use.
func (st *SplitStore) decode(ctx context.Context, id plan.SplitID) (*rowindex.DecodedSplit, error) {
	state := st.state(id)
	if s := state.decoded.Load(); s != nil {
		return s, nil
	}
	opened, err := st.open(ctx, id)
	if err != nil {
		return nil, err
	}
	err = withSemaphore(ctx, state.lock, func() (err error) {
		if state.decoded.Load() != nil {
			return nil
		}
		// Parquet and Arrow rows are indexed while the split is opened, and Table has the result. Text is scanned now.
		s := opened.Table
		if s == nil {
			s, err = st.decoder.TextScanner().Scan(ctx, id, opened)
		}
		if err == nil {
			// Filtered counts the rows that data.where has left out. The digest is a hash of the header and the rows,
			// by which nodes check that they have read the same split.
			s.Scan.Filter = opened.Filtered
			s.Digest = s.Scan.Digest()
			state.decoded.Store(s)
		}
		return err
	})
	return state.decoded.Load(), err
}

// Decode reads a split, so that Extent can return its rows at once.
func (st *SplitStore) Decode(ctx context.Context, id plan.SplitID) error {
	if !id.Valid(len(st.listing.files)) {
		return param.Errorf(param.Invalid, "%s: has no part %d of %d of file %d", st.listing.source.Path, id.Part,
			id.Parts, id.File)
	}
	_, err := st.decode(ctx, id)
	return err
}

// Decoded reports whether this process has decoded a split.
func (st *SplitStore) Decoded(id plan.SplitID) bool { return st.decoded(id) != nil }

// decoded returns a split if this process has decoded it, and otherwise nil.
func (st *SplitStore) decoded(id plan.SplitID) *rowindex.DecodedSplit {
	st.mu.Lock()
	defer st.mu.Unlock()
	if state := st.splits[id]; state != nil {
		return state.decoded.Load()
	}
	return nil
}

// dropDamaged forgets a split whose file in the cache has become unreadable, so that it is decoded again.
func (st *SplitStore) dropDamaged(id plan.SplitID, s *rowindex.DecodedSplit) {
	st.decoder.AvoidCache() // from now on, splits are read from their source and not from the disk cache
	_ = s.Data.Close()      // other readers fail too, and come here
	st.mu.Lock()
	defer st.mu.Unlock()
	if state := st.splits[id]; state != nil && state.decoded.Load() == s {
		delete(st.splits, id)
	}
}
