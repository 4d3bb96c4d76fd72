package agent

import (
	"crypto/sha256"
	"encoding/json"
	"sync"
	"weak"

	"parley/datashard"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// DatasetCache shares open datasets between the agents of one process, so that an embedded cluster with
// several trainers decompresses and parses its data once. It is safe for concurrent use.
type DatasetCache struct {
	mu struct {
		sync.Mutex
		entries map[string]*cachedDataset
	}
	// code has the archives of users' own models by their SHA-256. Only an embedded cluster keeps any.
	code sync.Map
	// last caches the large transform that was decoded most recently, for as long as a dataset uses it. The same
	// transform arrives several times: with the test data, with the manifest after sampling, and once for each trainer
	// of the process.
	last struct {
		sync.Mutex
		digest    [sha256.Size]byte
		transform weak.Pointer[datashard.DecodedTransform]
	}
}

// cachedDataset is a reference-counted entry of the dataset cache.
type cachedDataset struct {
	users   int // guarded by the cache
	opening sync.Mutex
	dataset *datashard.Scanner // nil before it was opened
}

// NewDatasetCache returns an empty cache.
func NewDatasetCache() *DatasetCache {
	l := &DatasetCache{}
	l.mu.entries = map[string]*cachedDataset{}
	return l
}

// acquire returns the dataset of a name, and opens it on first use. The caller must release it.
func (l *DatasetCache) acquire(name string, open func() (*datashard.Scanner, error)) (*datashard.Scanner, error) {
	l.mu.Lock()
	b := l.mu.entries[name]
	if b == nil {
		b = &cachedDataset{}
		l.mu.entries[name] = b
	}
	b.users++
	l.mu.Unlock()
	b.opening.Lock()
	defer b.opening.Unlock()
	if b.dataset != nil {
		return b.dataset, nil
	}
	d, err := open()
	if err != nil {
		l.release(name)
		return nil, err
	}
	b.dataset = d
	return d, nil
}

// transformOf returns a manifest with only the transform of m, and a hash that identifies it.
func transformOf(m *plan.Manifest) (*plan.Manifest, [sha256.Size]byte) {
	whole := &plan.Manifest{Transform: m.Transform, Lists: m.Lists, TransformParts: m.TransformParts}
	return whole, sha256.Sum256(panics.Must(json.Marshal(whole))) // it was parsed as JSON
}

// decoded returns what decode would for an unpacked manifest, or nil if that needs its parts.
func (l *DatasetCache) decoded(m *plan.Manifest) *datashard.DecodedTransform {
	_, digest := transformOf(m)
	l.last.Lock()
	defer l.last.Unlock()
	if digest != l.last.digest {
		return nil
	}
	return l.last.transform.Value()
}

// decode returns the transform of an unpacked manifest, given its parts. It does not keep the text in m.
func (l *DatasetCache) decode(m *plan.Manifest, parts []*dictionary.Part) (*datashard.DecodedTransform, error) {
	whole, digest := transformOf(m)
	l.last.Lock()
	defer l.last.Unlock()
	if t := l.last.transform.Value(); t != nil && digest == l.last.digest {
		return t, nil
	}
	if err := rpc.JoinParts(whole, parts); err != nil {
		return nil, err
	}
	t, err := datashard.DecodeTransform(whole)
	l.last.digest, l.last.transform = digest, weak.Make(t)
	return t, err
}

// release closes the dataset when its last user releases it.
func (l *DatasetCache) release(name string) {
	l.mu.Lock()
	b := l.mu.entries[name]
	b.users--
	last := b.users == 0
	if last {
		delete(l.mu.entries, name)
	}
	l.mu.Unlock()
	if last && b.dataset != nil {
		b.dataset.Close() // temporary files of our own: nothing to be done about an error
	}
}
