package artifact

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
)

// EarlyFiles are copies of some files of a model that is not finished yet, such as its dictionaries. They wait in a
// temporary directory of the output, until Receive makes them part of the model. A nil *EarlyFiles has no files.
type EarlyFiles struct {
	dir    string
	hashes map[string]string // the SHA-256 of each file, by its name
}

// Add returns e with the further files that fill creates. If e is nil, they get a new temporary directory in output,
// which must exist. Each file is also an io.Seeker. After an error, the result is e as it was. The caller must call Discard
// on the last result.
func (e *EarlyFiles) Add(output string,
	fill func(create func(name string) (io.WriteCloser, error)) error) (*EarlyFiles, error) {
	more := e
	sums := map[string]hash.Hash{}
	err := fill(func(name string) (io.WriteCloser, error) {
		if more == nil {
			dir := filepath.Join(output, tempPrefix+rand.Text()+tempSuffix)
			if err := os.Mkdir(dir, 0o755); err != nil {
				return nil, err
			}
			more = &EarlyFiles{dir: dir, hashes: map[string]string{}}
		}
		sum := sha256.New()
		file, err := createIn(more.dir, name, sum)
		if err != nil {
			return nil, err
		}
		sums[name] = sum
		return &earlyFile{receivedFile: file, sum: sum}, nil
	})
	if err == nil && more != nil {
		maps.Copy(more.hashes, hexSums(sums))
		return more, nil
	}
	for name := range sums {
		os.Remove(filepath.Join(more.dir, name)) // a file that remains has no hash, and is never used
	}
	if e == nil {
		more.Discard()
	}
	return e, err
}

// earlyFile is a file whose pieces may arrive in any order. Once it is closed, sum is the hash of its content.
type earlyFile struct {
	*receivedFile
	sum       hash.Hash
	unordered bool // Seek was called, so sum does not follow the pieces
}

func (f *earlyFile) Seek(offset int64, whence int) (int64, error) {
	if !f.unordered {
		f.unordered = true
		f.Writer = &eagerFile{file: f.file}
	}
	return f.file.Seek(offset, whence)
}

func (f *earlyFile) Close() (err error) {
	if f.unordered {
		f.sum.Reset()
		_, err = io.Copy(f.sum, io.NewSectionReader(f.file, 0, math.MaxInt64))
	}
	return errors.Join(err, f.file.Close())
}

// Hashes returns the SHA-256 of each file by its name. The caller must not change the map.
func (e *EarlyFiles) Hashes() map[string]string {
	if e == nil {
		return nil
	}
	return e.hashes
}

// Discard deletes the files that Receive has not taken.
func (e *EarlyFiles) Discard() {
	if e != nil {
		os.RemoveAll(e.dir) // whatever remains is deleted by the next save to this output
	}
}

// complete moves into the directory of a model those files that it lacks, and that have the hashes which its model.json
// lists. It leaves it to verify to report a file that is still missing. received has the hashes of the files in dir,
// and gets those of the new ones.
func (e *EarlyFiles) complete(dir string, received map[string]string) error {
	if e == nil {
		return nil
	}
	m, err := Open(dir)
	if err != nil {
		return err
	}
	for name, sum := range e.hashes {
		if received[name] != "" || m.Files[name] != sum {
			continue
		}
		if err := os.Rename(filepath.Join(e.dir, name), filepath.Join(dir, name)); err != nil {
			return err
		}
		received[name] = sum
	}
	return nil
}
