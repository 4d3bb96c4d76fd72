package delta

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/param"
	"parley/internal/storage/partition"
)

// Follower reads the log of a table that grows, commit by commit. It lists and replays the log only when it
// is asked for a version out of order. Only one goroutine at a time may use it.
type Follower struct {
	folder lake.Directory
	// schema has the metadata and the protocol at schemaVersion, or is nil.
	schema        *tableState
	schemaVersion int64
	// snapshot has the files at snapshotVersion, or is nil.
	snapshot        []File
	snapshotVersion int64
}

// NewFollower returns a follower of the table in a directory.
func NewFollower(folder lake.Directory) *Follower { return &Follower{folder: folder} }

// File is a data file.
type File struct {
	Path  string // as lake.Directory.Open takes it
	Bytes int64
	Rows  int64 // 0 if the log does not say
	add   *fileAction
}

func fileOf(add *fileAction) File {
	var stats struct{ NumRecords int64 }
	_ = json.Unmarshal([]byte(add.Stats), &stats) // they are optional
	add.Stats = ""
	return File{Path: partition.Unescape(add.Path), Bytes: add.Size, Rows: stats.NumRecords, add: add}
}

// Versions returns the oldest commit in the log, and the newest version.
func (f *Follower) Versions(ctx context.Context) (oldest, newest int64, err error) {
	l, err := list(ctx, f.folder)
	if err != nil {
		return 0, 0, err
	}
	if len(l.commits) == 0 {
		return l.newest() + 1, l.newest(), nil
	}
	return l.commits[0], l.newest(), nil
}

// Before returns the last version that was committed before a time, or -1 if the log has none.
func (f *Follower) Before(ctx context.Context, t time.Time) (int64, error) {
	l, err := list(ctx, f.folder)
	if err != nil {
		return 0, err
	}
	n, err := l.commitsUntil(ctx, t.UnixMilli()-1)
	if n == 0 {
		return -1, err
	}
	return l.commits[n-1], err
}

// Fingerprint returns a checksum of the beginning of a commit, which has its time. It is 0 if there is no
// such commit.
func (f *Follower) Fingerprint(ctx context.Context, version int64) (uint32, error) {
	file, err := f.folder.Open(ctx, commitPath(version))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer file.Close() // read only
	head := make([]byte, min(file.Size(), 4<<10))
	if n, err := file.ReadAt(head, 0); n < len(head) {
		return 0, err
	}
	return crc32.ChecksumIEEE(head) | 1, nil
}

// replay returns the state at a version. If the log no longer has it, errors.Is(err, fs.ErrNotExist).
func (f *Follower) replay(ctx context.Context, version int64, stats bool) (*tableState, error) {
	l, err := list(ctx, f.folder)
	if err != nil {
		return nil, err
	}
	if _, err := l.base(version); err != nil {
		return nil, fmt.Errorf("%w%.0w", err, fs.ErrNotExist)
	}
	l.stats = stats
	s, err := l.replay(ctx, version)
	if err == nil {
		f.schema, f.schemaVersion = &tableState{metaData: s.metaData, protocol: s.protocol}, version
	}
	return s, err
}

// Snapshot returns all files of a version, the oldest first. If the log no longer has the version,
// errors.Is(err, fs.ErrNotExist). The caller must not change the slice.
func (f *Follower) Snapshot(ctx context.Context, version int64) ([]File, error) {
	if f.snapshot != nil && f.snapshotVersion == version {
		return f.snapshot, nil
	}
	s, err := f.replay(ctx, version, true)
	if err != nil {
		return nil, err
	}
	f.snapshot, f.snapshotVersion = make([]File, 0, len(s.files)), version
	for _, add := range s.files {
		f.snapshot = append(f.snapshot, fileOf(add))
	}
	slices.SortFunc(f.snapshot, func(a, b File) int {
		return cmp.Or(cmp.Compare(a.add.ModificationTime, b.add.ModificationTime), strings.Compare(a.Path, b.Path))
	})
	return f.snapshot, nil
}

// ErrChangesRows marks the error of a commit that does not only append rows.
var ErrChangesRows = errors.New("updates or deletes rows, and a stream can only learn appended rows")

// Appended returns the files with new rows that a commit adds. Those of a compaction have none. The error is
// ErrChangesRows if the commit updates or deletes rows. If there is no such commit, errors.Is(err, fs.ErrNotExist).
func (f *Follower) Appended(ctx context.Context, version int64) (files []File, err error) {
	text, name, err := lake.Read(ctx, f.folder, commitPath(version))
	if err != nil {
		return nil, err
	}
	var changed tableState
	removes, operation := false, ""
	err = eachLine(text, name, func(a *action) error {
		switch {
		case a.Add != nil && a.Add.changesData():
			files = append(files, fileOf(a.Add))
		case a.Remove != nil:
			removes = removes || a.Remove.changesData()
		case a.CommitInfo != nil && a.CommitInfo.Operation != "":
			operation = fmt.Sprintf(" (%.40s)", a.CommitInfo.Operation)
		case a.Add == nil:
			return changed.apply(a)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if removes {
		return nil, param.Errorf(param.Invalid, "%s: version %d%s %w", f.folder.Name(), version, operation, ErrChangesRows)
	}
	if f.snapshot = nil; f.schema != nil && f.schemaVersion == version-1 {
		f.schema = &tableState{metaData: cmp.Or(changed.metaData, f.schema.metaData), protocol: cmp.Or(changed.protocol, f.schema.protocol)}
		f.schemaVersion = version
	}
	return files, nil
}

// Table returns a table that has some files, in their order, and the schema of a version.
func (f *Follower) Table(ctx context.Context, version int64, files []File) (*lake.Table, error) {
	if f.schema == nil || f.schemaVersion != version {
		if _, err := f.replay(ctx, version, false); err != nil {
			return nil, err
		}
	}
	s := &tableState{files: map[string]*fileAction{}, metaData: f.schema.metaData, protocol: f.schema.protocol}
	order := map[string]int{}
	for i, file := range files {
		s.files[file.add.id()], order[file.Path] = file.add, i
	}
	t, err := s.table(ctx, f.folder, version, commitPath(version))
	if err != nil {
		return nil, err
	}
	slices.SortFunc(t.Parts, func(a, b lake.DataFile) int { return order[a.Path] - order[b.Path] })
	return t, nil
}
