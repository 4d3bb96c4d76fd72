package stream

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"parley/internal/param"
	"parley/internal/storage/datafile"
	"parley/internal/stream/segment"
)

// badStart is the error of a start that a source does not have.
func badStart(source, format string, args ...any) error {
	return param.Errorf(param.Invalid, "data.train.start: %s: "+format, append([]any{source}, args...)...)
}

// Seek implements [Source]. An offset is a table version, as reports show it, and reading starts after that version.
func (d *deltaTable) Seek(ctx context.Context, start segment.Start) (Position, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m, err := d.startMark(ctx, start)
	if err == nil {
		m.commit, err = d.log.Fingerprint(ctx, m.version)
	}
	if err != nil {
		return Position{}, unreadable(err)
	}
	return Position{Offsets: map[string]Offset{deltaPartition: m.offset()}}, nil
}

func (d *deltaTable) startMark(ctx context.Context, start segment.Start) (deltaMark, error) {
	oldest, newest, err := d.log.Versions(ctx)
	whole := deltaMark{version: newest, snapshot: true}
	m := deltaMark{version: newest, files: allFiles}
	switch {
	case err != nil || start.Latest:
		return m, err
	case start.IsEarliest():
		return whole, nil
	case len(start.Offsets) > 0:
		least := max(0, oldest-1)
		m.version, err = strconv.ParseInt(start.Offsets[deltaPartition], 10, 64)
		if err != nil || len(start.Offsets) > 1 || m.version < least || m.version > newest {
			return m, badStart(d.dir.Name(), "there is no such partition or version: write {%s: VERSION}, from %d to %d",
				deltaPartition, least, newest)
		}
		return m, nil
	}
	m.version, err = d.log.Before(ctx, start.Time)
	switch {
	case err != nil || m.version >= 0:
		return m, err
	case oldest > 0:
		return m, badStart(d.dir.Name(), "the log begins after that time, with version %d: give a later time, or earliest", oldest)
	}
	return whole, nil
}

// Seek implements [Source]. The offset of a shard is a sequence number or a count of records.
func (k *kinesis) Seek(ctx context.Context, start segment.Start) (Position, error) {
	var trimmed bool
	p, err := k.position(ctx, func(s shard, now time.Time) shardMark {
		horizon := now.Add(-k.mu.summary.retention())
		trimmed = k.mu.summary.StreamCreationTimestamp.millis() < horizon.UnixMilli()
		switch {
		// The mark is a time, since Kinesis does not report the last sequence number of a shard.
		case start.Latest || start.Time.After(now):
			return shardMark{since: now.UnixMilli() + 1, seen: now.UnixMilli(), ended: s.closed()}
		case start.Time.After(horizon):
			return shardMark{since: start.Time.UnixMilli(), seen: start.Time.UnixMilli()}
		}
		return shardMark{}
	})
	if err != nil {
		return p, err
	}
	for _, id := range slices.Sorted(maps.Keys(start.Offsets)) {
		if _, exists := p.Offsets[id]; !exists {
			return p, badStart(k.name, "there is no shard %q: choose from %v", id, slices.Sorted(maps.Keys(p.Offsets)))
		}
		m, err := k.seekShard(ctx, id, start.Offsets[id], trimmed)
		if err != nil {
			return p, err
		}
		p.Offsets[id] = m.offset()
	}
	return p, nil
}

func (k *kinesis) seekShard(ctx context.Context, id, offset string, trimmed bool) (shardMark, error) {
	c := &shardCursor{shard: id}
	count, err := strconv.ParseInt(offset, 10, 64)
	if err != nil { // sequence numbers have more than 50 digits
		c.first = offset
		err = k.skipTo(ctx, c, 1)
		if param.KindOf(err) == param.Invalid || err == nil && c.at.last != offset {
			err = badStart(k.name, "%s has no record with the sequence number %q: correct it, or give a time", id, offset)
		}
		return shardMark{first: offset, seen: c.at.seen}, err
	}
	if trimmed && count > 0 {
		return c.at, badStart(k.name, "records may have expired, so they cannot be counted: give a time, or sequence numbers")
	}
	err = k.skipTo(ctx, c, count)
	if err == nil && c.at.count != count {
		err = badStart(k.name, "%s does not have %d records: correct the offset, or give a time", id, count)
	}
	return c.at, err
}

// Seek implements [Source]. Its offsets are always at row boundaries, whereas Latest may point into a row that is still
// being written.
func (d *directory) Seek(ctx context.Context, start segment.Start) (Position, error) {
	if start.IsEarliest() {
		return Position{}, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	files, err := d.list(ctx)
	if err != nil {
		return Position{}, err
	}
	if len(start.Offsets) > 0 {
		return d.seekOffsets(ctx, files, start.Offsets)
	}
	if !start.Latest {
		files = slices.DeleteFunc(files, func(f listedFile) bool { return !time.Unix(0, f.Time).Before(start.Time) })
	}
	p, err := d.positionAfter(ctx, files)
	if err != nil {
		return p, err
	}
	const likelyOpen = 16 // only the newest files, and those just written, are checked for a partial row
	for i, f := range files {
		_, named := p.Offsets[f.Name]
		if !named || i < len(files)-likelyOpen && d.now().Sub(time.Unix(0, f.Time)) > quietTorn {
			continue
		}
		m, err := d.rowEnd(ctx, f, f.size)
		if err != nil {
			return p, unreadable(err)
		}
		p.Offsets[f.Name] = m.offset()
	}
	return p, nil
}

func (d *directory) seekOffsets(ctx context.Context, files []listedFile, offsets map[string]string) (Position, error) {
	var old oldFiles
	p := Position{Offsets: map[string]Offset{}}
	for _, f := range files {
		text, named := offsets[f.Name]
		if !named {
			if len(offsets) >= d.keep && len(p.Offsets) == 0 { // a report names only the newest files
				old.add(f)
				old.Newest = f.fileOrder
			}
			continue
		}
		at, malformed := strconv.ParseInt(text, 10, 64)
		m, err := d.rowEnd(ctx, f, min(max(at, 0), f.size))
		if err != nil {
			return p, unreadable(err)
		}
		if malformed != nil || m.at != at {
			return p, badStart(d.Path.String(), "%s cannot be read from byte %s: give the end of a row or of the file, such as %d",
				f.Name, text, m.at)
		}
		p.Offsets[f.Name] = m.offset()
	}
	for _, name := range slices.Sorted(maps.Keys(offsets)) {
		if _, found := p.Offsets[name]; !found {
			return p, badStart(d.Path.String(), "there is no data file %q: give its path below the directory, or leave it out", name)
		}
	}
	old.index(files, d.remote)
	p.State = encodeState(old)
	return p, nil
}

// rowEnd returns the last mark of a file, up to an offset, at which reading can continue.
func (d *directory) rowEnd(ctx context.Context, f listedFile, end int64) (fileMark, error) {
	m := fileMark{time: f.Time}
	if d.remote {
		if end == f.size {
			m.at = end
		}
		return d.sealed(ctx, f, m)
	}
	file, err := d.open(ctx, f.Name)
	if err != nil {
		return m, err
	}
	defer file.Close() // read only
	head, err := bytesAt(file, 0, datafile.HeadBytes)
	if err != nil {
		return m, err
	}
	var torn bool
	format := d.lineFormat(f.Name, head)
	if format == "" {
		torn = datafile.TypeOf(head) != nil && !looksComplete(newSection(f.Name, file, f.size), head)
	} else {
		rest, err := cutLines(file, &m, end, format, &Limit{Rows: math.MaxInt64, Bytes: math.MaxInt64})
		if err != nil {
			return m, err
		}
		torn = isTorn(rest, head, format)
	}
	if end == f.size && !torn {
		m.at = end
	}
	return d.sealed(ctx, f, m)
}
