package datashard

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard/columnuse"
	"parley/datashard/rowcache"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file creates the Loader, the last of the package's steps, and checks that its manifest fits the files. Other
// files have its ways of reading: load.go for training, batchreader.go for trained models, and sample.go for samples.
//
// The transform is the fitted preprocessing, which turns raw rows into features. The manifest of a scan has none yet,
// and sparse rows may never need one.
//
// The manifest describes the files, shards and columns of the dataset to all nodes. The Scanner owns this process's
// open files, and its schema has their columns, with a layout (the header) for each file. "Column" means a column of
// the files in the checks of the manifest, and an index into the model's features in the methods at the end.

// Loader reads the rows of a dataset as one manifest describes them. It is safe for concurrent use, and valid until its
// Scanner is closed.
type Loader struct {
	source            *Source        // that of the scanner
	options           *Options       // those of the listing
	schema            *Schema        // the columns of the files
	manifest          *plan.Manifest // says which rows each shard has; it never changes
	*DecodedTransform                // that of the manifest; never nil
	locator           *rowLocator    // fetches rows by their position
	parsers           sync.Pool      // of *rowParser, bound to the transform
	// parseSlots is a semaphore with a slot for each core. It bounds the parsers, and so their memory, when many shards
	// of a sample are requested at once.
	parseSlots chan struct{}

	// memoryCache has parsed rows by the number of their block, which is some consecutive shards: see blocks.go.
	memoryCache    *rowcache.Cache
	diskCache      BlockCache // has the same blocks; nil for none
	folds          *foldCache // by loaded shard, the part of data.split that each row falls in (its fold)
	contentKey     string     // the hash of all that the blocks depend on
	shardsPerBlock int        // a power of two
	bypassCache    bool       // the memory cache would not pay, as when few of the blocks fit into it
	distributed    bool       // the rows are divided among several trainers
}

// Loader returns a loader for a manifest, which another process may have made of the same data. The manifest must not
// be changed afterwards. t is its decoded transform; if t is nil, m.Transform is decoded.
//
// The error is Corrupt if the number, sizes or columns of the files differ from the manifest's, and Invalid if the
// manifest is malformed. The content of the files is checked when it is read.
func (sc *Scanner) Loader(ctx context.Context, m *plan.Manifest, t *DecodedTransform) (_ *Loader, err error) {
	if t == nil {
		t, err = DecodeTransform(m)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", sc.source.Path, err)
		}
	}
	if err := sc.checkManifest(ctx, m); err != nil {
		return nil, err
	}
	locator, err := sc.newRowLocator(m)
	if err != nil {
		return nil, err
	}
	l := &Loader{
		source:           sc.source,
		options:          &sc.listing.options,
		schema:           sc.schema,
		manifest:         m,
		DecodedTransform: t,
		locator:          locator,
		parseSlots:       make(chan struct{}, runtime.GOMAXPROCS(0)),
		diskCache:        sc.listing.options.Blocks,
		folds:            new(foldCache),
	}
	if err := l.bindParsers(); err != nil {
		return nil, err
	}
	// This sets the fields of the memory cache, given the desired size of a block.
	l.sizeCache(sc.listing.sizes.Block)
	l.contentKey = l.computeContentKey()
	sc.shareCaches(l)
	return l, nil
}

// checkManifest checks that a manifest describes the files that this process sees. A scanner that has no schema yet
// takes it from the manifest.
func (sc *Scanner) checkManifest(ctx context.Context, m *plan.Manifest) error {
	if err := sc.listing.checkFiles(m, m.Splits); err != nil {
		return err
	}
	// Unless the scanner has opened all files itself, their headers come from the manifest.
	if sc.openedSplits == nil {
		if err := sc.setSchemaFromManifest(ctx, m); err != nil {
			return err
		}
	}
	for i, l := range sc.schema.layouts {
		if l.CRC != m.Files[i].HeaderCRC32C {
			return param.Errorf(param.Corrupt, "%s: the header differs from that on the node where it was scanned: "+
				"give all nodes the same files", sc.listing.files[i].Path)
		}
	}
	if !slices.Equal(m.Names, sc.schema.names) {
		return param.Errorf(param.Corrupt, "%s: the columns are %s, but %s where it was scanned: give all "+
			"nodes the same files", sc.source.Path, columnuse.NameList(sc.schema.names), columnuse.NameList(m.Names))
	}
	return sc.schema.checkManifest(m)
}

// checkManifest rejects a manifest whose shards do not cover its rows: it came over the network.
func (s *Schema) checkManifest(m *plan.Manifest) error {
	first := int64(0)
	for i, shard := range m.Shards {
		if shard.ID != param.ShardID(i) || shard.FirstRow != first || shard.Rows < 1 || shard.Rows > m.Rows-first {
			return param.Errorf(param.Invalid, "%s: the manifest's data shard %d is malformed", s.source.Path, i)
		}
		first += shard.Rows
	}
	// Folds are the boundaries of data.split. They must be of the job's split column, and the files must have that.
	if m.Folds != nil && (s.source.Spec.Split == nil || m.Folds.Column != s.source.Spec.Split.Column() ||
		slices.Contains(s.splitColumns(), -1)) {
		return param.Errorf(param.Invalid, "%s: the manifest is split by another column than the job", s.source.Path)
	}
	return nil
}

// bindParsers checks the transform against the columns, and sets up the pool of parsers.
func (l *Loader) bindParsers() error {
	if l.transform != nil && l.transform.TakesSparse() != l.schema.format.Sparse {
		fitted := "with columns or documents (such as csv, jsonl and text)"
		if l.transform.TakesSparse() {
			fitted = "of sparse features (such as libsvm and uci-bow)"
		}
		return param.Errorf(param.Invalid, "%s: format %s: the features were fitted to rows %s: give data of that kind",
			l.source.Path, l.source.Format, fitted)
	}
	r := l.schema.newRowParser(l.manifest)
	// bind finds the columns that the transform reads. If one is missing, unreadHint names the fields that were
	// skipped, and why.
	if err := r.bind(l.transform); err != nil {
		return fmt.Errorf("%s: %w%s", l.source.Path, err, l.schema.unreadHint())
	}
	l.parsers.Put(r)
	l.parsers.New = func() any {
		r := l.schema.newRowParser(l.manifest)
		_ = r.bind(l.transform) // it succeeded above
		return r
	}
	return nil
}

// shareCaches gives a new loader the caches of the previous one, if they hold the same rows. So training reuses what
// fitting has parsed, and the trainers of one process parse each block once.
func (sc *Scanner) shareCaches(l *Loader) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if old := sc.last; old != nil && old.contentKey == l.contentKey {
		l.memoryCache = old.memoryCache
		if reflect.DeepEqual(old.manifest.Folds, l.manifest.Folds) {
			l.folds = old.folds
		}
	}
	sc.last = l
}

// Manifest returns the loader's manifest, which must not be changed.
func (l *Loader) Manifest() *plan.Manifest { return l.manifest }

// Schema returns the columns of the raw data.
func (l *Loader) Schema() *Schema { return l.schema }

// ContentKey returns a hash of the rows and of how they become features.
func (l *Loader) ContentKey() string { return l.contentKey }

// DecodedTransform is the transform of a manifest. A large vocabulary takes seconds to decode and hundreds of
// megabytes to hold, so datasets may share one. It is immutable.
type DecodedTransform struct {
	transform *feature.Transform // nil if rows are used unchanged
	digest    xxh3.Uint128       // the hash of its JSON, for cache keys
	isLarge   bool               // its JSON has at least plan.LargeTransform bytes
}

// Transform returns the transform, or nil.
func (t *DecodedTransform) Transform() *feature.Transform { return t.transform }

// DecodeTransform decodes the Transform of a manifest, which may have none.
func DecodeTransform(m *plan.Manifest) (*DecodedTransform, error) {
	if m.Transform == nil {
		return &DecodedTransform{}, nil
	}
	t, err := feature.DecodeParts(m.Transform, m.Lists)
	if err != nil {
		return nil, fmt.Errorf("features: %w", err)
	}
	t.BuildIndexes()
	digest := xxh3.New()
	_, _ = digest.Write(m.Transform) // a hash takes all bytes
	// Lists are the long lists of categories and ids, to which the transform's JSON only refers.
	if m.Lists != nil {
		err = json.NewEncoder(digest).Encode(m.Lists) // which has the hashes of the parts
	}
	return &DecodedTransform{t, digest.Sum128(), m.HasLargeTransform()}, err
}

// IsTime reports whether a column of the model is derived from a datetime.
func (t *DecodedTransform) IsTime(column uint32) (time bool) {
	if t.transform != nil {
		_, time = t.transform.Layout().FeatureAt(column)
	}
	return time
}

// TextColumns returns the names of the table's text columns, and a function that maps a column of the model to the
// index of the text column that its term comes from, or to -1. It returns no columns if terms are hashed.
func (t *DecodedTransform) TextColumns() (names []string, of func(column uint32) int) {
	return t.transform.Layout().TextColumns()
}

// FeatureName returns what the feature of a column is called in messages.
func (l *Loader) FeatureName(column uint32) string {
	if l.transform != nil {
		if name, _ := l.transform.Layout().FeatureAt(column); name != "" {
			return "column " + name
		}
	}
	// The features of sparse rows have only numbers. Unless they are hashed, the message gives the id as the files
	// write it, from 0 or from 1.
	switch m := l.manifest; {
	case m.Hashed || l.source.Spec.Hash != nil:
		return fmt.Sprintf("hashed column %d", column)
	case m.ZeroBased:
		return fmt.Sprintf("feature %d", column)
	}
	return fmt.Sprintf("feature %d", column+1)
}
