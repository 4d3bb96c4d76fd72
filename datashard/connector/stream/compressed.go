package stream

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"parley/datashard/connector/objectstore"
	"parley/datashard/format/compression"
	"parley/internal/storage/scratch"
)

// plainName returns the name that a file had before it was compressed.
func plainName(name string) string {
	switch suffix := path.Ext(name); suffix {
	case ".gz", ".zst", ".bz2":
		return strings.TrimSuffix(name, suffix)
	}
	return name
}

func isCompressed(name string) bool { return plainName(name) != name }

// decompress copies the text of a file, given the suffix of its compression.
func decompress(dst io.Writer, file objectstore.Object, suffix string) (int64, error) {
	r := bufio.NewReaderSize(io.NewSectionReader(file, 0, file.Size()), int(min(file.Size(), 4<<20))) // it may be remote
	return compression.Decompress(dst, r, suffix)
}

// textOf returns the decompressed content of a file, which the caller closes. A compressed file is decompressed to a
// temporary file, and yields no content if it is incomplete.
func (d *directory) textOf(file objectstore.Object) (objectstore.Object, error) {
	if !isCompressed(file.Name()) {
		return borrowed{file}, nil
	}
	temp, err := scratch.Create(d.Options.TempDir, 0)
	if err != nil {
		return nil, err
	}
	size, err := decompress(temp, file, path.Ext(file.Name()))
	if err == nil {
		err = temp.Flush()
	}
	if failed := new(os.PathError); errors.As(err, &failed) {
		return nil, errors.Join(err, temp.Close())
	}
	if err != nil {
		size = 0
	}
	return localFile{newSection(file.Name(), temp, size), temp.File}, nil
}

// textSize returns the size of the text of a compressed file.
func (d *directory) textSize(ctx context.Context, name string) (int64, error) {
	file, err := d.open(ctx, name)
	if err != nil {
		return 0, err
	}
	defer file.Close() // read only
	return decompress(io.Discard, file, path.Ext(name))
}
