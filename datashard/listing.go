package datashard

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Listing holds the files of a source and their format. It is immutable. NewScanner takes ownership of its files.
type Listing struct {
	source     *Source // with the detected format
	policy     *columnPolicy
	access     *fileAccess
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
}

func newListing(source Source, options Options) (*Listing, error) {
	if formatNamed(source.Format) == nil && source.Format != "" {
		return nil, param.Errorf(param.Invalid, "%s: unknown format %s: the formats are %s",
			source.Path, table.Quote(source.Format), strings.Join(Formats(), ", "))
	}
	l := &Listing{options: options.withDefaults(), sizes: defaultLimits}
	l.access = l.options.access()
	matchesNames := source.Fitted != nil || source.Spec.Stream || source.Spec.Rules.Has(compat.ColumnsByName)
	l.source = &source
	l.policy = newColumnPolicy(source.request(), matchesNames)
	return l, nil
}

// heads returns the reader of the files' headers.
func (l *Listing) heads() *headReader {
	return &headReader{policy: l.policy, stored: l.stored, sizes: &l.sizes}
}

// decoderConfig describes the files to the decoder that opens them.
func (l *Listing) decoderConfig(spooler *spooler) decoderConfig {
	cache, _ := l.options.Blocks.(fileCache) // not every cache keeps whole files
	return decoderConfig{
		files:     l.files,
		stored:    l.stored,
		lake:      l.lake,
		keys:      partitionKeys{names: l.keyNames, outer: l.outerKeys},
		labels:    l.source.Labels,
		vocab:     l.source.Vocab,
		classFile: l.source.Classes,
		policy:    l.policy,
		where:     l.where,
		inOrder:   l.source.InOrder,
		localHash: l.source.LocalHash,
		access:    l.access,
		sizes:     &l.sizes,
		spooler:   spooler,
		cache:     cache,
		trainers:  l.options.Trainers,
		progress:  l.options.Progress,
	}
}

// List finds the files of a source, without reading their rows. The errors are Invalid and name the path.
func List(ctx context.Context, source Source, options Options) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	selected := source.Partitions()
	if source.Format == job.Documents || source.Format == "" && holdsDocuments(l.access, source.Path, selected) {
		return l, l.listDocuments(ctx)
	}
	found, err := findFiles(ctx, source.Path, selected, l.access)
	if err != nil {
		return nil, err
	}
	l.files = found.files
	l.unlisted = found.skipped
	if found.table == nil {
		err = l.choosePartitions(selected)
		l.findOuterKeys()
	}
	if err == nil {
		err = l.prepare(ctx, found.table)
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
		l.files, queryFiles = takeQueryFiles(l.files)
		defer func() { closeLocations(slices.Collect(maps.Values(queryFiles))) }()
	}
	switch {
	case folder != nil:
		s.Format = "parquet"
		l.files, err = l.openLake(ctx, folder)
	case s.Format == "", s.FormatByName && slices.ContainsFunc(l.files, func(f fileLocation) bool { return job.FormatOf(f.path) != "" }):
		s.Format, err = formatOf(ctx, s.Path, l.files, l.access)
	}
	if err != nil {
		return err
	}
	l.stored = formatNamed(s.Format)
	if s.Where != "" && folder == nil {
		if l.where, err = parseWhere(s.Path, s.Where, l.stored); err != nil {
			return err
		}
		if l.partitionsMatch() {
			l.where = nil
		}
	}
	if s.Format == "libsvm" && (s.Spec.Group != "" || slices.Contains(s.Keep, job.QueryColumn)) {
		attachQueryFiles(ctx, s.Path, l.files, queryFiles, l.access)
	}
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
			if l.policy.selects(key) {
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
