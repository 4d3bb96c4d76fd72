package datashard

import (
	"bufio"
	"cmp"
	"context"
	"io"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// FormatOf detects the format of the data at a path: from the file names, else from the first file's content, else from
// the path. The fallback is libsvm. Only the selected partitions are looked at. The errors are those of Open.
func FormatOf(ctx context.Context, path string, selected *partition.Selector, options Options) (string, error) {
	access := options.access()
	if holdsDocuments(access, path, selected) {
		return job.Documents, nil
	}
	found, err := findFiles(ctx, path, selected, access)
	if err != nil {
		return "", err
	}
	if found.table != nil {
		return "parquet", nil
	}
	defer closeLocations(found.files)
	return formatOf(ctx, path, found.files, access)
}

func closeLocations(found []fileLocation) {
	for _, p := range found {
		if p.object != nil {
			_ = p.object.Close() // read only
		}
		if p.queries != nil {
			closeLocations([]fileLocation{*p.queries})
		}
		for _, d := range p.documents {
			closeLocations([]fileLocation{d.fileLocation})
		}
	}
}

func formatOf(ctx context.Context, path string, found []fileLocation, access *fileAccess) (string, error) {
	if isURL(path) && len(found) > 1 && areDocuments(ctx, found, access) {
		return job.Documents, nil
	}
	for _, p := range found {
		if format := job.FormatOf(p.path); format != "" {
			return format, nil
		}
	}
	head, err := headOf(ctx, found[0], access)
	if err != nil {
		return "", err
	}
	return cmp.Or(datafile.Guess(head), job.FormatOf(path), "libsvm"), nil
}

// holdsDocuments is job.HoldsDocuments for a path that may be read.
func holdsDocuments(access *fileAccess, path string, selected *partition.Selector) bool {
	return access.Permit.Read(path) == nil && job.HoldsDocuments(path, selected)
}

// areDocuments is job.AreDocuments for remote objects.
func areDocuments(ctx context.Context, found []fileLocation, access *fileAccess) bool {
	names := buffer.Map(found, func(p fileLocation) string { return p.path })
	return job.AreDocuments(names, func(i int) []byte {
		head, _ := headOf(ctx, found[i], access) // the scan reports the error
		return head
	})
}

// headOf returns the first decompressed bytes of a file. Decompression errors are left for the scan to report.
func headOf(ctx context.Context, p fileLocation, access *fileAccess) ([]byte, error) {
	f, codec, err := openPacked(p, access)
	if err != nil {
		return nil, err
	}
	defer f.close() // read only
	source, end := p.stream(ctx, f)
	defer end()
	r := bufio.NewReaderSize(source, 64<<10)
	if codec == nil {
		codec = codecInside(peek(r))
	}
	if codec == nil {
		return peek(r), nil
	}
	unpacked, release, err := codec.open(r)
	defer release()
	if err != nil {
		return nil, nil
	}
	head := make([]byte, datafile.HeadBytes)
	n, _ := io.ReadFull(unpacked, head)
	return head[:n], nil
}

// peek returns the available first bytes. A later read reports any error.
func peek(r *bufio.Reader) []byte {
	head, _ := r.Peek(datafile.HeadBytes)
	return head
}

// codecInside detects compression from a file's first bytes. It returns nil for none.
func codecInside(head []byte) *compressionCodec {
	if t := datafile.TypeOf(head); t != nil {
		return codecs[t.Suffix]
	}
	return nil
}

// openPacked opens a file without decompressing it, and returns the codec of its suffix, or nil.
func openPacked(p fileLocation, access *fileAccess) (*textFile, *compressionCodec, error) {
	codec, err := codecOf(p.path)
	if err != nil {
		return nil, nil, err
	}
	f := &textFile{path: p.path}
	if p.object != nil {
		f.size, f.at = p.object.Size(), cachingEnds(p, access.Cache) // closeLocations closes the object
		return f, codec, nil
	}
	return f, codec, f.openLocal(access.open)
}

// stream returns a sequential reader of the stored bytes of f, which is the open file of p, and a function that closes it.
func (p *fileLocation) stream(ctx context.Context, f *textFile) (io.Reader, func()) {
	if p.object != nil {
		r := p.object.Stream(ctx)
		return r, func() { _ = r.Close() } // read only
	}
	return io.NewSectionReader(f.at, 0, f.size), func() {}
}

// isPacked detects compression by the content of f, which is the open file of p. It skips URLs with a known suffix, to save a request.
func (p *fileLocation) isPacked(f *textFile) (*compressionCodec, error) {
	if p.object != nil && isURL(p.path) && job.FormatOf(p.path) != "" {
		return nil, nil
	}
	var scratch []byte
	head, err := f.view(&scratch, 0, min(f.size, datafile.HeadBytes))
	return codecInside(head), err
}
