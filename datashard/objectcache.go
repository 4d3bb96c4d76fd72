package datashard

import (
	"io"
	"strings"
	"time"
)

// datedObject is an Object whose store says which version it is. Both results may be zero: see source.Object.
type datedObject interface {
	Tag() string
	Modified() time.Time
}

// objectVersion identifies a version of an object without reading it.
type objectVersion struct {
	Tag            string
	Size, Modified int64
}

// version returns what identifies the content of a file in the keys of the cache, or nil if nothing does. changed is
// the time of its last change if the version relies on a clock, for BlockCache.Recall.
func (f *fileLocation) version() (version any, changed time.Time) {
	if f.stamp != (FileStamp{}) {
		return f.stamp, time.Unix(0, f.stamp.Changed)
	}
	// The name of a file on a web server lacks the query, and its ETag may be only a time in seconds.
	o, ok := f.object.(datedObject)
	if !ok || f.object.Sequential() || f.queries != nil || f.runs != nil || strings.HasPrefix(f.path, "http") {
		return nil, changed
	}
	v := objectVersion{Tag: o.Tag(), Size: f.object.Size(), Modified: o.Modified().UnixMilli()}
	date, err := time.Parse(time.RFC1123, v.Tag)
	switch {
	case err == nil: // the store has no ETags
		return v, date
	case strings.Trim(v.Tag, `"`) != "":
		return v, changed
	case !o.Modified().IsZero():
		return v, o.Modified()
	}
	return nil, changed
}

// objectEnds reads an object, and caches the reads at its two ends. A Parquet or Arrow file is opened by its signature
// and its footer, so one whose decoded splits are cached needs no request at all.
type objectEnds struct {
	file  fileLocation
	cache recaller
}

// cachingEnds returns the reader of a location's object.
func cachingEnds(f fileLocation, cache recaller) io.ReaderAt {
	if version, _ := f.version(); version == nil || cache == nil {
		return f.object
	}
	return objectEnds{f, cache}
}

// ReadAt implements io.ReaderAt.
func (e objectEnds) ReadAt(p []byte, at int64) (int, error) {
	// A footer is followed by its length and a signature, which take 8 bytes in Parquet and 10 in Arrow.
	const mostBytes, trailerBytes = 1 << 20, 10
	o := e.file.object
	if len(p) == 0 || len(p) > mostBytes || at > 0 && at+int64(len(p)) < o.Size()-trailerBytes {
		return o.ReadAt(p, at)
	}
	version, changed := e.file.version()
	key, _ := keyOf([]any{generation, e.file.path, version, at, len(p)}) // these types always marshal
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
