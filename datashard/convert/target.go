package convert

import (
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"parley/internal/job"
	"parley/internal/param"
)

// Target is the name, format and compression of an output file.
type Target struct {
	Name   string // of the file, as messages name it
	Format string // as in jobs
	suffix string // of the compression, empty for none
}

// writable has the output formats. The value says whether the format is text.
var writable = map[string]bool{
	"libsvm": true, "vw": true, "csv": true, "tsv": true, "jsonl": true,
	"arrow": false, "parquet": false, job.NPZ: false,
}

const suffixes = "end the name in .svm, .vw, .csv, .tsv or .jsonl (followed by .gz or .zst to compress), .arrow, .parquet or .npz"

// TargetOf infers the target from the suffix of a file name or URL. The errors are Invalid.
func TargetOf(name string) (Target, error) {
	t := Target{Name: name}
	base := strings.ToLower(path.Base(name))
	switch last := path.Ext(base); last {
	case ".gz", ".zst":
		t.suffix, base = last, strings.TrimSuffix(base, last)
	case ".bz2":
		return t, param.Errorf(param.Invalid, "%s: cannot compress to .bz2: use .gz or .zst", name)
	}
	t.Format = job.FormatOf(base)
	text, ok := writable[t.Format]
	switch {
	case t.Format == "":
		return t, param.Errorf(param.Invalid, "%s: cannot infer the format from the name: %s", job.Location(name), suffixes)
	case !ok:
		return t, param.Errorf(param.Invalid, "%s: cannot write %s: %s", name, t.Format, suffixes)
	case !text && t.suffix != "":
		return t, param.Errorf(param.Invalid, "%s: %s is not a text format, so %s does not apply: remove %s from the name", name, t.Format, t.suffix, t.suffix)
	}
	return t, nil
}

// holdsCells reports whether the format can store raw columns.
func (t Target) holdsCells() bool {
	return t.Format != "libsvm" && t.Format != "vw" && t.Format != job.NPZ
}

// isTyped reports whether the columns of the format have types.
func (t Target) isTyped() bool { return t.Format == "arrow" || t.Format == "parquet" }

// Compress returns a writer that compresses to w, if the suffix is .gz or .zst. Closing it does not close w.
func Compress(w io.Writer, suffix string) (io.WriteCloser, error) {
	switch suffix {
	case ".gz":
		return gzip.NewWriter(w), nil
	case ".zst":
		return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1)) // no goroutines
	}
	return nopWriteCloser{w}, nil
}

// nopWriteCloser is the writer of an uncompressed target.
type nopWriteCloser struct{ io.Writer }

func (nopWriteCloser) Close() error { return nil }
