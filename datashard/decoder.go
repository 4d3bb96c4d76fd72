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
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// decoder opens splits. It decompresses, transcodes and filters their files, so that the rest of the package sees only
// UTF-8 lines or blocks of typed rows.
type decoder struct {
	source  *Source
	listing *Listing
	spooler *spooler

	storedBytes func() int64 // caches Listing.StoredBytes
	lastColumns atomic.Pointer[chosenColumns]

	cachedSplits atomic.Int64
	cacheFailed  atomic.Bool // further splits are decoded without the cache

	measuring sync.Mutex
	measured  map[string]table.ListLengths // the results of measure, by column
	inStrings textVectors                  // the result of measureStrings

	// These fields describe the separate label file Source.Labels, if there is one.
	number  func(dst, label []byte) ([]byte, string) // see numberLabel
	classes []string                                 // nil if the labels are numeric
	matched sync.Map                                 // the keys of data.label.map that occur in the label file
}

func newDecoder(ctx context.Context, l *Listing) (d *decoder, err error) {
	d = &decoder{source: l.source, listing: l, spooler: newSpooler(l.options, l.sizes.bomb),
		storedBytes: sync.OnceValue(l.StoredBytes), measured: map[string]table.ListLengths{}}
	if l.source.Labels != "" {
		d.number, err = d.numberLabel(ctx)
	}
	return d, err
}

// openSplit opens the file of a split. It decompresses and converts it if necessary.
func (d *decoder) openSplit(ctx context.Context, id plan.SplitID) (*openSplit, error) {
	p := d.listing.files[id.File]
	if p.documents != nil {
		return d.openDocuments(ctx, id)
	}
	if p.part != nil {
		rows, err := d.listing.lake.Open(ctx, d.listing.lake.folder, p.part)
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
	if d.listing.stored.unpack == nil && d.listing.stored.columnar == nil {
		if disk, ok := f.at.(*os.File); ok && id.File >= maxOpenSplits {
			f.at, f.end = reopenedFile(func() (*os.File, error) { return d.listing.options.open(p.path) }), nil
			_ = disk.Close() // read only
		}
		s, err := d.openText(ctx, f, unpackedInfo{}, id.Separator)
		if err == nil && d.listing.where != nil {
			s, err = d.filterText(ctx, s, &d.listing.files[id.File])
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
	if d.listing.stored.columnar != nil {
		s, err := d.openColumnar(ctx, f, id)
		if errors.Is(err, errNotCached) {
			d.cacheFailed.Store(true)
			return d.openColumnar(ctx, f, id)
		}
		return s, err
	}
	return d.convertToText(ctx, f.path, f.size, func(w io.Writer) (unpackedInfo, error) { return d.listing.stored.unpack(ctx, d, f, w) })
}

// openPlain opens a file and decompresses it if its suffix or its first bytes say so.
func (d *decoder) openPlain(ctx context.Context, p fileLocation, watch watchFunc) (*textFile, error) {
	if p.runs != nil && d.listing.stored.columnar == nil {
		return d.openRuns(ctx, p)
	}
	f, codec, err := openPacked(p, &d.listing.options)
	if err != nil {
		return nil, err
	}
	sequential := p.object != nil && p.object.Sequential()
	if codec == nil && !sequential {
		codec, err = f.isPacked(p)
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
	stored, end := f.stream(ctx, p)
	defer end()
	to := d.spooler.newSpool(p.path, size)
	return decompress(ctx, codec, stored, to, watch(ctx, to))
}

// checkType rejects a file whose signature belongs to another format, or to an unsupported one.
func (d *decoder) checkType(f *textFile, head []byte) error {
	return datafile.TypeOf(head[:min(len(head), datafile.HeadBytes)]).Check(f.path, d.listing.stored.name)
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
	found, err := resolve(ctx, path, &d.listing.options)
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
	if m := d.source.Fitted; m != nil && m.Bags && m.Words != nil {
		read = bow.ReadLongerVocabulary
	}
	err = d.openSidecar(ctx, d.source.Vocab, func(r io.Reader, name string) (err error) {
		words, err = read(r, name, columns)
		return err
	})
	return words, err
}
