package location

import (
	"io"

	"parley/datashard/cachekey"
	"parley/datashard/connector/objectstore"
)

// objectEnds reads an object, and caches the reads at its two ends. A Parquet or Arrow file is opened by its signature
// and its footer, so one whose decoded splits are cached needs no request at all.
type objectEnds struct {
	file  File
	cache objectstore.Cache
}

// cachingEnds returns the reader of a location's object.
func cachingEnds(f File, cache objectstore.Cache) io.ReaderAt {
	if version, _ := f.Version(); version == nil || cache == nil {
		return f.Object
	}
	return objectEnds{f, cache}
}

// ReadAt implements io.ReaderAt.
func (e objectEnds) ReadAt(p []byte, at int64) (int, error) {
	const mostBytes = 1 << 20 // of a read that is cached
	// A footer is followed by its length and a signature, which take 8 bytes in Parquet and 10 in Arrow.
	const trailerBytes = 10
	o := e.file.Object
	if len(p) == 0 || len(p) > mostBytes || at > 0 && at+int64(len(p)) < o.Size()-trailerBytes {
		return o.ReadAt(p, at)
	}
	version, changed := e.file.Version()
	key, _ := cachekey.Of([]any{cachekey.Generation, e.file.Path, version, at, len(p)}) // these types always marshal
	cached, keep := e.cache.Recall(key, changed)
	if len(cached) == len(p) {
		return copy(p, cached), nil
	}
	n, err := o.ReadAt(p, at)
	if n == len(p) && keep != nil {
		keep(p)
	}
	return n, err
}
