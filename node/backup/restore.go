package backup

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/node"
	"parley/node/raftgroup"
)

// Restore unpacks a backup into a data directory, and returns the number of jobs. Nothing is moved into place
// until the whole backup has been read. The error is Invalid if file is not a backup or dir is already in use.
func Restore(file, dir string) (jobs int, err error) {
	if err := checkUnused(dir); err != nil {
		return 0, err
	}
	f, err := os.Open(file)
	if err != nil {
		return 0, param.Errorf(param.Invalid, "%s: %w: give a file written by parley backup", file, errors.Unwrap(err))
	}
	defer f.Close() // read only
	r := tar.NewReader(f)
	if err := checkHeader(r); err != nil {
		return 0, param.Errorf(param.Invalid, "%s: %w", file, err)
	}
	if isTruncated(f) {
		return 0, fmt.Errorf("%s: corrupt backup: the file is truncated; copy it again", file)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return 0, err
	}
	temporary, err := os.MkdirTemp(dir, ".restore-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(temporary)
	if err = unpackTo(r, temporary); err == nil {
		err = restoreCredentials(temporary, dir)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w", file, err)
	}
	return restoreJobs(temporary, dir)
}

// checkUnused rejects a data directory that has jobs or belongs to a Raft group.
func checkUnused(dir string) error {
	for _, name := range jobDirs {
		if entries, err := os.ReadDir(filepath.Join(dir, name)); err == nil && len(entries) > 0 {
			return param.Errorf(param.Invalid, "%s already contains jobs: use a new directory, or remove its subdirectories %s", dir, strings.Join(jobDirs, " and "))
		}
	}
	if raftgroup.Exists(filepath.Join(dir, node.CouncilDir)) {
		return param.Errorf(param.Invalid, "%s is the data directory of a Raft group member, whose jobs come only from its group: use a new directory", dir)
	}
	return nil
}

// restoreJobs moves the jobs and models of an unpacked backup into a data directory, and counts the jobs.
func restoreJobs(unpacked, dir string) (int, error) {
	for _, name := range jobDirs {
		os.Remove(filepath.Join(dir, name)) // it is empty
		if err := os.Rename(filepath.Join(unpacked, name), filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return 0, err
		}
	}
	found, _ := os.ReadDir(filepath.Join(dir, node.CoordinatorDir)) // there may be none
	return len(found), nil
}

// restoreCredentials moves the credentials of an unpacked backup, if it has any, into a data directory.
func restoreCredentials(unpacked, dir string) error {
	from, to := filepath.Join(unpacked, node.KeysDir), filepath.Join(dir, node.KeysDir)
	if _, err := os.Stat(from); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if _, err := pki.Open(from); err != nil {
		return param.Errorf(param.Corrupt, "corrupt backup: %w", err)
	}
	if entries, err := os.ReadDir(to); err == nil && len(entries) > 0 {
		return param.Errorf(param.Invalid, "the backup has credentials, but %s already contains some, which are never overwritten: use a new directory, or move that one away", to)
	}
	os.Remove(to) // it is empty
	if err := os.Chmod(from, 0o700); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// isTruncated reports whether a tar file lacks the two empty blocks that end it. Package tar takes a
// file that is cut between two entries for a complete one.
func isTruncated(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	var end [1024]byte
	_, err = f.ReadAt(end[:], info.Size()-int64(len(end)))
	return err != nil || end != [1024]byte{}
}

// jobDirs are the subdirectories of a data directory that hold the jobs and their models.
var jobDirs = []string{node.CoordinatorDir, node.ModelsDir}

// checkHeader reads and validates the first entry of a backup.
func checkHeader(r *tar.Reader) error {
	var head header
	h, err := r.Next()
	if err != nil || h.Name != headerFile {
		return errors.New("not a backup: give a file written by parley backup")
	}
	if err := json.NewDecoder(io.LimitReader(r, 1<<20)).Decode(&head); err != nil {
		return fmt.Errorf("corrupt backup: %w", err)
	}
	if head.Format > latestFormat {
		return fmt.Errorf("the backup has format %d, but this version of Parley reads only up to %d: use version %s or later", head.Format, latestFormat, head.Parley)
	}
	return nil
}

// unpackTo extracts the remaining entries of a backup into a directory.
func unpackTo(r *tar.Reader, dir string) error {
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("corrupt backup: %w", err)
		}
		if top, _, _ := strings.Cut(h.Name, "/"); !filepath.IsLocal(h.Name) || top != node.KeysDir && !slices.Contains(jobDirs, top) || h.Typeflag != tar.TypeReg {
			return fmt.Errorf("unexpected file %q in the backup", h.Name)
		}
		path := filepath.Join(dir, h.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) // data URLs may contain passwords
		if err != nil {
			return err
		}
		_, err = io.Copy(f, r)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
}
