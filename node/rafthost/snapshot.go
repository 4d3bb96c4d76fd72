package rafthost

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/internal/param"
	"parley/internal/storage/dirswap"
	"parley/internal/storage/diskspace"
	"parley/node/raftgroup"
	parleyv1 "parley/proto/parley/v1"
)

// The directory of jobs has these suffixes while it is copied from another coordinator, and while it is replaced.
const (
	newSuffix = ".new"
	oldSuffix = ".old"
)

// JobDirs returns a directory of jobs, and the names that it has while a snapshot is installed.
func JobDirs(dir string) []string { return []string{dir, dir + newSuffix, dir + oldSuffix} }

// snapshotIdleTimeout bounds the wait for each piece of a snapshot. It is short because this coordinator cannot vote
// during the transfer, and the sender may be a leader that has just failed.
const snapshotIdleTimeout = 3 * time.Second

// fetch replaces the local jobs with a snapshot from the coordinator from, which must have applied the log up to index.
func (h *Host) fetch(ctx context.Context, from raftgroup.ID, index uint64) error {
	conn, err := h.dial(from)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(snapshotIdleTimeout, cancel)
	defer silence.Stop()
	stream, err := parleyv1.NewCouncilClient(conn).Copy(ctx, &parleyv1.CopyRequest{Applied: index})
	silence.Stop()
	if err != nil {
		return err
	}
	next := h.config.JobsDir + newSuffix
	if err := errors.Join(os.RemoveAll(next), os.MkdirAll(next, 0o700)); err != nil {
		return err
	}
	for {
		silence.Reset(snapshotIdleTimeout)
		m, err := stream.Recv()
		silence.Stop()
		if errors.Is(err, io.EOF) {
			return h.installSnapshot(next)
		}
		if err == nil {
			err = appendToFile(next, m)
		}
		if err != nil {
			return err
		}
	}
}

// installSnapshot makes the directory next the job store. It then has the models of newly finished jobs copied, and
// deletes those of removed jobs.
func (h *Host) installSnapshot(next string) error {
	dir := h.config.JobsDir
	before, _ := os.ReadDir(dir) // there may be none
	if err := syncFiles(next); err != nil {
		return err
	}
	if err := dirswap.Replace(next, dir, dir+oldSuffix); err != nil {
		return err
	}
	h.jobEnded.Store(true)
	for _, job := range before {
		if _, err := os.Stat(filepath.Join(dir, job.Name())); errors.Is(err, os.ErrNotExist) {
			h.dropModel(job.Name())
		}
	}
	return nil
}

// recoverJobs brings back the directory of jobs if the process has died in the middle of dirswap.Replace.
func recoverJobs(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := os.Rename(dir+oldSuffix, dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func appendToFile(dir string, m *parleyv1.FetchReply) error {
	if !filepath.IsLocal(m.GetName()) {
		return param.Errorf(param.Invalid, "invalid file name %q in a snapshot", m.GetName())
	}
	path := filepath.Join(dir, m.GetName())
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(m.GetData())
	return errors.Join(err, f.Close())
}

// syncFiles syncs the files of a directory concurrently: there may be tens of thousands, and the disk batches syncs.
func syncFiles(dir string) error {
	var group errgroup.Group
	group.SetLimit(64)
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			group.Go(func() error { return diskspace.Sync(path) })
		}
		return err
	})
	return errors.Join(err, group.Wait())
}
