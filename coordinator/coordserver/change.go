package coordserver

// This file writes to the job store. The storeWriter passes each StoreChange to jobStore.commit. A single coordinator
// applies it directly. In a Raft group it becomes a log entry, as JSON, and package node/rafthost calls ApplyEntry with
// it on every coordinator, the leader included.
//
// A job's directory has state.json, the event log (eventsFile), the manifests of its training and test data (trainFile
// and testFile), and files with the parts of its large dictionaries. The outcome (outcomeFile) is written when the job
// ends. The roster is the list of the cluster's current and lost nodes, in one file beside the directory of jobs.

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/renameio/v2"

	"parley/internal/param"
	"parley/internal/storage/diskspace"
)

// StoreChange is an update of the files in a job's directory of the job store. Applying it is idempotent, since a Raft
// log may be replayed.
type StoreChange struct {
	Job    string      `json:"job"`              // the job's ID, which is the name of its directory
	Remove bool        `json:"remove,omitempty"` // the directory is deleted
	Files  []FileWrite `json:"files,omitempty"`  // are written in this order
	// SetAside, if not empty, moves the job's directory away before the files are written. It is the new name, within
	// the directory that ends in BrokenSuffix.
	SetAside string `json:"set_aside,omitempty"`
	// Roster replaces the list of nodes. Such a change has no job.
	Roster json.RawMessage `json:"roster,omitempty"`
}

// BrokenSuffix names the directory, beside that of the jobs, with stored jobs that could not be loaded.
const BrokenSuffix = ".broken"

// FileWrite writes a file in a job's directory, or a piece of one.
type FileWrite struct {
	Name string `json:"name"`           // the file's name in the job's directory
	At   int64  `json:"at,omitempty"`   // the offset in bytes of the piece or events; the file is cut there
	More bool   `json:"more,omitempty"` // more pieces follow
	Of   string `json:"of,omitempty"`   // the checksum of the whole file if this is a piece, else ""
	Data []byte `json:"data"`           // the whole file, the piece, or the new events
}

// pieceBytes bounds the size of the file pieces in one change. Raft's heartbeats queue behind a log entry, so an entry
// must be sent, logged and applied well within the election timeout.
const pieceBytes = 1 << 20

// split cuts each file above size bytes into pieces, and returns the changes to apply in order. The last one has the
// final piece of every file, so the files are still completed together and in their order. Events are never cut, since
// they are appended in place.
func (c StoreChange) split(size int) (all []StoreChange) {
	last := StoreChange{Job: c.Job, Remove: c.Remove, Roster: c.Roster}
	for _, f := range c.Files {
		if f.Name != eventsFile && len(f.Data) > size {
			f.Of = fmt.Sprintf("%016x", crc64.Checksum(f.Data, crc64.MakeTable(crc64.ECMA)))
			for ; len(f.Data) > size; f.At, f.Data = f.At+int64(size), f.Data[size:] {
				piece := FileWrite{Name: f.Name, At: f.At, More: true, Of: f.Of, Data: f.Data[:size]}
				all = append(all, StoreChange{Job: c.Job, Files: []FileWrite{piece}})
			}
		}
		last.Files = append(last.Files, f)
	}
	all = append(all, last)
	all[0].SetAside = c.SetAside
	return all
}

// Apply applies the change to a directory of jobs.
func (c StoreChange) Apply(dir string) error {
	if c.Roster != nil {
		return renameio.WriteFile(dir+rosterSuffix, c.Roster, 0o600, renameio.WithTempDir(filepath.Dir(dir)))
	}
	if c.Job == "" || filepath.Base(c.Job) != c.Job || c.Job == ".." {
		return param.Errorf(param.Invalid, "invalid job ID %q", c.Job)
	}
	if c.SetAside != "" {
		err := moveOnce(filepath.Join(dir, c.Job), filepath.Join(dir+BrokenSuffix, filepath.Base(c.SetAside)))
		if err != nil {
			return err
		}
	}
	dir = filepath.Join(dir, c.Job)
	if c.Remove {
		return os.RemoveAll(dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, f := range c.Files {
		if err := f.apply(dir); err != nil {
			return err
		}
	}
	if c.Ends() {
		// Only a running job needs its manifests and dictionaries, which may be large.
		for _, name := range []string{trainFile, testFile} {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
		return eachPartFile(dir, os.Remove)
	}
	return nil
}

// moveOnce moves a directory, unless it is missing or was moved before.
func moveOnce(from, to string) error {
	err := os.MkdirAll(filepath.Dir(to), 0o700)
	if err == nil {
		err = os.Rename(from, to)
	}
	if errors.Is(err, os.ErrExist) || errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// apply writes to a job's directory. Events are appended in place, and any other file is replaced atomically. Pieces
// are collected in a temporary file whose name has the checksum, so that those of two versions never mix.
func (f FileWrite) apply(dir string) error {
	path := filepath.Join(dir, f.Name)
	switch {
	case f.Name == eventsFile:
		return writeAt(path, f.At, f.Data, 0o600)
	case f.Of == "": // readable only by its owner, since state.json has the job's secret
		return renameio.WriteFile(path, f.Data, 0o600, renameio.WithTempDir(dir))
	}
	part := path + "." + f.Of + ".part"
	if _, err := os.Stat(part); f.At > 0 && errors.Is(err, os.ErrNotExist) {
		return nil // a repeated piece of a completed file
	}
	err := writeAt(part, f.At, f.Data, 0o600)
	if err == nil && !f.More {
		err = os.Rename(part, path)
	}
	return err
}

// writeAt truncates a file at an offset, and appends data.
func writeAt(path string, at int64, data []byte, mode os.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, mode)
	if err != nil {
		return err
	}
	if err = f.Truncate(at); err == nil {
		_, err = f.WriteAt(data, at)
	}
	if err == nil { // sync, because the Raft log may drop this entry once it is applied
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Ends reports whether a job is over with the change.
func (c StoreChange) Ends() bool {
	return slices.ContainsFunc(c.Files, func(f FileWrite) bool { return f.Name == outcomeFile })
}

// ApplyEntry applies a change that a CommitFunc has received, and returns it.
func ApplyEntry(dir string, entry []byte) (c StoreChange, err error) {
	if err := json.Unmarshal(entry, &c); err != nil {
		return c, param.Errorf(param.Invalid, "this version of Parley cannot read a Raft log entry: %w", err)
	}
	return c, diskspace.Retry(dir, func() error { return c.Apply(dir) })
}

// commit persists a change, through the Raft group if there is one. The function commit is unused without a group. On a
// full disk, diskspace.Retry has caches give way and writes again.
func (st *jobStore) commit(c StoreChange, commit CommitFunc) error {
	for _, piece := range c.split(pieceBytes) {
		if !st.replicated() {
			if err := diskspace.Retry(st.dir, func() error { return piece.Apply(st.dir) }); err != nil {
				return err
			}
			continue
		}
		entry, err := json.Marshal(piece)
		if err == nil {
			err = commit(entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
