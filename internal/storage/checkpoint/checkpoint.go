// Package checkpoint writes and reads checkpoints: the state of a job, in a directory shared by all
// servers or in an object store, where it outlives every node, or else on the nodes' own disks.
// docs/formats/checkpoint.md describes the files.
//
// Each server calls [WritePart] for its ranges. When all parts are durable, the server of the first
// range calls [Commit], which writes the [Manifest]. The manifest is written last and atomically, so a
// checkpoint is either complete or absent, even in a copy of the directory taken at any moment.
//
// [Complete] lists the complete checkpoints. [ReadPart] reads a range and verifies its checksums.
// [Prune] removes old checkpoints, and [RemoveObsolete] what interrupted jobs have left. [Probe] checks before
// training that all nodes see the same storage.
//
// Several jobs may share a store. [Owner] distinguishes their checkpoints, [Resumable] finds those of
// one job, and [Hold] shows other processes that a job is running.
//
// A [Store] is the storage interface. [Folder] implements it for a directory, internal/storage/source for
// S3, and node/upload for the nodes' disks. node/agent calls this package. It starts no goroutines, and
// its functions may run concurrently on one Store.
package checkpoint

import (
	"context"
	"fmt"
	"io"
	"regexp"

	"parley/internal/param"
)

// Format is the version of the manifests that are written.
const Format = 3

// manifestFile is the name of the file that makes a directory a checkpoint.
const manifestFile = "manifest.json"

// Store is the storage that checkpoints are kept in. Names are clean relative paths with slashes. A
// Store may implement String to give its location for messages.
type Store interface {
	// Write creates or replaces a file atomically and durably. An error of write is returned, wrapped.
	// A store that keeps several copies calls write for each.
	Write(ctx context.Context, name string, write func(io.Writer) error) error
	// Open reads a file; the context bounds all reads. If there is none,
	// errors.Is(err, fs.ErrNotExist).
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the names that start with the prefix, sorted. Files that are
	// being written, or were when a process died, may be among them under names of
	// their own.
	List(ctx context.Context, prefix string) ([]string, error)
	// Remove removes a file for good. It is no error if there is none.
	Remove(ctx context.Context, name string) error
}

// Dir returns the name of the directory, within a store, of a job's checkpoint at a version. Names of higher versions
// sort later.
func Dir(job param.JobID, v param.Version) string { return fmt.Sprintf("%012d-%s", v, job) }

// dirs matches the names that Dir returns. Nothing in other directories is ever removed.
var dirs = regexp.MustCompile(`^[0-9]{12,20}-[^/\\\x00]+$`)

// checkDir rejects what is not a name of Dir.
func checkDir(dir string) error {
	if !dirs.MatchString(dir) {
		return param.Errorf(param.Invalid, "%q is not a checkpoint name: it must be VERSION-JOB with 12 digits or more and without slashes", dir)
	}
	return nil
}

// displayName returns a file's name as users know it.
func displayName(s Store, name string) string {
	if p, ok := s.(fmt.Stringer); ok {
		return p.String() + "/" + name
	}
	return name
}

// storeName returns the location of a store, for messages.
func storeName(s Store) string {
	if p, ok := s.(fmt.Stringer); ok {
		return p.String()
	}
	return "the checkpoint location"
}

// Text returns a function for Store.Write that writes a fixed text.
func Text(text string) func(io.Writer) error {
	return func(w io.Writer) error { return write(w, []byte(text)) }
}
