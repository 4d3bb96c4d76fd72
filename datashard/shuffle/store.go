package shuffle

import (
	"bufio"
	"errors"
	"sync"

	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/rows/batch"
)

// maxShuffledBytes keeps a reply with very wide rows within the size of a message.
const maxShuffledBytes = 48 << 20

// Store keeps the runs that this process has parsed, so that each is parsed once for all trainers. It is safe for
// concurrent use.
type Store struct {
	spooler *spool.Spooler // holds the encoded runs
	path    string         // of the dataset, for messages
	runs    sync.Map       // from the key of a run to its *keptRun
}

// keptRun is a run in a Store.
type keptRun struct {
	sync.Mutex               // held while the run is parsed, so that concurrent requests share that work
	file       *rawfile.File // the encoded rows; nil until they are parsed
}

// NewStore returns an empty store for the dataset at a path. The caller closes it.
func NewStore(spooler *spool.Spooler, path string) *Store {
	return &Store{spooler: spooler, path: path}
}

// Close frees the runs.
func (s *Store) Close() error {
	var errs []error
	for _, kept := range s.runs.Range {
		if file := kept.(*keptRun).file; file != nil {
			errs = append(errs, file.Close())
		}
	}
	return errors.Join(errs...)
}

// parseFunc parses all rows of a run, in the memory of spare.
type parseFunc func(spare *batch.RowBuffer) (*batch.CSR, error)

// Select sets *buffer to the encoding of the wanted rows of a run, and returns their number. It calls parse unless the
// run is in the store. ok is false if that fails, or if the rows are too large for a message.
func (s *Store) Select(run Run, wanted batch.KeySet, buffer *[]byte, parse parseFunc) (count int64, ok bool) {
	spare := runBuffers.Get().(*batch.RowBuffer)
	defer runBuffers.Put(spare)
	rows := s.parseOnce(run, spare, buffer, parse)
	if rows == nil {
		return 0, false
	}
	some := rows.Select(wanted)
	if some.Bytes() > maxShuffledBytes {
		return 0, false
	}
	*buffer = run.Append((*buffer)[:0], some)
	return int64(some.Rows()), true
}

// parseOnce returns the rows of a run in the memory of spare, or nil after an error. It overwrites *buffer.
func (s *Store) parseOnce(run Run, spare *batch.RowBuffer, buffer *[]byte, parse parseFunc) *batch.CSR {
	stored, _ := s.runs.LoadOrStore(run.Key, new(keptRun))
	kept := stored.(*keptRun)
	kept.Lock()
	defer kept.Unlock()
	if kept.file != nil {
		data, _ := kept.file.View(buffer, 0, kept.file.Size) // without data, decoding fails
		return run.Decode(spare, data, run.Rows).CSR
	}
	rows, err := parse(spare)
	if err != nil {
		return nil
	}
	*buffer = run.Append((*buffer)[:0], batch.Selection{CSR: rows})
	// If the disk is full, the next request parses the run again.
	kept.file, _ = s.spooler.Collect(s.path, -1, func(w *bufio.Writer) error {
		_, err := w.Write(*buffer)
		return err
	})
	return rows
}
