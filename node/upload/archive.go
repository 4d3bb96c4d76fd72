package upload

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/connector/objectstore"
	"parley/internal/job"
	"parley/internal/param"
)

// An input is uploaded as one archive: the length of a JSON index in lengthBytes bytes, the index, and then the
// contents of the files. See docs/formats/upload.md.
const lengthBytes, maxIndexBytes = 8, 256 << 20

type indexEntry struct {
	// Name is relative to the input's path, so that moving the input does not change its hash. It need not be UTF-8.
	Name []byte `json:"name"`
	Size int64  `json:"size"`
}

// archive describes the local files of an input. It records their state at the time of listing, so that write can
// detect a change.
type archive struct {
	header []byte
	files  []string
	listed []fs.FileInfo
	size   int64
}

func newArchive(path string, files []string) (*archive, error) {
	a := &archive{files: files}
	var index []indexEntry
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%w", err)
		}
		name, _ := filepath.Rel(path, file) // cannot fail, since both paths are absolute
		index = append(index, indexEntry{[]byte(name), info.Size()})
		a.listed = append(a.listed, info)
		a.size += info.Size()
	}
	text, _ := json.Marshal(index) // cannot fail for these types
	if len(text) > maxIndexBytes {
		return nil, param.Errorf(param.Full, "its %d files are too many: %s", len(files), sharedStorage)
	}
	a.header = append(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text...)
	a.size += int64(len(a.header))
	return a, nil
}

// write writes the archive. It fails if a file has changed since it was listed.
func (a *archive) write(w io.Writer) error {
	if _, err := w.Write(a.header); err != nil {
		return err
	}
	for i, file := range a.files {
		f, err := os.Open(file)
		if err != nil {
			return param.Errorf(param.Invalid, "%w", err)
		}
		err = copyAll(w, io.NewSectionReader(f, 0, a.listed[i].Size()))
		f.Close() // the error does not matter, since the file was only read
		if err != nil {
			return err
		}
	}
	for i, file := range a.files {
		now, err := os.Stat(file)
		if err != nil || version(now) != version(a.listed[i]) {
			return param.Errorf(param.Invalid, "%s changed while it was uploaded. Run the command again when the file is complete",
				filepath.Base(file))
		}
	}
	return nil
}

// archivedFile is a file of an upload. It implements objectstore.Object.
type archivedFile struct {
	*io.SectionReader
	path string
}

func (f archivedFile) Name() string     { return f.path }
func (f archivedFile) Sequential() bool { return false }
func (f archivedFile) Close() error     { return nil }

func (f archivedFile) Stream(context.Context) io.ReadCloser {
	return io.NopCloser(bufio.NewReaderSize(io.NewSectionReader(f, 0, f.Size()), int(min(f.Size(), readBytes))))
}

var errMalformed = param.Errorf(param.Corrupt, "the upload is damaged: run the command again on the machine that has the files")

// Open returns the files of an uploaded input, which can be read until ctx ends.
func (c *Client) Open(ctx context.Context, u job.Upload) (*objectstore.Uploaded, error) {
	r, err := c.open(ctx, u.Name)
	if err != nil {
		return nil, err
	}
	index, offset, err := readIndex(r)
	if err != nil {
		return nil, err
	}
	var files []objectstore.Object
	for _, e := range index {
		if e.Size < 0 || e.Size > r.Size()-offset {
			return nil, errMalformed
		}
		files = append(files, archivedFile{io.NewSectionReader(r, offset, e.Size), filepath.Join(u.Path, string(e.Name))})
		offset += e.Size
	}
	slices.SortFunc(files, func(a, b objectstore.Object) int { return strings.Compare(a.Name(), b.Name()) })
	return &objectstore.Uploaded{Upload: u, Files: files}, nil
}

// readIndex reads an archive's index, and returns it with the offset at which the first file's contents start.
func readIndex(r *io.SectionReader) (index []indexEntry, offset int64, err error) {
	var length int64
	if err := binary.Read(r, binary.LittleEndian, &length); err != nil {
		return nil, 0, err
	}
	if length < 0 || length > min(maxIndexBytes, r.Size()-lengthBytes) {
		return nil, 0, errMalformed
	}
	text := make([]byte, length)
	if _, err := io.ReadFull(r, text); err != nil {
		return nil, 0, err
	}
	if json.Unmarshal(text, &index) != nil || len(index) == 0 {
		return nil, 0, errMalformed
	}
	return index, lengthBytes + length, nil
}

// Model copies an uploaded model to a temporary directory on this node. The caller must call end to remove it.
func (c *Client) Model(ctx context.Context, u job.Upload) (dir string, end func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	model, err := c.Open(ctx, u)
	if err != nil {
		return "", nil, err
	}
	parent := c.Own.Store.config.Dir
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", nil, err
	}
	dir, err = os.MkdirTemp(parent, partialPattern)
	for i := 0; err == nil && i < len(model.Files); i++ {
		err = extract(dir, model.Files[i])
	}
	if err != nil {
		os.RemoveAll(dir)
		return "", nil, err
	}
	return dir, func() { os.RemoveAll(dir) }, nil
}

func extract(dir string, file objectstore.Object) error {
	f, err := os.Create(filepath.Join(dir, filepath.Base(file.Name())))
	if err != nil {
		return err
	}
	return cmp.Or(copyAll(f, io.NewSectionReader(file, 0, file.Size())), f.Close())
}
