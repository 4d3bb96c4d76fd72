package datashard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"parley/datashard/cachekey"
	"parley/datashard/excerpt"
	"parley/datashard/format/bow"
	"parley/datashard/format/decoder"
	"parley/datashard/format/fileheader"
	"parley/datashard/location"
	"parley/datashard/spool"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the Scanner, which owns a dataset's open files and decoded splits for as long as a job or a command
// reads it. There are two ways to get one. Open also reads the headers of all files, for a single process. Start reads
// nothing, so that each trainer opens only its own splits, and learns the columns from the manifest.
//
// The listing has the dataset's files. A split is a part of a file that one trainer can decode by itself. The schema
// has the columns, merged from the headers of all files. The manifest describes files, splits and columns to all nodes,
// and is the result of the scan (scan.go). Spellings are the column names of related data: a column that differs from
// one of them only in case gets that name.

// Scanner finds the rows and columns of a listing, and creates the Fitters and Loaders that read them.
type Scanner struct {
	source       *Source                // that of the listing
	sourceKey    func() (string, error) // identifies the source in the scan cache
	listing      *Listing               // has the files
	decoder      *decoder.Decoder       // opens splits in any format
	splits       *SplitStore            // has those that were opened
	openedSplits []plan.Split           // the final splits; nil unless openAll has opened all files

	spellings  atomic.Pointer[[]string] // replaces Source.Spellings, unless it is nil
	schemaOnce sync.Once                // guards the setting of the next two
	schema     *Schema                  // nil until openAll, a scan or a manifest has given the headers
	schemaErr  error                    // why the headers give no valid schema

	mu   sync.Mutex // guards last
	last *Loader    // the newest loader, or nil; it serves other trainers, and the next one may share its caches
}

// NewScanner returns a scanner that owns the files of a listing. The caller closes it.
func NewScanner(ctx context.Context, l *Listing) (*Scanner, error) {
	// The spooler holds decompressed data, in memory up to the limit and then in a temporary file. Bomb is the size up
	// to which a file may expand whatever its compression ratio.
	spooler := spool.NewSpooler(l.options.TempDir, l.options.MemoryLimit, l.sizes.Bomb, l.options.Progress)
	d, err := decoder.New(ctx, l.decoderConfig(spooler))
	if err != nil {
		location.Close(l.files)
		return nil, err
	}
	key := sync.OnceValues(func() (string, error) { return cachekey.Of(*l.source) })
	return &Scanner{source: l.source, sourceKey: key, listing: l, decoder: d, splits: newSplitStore(l, d, spooler)}, nil
}

// SpellLike sets Source.Spellings to the columns of a manifest, such as that of the training data. It has no effect
// once the scanner knows its columns.
func (sc *Scanner) SpellLike(m *plan.Manifest) {
	// Sparse data, such as libsvm, identifies its columns by number.
	if !m.Sparse {
		sc.spellings.Store(new(m.Names))
	}
}

// Start is List followed by NewScanner. It opens no data file, so that trainers can share that work.
func Start(ctx context.Context, source Source, options Options) (*Scanner, error) {
	l, err := List(ctx, source, options)
	if err != nil {
		return nil, err
	}
	return NewScanner(ctx, l)
}

// Open is Start for a single process. It also opens all files in parallel, so that the Schema is known. The errors are
// Invalid, and name the unreadable file or the job key that does not match the columns.
func Open(ctx context.Context, source Source, options Options) (*Scanner, error) {
	sc, err := Start(ctx, source, options)
	if err != nil {
		return nil, err
	}
	if err := sc.openAll(ctx); err != nil {
		return nil, errors.Join(err, sc.Close())
	}
	return sc, nil
}

// Close releases all files, including temporary ones. Rows that were loaded stay valid.
func (sc *Scanner) Close() error {
	location.Close(sc.listing.files)
	return sc.splits.close()
}

// Listing returns the files that are scanned.
func (sc *Scanner) Listing() *Listing { return sc.listing }

// Splits returns the splits that this process has decoded.
func (sc *Scanner) Splits() *SplitStore { return sc.splits }

// Schema returns the columns of a scanner from Open. For other scanners use Loader.Schema.
func (sc *Scanner) Schema() *Schema { return sc.schema }

// Warnings says which files a scanner from Open has skipped, or may have misread.
func (sc *Scanner) Warnings() []param.Warning {
	return slices.Concat(sc.listing.TableWarnings(), sc.schema.documentWarnings(), sc.schema.absentColumnWarnings())
}

// openAll divides and opens all files, and sets the schema from their headers. It takes two rounds: the first finds the
// separator of csv files, and the second opens those files again that need it.
func (sc *Scanner) openAll(ctx context.Context) error {
	// Divide returns a manifest that has only the files and their splits.
	listing, err := sc.listing.Divide(ctx)
	if err != nil {
		return err
	}
	headers, err := sc.openHeaders(ctx, listing.Splits, true)
	if err != nil {
		return err
	}
	// finalSplits makes a single split of each file that could not be opened, or whose separator is not that of the
	// first file. That split is then read with the first file's separator.
	sc.openedSplits = sc.listing.finalSplits(listing.Splits, func(id plan.SplitID) *fileheader.Header {
		return headers[id.File]
	})
	if headers, err = sc.openHeaders(ctx, sc.openedSplits, false); err != nil {
		return err
	}
	distinct := fileheader.NewSet()
	for i, h := range headers {
		n := distinct.Add(h)
		headers[i] = distinct.List[n]
	}
	return sc.setSchema(ctx, headers, nil)
}

// openHeaders returns the header of each file. If lenient, that of a csv file is nil if it may be readable
// with another separator.
func (sc *Scanner) openHeaders(ctx context.Context, splits []plan.Split, lenient bool) ([]*fileheader.Header, error) {
	headers := make([]*fileheader.Header, len(sc.listing.files))
	return headers, parallel.Try(ctx, len(splits), func(ctx context.Context, i int) error {
		id := splits[i].SplitID
		// Only a file's first split is needed for its header.
		if id.Part > 0 {
			return nil
		}
		s, err := sc.splits.open(ctx, id)
		if err == nil {
			headers[id.File] = s.Header
		} else if lenient && sc.listing.mayNeedSeparator(id, err) {
			return nil
		}
		return err
	})
}

// setSchemaFromManifest learns the columns from a manifest that another process has assembled.
func (sc *Scanner) setSchemaFromManifest(ctx context.Context, m *plan.Manifest) error {
	var distinct []*fileheader.Header
	if err := json.Unmarshal(m.Headers, &distinct); err != nil || slices.Contains(distinct, nil) {
		return param.Errorf(param.Invalid, "%s: the manifest has no valid headers: submit the job again",
			sc.source.Path)
	}
	headers := make([]*fileheader.Header, len(m.Files))
	for i, f := range m.Files {
		if f.Header < 0 || f.Header >= len(distinct) {
			return param.Errorf(param.Invalid, "%s: the manifest has no header of %s", sc.source.Path, f.Path)
		}
		headers[i] = distinct[f.Header]
	}
	if sc.source.Test { // the process that has assembled it knew the names of the training data
		sc.SpellLike(m)
	}
	// The columns of jsonl files depend on all their lines, so FieldsIn takes them from the manifest, without the
	// partition keys. It returns nil for other formats.
	return sc.setSchema(ctx, headers, sc.listing.headerReader().FieldsIn(m, len(sc.listing.keyNames)))
}

// setSchema sets the schema from the header of each file. Equal headers must be the same pointer. fields is nil unless
// all lines of jsonl files were read. Only the first call has an effect.
func (sc *Scanner) setSchema(ctx context.Context, headers []*fileheader.Header, fields *fileheader.JSONFields) error {
	sc.schemaOnce.Do(func() { sc.schema, sc.schemaErr = sc.readSchema(ctx, headers, fields) })
	return sc.schemaErr
}

// readSchema determines the columns, and checks them against the job.
func (sc *Scanner) readSchema(ctx context.Context, headers []*fileheader.Header,
	fields *fileheader.JSONFields) (*Schema, error) {
	s, err := newSchema(sc.listing, headers, *cmp.Or(sc.spellings.Load(), &sc.source.Spellings))
	if err == nil && s.format.Name == "jsonl" {
		err = sc.mergeFields(ctx, s, fields)
	}
	if err != nil {
		return nil, err
	}
	// The keys of key=value directories become the last columns.
	if err := s.addKeys(); err != nil {
		return nil, err
	}
	if err := s.checkSelected(); err != nil {
		return nil, err
	}
	if err := s.checkInputs(); err != nil {
		return nil, err
	}
	// A vocabulary file names the columns of sparse rows. unpacked.Columns is the width that the data files declare, or
	// 0. The vocabulary may have more words than that, or an order that is only a guess; warnings report both.
	if sc.source.Vocab != "" {
		vocabulary, err := sc.decoder.ReadVocabulary(ctx, cmp.Or(s.unpacked.Columns, bow.AnyColumns))
		if err != nil {
			return nil, err
		}
		s.names = vocabulary.Words
		s.unsureWords = vocabulary.Unsure
		if vocabulary.Longer {
			s.allWords = len(s.names)
			s.names = s.names[:s.unpacked.Columns]
		}
	}
	// compilePlan binds the job's features to the columns, and fails if they do not fit.
	return s, s.compilePlan()
}

// OpenExcerpt is Open for a bounded part of a large dataset: excerpt.Runs runs of consecutive rows, of which the first
// begins with the first row, and the last ends with the last. The scanner takes them for the whole data, so its row
// and line numbers and its hash are not those of the dataset. progress is called concurrently as files are
// decompressed.
func OpenExcerpt(ctx context.Context, source Source, options Options, limit excerpt.Limit,
	progress func(share float64)) (*Scanner, error) {
	// Blocks is the disk cache of parsed rows, which would mistake the runs for their whole files.
	options.Blocks = nil
	// LocalHash allows a faster hash of the data, since it is neither reported nor compared with another node's.
	source.LocalHash = true
	sc, err := Start(ctx, source, options)
	if err != nil {
		return nil, err
	}
	l := sc.listing
	l.excerpt = excerpt.NewPlan(l.headerReader(), l.access, progress)
	l.files, err = l.excerpt.Choose(ctx, l.files, limit, sc.decoder.ShapeOf)
	if err == nil {
		sc.decoder.UseExcerpt(l.excerpt, l.files)
		err = sc.openAll(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, sc.Close())
	}
	return sc, nil
}

// Scale returns how many rows of the dataset each row of the scanner stands for. It is 1 unless that has an excerpt.
func (sc *Scanner) Scale() float64 {
	e := sc.listing.excerpt
	if e == nil {
		return 1
	}
	return e.Scale()
}

// Source returns the source that is scanned, with the format that was detected.
func (sc *Scanner) Source() Source { return *sc.source }

// Files returns the number of files that are scanned.
func (sc *Scanner) Files() int { return len(sc.listing.files) }
