package datashard

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/plan"
)

// shardsOfBlock returns how many shards make a block: a power of two that divides
// a unit. Blocks that no file is made of are shards, unless all fit into memory: of a larger
// one the rest would be parsed in vain, if it is gone when it is asked for.
// The same holds where other trainers learn from the rest.
func (l *Loader) shardsOfBlock(text, least int64) int {
	if l.shared || l.options.Blocks == nil && parsedBytes*text > l.options.CacheBytes {
		return 1
	}
	if l.bypassCache {
		least /= 4 // each shard takes reading its block
	}
	m, n := l.manifest, 1
	for n < plan.UnitShards && text*int64(n) < least*int64(len(m.Shards)) {
		n *= 2
	}
	return n
}

// parsedBytes is how many bytes of parsed rows one of text becomes at most: eight of " 1:1".
const parsedBytes = 2

// nonzeroBytes is the size of a column and a value of parsed rows.
const nonzeroBytes = 8

// sizeCache sets up the cache of a view. If a trainer's share of the data is much larger than the cache,
// hits would be rare, since shards are read in random order, and the memory is better saved.
func (l *Loader) sizeCache(blockBytes int64) {
	holders := map[string]bool{}
	for _, s := range l.manifest.Splits {
		holders[s.Holder] = true
	}
	text, limit := int64(0), l.options.CacheBytes
	for _, f := range l.manifest.Files {
		text += f.Bytes
	}
	if l.transform != nil { // a short cell takes more room as a nonzero
		text = max(text, l.manifest.Rows*int64(l.transform.Features())*nonzeroBytes)
	}
	l.shared = l.manifest.HasHolders() && l.options.Trainers != nil && l.options.Trainers() > 1
	if l.bypassCache = text/int64(max(1, len(holders))) > 2*max(0, limit); l.bypassCache {
		limit /= 32
	}
	l.cache, l.shardsPerBlock = newShardCache(limit), l.shardsOfBlock(text, blockBytes)
}

// generation is raised when the same data and settings give other rows than those
// of the program before, so that nobody takes what that one kept.
const generation = 5

// blockKey names the rows of the dataset on disk: all that they depend on.
func (l *Loader) blockKey() string {
	m := l.manifest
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
	}{generation, m.SHA256, l.schema.format.name, l.schema.names, l.schema.hashed(), m.ZeroBased, l.source.Unlabeled, l.digest.Bytes(), l.shardsPerBlock,
		l.schema.unpacked.Format, l.schema.unpacked.Weighted, l.schema.layout(m), l.source.Fitted != nil})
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
func (s *Schema) layout(m *plan.Manifest) (all []layoutKey) {
	if s.keys == 0 && !slices.ContainsFunc(s.layouts, func(l *fileLayout) bool { return l.order != nil || len(l.Unpacked.Zones) > 0 }) {
		return nil
	}
	for i, l := range s.layouts {
		all = append(all, layoutKey{m.Files[i].Rows, l.order, s.listing.files[i].values, l.Unpacked.Zones})
	}
	return all
}

// blockName is the key of a block of some rows: which of them are set aside goes
// into it, so that nobody takes a row that is bad for one without values.
func (l *Loader) blockName(bad []int64) string {
	if len(bad) == 0 {
		return l.key
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", l.key, bad))
	return hex.EncodeToString(sum[:])
}
