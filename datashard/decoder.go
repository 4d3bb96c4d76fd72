package datashard

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"parley/datashard/format/bow"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// decoderConfig describes the dataset whose splits a decoder opens.
type decoderConfig struct {
	files     []fileLocation     // in their order; the caller closes them
	stored    *formatSpec        // their format
	lake      *lakeTable         // the table whose data files they are, or nil
	keys      partitionKeys      // the columns in their paths
	labels    string             // the path of a separate label file, or empty
	vocab     string             // the path of a vocabulary file, or empty
	classFile string             // the path of the training data's label file; empty means labels
	policy    *columnPolicy      // which columns are read, and how
	where     *condition.Untyped // the parsed policy.Where; nil if no row has to be tested
	inOrder   bool               // long runs of rows will be read, so that typed rows may have long blocks
	localHash bool               // the data hash stays in this process, and may take numbers by their bits

	access   *fileAccess // opens the files
	sizes    *sizeLimits // how text is cut into chunks, and how long a row may be
	spooler  *spooler    // holds what is decompressed or converted
	cache    fileCache   // keeps the decoded splits of typed files on disk; nil for none
	trainers func() int  // returns how many trainers share the dataset; may be nil
	progress func()      // is called often while a split is decoded
}

// decoder opens splits. It decompresses, transcodes and filters their files, so that its callers see only UTF-8 lines or
// blocks of typed rows. It is safe for concurrent use.
type decoder struct {
	decoderConfig
	heads       *headReader
	excerpt     *excerptPlan                  // nil unless only some runs of the rows are read
	storedBytes func() int64                  // returns the size of all files, which it computes once
	lastColumns atomic.Pointer[chosenColumns] // the last result of columnsOf

	cachedSplits atomic.Int64 // how many splits have asked for the cache
	cacheFailed  atomic.Bool  // further splits are decoded without the cache

	measuring sync.Mutex                   // guards measured and inStrings
	measured  map[string]table.ListLengths // the results of measure, by column
	inStrings textVectors                  // the result of measureStrings

	// These fields describe the separate label file, if there is one.
	number  func(dst, label []byte) ([]byte, string) // see numberLabel
	classes []string                                 // nil if the labels are numeric
	matched sync.Map                                 // the keys of data.label.map that occur in the label file
}

// newDecoder returns a decoder of a dataset. It reads only the separate label file, if that defines classes.
func newDecoder(ctx context.Context, c decoderConfig) (d *decoder, err error) {
	d = &decoder{decoderConfig: c, measured: map[string]table.ListLengths{}}
	d.heads = &headReader{policy: c.policy, stored: c.stored, sizes: c.sizes}
	d.storedBytes = sync.OnceValue(func() int64 { return storedBytes(d.files) })
	if c.labels != "" {
		d.number, err = d.numberLabel(ctx)
	}
	return d, err
}

// useExcerpt restricts the decoder to the files that an excerpt has chosen. It must be called before any split is opened.
func (d *decoder) useExcerpt(e *excerptPlan, files []fileLocation) {
	d.excerpt = e
	d.files = files
}

// avoidCache makes the decoder do without its cache from now on, after a file in that has become unreadable.
func (d *decoder) avoidCache() { d.cacheFailed.Store(true) }

// textScanner returns the scanner for the splits of text that the decoder opens.
func (d *decoder) textScanner() *textScanner {
	return &textScanner{policy: d.policy, stored: d.stored, sizes: d.sizes, files: len(d.files), progress: d.progress}
}

// openSplit opens the file of a split. It decompresses and converts it if necessary.
func (d *decoder) openSplit(ctx context.Context, id plan.SplitID) (*openSplit, error) {
	p := d.files[id.File]
	if p.documents != nil {
		return d.openDocuments(ctx, id)
	}
	if p.part != nil {
		rows, err := d.lake.Open(ctx, d.lake.folder, p.part)
		if err != nil {
			return nil, err
		}
		defer rows.Close() // read only
		if p.runs != nil {
			rows.Only(p.runs)
		}
		return d.openFiltered(ctx, rows, id, rows.Size())
	}
	f, err := d.openPlain(ctx, p, d.watchRows(id.Separator))
	if err != nil {
		return nil, err
	}
	if id.Parts > 1 && f.size != p.stored { // its splits would overlap, or leave rows out
		_ = f.close() // read only
		return nil, param.Errorf(param.Corrupt, "%s: has changed from %d to %d bytes since it was listed: do not modify it while a job reads it, and restart the job", p.path, p.stored, f.size)
	}
	if p.queries != nil && p.runs == nil {
		return d.openWithQueries(ctx, f, id)
	}
	if d.stored.hasLines() {
		if disk, ok := f.at.(*os.File); ok && id.File >= maxOpenSplits {
			f.at, f.end = reopenedFile(func() (*os.File, error) { return d.access.open(p.path) }), nil
			_ = disk.Close() // read only
		}
		s, err := d.openText(ctx, f, unpackedInfo{}, id.Separator)
		if err == nil && d.where != nil {
			s, err = d.filterText(ctx, s, &d.files[id.File])
		}
		if err != nil {
			return nil, err
		}
		return d.openWideText(ctx, s, id)
	}
	defer f.close() // read only
	if err := d.checkStored(f); err != nil {
		return nil, err
	}
	if d.stored.columnar != nil {
		s, err := d.openColumnar(ctx, f, id)
		if errors.Is(err, errNotCached) {
			d.cacheFailed.Store(true)
			return d.openColumnar(ctx, f, id)
		}
		return s, err
	}
	return d.convertToText(ctx, f.path, f.size, func(w io.Writer) (unpackedInfo, error) { return unpackers[d.stored.name](ctx, d, f, w) })
}

// openPlain opens a file and decompresses it if its suffix or its first bytes say so.
func (d *decoder) openPlain(ctx context.Context, p fileLocation, watch watchFunc) (*textFile, error) {
	if p.runs != nil && d.stored.columnar == nil {
		return d.excerpt.openRuns(ctx, p, d.spooler)
	}
	f, codec, err := openPacked(p, d.access)
	if err != nil {
		return nil, err
	}
	sequential := p.object != nil && p.object.Sequential()
	if codec == nil && !sequential {
		codec, err = p.isPacked(f)
		if codec == nil || err != nil {
			return f, err
		}
	}
	defer f.close() // read only
	codec = cmp.Or(codec, plainCopy)
	size := f.size
	if sequential {
		size = -1 // not known
	}
	stored, end := p.stream(ctx, f)
	defer end()
	to := d.spooler.newSpool(p.path, size)
	return decompress(ctx, codec, stored, to, watch(ctx, to))
}

// checkType rejects a file whose signature belongs to another format, or to an unsupported one.
func (d *decoder) checkType(f *textFile, head []byte) error {
	return datafile.TypeOf(head[:min(len(head), datafile.HeadBytes)]).Check(f.path, d.stored.name)
}

// checkStored is checkType for a file that is not text.
func (d *decoder) checkStored(f *textFile) error {
	var buffer []byte
	head, err := f.view(&buffer, 0, min(f.size, datafile.HeadBytes))
	if err != nil {
		return err
	}
	return d.checkType(f, head)
}

// openSidecar opens a label or vocabulary file of the source, if there is one.
func (d *decoder) openSidecar(ctx context.Context, path string, do func(r io.Reader, name string) error) error {
	if path == "" {
		return do(nil, "")
	}
	found, err := resolve(ctx, path, d.access)
	if err != nil {
		return err
	}
	defer closeLocations(found)
	if len(found) != 1 {
		return param.Errorf(param.Invalid, "%s: matches %d files: give exactly one", path, len(found))
	}
	f, err := d.openPlain(ctx, found[0], d.watchLines)
	if err != nil {
		return err
	}
	defer f.close() // read only
	return do(f.reader(ctx), f.path)
}

// readVocabulary reads Source.Vocab, which names the columns of a bag of words.
func (d *decoder) readVocabulary(ctx context.Context, columns int64) (words bow.Vocabulary, err error) {
	read := bow.ReadVocabulary
	// A few new documents rarely have the last word. Training data does, unless the dictionary was filtered since.
	if m := d.policy.Fitted; m != nil && m.Bags && m.Words != nil {
		read = bow.ReadLongerVocabulary
	}
	err = d.openSidecar(ctx, d.vocab, func(r io.Reader, name string) (err error) {
		words, err = read(r, name, columns)
		return err
	})
	return words, err
}
