package datashard

import (
	"context"
	"os"
	"slices"
	"time"
)

// Stamp returns a fingerprint of a source and of the versions of its files, without reading them, and the time of their
// last change. The stamp is empty unless all rows come from plain local files that have a FileStamp. It leaves out
// Source.Fitted, which is large, and which the model's own hashes cover.
func Stamp(ctx context.Context, source Source) (stamp string, changed time.Time) {
	l, err := List(ctx, source, Options{}) // without Options.Remote, this fails for URLs
	if err != nil {
		return "", changed
	}
	defer closeLocations(l.files)
	source.Fitted = nil
	parts, last := []any{generation, source}, int64(0)
	for _, f := range l.storedFiles() {
		if f.stamp == (FileStamp{}) || l.lake != nil || source.Vocab != "" || source.Labels != "" {
			return "", changed
		}
		parts, last = append(parts, f.path, f.stamp), max(last, f.stamp.Changed)
	}
	stamp, _ = keyOf(parts) // these types always marshal
	return stamp, time.Unix(0, last)
}

// Revision is the state of a source's files at some moment. It tells whether they must be read again.
type Revision struct {
	// Stamp changes whenever the rows may have. It is empty if only reading them can tell, as with a file on a web server.
	Stamp string
	// Changed is the time of the last change among the files whose stamp relies on a clock. If it is very recent, a
	// further change may leave the stamp as it is.
	Changed time.Time
}

// RevisionOf lists the files, objects or table of a source, and reads none of its rows. The errors are those of List.
func RevisionOf(ctx context.Context, source Source, remote Remote) (r Revision, err error) {
	l, err := List(ctx, source, Options{Remote: remote})
	if err != nil {
		return r, err
	}
	defer closeLocations(l.files)
	var parts []any
	if l.lake != nil { // its files never change, but a new version may delete some of their rows
		parts = append(parts, l.lake.Version)
	}
	files := l.storedFiles()
	if source.Vocab != "" {
		files = append(slices.Clip(files), fileLocation{path: source.Vocab})
	}
	for _, f := range files {
		version, changed := f.version()
		if version == nil && f.object == nil { // not all systems have a FileStamp
			if info, err := os.Stat(f.path); err == nil {
				version = []int64{info.Size(), info.ModTime().UnixNano()}
				changed = info.ModTime()
			}
		}
		if version == nil && l.lake == nil {
			return Revision{}, nil
		}
		parts = append(parts, f.path, version)
		if changed.After(r.Changed) {
			r.Changed = changed
		}
	}
	r.Stamp, err = keyOf(parts)
	return r, err
}

// ContentKey returns a hash of the rows and of how they become features.
func (l *Loader) ContentKey() string { return l.key }
