package location

import (
	"os"
	"strings"
	"time"
)

// Stamp identifies a version of a local file without reading it. The zero value means unknown.
type Stamp struct {
	Device  uint64 // of the file system
	Inode   uint64 // within it
	Size    int64  // in bytes
	Changed int64  // the ctime in nanoseconds, which programs cannot forge
}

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

// Version returns what identifies the content of a file in the keys of the cache, or nil if nothing does. changed is
// the time of its last change if the version relies on a clock, for objectstore.Cache.Recall.
func (f *File) Version() (version any, changed time.Time) {
	if f.Stamp != (Stamp{}) {
		return f.Stamp, time.Unix(0, f.Stamp.Changed)
	}
	// The name of a file on a web server lacks the query, and its ETag may be only a time in seconds.
	o, ok := f.Object.(datedObject)
	if !ok || f.Object.Sequential() || f.Queries != nil || f.Runs != nil || strings.HasPrefix(f.Path, "http") {
		return nil, changed
	}
	v := objectVersion{Tag: o.Tag(), Size: f.Object.Size(), Modified: o.Modified().UnixMilli()}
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

// IsUnchanged reports whether what was read is the version of the file that was listed.
func (f *File) IsUnchanged() bool {
	if f.Object != nil { // reading another version fails
		return true
	}
	info, err := os.Stat(f.Path)
	return err == nil && StampOf(info) == f.Stamp
}

// Local files below tinyBytes are not cached if there are more than fewFiles: scanning them is faster than caching the
// results.
const (
	fewFiles  = 16
	tinyBytes = 256 << 10
)

// IsCacheable reports whether what is made of a file may be cached under its version. files is the number
// of files in its dataset.
func (f *File) IsCacheable(files int) bool {
	version, _ := f.Version()
	worthIt := f.Object != nil || files <= fewFiles || f.Stored >= tinyBytes
	return version != nil && worthIt
}
