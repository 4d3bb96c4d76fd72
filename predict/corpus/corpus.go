// Package corpus provides the documents of a similarity search, for parley similar and parley serve: their topic
// vectors, and the cells of those that were found. It caches both on disk (docs/formats/cache.md), and opens the data
// only for what the cache lacks. The command searches a Corpus block by block, in little memory. The server holds a
// Snapshot of it, with an index, and makes the next one from the changes alone.
//
// queries.go answers many queries in one pass over the corpus, and snapshot.go has the form that the server holds.
// items.go has what differs for the items of a user's model.
//
// A Corpus is not safe for concurrent use, but processes may share a cache.
package corpus

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"parley/datashard/shardcache"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/predict"
	"parley/predict/offline"
)

// version is part of all keys. It must be raised when the layout of an entry, or a model's vectors, change.
const version = 1

// Corpus is a dataset as a topic model reads it, or the item side of a user's model. The caller sets the exported
// fields, and does not change them afterwards.
type Corpus struct {
	Reader offline.Reader
	Input  offline.Input
	// Model must have had its hashes verified, since a damaged copy has the same cache keys as the intact model.
	Model *predict.Scorer
	Cache *shardcache.Cache // nil for none

	filesKey string           // cache key from the model and the file stamps; empty if they are not trusted
	rowsKey  string           // cache key from the model and the hash of the rows
	data     *offline.Dataset // nil until it is needed
	warned   bool             // the warnings about the rows have been given
}

// summary is cached when all rows have been read without an error.
type summary struct {
	Rows     int64
	Warnings []string
}

// key returns the cache key for the model and the data, which is identified by a stamp or a hash. It returns "" if data
// is empty.
func (c *Corpus) key(data string) string {
	if data == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, version, c.Model.Stored.JobSHA256, c.Model.Stored.Files, data)))
}

// identify sets filesKey and rowsKey. It reads the data to hash its rows, unless the cache already has that hash for
// the current stamps of the files. Later calls keep the keys, so that all passes see the same rows.
func (c *Corpus) identify(ctx context.Context) error {
	if c.rowsKey != "" || c.data != nil {
		return nil
	}
	if c.Cache != nil {
		c.filesKey = c.listFiles(ctx)
	}
	c.rowsKey = string(c.Cache.Load(c.filesKey, "key", nil))
	if c.rowsKey != "" {
		return nil
	}
	return c.open(ctx)
}

// listFiles returns the cache key of the files as they are now, or "" if their stamps cannot be trusted.
func (c *Corpus) listFiles(ctx context.Context) string {
	// No remote file has an exact stamp, so this reader lists none. Reader.Open reports all errors.
	r, err := offline.Reader{}.Revision(ctx, c.Model.Stored, c.Input)
	if err != nil || !r.Exact || !c.Cache.Trusts(r.Changed) {
		return ""
	}
	return c.key(r.Stamp)
}

func (c *Corpus) open(ctx context.Context) (err error) {
	if c.data != nil {
		return nil
	}
	if c.data, err = c.Reader.Open(ctx, c.Model.Stored, c.Input.WithPaths(c.Model.Stored)); err != nil {
		return err
	}
	key := c.key(c.data.Data().ContentKey())
	if c.rowsKey != "" && c.rowsKey != key {
		return param.Errorf(param.Retryable, "%s: has changed during the search: try again", c.Input.Path)
	}
	c.rowsKey = key
	if c.filesKey != "" && c.listFiles(ctx) != c.filesKey {
		c.filesKey = "" // a link may have been pointed to other files, and could be pointed back
	}
	c.Cache.Store(c.filesKey, "key", []byte(key))
	return nil
}

// Close releases the files of the data.
func (c *Corpus) Close() {
	if c.data != nil {
		c.data.Close()
	}
}

// Vectors calls f with the vectors of consecutive documents, in order. They are valid during the call. Documents
// without known terms have zeros. f may call the methods of c.
func (c *Corpus) Vectors(ctx context.Context, f func(vectors []float64)) error {
	if err := c.identify(ctx); err != nil {
		return err
	}
	return c.vectors(ctx, f, func(int) bool { return false })
}

// vectors is Vectors once the cache keys are set. It leaves out the cached blocks for which skip returns true.
func (c *Corpus) vectors(ctx context.Context, f func([]float64), skip func(block int) bool) error {
	var s summary
	var blocks int
	known := json.Unmarshal(c.Cache.Load(c.rowsKey, "summary", nil), &s) == nil
	if known {
		blocks = c.loadVectors(ctx, f, skip)
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if !known || int64(blocks)*offline.BatchRows < s.Rows {
		notes, err := c.computeVectors(ctx, blocks, f)
		if err != nil {
			return err
		}
		if !known {
			s = summary{c.data.Rows, c.data.Warnings(notes)}
			text, _ := json.Marshal(s) // these types always marshal
			c.Cache.Store(c.rowsKey, "summary", text)
		}
	}
	if !c.warned {
		for _, message := range s.Warnings {
			c.Reader.Warn(message)
		}
	}
	c.warned = true
	return nil
}

// loadVectors passes the cached blocks to f, up to the first one that is missing, and returns their number.
func (c *Corpus) loadVectors(ctx context.Context, f func([]float64), skip func(block int) bool) (blocks int) {
	var entry []byte
	for ; ; blocks++ {
		if skip(blocks) {
			continue
		}
		entry = c.Cache.Load(c.rowsKey, fmt.Sprint("vectors-", blocks), entry)
		if entry == nil || ctx.Err() != nil {
			return blocks
		}
		f(buffer.View[float64](entry))
	}
}

// computeVectors computes the vectors of the given block and all later ones, caches them with their sketches, and
// passes them to f.
func (c *Corpus) computeVectors(ctx context.Context, block int, f func([]float64)) (offline.Notes, error) {
	if err := c.open(ctx); err != nil {
		return offline.Notes{}, err
	}
	return c.data.Vectors(ctx, c.Model, c.data.Units(offline.BatchRows)[block:], func(vectors []float64) {
		c.Cache.Store(c.rowsKey, fmt.Sprint("vectors-", block), buffer.View[byte](vectors))
		if !c.hasItems() { // which only a Snapshot searches
			c.Cache.Store(c.rowsKey, fmt.Sprint("sketch-", block), buffer.View[byte](sketch(vectors, c.Model.Dim)))
		}
		block++
		f(vectors)
	})
}
