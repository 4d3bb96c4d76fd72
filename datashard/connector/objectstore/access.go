package objectstore

import (
	"context"
	"os"
	"time"

	"parley/internal/param"
	"parley/internal/storage/partition"
	"parley/internal/storage/permit"
)

// Access says how the files of a dataset are reached, and which of them may be read. The zero value reads any local
// file, and no URL.
type Access struct {
	Remote  Remote         // opens URLs; nil if only local files are read
	Uploads []*Uploaded    // the paths whose files come from another machine
	Permit  *permit.Policy // which files and URLs may be read; nil for all
	Cache   Cache          // keeps the first and last bytes of remote files; nil for none
}

// Cache is a cache of short texts that outlives the process, such as shardcache.Cache.
type Cache interface {
	// Recall returns the text cached under a key. On a miss it returns a function that stores one, unless the source
	// file's modification time, changed, is too recent to be trusted.
	Recall(key string, changed time.Time) (text []byte, keep func(text []byte))
}

// Open opens a file on this machine, if it may be read. Datasets open all their files here.
func (a *Access) Open(path string) (*os.File, error) { return a.Permit.Open(path) }

// List returns the objects that a URL stands for, if it may be read. Datasets open all URLs here.
func (a *Access) List(ctx context.Context, url string) ([]Object, error) {
	return a.ListPartitions(ctx, url, nil)
}

// ListPartitions is list for a URL of which only some partitions are wanted.
func (a *Access) ListPartitions(ctx context.Context, url string, selected *partition.Selector) ([]Object, error) {
	if a.Remote == nil {
		return nil, param.Errorf(param.Invalid, "%s: URLs cannot be read here: give a file", url)
	}
	if err := a.Permit.Read(url); err != nil {
		return nil, err
	}
	if lister, ok := a.Remote.(PartitionLister); ok && selected != nil {
		return lister.ListPartitions(ctx, url, selected)
	}
	return a.Remote.List(ctx, url)
}
