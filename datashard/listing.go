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
	"parley/internal/parse/charset"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// This file has the first step of reading a dataset: finding its files and their format. Every node lists the dataset
// for itself, and checkFiles makes sure that they agree. Packages location and laketable resolve the path.
//
// Besides plain files, a dataset may be:
//
//   - partitioned: its files are in directories named key=value, whose keys become columns (partitions.go);
//   - a table (a lake): a Delta or Iceberg directory, whose metadata says which Parquet files have its rows;
//   - documents: text files of one row each. The listing's files are then groups of them, and not single files.
//
// A manifest describes the dataset as the node that scanned it saw it, and a split is a part of one of its files.

// Listing holds the files of a source and their format. It is immutable. NewScanner takes ownership of its files.
type Listing struct {
	source     *Source             // a copy of the caller's, with the detected format
	policy     *columnuse.Policy   // decides how the source's columns are read
	access     *objectstore.Access // opens files and URLs, as options allows
	options    Options             // with their defaults
	sizes      rawfile.Limits      // rawfile.DefaultLimits, except in tests
	format     *format.Spec        // the format of the files, before decoding
	files      []location.File     // in the order of their rows; there is at least one
	skipped    []param.Warning     // about skipped subdirectories and files
	keyNames   []string            // the selected keys of key=value directories, which become columns
	outerKeys  []string            // the keys above those, in the dataset's own path
	partitions partitionSet        // describes the key=value directories that are read
	lake       *laketable.Table    // nil unless the source is a Delta or Iceberg table
	where      *condition.Untyped  // Source.Where; nil if no row of plain files has to be tested
	excerpt    *excerpt.Plan       // nil unless only some runs of the rows are read
}

// newListing returns a listing of a source that has no files yet. It rejects an unknown format or encoding.
func newListing(source Source, options Options) (*Listing, error) {
	if format.Named(source.Format) == nil && source.Format != "" {
		return nil, param.Errorf(param.Invalid, "%s: unknown format %s: the formats are %s",
			source.Path, table.Quote(source.Format), strings.Join(format.Names(), ", "))
	}
	if err := charset.Validate(source.Encoding); err != nil {
		return nil, param.Errorf(param.Invalid, "%s: %w", source.Path, err)
	}
	l := &Listing{options: options.withDefaults(), sizes: rawfile.DefaultLimits}
	l.access = l.options.access()
	// Columns are matched by name, ignoring case, for every trained model (Fitted), every stream, and every job with
	// current data rules. The exception is an interrupted job of an earlier release, which must find the rows that it
	// has begun with.
	matchesNames := source.Fitted != nil || source.Spec.Stream || source.Spec.Rules.Has(compat.ColumnsByName)
	l.source = &source
	l.policy = columnuse.NewPolicy(source.request(), matchesNames)
	return l, nil
}

// headerReader returns the reader of the files' headers.
func (l *Listing) headerReader() *fileheader.Reader {
	return &fileheader.Reader{Policy: l.policy, Stored: l.format, Sizes: &l.sizes, Encoding: l.source.Encoding}
}

// decoderConfig describes the files to the decoder that opens them.
func (l *Listing) decoderConfig(spooler *spool.Spooler) decoder.Config {
	cache, _ := l.options.Blocks.(decoder.FileCache) // not every cache keeps whole files
	return decoder.Config{
		Files:     l.files,
		Stored:    l.format,
		Encoding:  l.source.Encoding,
		Lake:      l.lake,
		Keys:      columnuse.PartitionKeys{Names: l.keyNames, Outer: l.outerKeys},
		Labels:    l.source.Labels.Full(),
		Vocab:     l.source.Vocab.Full(),
		ClassFile: l.source.Classes.Full(),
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
	// selected says which key=value directories are read, such as only the last few with last_partitions.
	selected := source.Partitions()
	if source.Format == job.Documents ||
		source.Format == "" && location.HoldsDocuments(l.access, source.Path.Full(), selected) {
		return l, l.listDocuments(ctx)
	}
	folder, err := l.findFiles(ctx)
	if err == nil {
		l.findOuterKeys()
		err = l.findFormatAndKeys(ctx, folder)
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

// findFormatAndKeys completes a listing whose path is resolved: it sets the format, the row filter and the partition
// keys. folder is nil for plain files. For a Delta or Iceberg table it is the root, and the files are then found here
// too.
func (l *Listing) findFormatAndKeys(ctx context.Context, folder *laketable.Root) (err error) {
	s := l.source
	if err := s.checkVersion(folder != nil); err != nil {
		return err
	}
	// LightGBM keeps the group sizes of x.libsvm in x.libsvm.query, which must not be taken for data.
	var queryFiles map[string]location.File
	if s.Format == "" || s.Format == "libsvm" {
		l.files, queryFiles = location.TakeQueryFiles(l.files)
		defer func() { location.Close(slices.Collect(maps.Values(queryFiles))) }()
	}
	namesFormat := func(f location.File) bool { return job.FormatOf(f.Path) != "" }
	switch {
	case folder != nil:
		s.Format = "parquet"
		l.files, err = l.openLake(ctx, folder)
	// With FormatByName, Format is only a fallback for files whose names do not tell theirs.
	case s.Format == "", s.FormatByName && slices.ContainsFunc(l.files, namesFormat):
		s.Format, err = location.DetectFormat(ctx, s.Path.String(), l.files, l.access)
	}
	if err != nil {
		return err
	}
	l.format = format.Named(s.Format)
	if s.Where != "" && folder == nil { // a table applies the condition itself
		if l.where, err = rowfilter.Parse(s.Path.String(), s.Where, l.format); err != nil {
			return err
		}
		// If the directories of the files already ensure the condition, no row has to be tested.
		if l.partitionsMatch() {
			l.where = nil
		}
	}
	// The files of group sizes are read only for a ranking (data.group), or if the caller wants the query id back.
	if s.Format == "libsvm" && (s.Spec.Group != "" || slices.Contains(s.Keep, job.QueryColumn)) {
		location.AttachQueryFiles(ctx, l.source.Path.Full(), l.files, queryFiles, l.access)
	}
	l.selectKeys()
	return nil
}

// selectKeys drops the partition keys that Source.Select leaves out. Each file keeps them in AllKeys, since a condition
// may still test them.
func (l *Listing) selectKeys() {
	for i := range l.files {
		p := &l.files[i]
		p.AllKeys, p.AllValues = p.Keys, p.Values
		// Keys are those that can become columns. Partition has the keys of the path by which the file was selected.
		if len(p.Partition.Keys) > len(p.Keys) { // a glob may pass through directories that give no columns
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

// checkFiles checks that this node sees the files of some splits as the node did that made m, which is a manifest or
// the result of Divide. It compares their number, base names and sizes, since nodes may mount them at different paths.
func (l *Listing) checkFiles(m *plan.Manifest, splits []plan.Split) error {
	if len(m.Files) != len(l.files) {
		return param.Errorf(param.Corrupt, "%s: there are %d files, but %d where it was scanned: give all "+
			"nodes the same files", l.source.Path, len(l.files), len(m.Files))
	}
	for _, s := range splits {
		if !s.Valid(len(m.Files)) || s.Rows < 0 {
			return param.Errorf(param.Invalid, "%s: the manifest has a split outside the files", l.source.Path)
		}
		f := &l.files[s.File]
		want := &m.Files[s.File]
		// Stored is the size of the file as it is stored, before any decompression.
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
	l.files, l.skipped, err = location.DocumentGroups(ctx, l.source.Path.Full(), l.access)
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
	l.lake, err = folder.Read(ctx, laketable.Query{Path: s.Path.String(), Version: s.Version, AsOf: s.AsOf, Where: s.Where})
	if err != nil {
		return nil, err
	}
	// LastPartitions, if above 0, keeps only that many of the newest partitions.
	var empty []string
	if s.LastPartitions > 0 {
		empty, err = l.lake.DropEmptyPartitions(ctx, s.LastPartitions)
		if err != nil {
			return nil, err
		}
	}
	choice, gaps, err := l.lake.ChoosePartitions(s.LastPartitions)
	if err != nil {
		return nil, err
	}
	l.partitions = describePartitions(s.Path.String(), choice, gaps)
	l.warnOfEmptyPartitions(choice.Key, empty)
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
	// Objects are read in this order. The dataset closes them.
	Objects []objectstore.Object
	// Root is the common prefix of their names. The key=value directories after it are partition keys.
	Root string
	// Table has some data files of a Delta or Iceberg table. It is nil if there are Objects.
	Table *lake.Table
	// Directory holds the files of that table.
	Directory lake.Directory
}

// ListSelection is List for given files. The source's path only names the dataset in messages.
func ListSelection(ctx context.Context, source Source, options Options, files Selection) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	l.files = buffer.Map(files.Objects, func(o objectstore.Object) location.File {
		return location.OfObject(o, files.Root)
	})
	if err := l.prepareSelection(ctx, files); err != nil {
		location.Close(l.files)
		return nil, err
	}
	return l, nil
}

// prepareSelection completes the listing of a selection, whose objects are in l.files already.
func (l *Listing) prepareSelection(ctx context.Context, files Selection) (err error) {
	if files.Table != nil {
		l.source.Format = "parquet"
		l.format = format.Named("parquet")
		t := *files.Table // a condition changes it
		t.Parts = slices.Clone(t.Parts)
		l.lake, err = laketable.New(&t, files.Directory, laketable.Query{Path: l.source.Path.String(), Where: l.source.Where})
		if err == nil {
			l.files = location.OfTable(l.lake)
		}
		return err
	}
	if len(l.files) == 0 {
		return noRowsError(l.source.Path.String())
	}
	// SameKeys drops empty files, and checks that the others have the same partition keys.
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
