// Package code packs the files of a user's model into one archive, which is uploaded to the nodes and saved with the
// model. A model process runs in a private copy of the files, so editing them does not affect a running job.
//
// The archive is a zip file without compression or timestamps, so the same files always give the same bytes. Its SHA-256
// identifies the code. A file is named by its path below the deepest directory that has all of the files.
package code

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/param"
)

// MaxBytes bounds the files of a model, since their archive is held in memory.
const MaxBytes = 1 << 30

// Name returns the name that one of some files has in their archive. All paths are absolute.
func Name(file string, files []string) string {
	name, _ := filepath.Rel(rootOf(file, files), file) // cannot fail, since the root is above the file
	return filepath.ToSlash(name)
}

// Parents returns the names of the last directories that lead to the root of the archive of some files. Python imports
// a package by the name of its directory, so a copy of the files needs them too.
func Parents(files []string) []string {
	const most = 4 // as in src/company/team/shop
	names := strings.Split(filepath.ToSlash(rootOf(files[0], files)), "/")
	names = slices.DeleteFunc(names, func(name string) bool { return !filepath.IsLocal(name) || name == "." })
	return names[max(0, len(names)-most):]
}

// rootOf returns the deepest directory that has a file and some others.
func rootOf(file string, files []string) string {
	root := filepath.Dir(file)
	for _, other := range files {
		for !isBelow(other, root) && root != filepath.Dir(root) {
			root = filepath.Dir(root)
		}
	}
	return root
}

func isBelow(path, dir string) bool {
	return strings.HasPrefix(path, strings.TrimSuffix(dir, string(filepath.Separator))+string(filepath.Separator))
}

// Pack returns the archive of some files, whose paths are absolute. The error is param.Invalid.
func Pack(files []string) ([]byte, error) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		if err := add(w, file, Name(file, files), MaxBytes-int64(archive.Len())); err != nil {
			return nil, param.Errorf(param.Invalid, "%s: %w", file, err)
		}
	}
	err := w.Close()
	return archive.Bytes(), err
}

// add writes a file of at most room bytes.
func add(w *zip.Writer, file, name string, room int64) error {
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("there is no such file: give its path relative to the job file")
	case err != nil:
		return param.WithoutPath(err)
	case !info.Mode().IsRegular():
		return errors.New("is not a regular file: remove it, or name it in model.files if it is a link to a directory")
	case info.Size() > room:
		return fmt.Errorf("the files of a model may have %d MB in all: install large files on the nodes instead", MaxBytes>>20)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return param.WithoutPath(err)
	}
	size := uint64(len(content))
	header := &zip.FileHeader{Name: name, CRC32: crc32.ChecksumIEEE(content), CompressedSize64: size, UncompressedSize64: size}
	// The mode follows from the content, so that it does not depend on how the file came to this machine.
	header.SetMode(0o644)
	if isProgram(content) {
		header.SetMode(0o755)
	}
	to, err := w.CreateRaw(header)
	if err == nil {
		_, err = to.Write(content)
	}
	return err
}

// isProgram reports whether a file begins like a script, or like an executable of Linux or macOS.
func isProgram(content []byte) bool {
	magic := []string{"#!", "\x7fELF", "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe"}
	return slices.ContainsFunc(magic, func(prefix string) bool { return bytes.HasPrefix(content, []byte(prefix)) })
}

// SHA256 returns the hash of an archive in hex.
func SHA256(archive []byte) string {
	sum := sha256.Sum256(archive)
	return hex.EncodeToString(sum[:])
}

// Unpack writes the files of an archive into an empty directory. The error is param.Corrupt for a malformed archive.
func Unpack(archive []byte, dir string) error {
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return param.Errorf(param.Corrupt, "the archive of the model's code: %w", err)
	}
	for _, f := range r.File {
		if !filepath.IsLocal(f.Name) || f.Method != zip.Store {
			return param.Errorf(param.Corrupt, "the archive of the model's code has the invalid entry %.64q", f.Name)
		}
		if err := extract(f, filepath.Join(dir, filepath.FromSlash(f.Name))); err != nil {
			return fmt.Errorf("unpack the model's code: %w", err)
		}
	}
	return nil
}

func extract(f *zip.File, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	from, err := f.Open()
	if err != nil {
		return err
	}
	defer from.Close() // it is only read
	to, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.Mode().Perm()&0o700|0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}
