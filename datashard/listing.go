package datashard

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// Listing holds the files of a source and their format. It is immutable. NewScanner takes ownership of its files.
type Listing struct {
	source     *Source                   // with the detected format
	rules      func() compat.DataRules   // caches Source.rules, which may have to parse a large transform
	model      func() *feature.Transform // caches Source.transform
	options    Options
	sizes      sizeLimits
	stored     *formatSpec // the format of the files, before decoding
	files      []fileLocation
	unlisted   []param.Warning // about skipped subdirectories and files
	keyNames   []string        // the selected partition keys
	outerKeys  []string        // the keys in the path above those: see findOuterKeys
	partitions partitionSet
	lake       *lakeTable         // nil unless the source is a Delta or Iceberg table
	where      *condition.Untyped // Source.Where, or nil if no row of plain files has to be tested
	excerpt    *excerptPlan       // nil unless only some runs of the rows are read

	// matchesNames says that the source has compat.ColumnsByName. Models of all versions do, but an interrupted job must
	// find the rows that it has begun with. Reread keeps the setting of the job for the same reason.
	matchesNames bool
	speller      func() *table.Speller // caches newSpeller
}

func newListing(source Source, options Options) (*Listing, error) {
	if formats[source.Format] == nil && source.Format != "" {
		return nil, param.Errorf(param.Invalid, "%s: unknown format %s: the formats are %s",
			source.Path, table.Quote(source.Format), strings.Join(Formats(), ", "))
	}
	l := &Listing{options: options.withDefaults(), sizes: defaultLimits}
	l.matchesNames = source.Fitted != nil || source.Spec.Stream || source.Spec.Rules.Has(compat.ColumnsByName)
	l.setSource(&source)
	return l, nil
}

// setSource sets the source, and resets what is derived from it.
func (l *Listing) setSource(s *Source) {
	l.source = s
	l.rules = sync.OnceValue(s.rules)
	l.model = sync.OnceValue(s.transform)
	l.speller = sync.OnceValue(func() *table.Speller { return l.newSpeller(nil) })
}

// List finds the files of a source, without reading their rows. The errors are Invalid and name the path.
func List(ctx context.Context, source Source, options Options) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	r := resolver{options: &l.options, selected: source.Partitions()}
	if source.Format == job.Documents || source.Format == "" && options.holdsDocuments(source.Path, r.selected) {
		return l, l.listDocuments(ctx)
	}
	found, folder, err := r.locate(ctx, source.Path)
	if err != nil {
		return nil, err
	}
	l.files = found
	if u := options.uploaded(source.Path); u != nil {
		l.unlisted = u.Warnings
	} else {
		l.unlisted = datafile.SkippedWarning(datafile.WithFiles(r.others), "are not named key=value",
			"rename them, or give a glob of the files to read")
	}
	if folder == nil {
		err = l.choosePartitions(r.selected)
		l.findOuterKeys()
	}
	if err == nil {
		err = l.prepare(ctx, folder)
	}
	if err != nil {
		closeLocations(l.files)
		return nil, err
	}
	if l.source.Format == job.Documents { // as detected below a URL
		closeLocations(l.files)
		l.files = nil
		l.partitions = partitionSet{}
		l.outerKeys = nil
		return l, l.listDocuments(ctx)
	}
	return l, nil
}

// prepare finds the format, the partition keys and the files of a table.
func (l *Listing) prepare(ctx context.Context, folder *lakeDir) (err error) {
	s := l.source
	if err := s.checkVersion(folder != nil); err != nil {
		return err
	}
	var queryFiles map[string]fileLocation
	if s.Format == "" || s.Format == "libsvm" {
		queryFiles = l.takeQueryFiles()
		defer func() { closeLocations(slices.Collect(maps.Values(queryFiles))) }()
	}
	switch {
	case folder != nil:
		s.Format = "parquet"
		l.files, err = l.openLake(ctx, folder)
	case s.Format == "", s.FormatByName && slices.ContainsFunc(l.files, func(f fileLocation) bool { return job.FormatOf(f.path) != "" }):
		s.Format, err = formatOf(ctx, s.Path, l.files, &l.options)
	}
	if err != nil {
		return err
	}
	l.stored = formats[s.Format]
	if s.Where != "" && folder == nil {
		if l.where, err = l.parseWhere(); err != nil {
			return err
		}
		if l.partitionsMatch() {
			l.where = nil
		}
	}
	l.attachQueryFiles(ctx, queryFiles)
	l.selectKeys()
	return nil
}

// selectKeys drops the partition keys that are not selected.
func (l *Listing) selectKeys() {
	for i := range l.files {
		p := &l.files[i]
		p.allKeys, p.allValues = p.keys, p.values
		if len(p.partition.Keys) > len(p.keys) {
			p.allKeys, p.allValues = p.partition.Keys, p.partition.Values
		}
		var keys, values []string
		for k, key := range p.keys {
			if l.source.selects(key) {
				keys, values = append(keys, key), append(values, p.values[k])
			}
		}
		p.keys, p.values = keys, values
	}
	l.keyNames = l.files[0].keys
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
		f, want := &l.files[s.File], &m.Files[s.File]
		if want.Stored != f.stored || filepath.Base(want.Path) != filepath.Base(f.path) {
			return param.Errorf(param.Corrupt, "%s has %d bytes, but %s has %d where it was scanned: "+
				"give all nodes the same files", f.path, f.stored, filepath.Base(want.Path), want.Stored)
		}
	}
	return nil
}
