// Package datashard reads datasets and splits them into shards. A dataset is a file, a directory, a
// glob or a URL, plain or compressed, in one of the formats of docs/data.md.
//
// The main type is Dataset. A cluster uses it in these steps (docs/adr/0009-splits.md):
//
//   - List finds the files, and Listing divides them into splits.
//   - ScanUnit decodes some splits, and finds and hashes their rows. All trainers share this work.
//   - Assemble makes a manifest of their results, which cuts the rows into data shards.
//   - Fit reads a unit of shards, and returns the statistics that are needed before training.
//   - Use sets the final manifest, which internal/datastats builds from these statistics.
//   - Load returns the rows of a shard as a batch.CSR.
//
// In one process, Open and Describe do all but the last step. This package knows nothing of parameters,
// sockets or clocks: rows of splits that another trainer has decoded come through Options.Peers.
//
// Whatever the size of the data, a dataset keeps in memory at most Options.MemoryLimit of decoded
// splits, Options.CacheBytes of parsed rows, a sparse index of its splits, and the chunks that are being
// read.
//
// A Dataset is safe for concurrent use, but Close must be called after all other calls have returned.
package datashard

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/datashard/format/bow"
	"parley/datashard/lake/condition"
	"parley/internal/batch"
	"parley/internal/compat"
	"parley/internal/datafile"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/permit"
	"parley/internal/plan"
	"parley/internal/table"
)

// Source describes a dataset: its location, its format, and the features to extract from it.
type Source struct {
	// Path of a file, of a directory (its regular files that are not hidden, and
	// those of its key=value subdirectories, in the order of their names), a glob
	// (its matches in the order of their names) or a URL. A suffix .gz, .zst or .bz2
	// of a file says that it is compressed.
	Path string
	// Format of the rows, as in the job file. Empty means that of FormatOf.
	Format string
	// FormatByName says that Format applies only if the names of the files do not tell theirs.
	FormatByName bool
	// Version and AsOf choose a version of a table: by its number or name, or the newest one at a time. If neither is set, the newest version is read.
	Version job.TableVersion
	AsOf    string
	// Where is a condition on the rows, of formats with columns; "": none (see datashard/lake/condition).
	Where string
	// Select are the columns that are read, of formats with columns; nil: all.
	Select []string
	// Columns are the names of the columns of csv and tsv files without a header.
	Columns []string
	// Labels and Vocab are further files of uci-bow and idx, or empty.
	Labels, Vocab string
	// Classes is the file of labels whose names are the classes, that of the training
	// data: empty is Labels.
	Classes string
	// Spec is what is to be made of the rows.
	Spec feature.Spec
	// Fitted, if not nil, says how the rows of a model are made of the data: Spec is
	// not looked at then, and nothing is fitted.
	Fitted *FittedInput
	// Like, if not nil, is the manifest of the head of a stream that these rows belong to. Spec is that of its job. Scan
	// then returns a final manifest with the features of the head, and nothing is fitted.
	Like *plan.Manifest `json:"-"`
	// Keep are columns whose raw values a BatchReader returns beside the rows of the model Fitted.
	Keep []string
	// Evaluation says that the rows measure the model Fitted: see feature.Applier.ForEvaluation and Batch.Inputs.
	Evaluation bool `json:",omitempty"`
	// Unlabeled takes rows without labels, as prediction does.
	Unlabeled bool
	// ShowTypes has columns of types that are not read, such as lists, which are left out
	// otherwise. Their cells have the type instead of a value.
	ShowTypes bool
	// Legacy reads the data of a job that an earlier release submitted: see legacy.go. It requires Open.
	Legacy bool
}

// FittedInput describes the input that a model was trained on, so that new data is read the same
// way.
type FittedInput struct {
	Transform json.RawMessage // as in plan.Manifest
	ZeroBased bool
	Columns   int64
	// Bags says that this were bags of words, whose numbers have a meaning: the columns'.
	// Words are these, nil if they are not known.
	Bags  bool
	Words []string
	// Classes are the names in the training data's file of labels, in place of Source.Classes.
	Classes []string `json:",omitempty"`
}

// Options limit the memory of a dataset, and connect it to caches and URLs. The zero
// value is usable.
type Options struct {
	// TempDir is the directory of temporary files, for decompressed files that are
	// too large for MemoryLimit. Their names are removed at once, so that nothing
	// is left behind by a process that is killed. Empty means os.TempDir().
	TempDir string
	// MemoryLimit is the number of decompressed bytes that the whole dataset may
	// keep in memory; what goes beyond is spooled to TempDir. More memory saves
	// disk traffic alone. 0 means 64 MiB, negative none.
	MemoryLimit int64
	// CacheBytes bounds the parsed rows that are kept in memory for the next Load. A
	// dataset that fits is parsed once. 0 means 256 MiB, or 32 MiB with Blocks, from which rows come
	// nearly as fast. Negative means none.
	CacheBytes int64
	// Blocks keeps parsed rows on disk, nil for none.
	Blocks BlockCache
	// Remote opens URLs, nil where there are none.
	Remote Remote
	// Permit says which files and URLs may be read, nil for all.
	Permit *permit.Policy
	// Peers gets rows from other trainers, nil if this process decodes all that it reads.
	Peers PeerFunc
	// Trainers returns how many trainers the job has. It may be nil.
	Trainers func() int
	// Progress is called often while a split is decoded. It may be nil.
	Progress func()
}

// BlockCache is a cache of parsed rows that outlives the dataset.
type BlockCache interface {
	// Get returns the rows of a block, or nil if it has none. It may put them into the
	// memory of dst.
	Get(key string, block uint64, firstRow, rows int64, dst *batch.RowBuffer) (*batch.CSR, error)
	// Put keeps the rows of a block.
	Put(key string, block uint64, rows *batch.CSR) error
	// Recall returns the text that is kept under a key, or nil and, unless none may be kept,
	// what keeps one. It is made of files of which the last was changed at a time that is in
	// the key.
	Recall(key string, changed time.Time) (text []byte, keep func(text []byte))
}

// Remote lists the objects behind URLs.
type Remote interface {
	// List returns the objects that a URL stands for, sorted by name.
	List(ctx context.Context, url string) ([]Object, error)
}

// Object is a remote file. Reading a version other than the listed one is a Corrupt error.
type Object interface {
	io.ReaderAt
	io.Closer
	// Name is the URL, as people may see it.
	Name() string
	// Size in bytes.
	Size() int64
	// Sequential says that it can be read from its beginning alone, with Stream.
	Sequential() bool
	// Stream reads the object from its beginning.
	Stream(ctx context.Context) io.ReadCloser
}

const (
	defaultMemoryLimit = 64 << 20
	defaultCacheBytes  = 256 << 20
)

// Dataset is a listed or opened dataset. Close releases its files.
type Dataset struct {
	ctx       context.Context // of List: Use reads the vocabulary file within it
	source    Source
	sourceKey func() (string, error)  // identifies the source in the cache
	rules     func() compat.DataRules // Source.rules, which may have to parse a large transform
	options   Options
	sizes     sizeLimits
	stored    *formatSpec // of the files
	files     []fileLocation
	unlisted  []param.Warning                          // of subdirectories whose files are left out
	keyNames  []string                                 // of partition directories
	lake      *lakeTable                               // nil where the data is files
	where     *condition.Untyped                       // on the rows of files, or nil
	classes   []string                                 // of a file of labels that are names
	matched   sync.Map                                 // keys of data.label.map that a line of that file has
	number    func(dst, label []byte) ([]byte, string) // of a label of a file of its own, nil where it is one
	listed    []plan.Split                             // by Open; nil after List
	memory    *memoryBudget
	splits    *splitStore

	adopted struct {
		sync.Once
		err error
	}
	columnInfo // set by adopt

	mu struct {
		sync.Mutex
		manifest *plan.Manifest // never changed, only replaced, the view with it:
		view     *manifestView  // a load that is under way may end into the old one
	}
}

// columnInfo is what the headers of all files say together.
type columnInfo struct {
	format    *formatSpec   // of the decoded rows
	layouts   []*fileLayout // of each file
	names     []string      // of the raw columns, nil for formats without
	keys      int           // how many of names are partition keys; the last ones
	plan      *feature.Plan
	unpacked  unpackedInfo      // what binary files hold
	kinds     map[string]string // what typed files say of their columns, as in plan.Manifest
	dropped   map[string]string // the same of the columns of csv files that are not read
	separator byte              // of csv and tsv text
	ffm       bool              // some files are of libffm
	sharedIDs bool              // whose fields use the same ids
}

// List finds the files of a source, without reading them. The columns are known after Scan, Assemble or
// Use. The errors are Invalid and name the path. The caller closes the dataset.
func List(ctx context.Context, source Source, options Options) (*Dataset, error) {
	if err := source.checkFormat(); err != nil {
		return nil, err
	}
	options = options.withDefaults()
	found, folder, err := locate(ctx, source.Path, &options)
	if err != nil {
		return nil, err
	}
	d := newDataset(ctx, source, options, found)
	if folder == nil && !isURL.MatchString(source.Path) {
		d.unlisted = datafile.SkippedWarning(datafile.Unlisted(source.Path), "are not named key=value",
			"rename them, or give a glob of the files to read")
	}
	if err := d.prepare(ctx, folder); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (s *Source) checkFormat() error {
	if formats[s.Format] == nil && s.Format != "" {
		return param.Errorf(param.Invalid, "%s: unknown format %s: the formats are %s", s.Path, table.Quote(s.Format), strings.Join(Formats(), ", "))
	}
	return nil
}

func newDataset(ctx context.Context, source Source, options Options, files []fileLocation) *Dataset {
	d := &Dataset{ctx: ctx, source: source, options: options, sizes: defaultLimits, files: files, memory: newMemoryBudget(options.MemoryLimit), splits: newSplitStore()}
	d.sourceKey = sync.OnceValues(func() (string, error) { return keyOf(d.source) })
	d.rules = sync.OnceValue(source.rules)
	return d
}

// prepare finds the format, the files of a table, and the classes in a file of labels.
func (d *Dataset) prepare(ctx context.Context, folder *lakeDir) (err error) {
	s := &d.source
	if err := s.checkVersion(folder != nil); err != nil {
		return err
	}
	switch {
	case folder != nil:
		s.Format = "parquet"
		d.files, err = d.openLake(ctx, folder)
	case s.Format == "", s.FormatByName && slices.ContainsFunc(d.files, func(f fileLocation) bool { return job.FormatOf(f.path) != "" }):
		s.Format, err = formatOf(ctx, s.Path, d.files, &d.options)
	}
	if err != nil {
		return err
	}
	d.stored = formats[s.Format]
	if s.Where != "" && folder == nil {
		if d.where, err = d.parseWhere(); err != nil {
			return err
		}
	}
	d.selectKeys(d.files)
	if s.Labels != "" {
		d.number, err = d.numberLabel(ctx)
	}
	return err
}

// Open is List, and also opens all files, several at a time, so that the columns are known. The errors
// are Invalid and name the file (missing, unreadable, not in the compression that its suffix says,
// corrupt), or the key of the job that does not fit the columns.
func Open(ctx context.Context, source Source, options Options) (*Dataset, error) {
	d, err := List(ctx, source, options)
	if err != nil {
		return nil, err
	}
	if err := d.openAll(ctx); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dataset) openAll(ctx context.Context) error {
	listing, err := d.Listing(ctx)
	if err != nil {
		return err
	}
	headers, err := d.openHeaders(ctx, listing.Splits, true)
	if err != nil {
		return err
	}
	d.listed = d.undivide(listing.Splits, func(id plan.SplitID) *fileHeader { return headers[id.File] })
	if headers, err = d.openHeaders(ctx, d.listed, false); err != nil {
		return err
	}
	distinct := headerSet{}
	for i, h := range headers {
		n := distinct.add(h)
		headers[i] = distinct.list[n]
	}
	return d.adopt(ctx, headers, nil)
}

// openHeaders returns the header of each file. If lenient, that of a csv file is nil if it may be readable
// with another separator.
func (d *Dataset) openHeaders(ctx context.Context, splits []plan.Split, lenient bool) ([]*fileHeader, error) {
	headers := make([]*fileHeader, len(d.files))
	return headers, inParallel(ctx, len(splits), func(ctx context.Context, i int) error {
		id := splits[i].SplitID
		if id.Part > 0 {
			return nil
		}
		s, err := d.open(ctx, id)
		if err == nil {
			headers[id.File] = s.header
		} else if lenient && d.mayNeedSeparator(id, err) {
			return nil
		}
		return err
	})
}

func (o Options) withDefaults() Options {
	if o.MemoryLimit == 0 {
		o.MemoryLimit = defaultMemoryLimit
	}
	if o.CacheBytes == 0 {
		o.CacheBytes = defaultCacheBytes
		if o.Blocks != nil {
			o.CacheBytes /= 8
		}
	}
	if o.Progress == nil {
		o.Progress = func() {}
	}
	return o
}

// readVocabulary names the columns of a bag of words.
func (d *Dataset) readVocabulary(ctx context.Context) error {
	return d.openSidecar(ctx, d.source.Vocab, func(r io.Reader, name string) (err error) {
		d.names, err = bow.ReadVocabulary(r, name, d.unpacked.Columns)
		return err
	})
}

// Close releases the files, the temporary ones too. CSRs that were loaded stay
// valid.
func (d *Dataset) Close() error {
	closeLocations(d.files)
	return d.splits.close()
}

// Manifest returns what Describe made or Use was given last, or nil. The
// manifest is shared: nobody may change it.
func (d *Dataset) Manifest() *plan.Manifest {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.manifest
}

// Columns returns the names of the raw data's columns, nil for formats without.
func (d *Dataset) Columns() []string { return d.names }

// Kinds returns what the schema of typed files says of the columns, by name, as in
// plan.Manifest. The caller must not change it.
func (d *Dataset) Kinds() map[string]string { return d.kinds }

// Commas reports whether the cells of the files are separated by commas.
func (d *Dataset) Commas() bool { return d.separator == ',' }

// FolderKeys returns how many of the columns, the last ones, are partition keys.
func (d *Dataset) FolderKeys() int { return d.keys }
