package objectstore

import (
	"context"
	"io"
	"regexp"

	"parley/internal/storage/partition"
)

// Object is a remote file. Reading a version other than the listed one is a Corrupt error.
type Object interface {
	io.ReaderAt
	io.Closer
	// Name is the URL, for messages.
	Name() string
	// Size in bytes.
	Size() int64
	// Sequential says that it has no random access, only Stream.
	Sequential() bool
	// Stream reads the object from its beginning.
	Stream(ctx context.Context) io.ReadCloser
}

// Remote lists the objects behind URLs.
type Remote interface {
	// List returns the objects that a URL stands for, sorted by name.
	List(ctx context.Context, url string) ([]Object, error)
}

// PartitionLister is a Remote that can list without a request below the partitions that are not selected.
type PartitionLister interface {
	// ListPartitions is List. It may return objects that are not selected.
	ListPartitions(ctx context.Context, url string, selected *partition.Selector) ([]Object, error)
}

var urlStart = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)

// IsURL reports whether a path begins with a scheme, such as s3://.
func IsURL(path string) bool { return urlStart.MatchString(path) }
