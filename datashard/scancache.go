package datashard

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"

	"parley/internal/plan"
)

// FileStamp identifies a version of a local file without reading it. The zero value means unknown.
type FileStamp struct {
	Device, Inode uint64
	Size          int64
	Changed       int64 // the ctime in nanoseconds, which programs cannot forge
}

// scanOnce returns the cached scan of a split if its file is unchanged since then, and scans it
// otherwise. After a cached scan, the split is decoded only if rows are missing from the cache too.
func (sc *Scanner) scanOnce(ctx context.Context, id plan.SplitID) (*unitScan, error) {
	text, keep := sc.recall(id)
	if u, err := decodeUnitScan(text, 1); err == nil {
		return u, nil
	}
	u, err := sc.scanSplit(ctx, id)
	if err != nil || keep == nil || !sc.listing.files[id.File].isUnchanged() {
		return u, err
	}
	hasVectors := len(u.Headers) > 0 && len(u.Headers[0].Unpacked.Vectors) > 0 // their lengths depend on other files
	if text, err := json.Marshal(u); err == nil && !hasVectors {
		keep(text)
	}
	return u, nil
}

// Local files below tinyBytes are not cached if there are more than fewFiles: scanning them is faster than caching the
// results.
const fewFiles, tinyBytes = 16, 256 << 10

// isCacheable reports whether what is made of a file may be cached under its version. files is the number
// of files in its dataset.
func (f *fileLocation) isCacheable(files int) bool {
	version, _ := f.version()
	worthIt := f.object != nil || files <= fewFiles || f.stored >= tinyBytes
	return version != nil && worthIt
}

// isUnchanged reports whether what was read is the version of the file that was listed.
func (f *fileLocation) isUnchanged() bool {
	if f.object != nil { // reading another version fails
		return true
	}
	info, err := os.Stat(f.path)
	return err == nil && StampOf(info) == f.stamp
}

// recall returns the cached scan of a split, as BlockCache.Recall does. Files with a separate file of labels or words
// have none.
func (sc *Scanner) recall(id plan.SplitID) (text []byte, keep func(text []byte)) {
	f := &sc.listing.files[id.File]
	path, err := f.path, error(nil)
	if f.object == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil || sc.listing.options.Blocks == nil || !f.isCacheable(len(sc.listing.files)) || sc.source.Labels != "" || sc.source.Vocab != "" {
		return nil, nil
	}
	source, err := sc.sourceKey()
	if err != nil { // Scanner.Loader reports the malformed transform
		return nil, nil
	}
	version, changed := f.version()
	var spelled []string
	if like := sc.source.Like; like != nil { // the names in the header depend on them
		spelled = like.Names
	}
	key, _ := keyOf([]any{generation, source, spelled, sc.listing.keyNames, len(sc.listing.files) > 1, sc.listed != nil,
		path, version, id.Part, id.Parts, id.ByRows, id.Separator}) // these types always marshal
	return sc.listing.options.recall(key, changed)
}
