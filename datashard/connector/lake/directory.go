package lake

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// Directory gives access to the files of a table.
type Directory interface {
	// Name returns the directory's name for messages.
	Name() string
	// List returns the names of the files in one of its directories, without that of the directory. It
	// is no error if there is no such directory.
	List(ctx context.Context, folder string) ([]string, error)
	// Open opens a file. The path is relative to the directory, or is absolute, or a URL. If there is no such file,
	// errors.Is(err, fs.ErrNotExist).
	Open(ctx context.Context, path string) (File, error)
}

// File gives random access to a file.
type File interface {
	io.ReaderAt
	io.Closer
	// Name returns the file's name for messages.
	Name() string
	Size() int64
}

// maxMetadataBytes bounds a file that is read into memory whole. Only metadata files are, and they have at most a few
// kB for each data file of the table.
const maxMetadataBytes = 2 << 30

// Read returns what is in a file, and its name for messages.
func Read(ctx context.Context, f Directory, path string) (data []byte, name string, err error) {
	file, err := f.Open(ctx, path)
	if err != nil {
		return nil, "", err
	}
	defer file.Close() // read only
	if file.Size() > maxMetadataBytes {
		return nil, "", param.Errorf(param.Invalid, "%s: has %d bytes, more than the limit for table metadata", file.Name(), file.Size())
	}
	data = make([]byte, file.Size())
	if n, err := file.ReadAt(data, 0); n < len(data) {
		return nil, "", errors.Join(param.Errorf(param.Corrupt, "%s: cannot be read to its end", file.Name()), err)
	}
	return data, file.Name(), nil
}

// readConcurrency is how many metadata files are read at once, to hide the latency of an object store.
const readConcurrency = 16

// ReadAll reads some files concurrently, and calls do with the index and content of each, in the order of paths.
func ReadAll(ctx context.Context, f Directory, paths []string, do func(i int, data []byte, name string) error) error {
	for first := 0; first < len(paths); first += readConcurrency {
		some := paths[first:min(first+readConcurrency, len(paths))]
		data, names := make([][]byte, len(some)), make([]string, len(some))
		errs := make([]error, len(some))
		var all panics.WaitGroup
		for i, path := range some {
			all.Go(func() { data[i], names[i], errs[i] = Read(ctx, f, path) })
		}
		all.Wait()
		for i, path := range some {
			if errs[i] != nil {
				return Missing(f.Name(), path, errs[i])
			}
			if err := do(first+i, data[i], names[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Missing explains the error of opening a file that a table's metadata lists, if the file no longer
// exists.
func Missing(folder, path string, err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return param.Errorf(param.Invalid, "%s: the file %s of this version of the table is missing: choose a newer version if the table was cleaned up (by VACUUM, or by expiring snapshots), or copy the table again with all its files", folder, path)
}

// Nearest formats an ascending list of versions for a message. A long list is shortened to its first entry and the last
// few.
func Nearest(versions []string) string {
	const few = 10
	if len(versions) <= few {
		return strings.Join(versions, ", ")
	}
	return strings.Join(slices.Concat(versions[:1], []string{"…"}, versions[len(versions)-few+2:]), ", ")
}

// ReadRange returns size bytes of a file from an offset on, and the file's name. origin says what gave the range, for the
// error if the file is too short.
func ReadRange(ctx context.Context, d Directory, path string, at, size int64, origin string) (data []byte, name string, err error) {
	file, err := d.Open(ctx, path)
	if err != nil {
		return nil, "", Missing(d.Name(), path, err)
	}
	defer file.Close() // read only
	if at < 0 || size < 0 || size > file.Size()-at {
		return nil, "", param.Errorf(param.Corrupt, "%s: is shorter than %s says: copy it again", file.Name(), origin)
	}
	data = make([]byte, size)
	if n, err := file.ReadAt(data, at); n < len(data) {
		return nil, "", err
	}
	return data, file.Name(), nil
}
