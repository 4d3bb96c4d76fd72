package datashard

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/datashard/excerpt"
	"parley/datashard/format"
	"parley/datashard/format/decoder"
	"parley/datashard/format/fileheader"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/rowfilter"
	"parley/datashard/spool"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Listing holds the files of a source and their format. It is immutable. NewScanner takes ownership of its files.
type Listing struct {
	source     *Source // with the detected format
	policy     *columnuse.Policy
	access     *objectstore.Access
	options    Options
	sizes      rawfile.Limits
	format     *format.Spec // the format of the files, before decoding
	files      []location.File
	skipped    []param.Warning // about skipped subdirectories and files
	keyNames   []string        // the selected partition keys
	outerKeys  []string        // the keys in the path above those: see findOuterKeys
	partitions partitionSet
	lake       *laketable.Table   // nil unless the source is a Delta or Iceberg table
	where      *condition.Untyped // Source.Where, or nil if no row of plain files has to be tested
	excerpt    *excerpt.Plan      // nil unless only some runs of the rows are read
}

func newListing(source Source, options Options) (*Listing, error) {
	if format.Named(source.Format) == nil && source.Format != "" {
		return nil, param.Errorf(param.Invalid, "%s: unknown format %s: the formats are %s",
			source.Path, table.Quote(source.Format), strings.Join(format.Names(), ", "))
	}
	l := &Listing{options: options.withDefaults(), sizes: rawfile.DefaultLimits}
	l.access = l.options.access()
	matchesNames := source.Fitted != nil || source.Spec.Stream || source.Spec.Rules.Has(compat.ColumnsByName)
	l.source = &source
	l.policy = columnuse.NewPolicy(source.request(), matchesNames)
	return l, nil
}

// headerReader returns the reader of the files' headers.
func (l *Listing) headerReader() *fileheader.Reader {
	return &fileheader.Reader{Policy: l.policy, Stored: l.format, Sizes: &l.sizes}
}

// decoder.Config describes the files to the decoder that opens them.
func (l *Listing) decoderConfig(spooler *spool.Spooler) decoder.Config {
	cache, _ := l.options.Blocks.(decoder.FileCache) // not every cache keeps whole files
	return decoder.Config{
		Files:     l.files,
		Stored:    l.format,
		Lake:      l.lake,
		Keys:      columnuse.PartitionKeys{Names: l.keyNames, Outer: l.outerKeys},
		Labels:    l.source.Labels,
		Vocab:     l.source.Vocab,
		ClassFile: l.source.Classes,
		Policy:    l.policy,
		Where:     l.where,
		InOrder:   l.source.InOrder,
		LocalHash: l.source.LocalHash,
		Access:    l.access,
		Sizes:     &l.sizes,
		Spooler:   spooler,
		Cache:     cache,
		Trainers:  l.options.Trainers,
		Progress:  l.options.Progress,
	}
}

// List finds the files of a source, without reading their rows. The errors are Invalid and name the path.
func List(ctx context.Context, source Source, options Options) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	selected := source.Partitions()
	if source.Format == job.Documents || source.Format == "" && location.HoldsDocuments(l.access, source.Path, selected) {
		return l, l.listDocuments(ctx)
	}
	found, err := location.Find(ctx, source.Path, selected, l.access)
	if err != nil {
		return nil, err
	}
	l.files = found.Files
	l.skipped = found.Skipped
	if found.Table == nil {
		err = l.choosePartitions(selected)
		l.findOuterKeys()
	}
	if err == nil {
		err = l.findFormatAndKeys(ctx, found.Table)
	}
	if err != nil {
		location.Close(l.files)
		return nil, err
	}
	if l.source.Format == job.Documents { // as detected below a URL
		location.Close(l.files)
		l.files = nil
		l.partitions = partitionSet{}
		l.outerKeys = nil
		return l, l.listDocuments(ctx)
	}
	return l, nil
}

// findFormatAndKeys finds the format, the partition keys and the files of a table.
func (l *Listing) findFormatAndKeys(ctx context.Context, folder *laketable.Root) (err error) {
	s := l.source
	if err := s.checkVersion(folder != nil); err != nil {
		return err
	}
	var queryFiles map[string]location.File
	if s.Format == "" || s.Format == "libsvm" {
		l.files, queryFiles = location.TakeQueryFiles(l.files)
		defer func() { location.Close(slices.Collect(maps.Values(queryFiles))) }()
	}
	switch {
	case folder != nil:
		s.Format = "parquet"
		l.files, err = l.openLake(ctx, folder)
	case s.Format == "", s.FormatByName && slices.ContainsFunc(l.files, func(f location.File) bool { return job.FormatOf(f.Path) != "" }):
		s.Format, err = location.DetectFormat(ctx, s.Path, l.files, l.access)
	}
	if err != nil {
		return err
	}
	l.format = format.Named(s.Format)
	if s.Where != "" && folder == nil {
		if l.where, err = rowfilter.Parse(s.Path, s.Where, l.format); err != nil {
			return err
		}
		if l.partitionsMatch() {
			l.where = nil
		}
	}
	if s.Format == "libsvm" && (s.Spec.Group != "" || slices.Contains(s.Keep, job.QueryColumn)) {
		location.AttachQueryFiles(ctx, s.Path, l.files, queryFiles, l.access)
	}
	l.selectKeys()
	return nil
}

// selectKeys drops the partition keys that are not selected.
func (l *Listing) selectKeys() {
	for i := range l.files {
		p := &l.files[i]
		p.AllKeys, p.AllValues = p.Keys, p.Values
		if len(p.Partition.Keys) > len(p.Keys) {
			p.AllKeys, p.AllValues = p.Partition.Keys, p.Partition.Values
		}
		var keys, values []string
		for k, key := range p.Keys {
			if l.policy.Selects(key) {
				keys, values = append(keys, key), append(values, p.Values[k])
			}
		}
		p.Keys, p.Values = keys, values
	}
	l.keyNames = l.files[0].Keys
}

// checkFiles checks that this node sees the files of some splits of a listing or a manifest.
func (l *Listing) checkFiles(m *plan.Manifest, splits []plan.Split) error {
	if len(m.Files) != len(l.files) {
		return param.Errorf(param.Corrupt, "%s: there are %d files, but %d where it was scanned: give all nodes the same files", l.source.Path, len(l.files), len(m.Files))
	}
	for _, s := range splits {
		if !s.Valid(len(m.Files)) || s.Rows < 0 {
			return param.Errorf(param.Invalid, "%s: the manifest has a split outside the files", l.source.Path)
		}
		f := &l.files[s.File]
		want := &m.Files[s.File]
		if want.Stored != f.Stored || filepath.Base(want.Path) != filepath.Base(f.Path) {
			return param.Errorf(param.Corrupt, "%s has %d bytes, but %s has %d where it was scanned: "+
				"give all nodes the same files", f.Path, f.Stored, filepath.Base(want.Path), want.Stored)
		}
	}
	return nil
}

// listDocuments sets the files of the listing to the groups of the source's documents.
func (l *Listing) listDocuments(ctx context.Context) (err error) {
	if l.source.LastPartitions > 0 {
		return param.Errorf(param.Invalid, "%s: documents have no partitions: remove last_partitions", l.source.Path)
	}
	l.files, l.skipped, err = location.DocumentGroups(ctx, l.source.Path, l.access)
	if err != nil {
		return err
	}
	l.source.Format = job.Documents
	l.source.FormatByName = false
	return l.findFormatAndKeys(ctx, nil)
}

// openLake reads a table's metadata, and returns the locations of its selected data files.
func (l *Listing) openLake(ctx context.Context, folder *laketable.Root) (_ []location.File, err error) {
	s := l.source
	l.lake, err = folder.Read(ctx, laketable.Query{Path: s.Path, Version: s.Version, AsOf: s.AsOf, Where: s.Where})
	if err != nil {
		return nil, err
	}
	choice, gaps, err := l.lake.ChoosePartitions(s.LastPartitions)
	if err != nil {
		return nil, err
	}
	l.partitions = describePartitions(s.Path, choice, gaps)
	return location.OfTable(l.lake), nil
}

// TableWarnings returns warnings about ambiguous metadata of a Delta or Iceberg table, or about skipped subdirectories.
func (l *Listing) TableWarnings() []param.Warning {
	if l.lake == nil {
		return l.skipped
	}
	return l.lake.Warnings
}

// storedFiles returns the files of the listing, with their documents in place of groups.
func (l *Listing) storedFiles() (all []location.File) {
	if l.source.Format != job.Documents {
		return l.files
	}
	for _, group := range l.files {
		for _, d := range group.Documents {
			all = append(all, d.File)
		}
	}
	return all
}

// FormatOf detects the format of the data at a path: from the file names, else from the first file's content, else from
// the path. The fallback is libsvm. Only the selected partitions are looked at. The errors are those of Open.
func FormatOf(ctx context.Context, path string, selected *partition.Selector, options Options) (string, error) {
	access := options.access()
	if location.HoldsDocuments(access, path, selected) {
		return job.Documents, nil
	}
	found, err := location.Find(ctx, path, selected, access)
	if err != nil {
		return "", err
	}
	if found.Table != nil {
		return "parquet", nil
	}
	defer location.Close(found.Files)
	return location.DetectFormat(ctx, path, found.Files, access)
}

// Selection is the files of a dataset that the caller has chosen, such as a segment of a stream. It has
// either objects or a table.
type Selection struct {
	// Objects are read in this order. The key=value directories in their names after Root are partition
	// keys. The dataset closes them.
	Objects []objectstore.Object
	Root    string
	// Table has some data files of the table in Directory.
	Table     *lake.Table
	Directory lake.Directory
}

// ListSelection is List for given files. The source's path only names the dataset in messages.
func ListSelection(ctx context.Context, source Source, options Options, files Selection) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	l.files = buffer.Map(files.Objects, func(o objectstore.Object) location.File { return location.OfObject(o, files.Root) })
	if err := l.prepareSelection(ctx, files); err != nil {
		location.Close(l.files)
		return nil, err
	}
	return l, nil
}

func (l *Listing) prepareSelection(ctx context.Context, files Selection) (err error) {
	if files.Table != nil {
		l.source.Format = "parquet"
		l.format = format.Named("parquet")
		t := *files.Table // a condition changes it
		t.Parts = slices.Clone(t.Parts)
		l.lake, err = laketable.New(&t, files.Directory, laketable.Query{Path: l.source.Path, Where: l.source.Where})
		if err == nil {
			l.files = location.OfTable(l.lake)
		}
		return err
	}
	if len(l.files) == 0 {
		return noRowsError(l.source.Path)
	}
	found, err := location.SameKeys(l.files)
	if err != nil {
		return err
	}
	l.files = found
	return l.findFormatAndKeys(ctx, nil)
}

// TableAt returns the directory and the kind ("Delta" or "Iceberg") of the table at a path, or nil if there is none.
func TableAt(ctx context.Context, path string, options Options) (dir lake.Directory, kind string, err error) {
	found, err := laketable.At(ctx, path, options.access())
	if found == nil || err != nil {
		return nil, "", err
	}
	return found.Directory, found.Kind, nil
}
