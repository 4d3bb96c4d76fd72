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
	// The owner has a file of its own, because older releases expect the probe file to contain only its token.
	ownerPrefix = "owner-"
)

func probeFile(token string) (string, error) {
	if len(token) > longestToken || !tokens.MatchString(token) {
		return "", param.Errorf(param.Invalid, "%q is not a valid probe name: use letters, digits, dots, - and _", token)
	}
	return probePrefix + token, nil
}

// Probe checks before training that nodes share the store. With write it creates a file named after the token, which
// must be new. Without, it looks for that file from another node.
func Probe(ctx context.Context, s Store, token string, write bool) error {
	name, err := probeFile(token)
	if err != nil {
		return err
	}
	if write {
		err = s.Write(ctx, name, Text(token))
		if err != nil {
			return param.Errorf(param.KindOf(err), "checkpoints cannot be written to %s: %w", storeName(s), err)
		}
		return nil
	}
	return verifyProbe(ctx, s, name, token)
}

// verifyProbe checks that a file has the expected content.
func verifyProbe(ctx context.Context, s Store, name, token string) error {
	in, err := s.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return param.Errorf(param.Invalid, "%s is not shared with the other nodes: it lacks the file %s that one of them wrote; set run.checkpoint.to to a directory shared by all servers, or to an s3:// prefix (%w)", storeName(s), name, err)
	}
	if err != nil {
		return param.Errorf(param.KindOf(err), "checkpoints cannot be read from %s: %w", storeName(s), err)
	}
	defer in.Close() // it was only read
	text, err := io.ReadAll(io.LimitReader(in, int64(len(token))+1))
	if err != nil {
		return param.Errorf(param.KindOf(err), "checkpoints cannot be read from %s: %w", storeName(s), err)
	}
	if string(text) != token {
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

// EndProbe removes the file of a probe, and that of [Announce]. It is no error if there is none.
func EndProbe(ctx context.Context, s Store, token string) error {
	name, err := probeFile(token)
	if err != nil {
		return err
	}
	if _, locks := s.(*dirStore); locks {
		err = s.Remove(ctx, ownerPrefix+token)
	}
	return errors.Join(err, s.Remove(ctx, name))
}
