package location

import (
	"bufio"
	"context"
	"io"

	"parley/datashard/connector/objectstore"
	"parley/datashard/format/compression"
	"parley/datashard/rawfile"
	"parley/internal/job"
	"parley/internal/storage/datafile"
)

// OpenStored opens a file without decompressing it, and returns the codec of its suffix, or nil.
func OpenStored(p File, access *objectstore.Access) (*rawfile.File, *compression.Codec, error) {
	codec, err := compression.BySuffix(p.Path)
	if err != nil {
		return nil, nil, err
	}
	f := &rawfile.File{Path: p.Path}
	if p.Object != nil {
		f.Size, f.At = p.Object.Size(), cachingEnds(p, access.Cache) // Close closes the object
		return f, codec, nil
	}
	return f, codec, f.OpenLocal(access.Open)
}

// Stream returns a sequential reader of the stored bytes of f, which is the open file of p, and a function that closes
// it.
func (p *File) Stream(ctx context.Context, f *rawfile.File) (io.Reader, func()) {
	if p.Object != nil {
		r := p.Object.Stream(ctx)
		return r, func() { _ = r.Close() } // read only
	}
	return io.NewSectionReader(f.At, 0, f.Size), func() {}
}

// DetectCodec detects compression by the content of f, which is the open file of p. It skips URLs with a known suffix,
// to save a request.
func (p *File) DetectCodec(f *rawfile.File) (*compression.Codec, error) {
	if p.Object != nil && objectstore.IsURL(p.Path) && job.FormatOf(p.Path) != "" {
		return nil, nil
	}
	var scratch []byte
	head, err := f.View(&scratch, 0, min(f.Size, datafile.HeadBytes))
	return compression.ByContent(head), err
}

// headOf returns the first decompressed bytes of a file. Decompression errors are left for the scan to report.
func headOf(ctx context.Context, p File, access *objectstore.Access) ([]byte, error) {
	f, codec, err := OpenStored(p, access)
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	source, end := p.Stream(ctx, f)
	defer end()
	r := bufio.NewReaderSize(source, 64<<10)
	if codec == nil {
		codec = compression.ByContent(compression.Peek(r))
	}
	if codec == nil {
		return compression.Peek(r), nil
	}
	unpacked, release, err := codec.Open(r)
	defer release()
	if err != nil {
		return nil, nil
	}
	head := make([]byte, datafile.HeadBytes)
	n, _ := io.ReadFull(unpacked, head)
	return head[:n], nil
}
