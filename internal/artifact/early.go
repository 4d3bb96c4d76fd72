package artifact

import (
	"crypto/rand"
	"crypto/sha256"
	"hash"
	"io"
	"os"
	"path/filepath"
)

// EarlyFiles are copies of some files of a model that is still being trained, such as its dictionaries. They wait in a
// temporary directory of the output, until Receive makes them part of the model. A nil *EarlyFiles has no files.
type EarlyFiles struct {
	dir    string
	hashes map[string]string // the SHA-256 of each file, by its name
}

// ReceiveEarly stores the files that fill creates in a temporary directory of output, which must exist. It returns nil
// if there are none. The caller must call Discard.
func ReceiveEarly(output string, fill func(create func(name string) (io.WriteCloser, error)) error) (*EarlyFiles, error) {
	e := &EarlyFiles{dir: filepath.Join(output, tempPrefix+rand.Text()+tempSuffix)}
	sums := map[string]hash.Hash{}
	err := fill(func(name string) (io.WriteCloser, error) {
		if len(sums) == 0 {
			if err := os.Mkdir(e.dir, 0o755); err != nil {
				return nil, err
			}
		}
		sums[name] = sha256.New()
		return createIn(e.dir, name, sums[name])
	})
	if err != nil || len(sums) == 0 {
		e.Discard()
		return nil, err
	}
	e.hashes = hexSums(sums)
	return e, nil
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
