package datashard

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"parley/internal/param"
	"parley/internal/plan"
)

// splitStore holds the splits that this process has opened or decoded.
type splitStore struct {
	decoding chan struct{} // has a token for each split that is being decoded
	mu       sync.Mutex
	splits   map[plan.SplitID]*splitState
}

func newSplitStore() *splitStore {
	return &splitStore{decoding: make(chan struct{}, runtime.GOMAXPROCS(0)), splits: map[plan.SplitID]*splitState{}}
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

func (s *splitStore) state(id plan.SplitID) *splitState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.splits[id] == nil {
		s.splits[id] = &splitState{lock: make(chan struct{}, 1)}
	}
	return s.splits[id]
}

func (s *splitStore) close() error {
	var errs []error
	for _, state := range s.splits {
		if state.opened != nil {
			errs = append(errs, state.opened.data.close())
		}
	}
	return errors.Join(errs...)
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
func (d *Dataset) open(ctx context.Context, id plan.SplitID) (s *openSplit, err error) {
	state := d.splits.state(id)
	err = holding(ctx, state.lock, func() (err error) {
		if state.opened == nil {
			err = holding(ctx, d.splits.decoding, func() (err error) {
				state.opened, err = d.openSplit(ctx, id)
				return err
			})
		}
		s = state.opened
		return err
	})
	return s, err
}

// decode returns a split with its index, and reads all of it if this is the first use.
func (d *Dataset) decode(ctx context.Context, id plan.SplitID) (*decodedSplit, error) {
	state := d.splits.state(id)
	if s := state.decoded.Load(); s != nil {
		return s, nil
	}
	opened, err := d.open(ctx, id)
	if err != nil {
		return nil, err
	}
	err = holding(ctx, state.lock, func() (err error) {
		if state.decoded.Load() != nil {
			return nil
		}
		s := opened.table
		if s == nil {
			s, err = d.scanText(ctx, id, opened)
		}
		if err == nil {
			s.scan.Filter, s.digest = opened.filtered, s.scan.digest()
			state.decoded.Store(s)
		}
		return err
	})
	return state.decoded.Load(), err
}

// Decode reads a split, so that Extent can return its rows at once.
func (d *Dataset) Decode(ctx context.Context, id plan.SplitID) error {
	if !id.Valid(len(d.files)) {
		return param.Errorf(param.Invalid, "%s: has no part %d of %d of file %d", d.source.Path, id.Part, id.Parts, id.File)
	}
	_, err := d.decode(ctx, id)
	return err
}

// Decoded reports whether this process has decoded a split.
func (d *Dataset) Decoded(id plan.SplitID) bool { return d.splits.decoded(id) != nil }

func (s *splitStore) decoded(id plan.SplitID) *decodedSplit {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state := s.splits[id]; state != nil {
		return state.decoded.Load()
	}
	return nil
}

// openSplit opens the file of a split. It decompresses and converts it if necessary.
func (d *Dataset) openSplit(ctx context.Context, id plan.SplitID) (*openSplit, error) {
	p := d.files[id.File]
	if p.part != nil {
		rows, err := d.lake.Open(ctx, d.lake.folder, p.part)
		if err != nil {
			return nil, err
		}
		defer rows.Close() // read only
		return d.openTable(ctx, rows, p.path, rows.Size())
	}
	f, err := d.openPlain(ctx, p)
	if err != nil {
		return nil, err
	}
	if id.Parts > 1 && f.size != p.stored { // its splits would overlap, or leave rows out
		_ = f.close() // read only
		return nil, param.Errorf(param.Corrupt, "%s: has changed from %d to %d bytes since it was listed: do not modify it while a job reads it, and restart the job", p.path, p.stored, f.size)
	}
	if d.stored.unpack == nil && d.stored.columnar == nil {
		s, err := d.openText(ctx, f, unpackedInfo{}, id.Separator)
		if err != nil || d.where == nil {
			return s, err
		}
		return d.filterText(ctx, s, &d.files[id.File])
	}
	defer f.close() // read only: nothing is lost
	if err := d.checkStored(f); err != nil {
		return nil, err
	}
	if d.stored.columnar != nil {
		return d.openColumnar(ctx, f, id)
	}
	return d.convertToText(ctx, f.path, f.size, func(w io.Writer) (unpackedInfo, error) { return d.stored.unpack(ctx, d, f, w) })
}
