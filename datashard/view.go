package datashard

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"parley/internal/datastats"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// manifestView is the state that a dataset derives from one manifest: its transform, shard cache
// and readers.
type manifestView struct {
	manifest *plan.Manifest
	*DecodedTransform
	plan           *feature.Plan // nil for rows of a model that is there already
	locator        *rowLocator
	shared         bool // the rows are divided among several trainers
	cache          *shardCache
	key            string // names the blocks: all that they depend on
	shardsPerBlock int    // shards of a block
	bypassCache    bool   // the cache holds a fraction of the blocks alone
	readers        sync.Pool
	folds          foldCache
}

// shardsOfBlock returns how many shards make a block: a power of two that divides
// a unit. Blocks that no file is made of are shards, unless all fit into memory: of a larger
// one the rest would be parsed in vain, if it is gone when it is asked for.
// The same holds where other trainers learn from the rest.
func (d *Dataset) shardsOfBlock(v *manifestView, text int64) int {
	if v.shared || d.options.Blocks == nil && parsedBytes*text > d.options.CacheBytes {
		return 1
	}
	least := d.sizes.block
	if v.bypassCache {
		least /= 4 // each shard takes reading its block
	}
	m, n := v.manifest, 1
	for n < plan.UnitShards && text*int64(n) < least*int64(len(m.Shards)) {
		n *= 2
	}
	return n
}

// parsedBytes is how many bytes of parsed rows one of text becomes at most: eight of " 1:1".
const parsedBytes = 2

// nonzeroBytes is the size of a column and a value of parsed rows.
const nonzeroBytes = 8

// newView checks a manifest, which may have come over the wire, and makes the
// view of it.
func (d *Dataset) newView(m *plan.Manifest, t *DecodedTransform) (*manifestView, error) {
	if err := d.check(m); err != nil {
		return nil, err
	}
	locator, err := d.locate(m)
	if err != nil {
		return nil, err
	}
	v := &manifestView{manifest: m, DecodedTransform: t, locator: locator}
	if v.transform != nil && v.transform.TakesSparse() != d.format.sparse {
		kinds := map[bool]string{true: "of sparse features (such as libsvm and uci-bow)", false: "with columns or documents (such as csv, jsonl and text)"}
		return nil, param.Errorf(param.Invalid, "%s: format %s: the features were fitted to rows %s: give data of that kind", d.source.Path, d.source.Format, kinds[!d.format.sparse])
	}
	d.sizeCache(v)
	if d.source.Fitted == nil && d.source.Like == nil {
		if v.plan, err = datastats.CompileFor(d.source.Spec, m); err != nil {
			return nil, fmt.Errorf("%s: %w", d.source.Path, err)
		}
	}
	v.key = d.blockKey(v)
	r := d.newRowParser()
	if err := r.bind(v); err != nil {
		return nil, fmt.Errorf("%s: %w%s", d.source.Path, err, d.unreadHint())
	}
	v.readers.Put(r)
	v.readers.New = func() any {
		r := d.newRowParser()
		_ = r.bind(v) // it went well above
		return r
	}
	return v, nil
}

// sizeCache sets up the cache of a view. If a trainer's share of the data is much larger than the cache,
// hits would be rare, since shards are read in random order, and the memory is better saved.
func (d *Dataset) sizeCache(v *manifestView) {
	holders := map[string]bool{}
	for _, s := range v.manifest.Splits {
		holders[s.Holder] = true
	}
	text, limit := int64(0), d.options.CacheBytes
	for _, f := range v.manifest.Files {
		text += f.Bytes
	}
	if v.transform != nil { // a short cell takes more room as a nonzero
		text = max(text, v.manifest.Rows*int64(v.transform.Features())*nonzeroBytes)
	}
	v.shared = v.manifest.HasHolders() && d.options.Trainers != nil && d.options.Trainers() > 1
	if v.bypassCache = text/int64(max(1, len(holders))) > 2*max(0, limit); v.bypassCache {
		limit /= 32
	}
	v.cache, v.shardsPerBlock = newShardCache(limit), d.shardsOfBlock(v, text)
}

// generation is raised when the same data and settings give other rows than those
// of the program before, so that nobody takes what that one kept.
const generation = 5

// blockKey names the rows of the dataset on disk: all that they depend on.
func (d *Dataset) blockKey(v *manifestView) string {
	m := v.manifest
	key, err := keyOf(struct {
		Generation      int
		Data, Format    string
		Columns         []string
		Hashed          int64
		ZeroBased, Bare bool
		Transform       [16]byte
		Together        int
		Unpacked        string
		Weighted        bool
		Layout          []layoutKey
		OfModel         bool `json:",omitempty"` // labels are recoded otherwise than in training
	}{generation, m.SHA256, d.format.name, d.names, d.hashed(), m.ZeroBased, d.source.Unlabeled, v.digest.Bytes(), v.shardsPerBlock,
		d.unpacked.Format, d.unpacked.Weighted, d.layout(m), d.source.Fitted != nil})
	if err != nil { // plain values
		panic("datashard: block key: " + err.Error())
	}
	return key
}

// keyOf returns the name under which Blocks keep what depends on some values.
func keyOf(values any) (string, error) {
	text, err := json.Marshal(values)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

// layoutKey is what the rows of a file depend on besides their hash. It is part of the cache key.
type layoutKey struct {
	Rows  int64
	Order []int
	Keys  []string
	Zones map[string]string `json:",omitempty"`
}

// layout returns the keys of the files, nil where the hash says all.
func (d *Dataset) layout(m *plan.Manifest) (all []layoutKey) {
	if d.keys == 0 && !slices.ContainsFunc(d.layouts, func(l *fileLayout) bool { return l.order != nil || len(l.Unpacked.Zones) > 0 }) {
		return nil
	}
	for i, l := range d.layouts {
		all = append(all, layoutKey{m.Files[i].Rows, l.order, d.files[i].values, l.Unpacked.Zones})
	}
	return all
}

// blockName is the key of a block of some rows: which of them are set aside goes
// into it, so that nobody takes a row that is bad for one without values.
func (v *manifestView) blockName(bad []int64) string {
	if len(bad) == 0 {
		return v.key
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", v.key, bad))
	return hex.EncodeToString(sum[:])
}

// UseDecoded is Use with t in place of m.Transform.
func (d *Dataset) UseDecoded(m *plan.Manifest, t *DecodedTransform) error {
	if d.source.Legacy {
		m = withoutEmpty(m, len(d.files))
	}
	if err := d.checkFiles(m); err != nil {
		return err
	}
	if d.listed == nil {
		if err := d.adoptManifest(d.ctx, m); err != nil {
			return err
		}
	}
	for i, l := range d.layouts {
		if l.CRC != m.Files[i].HeaderCRC32C {
			return param.Errorf(param.Corrupt, "%s: the header differs from that on the node where it was scanned: give all nodes the same files", d.files[i].path)
		}
	}
	if !slices.Equal(m.Names, d.names) {
		return param.Errorf(param.Corrupt, "%s: the columns are %s, but %s where it was scanned: give all nodes the same files", d.source.Path, nameList(d.names), nameList(m.Names))
	}
	v, err := d.newView(m, t)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if old := d.mu.view; old != nil && old.key == v.key { // its blocks are as good
		v.cache = old.cache
	}
	d.mu.manifest, d.mu.view = m, v
	return nil
}

// check rejects a manifest whose shards do not cover its rows: it came over the network.
func (d *Dataset) check(m *plan.Manifest) error {
	first := int64(0)
	for i, s := range m.Shards {
		if s.ID != param.ShardID(i) || s.FirstRow != first || s.Rows < 1 || s.Rows > m.Rows-first {
			return d.malformedShard(i)
		}
		first += s.Rows
	}
	if m.Folds != nil && (d.source.Spec.Split == nil || m.Folds.Column != d.source.Spec.Split.Column() || !slices.Contains(d.names, m.Folds.Column)) {
		return param.Errorf(param.Invalid, "%s: the manifest is split by another column than the job", d.source.Path)
	}
	return nil
}

func (d *Dataset) malformedShard(i int) error {
	return param.Errorf(param.Invalid, "%s: the manifest's data shard %d is malformed", d.source.Path, i)
}
