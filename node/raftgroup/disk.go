package raftgroup

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"parley/internal/storage/diskspace"
)

// fileSystem holds a member's files. The simulated one loses unsynced writes in a crash.
type fileSystem interface {
	// open opens a file for reading and writing, and creates it durably if necessary.
	open(name string) (syncFile, error)
	// rename replaces a file atomically and durably.
	rename(from, to string) error
}

type syncFile interface {
	io.ReadWriteSeeker
	Truncate(size int64) error
	Sync() error
	Close() error
}

// replaceFile atomically rewrites a file and returns it open.
func replaceFile(d fileSystem, name string, write func(syncFile) error) (syncFile, error) {
	f, err := d.open(name + ".new")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Truncate(0), write(f), f.Sync()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := d.rename(name+".new", name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// osDirectory is a fileSystem backed by a real directory.
type osDirectory string

func (d osDirectory) open(name string) (syncFile, error) {
	f, err := os.OpenFile(filepath.Join(string(d), name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := d.sync(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (d osDirectory) rename(from, to string) error {
	return errors.Join(os.Rename(filepath.Join(string(d), from), filepath.Join(string(d), to)), d.sync())
}

// sync makes the names in the directory durable.
func (d osDirectory) sync() error { return diskspace.Sync(string(d)) }
