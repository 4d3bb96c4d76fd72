package datashard

import (
	"bufio"
	"cmp"
	"context"
	"io"

	"parley/internal/datafile"
	"parley/internal/job"
)

// FormatOf returns the format of the data at a path, for callers who were not told: what the
// names of its files say, else what the first bytes of the first file say, else what the name of
// the path says, and libsvm if nothing does. The errors are those of Open.
func FormatOf(ctx context.Context, path string, options Options) (string, error) {
	found, folder, err := locate(ctx, path, &options)
	if err != nil {
		return "", err
	}
	if folder != nil {
		return "parquet", nil
	}
	defer closeLocations(found)
	return formatOf(ctx, path, found, &options)
}

func closeLocations(found []fileLocation) {
	for _, p := range found {
		if p.object != nil {
			_ = p.object.Close() // read only
		}
	}
}

func formatOf(ctx context.Context, path string, found []fileLocation, options *Options) (string, error) {
	for _, p := range found {
		if format := job.FormatOf(p.path); format != "" {
			return format, nil
		}
	}
	head, err := headOf(ctx, found[0], options)
	if err != nil {
		return "", err
	}
	return cmp.Or(datafile.Guess(head), job.FormatOf(path), "libsvm"), nil
}

// headOf returns the first bytes of a file's text, unpacked. It returns nothing of a file
// that cannot be unpacked: who opens it says why.
func headOf(ctx context.Context, p fileLocation, options *Options) ([]byte, error) {
	f, codec, err := openPacked(p, options)
	if err != nil {
		return nil, err
	}
	defer f.close() // read only
	source, end := f.stream(ctx, p)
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

// peek returns what is there of the first bytes: who reads on learns of errors.
func peek(r *bufio.Reader) []byte {
	head, _ := r.Peek(datafile.HeadBytes)
	return head
}

// codecInside returns the compression that the first bytes of a file say, nil for none.
func codecInside(head []byte) *compressionCodec {
	if t := datafile.TypeOf(head); t != nil {
		return codecs[t.Suffix]
	}
	return nil
}

// openPacked opens a file as it is stored, and returns the compression that its suffix says,
// nil for none.
func openPacked(p fileLocation, options *Options) (*textFile, *compressionCodec, error) {
	codec, err := codecOf(p.path)
	if err != nil {
		return nil, nil, err
	}
	f := &textFile{path: p.path}
	if p.object != nil {
		f.size, f.at = p.object.Size(), p.object // closeLocations closes it
		return f, codec, nil
	}
	return f, codec, f.openLocal(options)
}

// stream returns what reads a stored file from its beginning.
func (f *textFile) stream(ctx context.Context, p fileLocation) (io.Reader, func()) {
	if p.object != nil {
		r := p.object.Stream(ctx)
		return r, func() { _ = r.Close() } // read only
	}
	return io.NewSectionReader(f.at, 0, f.size), func() {}
}

// isPacked returns the compression of a file whose suffix says none. Only its first bytes can
// tell. An object whose name says a format is not asked for them: that takes a request.
func (f *textFile) isPacked(p fileLocation) (*compressionCodec, error) {
	if p.object != nil && job.FormatOf(p.path) != "" {
		return nil, nil
	}
	var buffer []byte
	head, err := f.view(&buffer, 0, min(f.size, datafile.HeadBytes))
	return codecInside(head), err
}
