package datashard

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"sync"

	"parley/internal/param"
	"parley/internal/plan"
)

// Loader reads the rows of a dataset as one manifest describes them. It is valid until its Scanner is closed.
type Loader struct {
	source   *Source
	options  *Options
	schema   *Schema
	manifest *plan.Manifest
	*DecodedTransform
	locator *rowLocator
	readers sync.Pool // of *rowParser
	// parsing is a semaphore with a slot for each core. It bounds the parsers, and so their memory, when many shards of
	// a sample are requested at once.
	parsing chan struct{}

	// Parsed rows are cached in blocks of consecutive shards.
	cache          *shardCache
	disk           BlockCache // or nil
	folds          *foldCache
	key            string // the hash of all that the blocks depend on
	shardsPerBlock int
	bypassCache    bool // only a small fraction of the blocks would fit into the cache
	shared         bool // the rows are divided among several trainers
}

// Loader returns a loader for a manifest, which another process may have made of the same data. The manifest must not be
// changed afterwards. t is its decoded transform; if t is nil, m.Transform is decoded.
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
	locator, err := sc.locate(m)
	if err != nil {
		return nil, err
	}
	l := &Loader{source: sc.source, options: &sc.listing.options, schema: sc.schema,
		manifest: m, DecodedTransform: t, locator: locator, disk: sc.listing.options.Blocks, folds: new(foldCache),
		parsing: make(chan struct{}, runtime.GOMAXPROCS(0))}
	if err := l.bindParsers(); err != nil {
		return nil, err
	}
	l.sizeCache(sc.listing.sizes.block)
	l.key = l.blockKey()
	sc.shareCaches(l)
	return l, nil
}

// checkManifest checks that a manifest describes the files that this process sees.
func (sc *Scanner) checkManifest(ctx context.Context, m *plan.Manifest) error {
	if err := sc.listing.checkFiles(m, m.Splits); err != nil {
		return err
	}
	if sc.listed == nil {
		if err := sc.adoptManifest(ctx, m); err != nil {
			return err
		}
	}
	for i, l := range sc.schema.layouts {
		if l.CRC != m.Files[i].HeaderCRC32C {
			return param.Errorf(param.Corrupt, "%s: the header differs from that on the node where it was scanned: give all nodes the same files", sc.listing.files[i].path)
		}
	}
	if !slices.Equal(m.Names, sc.schema.names) {
		return param.Errorf(param.Corrupt, "%s: the columns are %s, but %s where it was scanned: give all nodes the same files", sc.source.Path, nameList(sc.schema.names), nameList(m.Names))
	}
	return sc.schema.check(m)
}

// check rejects a manifest whose shards do not cover its rows: it came over the network.
func (s *Schema) check(m *plan.Manifest) error {
	first := int64(0)
	for i, shard := range m.Shards {
		if shard.ID != param.ShardID(i) || shard.FirstRow != first || shard.Rows < 1 || shard.Rows > m.Rows-first {
			return param.Errorf(param.Invalid, "%s: the manifest's data shard %d is malformed", s.source.Path, i)
		}
		first += shard.Rows
	}
	if m.Folds != nil && (s.source.Spec.Split == nil || m.Folds.Column != s.source.Spec.Split.Column() || slices.Contains(s.splitColumns(), -1)) {
		return param.Errorf(param.Invalid, "%s: the manifest is split by another column than the job", s.source.Path)
	}
	return nil
}

// bindParsers checks the transform against the columns, and sets up the pool of parsers.
func (l *Loader) bindParsers() error {
	if l.transform != nil && l.transform.TakesSparse() != l.schema.format.sparse {
		kinds := map[bool]string{true: "of sparse features (such as libsvm and uci-bow)", false: "with columns or documents (such as csv, jsonl and text)"}
		return param.Errorf(param.Invalid, "%s: format %s: the features were fitted to rows %s: give data of that kind", l.source.Path, l.source.Format, kinds[!l.schema.format.sparse])
	}
	r := l.schema.newRowParser(l.manifest)
	if err := r.bind(l.transform); err != nil {
		return fmt.Errorf("%s: %w%s", l.source.Path, err, l.schema.unreadHint())
	}
	l.readers.Put(r)
	l.readers.New = func() any {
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
	if old := sc.last; old != nil && old.key == l.key {
		l.cache = old.cache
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
