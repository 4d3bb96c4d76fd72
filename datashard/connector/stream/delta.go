package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"parley/datashard"
	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/delta"
	"parley/internal/param"
	"parley/internal/stream/segment"
)

// deltaTable is a Source for a Delta table: a snapshot of the version at which reading began, and then the
// files that each commit appends. It has one partition.
type deltaTable struct {
	Config
	dir lake.Directory

	mu     sync.Mutex // one call at a time
	log    *delta.Follower
	newest int64 // the last version that is known to exist
}

const deltaPartition = "table"

// deltaMark is an Offset in a Delta table.
type deltaMark struct {
	version int64
	// files is how many of the version's files have been read, or allFiles. A version's files are all those of the
	// table if snapshot is set, and otherwise those that its commit appends.
	files    int
	snapshot bool
	commit   uint32 // the fingerprint of the version's commit, 0 if it has none
}

const allFiles = -1

func deltaMarkOf(o Offset) deltaMark {
	m := deltaMark{version: o.At}
	_, _ = fmt.Sscanf(o.Token, "%d %t %x", &m.files, &m.snapshot, &m.commit) // written by offset
	return m
}

func (m deltaMark) offset() Offset {
	return Offset{At: m.version, Token: fmt.Sprintf("%d %t %x", m.files, m.snapshot, m.commit)}
}

func (d *deltaTable) Close() error { return nil }

func (d *deltaTable) Latest(ctx context.Context) (Position, error) {
	return d.Seek(ctx, segment.Start{Latest: true})
}

// filesOf returns all files of a mark's version. If the log lacks it, errors.Is(err, fs.ErrNotExist).
func (d *deltaTable) filesOf(ctx context.Context, m deltaMark) ([]delta.File, error) {
	if m.snapshot {
		return d.log.Snapshot(ctx, m.version)
	}
	return d.log.Appended(ctx, m.version)
}

// check verifies that the table has not been replaced since the mark was taken. It reports whether the log still has
// the mark's commit.
func (d *deltaTable) check(ctx context.Context, m deltaMark) (exists bool, err error) {
	commit, err := d.log.Fingerprint(ctx, m.version)
	replaced := commit != 0 && m.commit != 0 && commit != m.commit
	if err == nil && commit == 0 {
		_, d.newest, err = d.log.Versions(ctx)
		replaced = d.newest < m.version
	}
	if err == nil && replaced {
		err = param.Errorf(param.Invalid, "%s: the table was deleted and recreated, or is another one, since it does not have the version %d that was read: train into a new output", d.dir.Name(), m.version)
	}
	return commit != 0, err
}

func (d *deltaTable) Cut(ctx context.Context, from Position, until *Position, limit Limit) (Segment, error) {
	offset, known := from.Offsets[deltaPartition]
	if !known && len(from.Offsets) > 0 {
		return Segment{}, param.Errorf(param.Invalid, "%s: the stored position is not one of a Delta table: train into a new output", d.dir.Name())
	} else if !known {
		return cutFromEarliest(ctx, d, until, limit)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &deltaCut{deltaTable: d, from: deltaMarkOf(offset), at: deltaMarkOf(offset), until: until, budget: limit.withDefaults()}
	end, err := c.run(ctx)
	if err == nil && !end && d.newest <= c.at.version {
		_, d.newest, err = d.log.Versions(ctx)
	}
	if err != nil {
		return Segment{}, unreadable(err)
	}
	s := Segment{Skipped: c.skipped, Lag: Lag{Behind: max(0, d.newest-c.at.version), Unit: "versions"}, Last: end && until != nil}
	if c.at.files != allFiles {
		s.Lag.Behind++
	}
	if c.at.offset() != offset {
		s.Ranges = []Range{{Partition: deltaPartition, From: c.from.offset(), To: c.at.offset()}}
	}
	return s, nil
}

// deltaCut is a call of Cut in progress.
type deltaCut struct {
	*deltaTable
	from, at deltaMark
	until    *Position
	budget   Limit
	taken    int // files and commits
	skipped  []GoneError
}

// run adds files to the segment until its limit is reached or the table has no more, and reports whether it has no
// more.
func (c *deltaCut) run(ctx context.Context) (end bool, err error) {
	exists, err := c.check(ctx, c.at)
	for ; err == nil; c.taken++ {
		m := c.at
		if m.files == allFiles {
			if c.until != nil && m.version >= c.until.Offsets[deltaPartition].At {
				return true, nil
			}
			m = deltaMark{version: m.version + 1}
			if m.commit, err = c.log.Fingerprint(ctx, m.version); err != nil {
				break
			}
			// A missing commit is either not yet written or already cleaned up. Cleanup removes the oldest commits
			// first, so if the previous commit exists, this one is not yet written.
			if m.commit == 0 && c.until == nil && (exists || c.newest < m.version) {
				return true, nil
			}
		}
		if c.full() {
			return false, nil
		}
		if err = c.take(ctx, m); err != nil && c.at != c.from && !param.IsUnavailable(err) {
			return false, nil // return the rows before the error; the next Cut reports it
		}
		exists = c.at.commit != 0
	}
	return false, err
}

func (c *deltaCut) full() bool {
	return c.budget.Rows <= 0 || c.budget.Bytes <= 0 || c.taken >= segmentFiles
}

// take adds the files of a version from a mark on.
func (c *deltaCut) take(ctx context.Context, m deltaMark) error {
	files, err := c.filesOf(ctx, m)
	if errors.Is(err, delta.ErrChangesRows) {
		lost := gone(c.dir.Name(), deltaPartition, m.version, m.version+1, "%v", err)
		if !c.SkipGone {
			lost.Message += ": set data.train.on_gap to skip to pass over such commits, or train into a new output"
		}
		m.files = allFiles
		return c.skip(lost, m)
	}
	if errors.Is(err, fs.ErrNotExist) {
		lost, oldest, err := c.cleanedUp(ctx, m.version)
		if err != nil {
			return err
		}
		return c.skip(lost, deltaMark{version: max(oldest-1, m.version), files: allFiles})
	}
	for err == nil && m.files < len(files) && !c.full() {
		f := files[m.files]
		if m.files++; c.SkipGone {
			var lost *GoneError
			if err = c.exists(ctx, m.version, f); errors.As(err, &lost) {
				err = c.skip(lost, m)
				c.taken++
				continue
			}
		}
		if err == nil {
			c.at, c.taken = m, c.taken+1
			c.budget.Rows, c.budget.Bytes = c.budget.Rows-f.Rows, c.budget.Bytes-f.Bytes
		}
	}
	if err == nil && m.files >= len(files) {
		m.files = allFiles
		c.at = m
	}
	return err
}

// skip moves the segment's start past deleted data, to the mark to. It returns lost instead if SkipGone is not set, or
// if the segment already has rows.
func (c *deltaCut) skip(lost *GoneError, to deltaMark) error {
	if !c.SkipGone || c.at != c.from {
		return lost
	}
	c.from, c.at, c.skipped = to, to, append(c.skipped, *lost)
	return nil
}

// cleanedUp describes a version that the log no longer has.
func (d *deltaTable) cleanedUp(ctx context.Context, version int64) (lost *GoneError, oldest int64, err error) {
	oldest, _, err = d.log.Versions(ctx)
	name := d.dir.Name()
	return gone(name, deltaPartition, version, oldest, "%s: version %d can no longer be read, and the oldest commit in the log is %d, so it was cleaned up before its rows were learned: raise delta.logRetentionDuration", name, version, oldest), oldest, err
}

// exists returns a GoneError if a data file was deleted.
func (d *deltaTable) exists(ctx context.Context, version int64, f delta.File) error {
	file, err := d.dir.Open(ctx, f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return gone(d.dir.Name(), deltaPartition, version, "", "%s: the file %s of version %d is missing, so VACUUM has deleted it before its rows were learned: raise the retention of VACUUM", d.dir.Name(), f.Path, version)
	}
	if err != nil {
		return err
	}
	return file.Close()
}

func (d *deltaTable) Read(ctx context.Context, s Segment) (*Data, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	data := &Data{name: d.dir.Name(), files: datashard.Selection{Directory: d.dir}}
	if s.Empty() {
		return data, nil
	}
	from, to := deltaMarkOf(s.Ranges[0].From), deltaMarkOf(s.Ranges[0].To)
	if _, err := d.check(ctx, to); err != nil {
		return nil, unreadable(err)
	}
	var all []delta.File
	var err error
	for m := from; m.version <= to.version && err == nil; m = (deltaMark{version: m.version + 1}) {
		all, err = d.appendFiles(ctx, all, m, to)
	}
	for _, f := range all {
		data.size.Bytes += f.Bytes
	}
	if err == nil && len(all) > 0 {
		data.size.Files = 1
		data.files.Table, err = d.log.Table(ctx, to.version, all)
	}
	if err != nil {
		return nil, unreadable(err)
	}
	return data, nil
}

// appendFiles appends the files of one version that lie between two marks.
func (d *deltaTable) appendFiles(ctx context.Context, dst []delta.File, from, to deltaMark) ([]delta.File, error) {
	if from.files == allFiles {
		return dst, nil
	}
	files, err := d.filesOf(ctx, from)
	if errors.Is(err, fs.ErrNotExist) {
		lost, _, err := d.cleanedUp(ctx, from.version)
		return nil, cmp.Or(err, error(lost))
	}
	if from.version == to.version && to.files != allFiles {
		files = files[:min(to.files, len(files))]
	}
	files = files[min(from.files, len(files)):]
	for i := 0; i < len(files) && err == nil; i++ {
		err = d.exists(ctx, from.version, files[i])
	}
	return append(dst, files...), err
}
