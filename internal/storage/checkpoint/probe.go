package checkpoint

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"regexp"
	"time"

	"parley/internal/param"
	"parley/internal/storage/filelock"
)

// tokens matches valid probe names.
var tokens = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

const (
	longestToken = 200
	probePrefix  = "probe-"
)

func probeFile(token string) (string, error) {
	if len(token) > longestToken || !tokens.MatchString(token) {
		return "", param.Errorf(param.Invalid, "%q is not a valid probe name: use letters, digits, dots, - and _", token)
	}
	return probePrefix + token, nil
}

// Announce writes the probe file of a job that begins, which other nodes look for with [Probe]. The file has the job's
// ID, and its owner for [Resumable]: the job has no manifest yet that would tell it. [EndProbe] removes the file.
func Announce(ctx context.Context, s Store, id param.JobID, owner Owner) error {
	name, err := probeFile(string(id))
	if err != nil {
		return err
	}
	err = s.Write(ctx, name, Text(string(id)+"\n"+owner.text()))
	if err != nil {
		return param.Errorf(param.KindOf(err), "checkpoints cannot be written to %s: %w", storeName(s), err)
	}
	return nil
}

// Probe checks before training that this node shares the store with the one that has called [Announce].
func Probe(ctx context.Context, s Store, id param.JobID) error {
	return verifyProbe(ctx, s, id, string(id)+"\n")
}

// hasAnnounced reports whether the probe file of a job names this owner.
func (o Owner) hasAnnounced(ctx context.Context, s Store, id param.JobID) bool {
	return verifyProbe(ctx, s, id, string(id)+"\n"+o.text()) == nil
}

// verifyProbe checks that the probe file of a job begins with some lines.
func verifyProbe(ctx context.Context, s Store, id param.JobID, lines string) error {
	name, err := probeFile(string(id))
	if err != nil {
		return err
	}
	in, err := s.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return param.Errorf(param.Invalid, "%s is not shared with the other nodes: it lacks the file %s that one of them wrote; set run.checkpoint.to to a directory shared by all servers, or to an s3:// prefix (%w)", storeName(s), name, err)
	}
	if err != nil {
		return param.Errorf(param.KindOf(err), "checkpoints cannot be read from %s: %w", storeName(s), err)
	}
	defer in.Close() // it was only read
	text, err := io.ReadAll(io.LimitReader(in, int64(len(lines))))
	if err != nil {
		return param.Errorf(param.KindOf(err), "checkpoints cannot be read from %s: %w", storeName(s), err)
	}
	if string(text) != lines {
		return param.Errorf(param.Corrupt, "%s returns different data than was written: %s holds %q", storeName(s), name, text)
	}
	return nil
}

// holdTries bounds the attempts of Hold to take its lock, a millisecond apart. It retries because probeHeld takes an
// exclusive lock for a moment.
const holdTries = 100

// Hold takes a shared lock on the probe file of a job, which tells other processes that the job is
// running. The lock ends with release or with the process. Object stores and some file systems have
// no locks, and Hold does nothing there.
func Hold(s Store, id param.JobID) (release func()) {
	f, err := openProbe(s, id, os.O_RDONLY)
	if err != nil {
		return func() {}
	}
	for range holdTries {
		if !errors.Is(filelock.Shared(f), filelock.ErrHeld) {
			break
		}
		time.Sleep(time.Millisecond)
	}
	return func() { f.Close() }
}

// probeHeld reports whether some process has locked the probe file of a job with Hold. An error means that this cannot
// be determined.
func probeHeld(s Store, id param.JobID) (bool, error) {
	f, err := openProbe(s, id, os.O_RDWR) // NFS needs write access for an exclusive lock
	if errors.Is(err, fs.ErrPermission) {
		f, err = openProbe(s, id, os.O_RDONLY)
	}
	if err != nil {
		return false, err
	}
	defer f.Close() // nothing was written
	if err := filelock.Exclusive(f); !errors.Is(err, filelock.ErrHeld) {
		return false, err
	}
	return true, nil
}

func openProbe(s Store, id param.JobID, flag int) (*os.File, error) {
	f, is := s.(*dirStore)
	if !is {
		return nil, errors.ErrUnsupported
	}
	path, err := f.path(probePrefix + string(id))
	if err != nil {
		return nil, err
	}
	return os.OpenFile(path, flag, 0)
}

// EndProbe removes the probe file of a job. It is no error if there is none.
func EndProbe(ctx context.Context, s Store, token string) error {
	name, err := probeFile(token)
	if err != nil {
		return err
	}
	return s.Remove(ctx, name)
}
