package decoder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"parley/datashard/columnuse"
	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/datashard/excerpt"
	"parley/datashard/format"
	"parley/datashard/format/bow"
	"parley/datashard/format/columnar"
	"parley/datashard/format/compression"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/vectorcell"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/rowindex"
	"parley/datashard/spool"
	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// Config describes the dataset whose splits a decoder opens.
type Config struct {
	Files     []location.File         // in their order; the caller closes them
	Stored    *format.Spec            // their format
	Encoding  string                  // of those that are text, as in datashard.Source
	Lake      *laketable.Table        // the table whose data files they are, or nil
	Keys      columnuse.PartitionKeys // the columns in their paths
	Labels    string                  // the path of a separate label file, or empty
	Vocab     string                  // the path of a vocabulary file, or empty
	ClassFile string                  // the path of the training data's label file; empty means labels
	Policy    *columnuse.Policy       // which columns are read, and how
	Where     *condition.Untyped      // the parsed policy.Where; nil if no row has to be tested
	InOrder   bool                    // long runs of rows will be read, so that typed rows may have long blocks
	LocalHash bool                    // the data hash stays in this process, and may take numbers by their bits

	Access   *objectstore.Access // opens the files
	Sizes    *rawfile.Limits     // how text is cut into chunks, and how long a row may be
	Spooler  *spool.Spooler      // holds what is decompressed or converted
	Cache    FileCache           // keeps the decoded splits of typed files on disk; nil for none
	Trainers func() int          // returns how many trainers share the dataset; may be nil
	Progress func()              // is called often while a split is decoded
}

// Decoder opens splits. It decompresses, transcodes and filters their files, so that its callers see only UTF-8 lines
// or blocks of typed rows. It is safe for concurrent use.
type Decoder struct {
	Config
	heads       *fileheader.Reader            // reads the header of each file
	excerpt     *excerpt.Plan                 // nil unless only some runs of the rows are read
	storedBytes func() int64                  // returns the size of all files, which it computes once
	lastColumns atomic.Pointer[chosenColumns] // the last result of columnsOf

	cachedSplits atomic.Int64 // how many splits have asked for the cache
	cacheFailed  atomic.Bool  // further splits are decoded without the cache

	measuring sync.Mutex                   // guards measured and inStrings
	measured  map[string]table.ListLengths // the results of measure, by column
	inStrings vectorcell.TextVectors       // the result of measureStrings

	// These fields describe the separate label file, if there is one.
	number  func(dst, label []byte) ([]byte, string) // see numberLabel
	Classes []string                                 // nil if the labels are numeric
	mapped  sync.Map                                 // the labels of the label file, if there is a data.label.map
}

// New returns a decoder of a dataset. It reads only the separate label file, if that defines classes.
func New(ctx context.Context, c Config) (d *Decoder, err error) {
	d = &Decoder{Config: c, measured: map[string]table.ListLengths{}}
	d.heads = &fileheader.Reader{Policy: c.Policy, Stored: c.Stored, Sizes: c.Sizes, Encoding: c.Encoding}
	d.storedBytes = sync.OnceValue(func() int64 { return location.StoredBytes(d.Files) })
	if c.Stored.SameSize {
		c.Spooler.Expect(d.storedBytes())
	}
	if c.Labels != "" {
		d.number, err = d.numberLabel(ctx)
	}
	return d, err
}

// UseExcerpt restricts the decoder to the files that an excerpt has chosen. It must be called before any split is
// opened.
func (d *Decoder) UseExcerpt(e *excerpt.Plan, files []location.File) {
	d.excerpt = e
	d.Files = files
}

// AvoidCache makes the decoder do without its cache from now on, after a file in that has become unreadable.
func (d *Decoder) AvoidCache() { d.cacheFailed.Store(true) }

// TextScanner returns the scanner for the splits of text that the decoder opens.
func (d *Decoder) TextScanner() *rowindex.TextScanner {
	// Once the head of a stream has shown that the encoding is right, a damaged line must not end the stream.
	checks := charset.IsChecked(d.Encoding) && d.Policy.Like == nil
	return &rowindex.TextScanner{Policy: d.Policy, Stored: d.Stored, Sizes: d.Sizes, Files: len(d.Files),
		ChecksEncoding: checks, Progress: d.Progress}
}

// OpenSplit opens the file of a split. It decompresses and converts it if necessary.
func (d *Decoder) OpenSplit(ctx context.Context, id plan.SplitID) (*rowindex.OpenSplit, error) {
	p := d.Files[id.File]
	if p.Documents != nil {
		return d.openDocuments(ctx, id)
	}
	if p.Part != nil {
		rows, err := d.Lake.Open(ctx, d.Lake.Folder, p.Part)
		if err != nil {
			return nil, err
		}
		defer rows.Close() // read only
		if p.Runs != nil {
			rows.Only(p.Runs)
		}
		return d.openFiltered(ctx, rows, id, rows.Size())
	}
	f, err := d.openPlain(ctx, p, d.watchRows(id.Separator))
	if err != nil {
		return nil, err
	}
	if id.Parts > 1 && f.Size != p.Stored { // its splits would overlap, or leave rows out
		_ = f.Close() // read only
		return nil, param.Errorf(param.Corrupt, "%s: has changed from %d to %d bytes since it was listed: do not "+
			"modify it while a job reads it, and restart the job", p.Path, p.Stored, f.Size)
	}
	if p.Queries != nil && p.Runs == nil {
		return d.openWithQueries(ctx, f, id)
	}
	if d.Stored.HasLines() {
		if disk, ok := f.At.(*os.File); ok && id.File >= MaxOpenSplits {
			f.At = rawfile.ReopenedFile(func() (*os.File, error) { return d.Access.Open(p.Path) })
			f.Closer = nil
			_ = disk.Close() // read only
		}
		s, err := d.openText(ctx, f, fileheader.Unpacked{}, id.Separator)
		if err == nil && d.Where != nil {
			s, err = d.filterText(ctx, s, &d.Files[id.File])
		}
		if err != nil {
			return nil, err
		}
		return d.openWideText(ctx, s, id)
	}
	defer f.Close() // read only
	if err := d.checkStored(f); err != nil {
		return nil, err
	}
	if d.Stored.Columnar != nil {
		s, err := d.openColumnar(ctx, f, id)
		if errors.Is(err, errNotCached) {
			d.cacheFailed.Store(true)
			return d.openColumnar(ctx, f, id)
		}
		return s, err
	}
	return d.openMatrix(ctx, f)
}

// openPlain opens a file and decompresses it if its suffix or its first bytes say so.
func (d *Decoder) openPlain(ctx context.Context, p location.File, watch watchFunc) (*rawfile.File, error) {
	if p.Runs != nil && d.Stored.Columnar == nil {
		return d.excerpt.OpenRuns(ctx, p, d.Spooler)
	}
	f, codec, err := location.OpenStored(p, d.Access)
	if err != nil {
		return nil, err
	}
	sequential := p.Object != nil && p.Object.Sequential()
	if codec == nil && !sequential {
		codec, err = p.DetectCodec(f)
		if codec == nil || err != nil {
			return f, err
		}
	}
	defer f.Close() // read only
	codec = cmp.Or(codec, compression.Plain)
	size := f.Size
	if sequential {
		size = -1 // not known
	}
	stored, end := p.Stream(ctx, f)
	defer end()
	to := d.Spooler.NewSpool(p.Path, size)
	return compression.Spool(ctx, codec, stored, to, watch(ctx, to))
}

// checkType rejects a file whose signature belongs to another format, or to an unsupported one.
func (d *Decoder) checkType(f *rawfile.File, head []byte) error {
	return datafile.TypeOf(head[:min(len(head), datafile.HeadBytes)]).Check(f.Path, d.Stored.Name)
}

// checkStored is checkType for a file that is not text.
func (d *Decoder) checkStored(f *rawfile.File) error {
	var buffer []byte
	head, err := f.View(&buffer, 0, min(f.Size, datafile.HeadBytes))
	if err != nil {
		return err
	}
	return d.checkType(f, head)
}

// openSidecar opens a label or vocabulary file of the source, if there is one.
func (d *Decoder) openSidecar(ctx context.Context, path string, do func(r io.Reader, name string) error) error {
	if path == "" {
		return do(nil, "")
	}
	found, err := location.Resolve(ctx, path, d.Access)
	if err != nil {
		return err
	}
	defer location.Close(found)
	if len(found) != 1 {
		return param.Errorf(param.Invalid, "%s: matches %d files: give exactly one", path, len(found))
	}
	f, err := d.openPlain(ctx, found[0], d.watchLines)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	text, err := d.decodeUnlessIDX(ctx, f)
	if err != nil {
		return err
	}
	defer text.Close() // read only
	return do(text.Reader(ctx), f.Path)
}

// ReadVocabulary reads the vocabulary file, which names the columns of a bag of words.
func (d *Decoder) ReadVocabulary(ctx context.Context, columns int64) (words bow.Vocabulary, err error) {
	read := bow.ReadVocabulary
	// A few new documents rarely have the last word. Training data does, unless the dictionary was filtered since.
	if m := d.Policy.Fitted; m != nil && m.Bags && m.Words != nil {
		read = bow.ReadLongerVocabulary
	}
	err = d.openSidecar(ctx, d.Vocab, func(r io.Reader, name string) (err error) {
		words, err = read(r, name, columns)
		return err
	})
	return words, err
}

// ShapeOf reads the footer of a typed file.
func (d *Decoder) ShapeOf(ctx context.Context, p location.File) (excerpt.Shape, error) {
	shape := func(file columnar.Source, size int64) (excerpt.Shape, error) {
		c, err := d.withLists(ctx, file)
		if err != nil {
			return excerpt.Shape{}, err
		}
		return excerpt.Shape{Rows: c.Rows(), Columns: int64(len(c.Schema().Fields)), Bytes: size}, nil
	}
	if p.Part != nil {
		r, err := d.Lake.Open(ctx, d.Lake.Folder, p.Part)
		if err != nil {
			return excerpt.Shape{}, err
		}
		defer r.Close() // read only
		return shape(r, r.Size())
	}
	f, _, err := location.OpenStored(p, d.Access)
	if err != nil {
		return excerpt.Shape{}, err
	}
	defer f.Close() // read only
	open := d.Stored.Columnar
	if d.Stored.Name == "parquet" {
		open = columnar.OpenPart // which reads no column
	}
	c, err := open(f.Random(), f.Size, f.Path)
	if err != nil { // the file may be compressed, or its server may not send ranges
		return excerpt.Shape{}, errors.Join(excerpt.ErrNoExcerpt, err)
	}
	defer c.Close() // read only
	if c.Rows() < 0 || d.Policy.HasSparseRows(c) {
		return excerpt.Shape{}, excerpt.ErrNoExcerpt
	}
	return shape(c, f.Size)
}
