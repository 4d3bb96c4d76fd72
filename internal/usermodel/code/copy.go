package code

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// Copy is a private copy of the files of an archive, in a temporary directory. It is safe for concurrent use.
type Copy struct {
	archive []byte
	tempDir string
	parents []string

	mu struct {
		sync.Mutex
		tops []string // the temporary directories, of which the last is the current one
		dir  string
	}
}

// NewCopy unpacks an archive below tempDir, within directories that have the names of parents. The caller must remove
// it.
func NewCopy(archive []byte, tempDir string, parents []string) (*Copy, error) {
	c := &Copy{archive: archive, tempDir: tempDir, parents: parents}
	if _, err := c.Dir(); err != nil {
		c.Remove()
		return nil, err
	}
	return c, nil
}

// Dir returns the directory of the files. It unpacks them again if one is gone, as after a cleaner of temporary files.
func (c *Copy) Dir() (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.dir != "" && c.isComplete(c.mu.dir) {
		return c.mu.dir, nil
	}
	top, err := os.MkdirTemp(c.tempDir, "parley-code-") // another user may have taken the former name
	if err != nil {
		return "", err
	}
	c.mu.tops = append(c.mu.tops, top)
	dir := filepath.Join(top, filepath.Join(c.parents...))
	if err := Unpack(c.archive, dir); err != nil {
		return "", err
	}
	c.mu.dir = dir
	return dir, nil
}

func (c *Copy) isComplete(dir string) bool {
	r, err := zip.NewReader(bytes.NewReader(c.archive), int64(len(c.archive)))
	if _, gone := os.Stat(dir); err != nil || gone != nil {
		return false
	}
	return !slices.ContainsFunc(r.File, func(f *zip.File) bool {
		_, err := os.Stat(filepath.Join(dir, filepath.FromSlash(f.Name)))
		return err != nil
	})
}

// Remove deletes the files.
func (c *Copy) Remove() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, top := range c.mu.tops {
		os.RemoveAll(top)
	}
}
