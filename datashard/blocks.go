package datashard

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"parley/datashard/cachekey"
	"parley/datashard/format"
	"parley/datashard/rowcache"
	"parley/internal/parse/charset"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// This file sets up the caches of a Loader, which Scanner.Loader does once. Parsed rows are cached in blocks of
// consecutive shards, in memory and optionally on disk (Options.Blocks). Here are the size of a block, the size of the
// memory cache, and the keys under which blocks are found again.
//
// A block here is unrelated to coded blocks, and to the blocks in which typed rows (those of Parquet and Arrow files)
// are stored. The holder of a split, a part of a file, is the trainer that has decoded it. The transform is the fitted
// preprocessing, which gives a row about one nonzero for each of its features. The data hash (Manifest.SHA256) covers
// the rows as the files have them. Quarantined rows are bad rows that the job tolerates and skips.
//
// sizeCache sets two flags: distributed says that several trainers share the rows, and bypassCache that the memory
// cache would not pay.

// shardsOfBlock returns how many shards are parsed and cached together as a block: the smallest power of two, up to
// plan.UnitShards, that gives blocks of at least blockBytes. dataBytes is the size of the dataset. The result is 1 if
// the other shards of a block would be parsed in vain, because other trainers use them or no cache can keep them.
func (l *Loader) shardsOfBlock(dataBytes, blockBytes int64) int {
	if l.distributed || l.options.Blocks == nil && parsedBytesPerTextByte*dataBytes > l.options.CacheBytes {
		return 1
	}
	if l.bypassCache {
		blockBytes /= 16 // loading a shard then reads its whole block, so blocks must be small
	}
	m := l.manifest
	n := 1
	// A block of n shards has about dataBytes*n/len(m.Shards) bytes. plan.UnitShards is 64.
	for n < plan.UnitShards && dataBytes*int64(n) < blockBytes*int64(len(m.Shards)) {
		n *= 2
	}
	return n
}

// parsedBytesPerTextByte bounds the size of parsed rows per byte of text: " 1:1" becomes eight bytes.
const parsedBytesPerTextByte = 2

// nonzeroBytes is the size of one nonzero of a parsed row: its column index and its value.
const nonzeroBytes = 8

// sizeCache sets up the memory cache, and decides how the caches are used. blockBytes is the desired size of a block.
// The cache stays small if a trainer's share of the data is much larger, since random access would rarely hit it.
func (l *Loader) sizeCache(blockBytes int64) {
	holders := map[string]bool{}
	for _, s := range l.manifest.Splits {
		holders[s.Holder] = true
	}
	dataBytes := l.TextBytes()
	limit := l.options.CacheBytes
	if l.transform != nil { // a parsed nonzero can be larger than the text of its cell
		dataBytes = max(dataBytes, l.manifest.Rows*int64(l.transform.Features())*nonzeroBytes)
	}
	// HasHolders says that trainers get rows from each other, instead of each decoding all that it reads.
	l.distributed = l.manifest.HasHolders() && l.options.Trainers != nil && l.options.Trainers() > 1
	// A trainer parses about the share of one holder. If that is over twice the limit, most loads would miss.
	l.bypassCache = dataBytes/int64(max(1, len(holders))) > 2*max(0, limit)
	if l.bypassCache {
		limit /= 32 // the memory is better left to others; the rest serves the blocks that are in use
	}
	l.memoryCache = rowcache.New(limit)
	l.shardsPerBlock = l.shardsOfBlock(dataBytes, blockBytes)
	// ReadOnce says that training reads each row only once. Typed rows are then converted faster than they are cached.
	// Tiny shards are the exception, since reading a shard reads the whole typed blocks, of format.BlockRows rows, that
	// it overlaps.
	// The sparse rows of typed files are stored as they are used, unless they are hashed or weighted as terms.
	spec := &l.source.Spec
	ready := l.schema.unpacked.SparseBlocks && !l.distributed && spec.Hash == nil && spec.Text == nil
	once := l.source.ReadOnce && l.schema.format == format.Typed
	if (once || ready) && plan.ShardRows(l.manifest.Rows) >= format.BlockRows/2 {
		l.diskCache = nil
		l.bypassCache = true
		l.shardsPerBlock = 1
	}
}

// TextBytes returns the size of all files as uncompressed text.
func (l *Loader) TextBytes() (n int64) {
	for _, f := range l.manifest.Files {
		n += f.Bytes
	}
	return n
}

// computeContentKey hashes everything that the parsed rows depend on.
func (l *Loader) computeContentKey() string {
	m := l.manifest
	// The names and the order of the fields are part of the key. Generation is the version of the caches' contents.
	// Hashed is the number of columns that feature ids are hashed to, and ZeroBased says that these ids count from 0.
	// Unpacked is the format to which binary files are decoded, and Weighted says that its rows have weights. Bare says
	// that rows need no labels, as in prediction, and Transform is the hash of the transform's JSON.
	return panics.Must(cachekey.Of(struct {
		Generation int
		Data       string
		Format     string
		Columns    []string
		Hashed     int64
		ZeroBased  bool
		Bare       bool
		Transform  [16]byte
		Together   int
		Unpacked   string
		Weighted   bool
		Layout     []layoutKey
		OfModel    bool `json:",omitempty"`
		Mixed      bool `json:",omitempty"`
	}{
		Generation: cachekey.Generation,
		Data:       m.SHA256,
		Format:     l.schema.format.Name,
		Columns:    l.schema.names,
		Hashed:     l.schema.hashedColumns(),
		ZeroBased:  l.schema.zeroBased(m),
		Bare:       l.source.Unlabeled,
		Transform:  l.digest.Bytes(),
		Together:   l.shardsPerBlock,
		Unpacked:   l.schema.unpacked.Format,
		Weighted:   l.schema.unpacked.Weighted,
		Layout:     l.schema.layoutKeys(m),
		OfModel:    l.source.Fitted != nil,             // a trained model recodes labels differently from training
		Mixed:      l.source.Encoding == charset.Mixed, // other encodings are decoded before the rows are hashed
	}))
}

// layoutKey has the properties of a file that affect its parsed rows but are not covered by the data hash, such as the
// order of its columns. It is part of the cache key.
type layoutKey struct {
	Rows  int64             // in the file, which tells the rows that the other fields apply to
	Order []int             // the position in its rows of each column of the dataset; nil if they are in order
	Keys  []string          // the values of its partition keys
	Zones map[string]string `json:",omitempty"` // the time zones of its columns, by name
}

// layoutKeys returns the layoutKey of each file, or nil if the data hash suffices.
func (s *Schema) layoutKeys(m *plan.Manifest) (all []layoutKey) {
	matters := func(l *fileLayout) bool { return l.order != nil || len(l.Unpacked.Zones) > 0 }
	// keyColumns counts the partition keys, which are columns whose values come from a file's path.
	if s.keyColumns == 0 && !slices.ContainsFunc(s.layouts, matters) {
		return nil
	}
	for i, l := range s.layouts {
		all = append(all, layoutKey{m.Files[i].Rows, l.order, s.keyValues(&s.listing.files[i]), l.Unpacked.Zones})
	}
	return all
}

// blockCacheKey returns the cache key of a block with the given quarantined rows. They are part of the key because they
// are cached as empty rows, which a job that does not quarantine them would take for valid.
func (l *Loader) blockCacheKey(bad []int64) string {
	if len(bad) == 0 {
		return l.contentKey
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", l.contentKey, bad))
	return hex.EncodeToString(sum[:])
}

// withDeclaredTypes adds the column types that the files declare to the parts of a cache key. The fit of a user's own
// model depends on them, but the data hash takes 1 and 1.0 for the same.
func (s *Schema) withDeclaredTypes(parts ...any) []any {
	for _, l := range s.distinct {
		if len(l.Unpacked.Declared) > 0 {
			parts = append(parts, l.Unpacked.Declared)
		}
	}
	return parts
}
