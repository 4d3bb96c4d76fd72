package artifact

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/storage/diskspace"
)

// Receive stores a copy of a model in output/model. fill calls create for each file of the original, and writes its
// content. The copy is verified before it is put in place, and as with Save, an error leaves nothing behind.
func Receive(output string, force bool, fill func(create func(name string) (io.WriteCloser, error)) error) (*Model, error) {
	return (*EarlyFiles)(nil).Receive(output, force, fill)
}

// Receive is the function Receive, except that fill may leave out the files that e has with the same content. They are
// moved into the model, so e cannot be used again, not even after an error.
func (e *EarlyFiles) Receive(output string, force bool,
	fill func(create func(name string) (io.WriteCloser, error)) error) (*Model, error) {
	var model *Model
	err := writeAtomically(output, force, func(dir string) error {
		// Files are hashed as they arrive, which overlaps with their transfer, and are read again only if the hash is
		// wrong. The many parts of a sparse model are left to verify, which hashes them on all cores.
		sums := map[string]hash.Hash{}
		err := fill(func(name string) (io.WriteCloser, error) {
			if strings.HasPrefix(name, partPrefix) {
				return createIn(dir, name, io.Discard)
			}
			sums[name] = sha256.New()
			return createIn(dir, name, sums[name])
		})
		if err != nil {
			return err
		}
		received := hexSums(sums)
		if err := e.complete(dir, received); err != nil {
			return err
		}
		model, err = verify(dir, func(m *Model, name string) bool {
			return received[name] != "" && received[name] == m.Files[name]
		})
		if err != nil {
			return err
		}
		return syncAll(dir, model.FileNames())
	})
	if err != nil {
		return nil, fmt.Errorf("copy model: %w", err)
	}
	model.dir = filepath.Join(output, ModelDir)
	return model, nil
}

// hexSums returns the results of some hashes in hexadecimal.
func hexSums(sums map[string]hash.Hash) map[string]string {
	results := map[string]string{}
	for name, sum := range sums {
		results[name] = hex.EncodeToString(sum.Sum(nil))
	}
	return results
}

// Link atomically puts the model that Save has written to the output from into output/model too, by hard links to its
// files. The error is an *os.LinkError if they cannot be linked, as across file systems.
func Link(from, output string, force bool) (*Model, error) {
	model, err := Open(from)
	if err != nil {
		return nil, err
	}
	err = writeAtomically(output, force, func(dir string) error {
		for _, name := range model.FileNames() {
			if err := os.Link(filepath.Join(model.dir, name), filepath.Join(dir, name)); err != nil {
				return err
			}
		}
		return diskspace.Sync(dir)
	})
	if err != nil {
		return nil, fmt.Errorf("link model: %w", err)
	}
	model.dir = filepath.Join(output, ModelDir)
	return model, nil
}

// receivedFile is an io.WriteCloser whose Writer passes the bytes to file.
type receivedFile struct {
	io.Writer
	file *os.File
}

func (f *receivedFile) Close() error { return f.file.Close() }

// createIn creates a file in dir, and rejects a name that would lead outside it. What is written to the file
// also goes to sum.
func createIn(dir, name string, sum io.Writer) (*receivedFile, error) {
	if filepath.Base(name) != name || name == "." || name == ".." {
		return nil, fmt.Errorf("%q is not the name of a file", name)
	}
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	return &receivedFile{io.MultiWriter(&eagerFile{file: f}, sum), f}, nil
}

// eagerFile writes a large file to the disk while it grows, so that little is left for the final sync.
type eagerFile struct {
	file    *os.File
	pending int // the bytes written since the last startWriteback
}

func (f *eagerFile) Write(p []byte) (int, error) {
	const writebackBytes = 4 << 20
	n, err := f.file.Write(p)
	if f.pending += n; f.pending >= writebackBytes {
		f.pending = 0
		startWriteback(f.file)
	}
	return n, err
}
