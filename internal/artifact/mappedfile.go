package artifact

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"

	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/storage/scratch"
)

// mappedFile is a safetensors file that is mapped into memory. It may be renamed or deleted meanwhile, except on NFS.
// Its memory may be read only within guard, which confirms that the file has not changed.
type mappedFile struct {
	*TensorFile
	memory []byte
	sha256 string
	mu     struct {
		sync.Mutex
		modified int64 // the file's modification time when its content was last verified
		err      error // the result of that verification
	}
	unmap   func()
	cleanup runtime.Cleanup // calls unmap, unless close has done that
}

// mapFile maps a file of the model. It stays mapped until it is closed or collected.
func (m *Model) mapFile(name string) (*mappedFile, error) {
	path := filepath.Join(m.dir, name)
	t, err := OpenTensors(path)
	if err != nil {
		return nil, err
	}
	if isOnNFS(path) && m.isOfStream() { // a stream deletes old versions, which breaks a mapping on another machine
		t.useLocalCopy()
	}
	f := &mappedFile{TensorFile: t, sha256: m.Files[name]}
	f.mu.modified = t.info.ModTime().UnixNano()
	if f.memory, err = mapMemory(t.file, t.info.Size()); err != nil {
		t.Close()
		return nil, fmt.Errorf("map %s: %w", path, err)
	}
	memory := f.memory // a cleanup that refers to f would keep it alive
	forget := panics.Watch(memory, f.changed("it cannot be read"))
	f.unmap = func() {
		forget()
		unmapMemory(memory)
	}
	f.cleanup = runtime.AddCleanup(f, func(unmap func()) { unmap() }, f.unmap)
	return f, nil
}

func (m *Model) isOfStream() bool {
	var j struct{ Run struct{ Until string } }
	return json.Unmarshal(m.Job, &j) == nil && j.Run.Until != ""
}

// useLocalCopy switches to a temporary copy without a name. If there is no room for one, the original stays in use.
func (f *TensorFile) useLocalCopy() {
	local, err := scratch.Create("", f.info.Size())
	if err != nil {
		return
	}
	_, copyErr := io.CopyN(local, io.NewSectionReader(f.file, 0, f.info.Size()), f.info.Size())
	info, err := local.Stat()
	if copyErr != nil || err != nil || local.Flush() != nil {
		local.Close()
		return
	}
	f.file.Close() // read only
	f.file, f.info = local.File, info
}

func (f *mappedFile) close() error {
	f.cleanup.Stop()
	f.unmap()
	return f.TensorFile.Close()
}

// expect returns an error unless the file has these tensors.
func (f *TensorFile) expect(want []Tensor) error {
	if got := f.Tensors(); !slices.EqualFunc(got, want, Tensor.equal) {
		return param.Errorf(param.Corrupt, "%s: it has the tensors %v, %s says %v", f.path, got, ModelFile, want)
	}
	return nil
}

// bytes returns the data of a tensor that the file has.
func (f *mappedFile) bytes(name string) []byte {
	e := f.entries[slices.IndexFunc(f.entries, func(e tensorEntry) bool { return e.Name == name })]
	return f.memory[f.data+e.begin : f.data+e.end]
}

// check returns an error if the file's content has changed since it was mapped. If only its modification time has
// changed, it is hashed again and passes, but rewritten is set: what was read before may come from a half-written file.
func (f *mappedFile) check() (rewritten bool, err error) {
	info, err := f.file.Stat()
	if errors.Is(err, syscall.ESTALE) {
		return true, param.Errorf(param.Corrupt, "%s was deleted on the NFS server while the model was in use: "+
			"load the model again, or use a copy on a local disk", f.path)
	}
	if err != nil {
		return false, err
	}
	if info.Size() != int64(len(f.memory)) {
		return true, f.changed(fmt.Sprintf("it has %d bytes instead of %d", info.Size(), len(f.memory)))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if modified := info.ModTime().UnixNano(); modified != f.mu.modified {
		sum := sha256.New()
		if _, err := io.Copy(sum, io.NewSectionReader(f.file, 0, info.Size())); err != nil {
			return true, err
		}
		if f.mu.modified, f.mu.err = modified, nil; hex.EncodeToString(sum.Sum(nil)) != f.sha256 {
			f.mu.err = f.changed("its SHA-256 is not that of " + ModelFile)
		}
		return true, f.mu.err
	}
	return false, f.mu.err
}

func (f *mappedFile) changed(how string) error {
	return param.Errorf(param.Corrupt, "%s was changed while the model was in use: %s: load the model again, and replace models by renaming their directory, not by overwriting files", f.path, how)
}
