package node

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"parley/datashard/connector/objectstore"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
	"parley/internal/storage/source"
)

// Remote gives access to remote storage: datasets, checkpoints and models at URLs.
type Remote struct{ remote *source.Remote }

// NewRemote returns a Remote with credentials from the environment. waits, which may be nil, is source.Options.Waits.
func NewRemote(logger *slog.Logger, waits func(why string, pause time.Duration)) *Remote {
	return &Remote{source.New(source.Options{Logger: logger, Waits: waits})}
}

// Close closes idle connections.
func (r *Remote) Close() { r.remote.Close() }

// List implements objectstore.Remote. Reads end with ctx.
func (r *Remote) List(ctx context.Context, url string) ([]objectstore.Object, error) {
	return r.ListPartitions(ctx, url, nil)
}

// ListPartitions implements objectstore.PartitionLister. Reads end with ctx.
func (r *Remote) ListPartitions(ctx context.Context, url string,
	selected *partition.Selector) ([]objectstore.Object, error) {
	found, err := r.remote.ListPartitions(ctx, url, selected)
	if err != nil {
		return nil, err
	}
	var objects []objectstore.Object
	for _, o := range found {
		f, err := r.remote.Open(ctx, o)
		if err != nil {
			for _, opened := range objects {
				opened.Close()
			}
			return nil, err
		}
		objects = append(objects, remoteObject{f})
	}
	return objects, nil
}

type remoteObject struct{ *source.File }

func (o remoteObject) Name() string        { return o.Object().Name }
func (o remoteObject) Size() int64         { return o.Object().Size }
func (o remoteObject) Modified() time.Time { return o.Object().Modified }
func (o remoteObject) Tag() string         { return o.Object().Tag }
func (o remoteObject) Sequential() bool    { return o.Object().Sequential }

// Commit tells datashard/location whether the writer of the object has finished its directory.
func (o remoteObject) Commit() datafile.Commit { return o.Object().Commit }

// Checkpoints returns the checkpoint store that a job names: a directory, or a prefix of S3 as s3://bucket/prefix.
// Nothing is read or written yet. Errors are Invalid: another kind of URL, or credentials that cannot be used.
func (r *Remote) Checkpoints(to string) (checkpoint.Store, error) {
	if !strings.Contains(to, "://") {
		return checkpoint.Folder(to), nil
	}
	prefix, err := r.remote.Prefix(to)
	if err != nil {
		return nil, err // a nil *Prefix would be a Store
	}
	return prefix, nil
}
