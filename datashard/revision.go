package datashard

import (
	"context"
	"os"
	"slices"
	"time"

	"parley/datashard/cachekey"
	"parley/datashard/connector/objectstore"
	"parley/datashard/location"
)

// This file tells whether a dataset has changed, without reading its rows. Callers compare revisions to reuse an
// earlier result, such as an open dataset or an index.
//
// There are two kinds of stamps. A location.Stamp has the inode, size and change time of one local file. A Revision's
// Stamp is a hash over all files. Source.Vocab and Source.Labels are separate files of words and labels, and l.lake is
// nil unless the source is a Delta or Iceberg table.

// Revision is the state of a source's files at some moment. It tells whether they must be read again.
type Revision struct {
	// Stamp changes whenever the rows may have. It is empty if only reading them can tell, as with a file on a web
	// server.
	Stamp string
	// Changed is the time of the last change among the files whose stamp relies on a clock. If it is very recent, a
	// further change may leave the stamp as it is.
	Changed time.Time
	// Exact says that all rows come from plain local files with a location.Stamp, which no tool can set back. Only then
	// may Stamp be the key of a cache that outlives the process.
	Exact bool
}

// RevisionOf lists the files, objects or table of a source, and reads none of its rows. The errors are those of List.
func RevisionOf(ctx context.Context, source Source, remote objectstore.Remote) (Revision, error) {
	l, err := List(ctx, source, Options{Remote: remote})
	if err != nil {
		return Revision{}, err
	}
	defer location.Close(l.files)
	return l.Revision()
}

// Revision returns the state in which the files were listed. Its stamp also covers the settings of the source, except
// for Source.Fitted, which is large, and which the model's own hashes cover.
func (l *Listing) Revision() (r Revision, err error) {
	source := *l.source
	source.Fitted = nil
	r.Exact = l.lake == nil && source.Vocab == "" && source.Labels == ""
	// The stamp is the hash of these parts: the settings, and the path and version of each file. Generation rises with
	// each change of Parley that makes the same files give other rows.
	parts := []any{cachekey.Generation, source}
	if l.lake != nil { // its files never change, but a new version may delete some of their rows
		parts = append(parts, l.lake.Version)
	}
	// These are l.files, except that a group of text documents is replaced by the files of its documents.
	files := l.storedFiles()
	for _, path := range []string{source.Vocab.Full(), source.Labels.Full()} {
		if path != "" {
			files = append(slices.Clip(files), location.File{Path: path})
		}
	}
	for _, f := range files {
		r.Exact = r.Exact && f.Stamp != location.Stamp{}
		// version identifies the file's content, or is nil. changed is the time of its last change, if version relies
		// on a clock. f.Object is nil for a local file.
		version, changed := f.Version()
		if version == nil && f.Object == nil { // not all systems have a location.Stamp
			if info, err := os.Stat(f.Path); err == nil {
				version = []int64{info.Size(), info.ModTime().UnixNano()}
				changed = info.ModTime()
			}
		}
		if version == nil && l.lake == nil { // only reading this file can tell whether it has changed
			return Revision{}, nil
		}
		parts = append(parts, f.Path, version)
		if changed.After(r.Changed) {
			r.Changed = changed
		}
	}
	r.Stamp, err = cachekey.Of(parts)
	return r, err
}
