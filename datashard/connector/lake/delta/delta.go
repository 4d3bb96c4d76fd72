// Package delta reads the transaction log of a Delta table, to find the files and rows of one
// version (https://github.com/delta-io/delta/blob/master/PROTOCOL.md).
//
// datashard calls Read for one version, and datashard/connector/stream uses a Follower for a table that grows.
package delta

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/param"
)

// Log is the directory that makes a directory a Delta table.
const Log = "_delta_log"

// transactionLog lists the commits and checkpoints in _delta_log.
type transactionLog struct {
	folder      lake.Directory
	commits     []int64                // the versions with a commit, ascending
	checkpoints map[int64][]checkpoint // by version
	stats       bool                   // whether the statistics of data files are read
}

// checkpoint is the complete state of the table at one version, in one or more files.
type checkpoint struct {
	parts int // how many files there must be
	files []string
}

var (
	commitName     = regexp.MustCompile(`^(\d{20})\.json$`)
	checkpointName = regexp.MustCompile(`^(\d{20})\.checkpoint(?:\.(\d{10})\.(\d{10})|\.[0-9a-fA-F-]{36})?\.(?:parquet|json)$`)
)

// Read returns a version of the table in a directory. Errors are Invalid or Corrupt, and those of
// the directory.
func Read(ctx context.Context, folder lake.Directory, want lake.VersionSelector) (*lake.Table, error) {
	l, err := list(ctx, folder)
	if err != nil {
		return nil, err
	}
	l.stats = want.Known
	version := l.newest()
	switch {
	case want.Name != "":
		return nil, param.Errorf(param.Invalid, "%s: the versions of a Delta table have numbers, not names such as %s: the newest one is %d", folder.Name(), want.Name, version)
	case want.Version != nil:
		version = *want.Version
	case want.AsOf != nil:
		if version, err = l.asOf(ctx, *want.AsOf); err != nil {
			return nil, err
		}
	}
	s, err := l.replay(ctx, version)
	if err != nil {
		return nil, err
	}
	return s.table(ctx, folder, version, l.name(version))
}

func list(ctx context.Context, folder lake.Directory) (*transactionLog, error) {
	names, err := folder.List(ctx, Log)
	if err != nil {
		return nil, err
	}
	l := &transactionLog{folder: folder, checkpoints: map[int64][]checkpoint{}}
	slices.Sort(names)
	for _, name := range names {
		if m := commitName.FindStringSubmatch(name); m != nil {
			l.commits = append(l.commits, number(m[1]))
		}
		m := checkpointName.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		version, path := number(m[1]), Log+"/"+name
		all := l.checkpoints[version]
		if n := len(all); m[3] != "" && n > 0 && int64(all[n-1].parts) == number(m[3]) && len(all[n-1].files) == int(number(m[2]))-1 {
			all[n-1].files = append(all[n-1].files, path)
			continue
		}
		l.checkpoints[version] = append(all, checkpoint{parts: int(max(1, number(m[3]))), files: []string{path}})
	}
	for version, all := range l.checkpoints {
		if all = slices.DeleteFunc(all, func(c checkpoint) bool { return len(c.files) != c.parts }); len(all) == 0 {
			delete(l.checkpoints, version) // one that was never finished
			continue
		}
		l.checkpoints[version] = all
	}
	if len(l.commits) == 0 && len(l.checkpoints) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: the log of the Delta table (%s) has no commit: copy the table again", folder.Name(), Log)
	}
	return l, nil
}

// number parses digits that a regular expression has matched. It returns 0 for an empty string.
func number(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

func (l *transactionLog) newest() int64 {
	newest := int64(-1)
	if n := len(l.commits); n > 0 {
		newest = l.commits[n-1]
	}
	for version := range l.checkpoints {
		newest = max(newest, version)
	}
	return newest
}

// name returns the path of the file that has made a version.
func (l *transactionLog) name(version int64) string {
	if _, found := slices.BinarySearch(l.commits, version); !found && len(l.checkpoints[version]) > 0 {
		return l.checkpoints[version][0].files[0]
	}
	return commitPath(version)
}

func commitPath(version int64) string { return fmt.Sprintf("%s/%020d.json", Log, version) }

// base returns the version from which commits are replayed to reach the given one: that of the newest checkpoint at or
// before it, or -1 to start from an empty table. It fails if one of these commits is missing.
func (l *transactionLog) base(version int64) (int64, error) {
	base := int64(-1)
	for checkpointed := range l.checkpoints {
		if checkpointed <= version {
			base = max(base, checkpointed)
		}
	}
	for v := version; v > base; v-- {
		if _, found := slices.BinarySearch(l.commits, v); !found {
			return 0, l.missing(version, v)
		}
	}
	return base, nil
}

// missing is the error of a version whose commits are not all there.
func (l *transactionLog) missing(version, commit int64) error {
	var readable []string
	last := int64(-2)
	versions := slices.AppendSeq(slices.Clone(l.commits), maps.Keys(l.checkpoints))
	slices.Sort(versions)
	for _, v := range slices.Compact(versions) {
		if len(l.checkpoints[v]) > 0 || v == 0 || v == last+1 {
			readable, last = append(readable, strconv.FormatInt(v, 10)), v
		}
	}
	switch name := l.folder.Name(); {
	case len(readable) == 0:
		return param.Errorf(param.Invalid, "%s: the log of the Delta table lacks %s, and there is no checkpoint: copy the whole directory %s again", name, commitPath(commit), Log)
	case version > l.newest() || version < 0:
		return param.Errorf(param.Invalid, "%s: the Delta table has no version %d: choose one of %s", name, version, lake.Nearest(readable))
	case len(l.commits) > 0 && commit > l.commits[0]:
		return param.Errorf(param.Invalid, "%s: the log of the Delta table lacks %s, so version %d cannot be read: copy the directory %s again, or choose one of the versions %s", name, commitPath(commit), version, Log, lake.Nearest(readable))
	default:
		return param.Errorf(param.Invalid, "%s: version %d of the Delta table no longer exists, since its log was cleaned up: choose one of the versions %s", name, version, lake.Nearest(readable))
	}
}

// commitsUntil counts the commits up to a time in milliseconds since 1970. The times of commits ascend.
func (l *transactionLog) commitsUntil(ctx context.Context, at int64) (n int, failed error) {
	n = sort.Search(len(l.commits), func(i int) bool {
		t, err := l.time(ctx, l.commits[i])
		failed = errors.Join(failed, err)
		return t > at
	})
	return n, failed
}

// asOf returns the version that was the newest at a time in milliseconds since 1970.
func (l *transactionLog) asOf(ctx context.Context, at int64) (int64, error) {
	n, err := l.commitsUntil(ctx, at)
	if err != nil {
		return 0, err
	}
	if n == 0 {
		if len(l.commits) == 0 {
			return 0, param.Errorf(param.Invalid, "%s: the log of the Delta table has no commit with a timestamp: give a version instead", l.folder.Name())
		}
		first, err := l.time(ctx, l.commits[0])
		if err != nil {
			return 0, err
		}
		return 0, param.Errorf(param.Invalid, "%s: the oldest version of the Delta table with a known timestamp is %d, from %s: give a later time, or a version", l.folder.Name(), l.commits[0], time.UnixMilli(first).UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	return l.commits[n-1], nil
}

// time returns when a version was committed, as the commit says.
func (l *transactionLog) time(ctx context.Context, version int64) (int64, error) {
	at := int64(math.MinInt64)
	err := l.eachAction(ctx, []string{commitPath(version)}, func(a *action) error {
		if i := a.CommitInfo; i != nil {
			at = i.Timestamp
			if i.InCommitTimestamp != nil {
				at = *i.InCommitTimestamp
			}
		}
		return nil
	})
	if err == nil && at == math.MinInt64 {
		err = param.Errorf(param.Invalid, "%s: %s has no timestamp for version %d: give a version instead of a time", l.folder.Name(), commitPath(version), version)
	}
	return at, err
}
