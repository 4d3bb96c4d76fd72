package datashard

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"

	"parley/internal/param"
	"parley/internal/plan"
)

// SplitStore holds the splits that this process has opened or decoded, and serves their rows to other trainers.
type SplitStore struct {
	listing  *Listing
	decoder  *decoder
	decoding chan struct{} // has a token for each split that is being decoded
	runs     *runStore
	mu       sync.Mutex
	splits   map[plan.SplitID]*splitState
}

func newSplitStore(l *Listing, d *decoder, spooler *spooler) *SplitStore {
	return &SplitStore{
		listing:  l,
		decoder:  d,
		decoding: make(chan struct{}, runtime.GOMAXPROCS(0)),
		runs:     newRunStore(spooler, l.source.Path),
		splits:   map[plan.SplitID]*splitState{},
	}
}

// splitState is one split in the store. Errors are not kept: the next caller tries again.
type splitState struct {
	lock    chan struct{} // held while it is opened or decoded
	opened  *openSplit
	decoded atomic.Pointer[decodedSplit]
}

// openSplit is a split whose data can be read at any offset.
type openSplit struct {
	header *fileHeader
	// data is the text of the whole file, or the blocks of the split's typed rows.
	data *textFile
	// table is set for typed rows, which are indexed as they are decoded.
	table    *decodedSplit
	filtered filterCounts
}

// decodedSplit is an open split with an index of its rows.
type decodedSplit struct {
	*openSplit
	scan   splitScan
	digest uint64    // of scan
	marks  []rowMark // the last one is the end; none if there are no rows
}

// rowMark is the beginning of a segment of a split's data, which ends at the next mark.
type rowMark struct {
	row    int64 // within the split
	offset int64
	line   int64  // number of the row's line, counted from the split's first line, which is 1
	crc    uint32 // CRC32C of the segment
}

func (st *SplitStore) state(id plan.SplitID) *splitState {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.splits[id] == nil {
		st.splits[id] = &splitState{lock: make(chan struct{}, 1)}
	}
	return st.splits[id]
}

func (st *SplitStore) close() error {
	var errs []error
	for _, state := range st.splits {
		if state.opened != nil {
			errs = append(errs, state.opened.data.close())
		}
	}
	return errors.Join(append(errs, st.runs.close())...)
}

// holding calls do while it holds a token of a semaphore.
func holding(ctx context.Context, semaphore chan struct{}, do func() error) error {
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
		return do()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// open returns a split with its header, and opens it if this is the first use.
func (st *SplitStore) open(ctx context.Context, id plan.SplitID) (s *openSplit, err error) {
	state := st.state(id)
	err = holding(ctx, state.lock, func() (err error) {
		if state.opened == nil {
			err = holding(ctx, st.decoding, func() (err error) {
				state.opened, err = st.decoder.openSplit(ctx, id)
				return err
			})
		}
		s = state.opened
		return err
	})
	return s, err
}

// decode returns a split with its index, and reads all of it if this is the first use.
func (st *SplitStore) decode(ctx context.Context, id plan.SplitID) (*decodedSplit, error) {
	state := st.state(id)
	if s := state.decoded.Load(); s != nil {
		return s, nil
	}
	opened, err := st.open(ctx, id)
	if err != nil {
		return nil, err
	}
	err = holding(ctx, state.lock, func() (err error) {
		if state.decoded.Load() != nil {
			return nil
		}
		s := opened.table
		if s == nil {
			s, err = st.decoder.textScanner().scanText(ctx, id, opened)
		}
		if err == nil {
			s.scan.Filter = opened.filtered
			s.digest = s.scan.digest()
			state.decoded.Store(s)
		}
		return err
	})
	return state.decoded.Load(), err
}

// Decode reads a split, so that Extent can return its rows at once.
func (st *SplitStore) Decode(ctx context.Context, id plan.SplitID) error {
	if !id.Valid(len(st.listing.files)) {
		return param.Errorf(param.Invalid, "%s: has no part %d of %d of file %d", st.listing.source.Path, id.Part, id.Parts, id.File)
	}
	_, err := st.decode(ctx, id)
	return err
}

// Decoded reports whether this process has decoded a split.
func (st *SplitStore) Decoded(id plan.SplitID) bool { return st.decoded(id) != nil }

func (st *SplitStore) decoded(id plan.SplitID) *decodedSplit {
	st.mu.Lock()
	defer st.mu.Unlock()
	if state := st.splits[id]; state != nil {
		return state.decoded.Load()
	}
	return nil
}
