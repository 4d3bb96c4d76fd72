package stream

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/datashard"
	"parley/datashard/lake"
	"parley/internal/datafile"
	"parley/internal/param"
)

const (
	// A file that may be incomplete is taken as it is when it has not changed for this long. A job
	// that has an end waits less.
	quietForever, quietUntil = 30 * time.Second, 2 * time.Second
	// quietTorn is the same for one that is certainly incomplete. A job that has an end leaves it to the next one.
	quietTorn = 10 * time.Minute
	// segmentFiles bounds the files of a segment, which are all open while it is read.
	segmentFiles = 128
)

// directory is a Source whose partitions are files, in the order of their modification times. Local plain
// text is read line by line as it grows, and other files once they are complete.
type directory struct {
	Config
	root    string // ends with a slash, or is empty; the names of files follow it
	pattern string // a glob, or root
	remote  bool
	keep    int // recentFiles
	now     func() time.Time

	mu      sync.Mutex // one listing at a time
	spark   sparkLog
	waiting map[listedFile]time.Time // since when incomplete files are as they are
}

func openDirectory(c Config) (Source, error) {
	scheme, _ := lake.Scheme(c.Path)
	d := &directory{Config: c, pattern: c.Path, remote: scheme != "", keep: recentFiles, now: time.Now}
	glob := strings.IndexAny(c.Path, "*?[")
	if d.remote && (c.Options.Remote == nil || strings.HasPrefix(scheme, "http")) {
		return nil, param.Errorf(param.Invalid, "%s URLs cannot be read as a stream: give a directory, a Delta table, or a kafka:// or kinesis:// URL", scheme)
	}
	if !d.remote {
		d.pattern = filepath.Clean(c.Path)
		switch info, err := os.Stat(c.Path); {
		case err == nil && info.IsDir():
			glob = -1
		case err == nil:
			glob = len(d.pattern)
		case glob < 0:
			return nil, param.Errorf(param.Invalid, "%s: no such file or directory: correct the path, or create the directory", c.Path)
		default:
			glob = strings.IndexAny(d.pattern, "*?[")
		}
	}
	if glob < 0 {
		d.pattern = strings.TrimRight(d.pattern, "/") + "/"
		glob = len(d.pattern)
	}
	d.root = d.pattern[:strings.LastIndexByte(d.pattern[:glob], '/')+1]
	return d, nil
}

func (d *directory) Close() error { return nil }

func (d *directory) Earliest(context.Context) (Position, error) { return Position{}, nil }

func (d *directory) Latest(ctx context.Context) (Position, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	files, err := d.list(ctx)
	if err != nil {
		return Position{}, err
	}
	return d.positionAfter(ctx, files)
}

// positionAfter returns the position after the last bytes of some files.
func (d *directory) positionAfter(ctx context.Context, files []listedFile) (Position, error) {
	var old oldFiles
	offsets := map[string]Offset{}
	for i, f := range files {
		if i < len(files)-d.keep {
			old.add(f)
			old.Newest = f.fileOrder
			continue
		}
		m, err := d.sealed(ctx, f, fileMark{at: f.size, time: f.Time})
		if err != nil {
			return Position{}, err
		}
		offsets[f.Name] = m.offset()
	}
	return Position{Offsets: offsets, State: encodeState(old)}, nil
}

// sealed returns a mark with the checksum of its file.
func (d *directory) sealed(ctx context.Context, f listedFile, m fileMark) (fileMark, error) {
	if d.remote {
		return m, nil
	}
	file, err := d.open(ctx, f.Name)
	if err != nil {
		return m, unreadable(err)
	}
	defer file.Close() // read only
	m.crc, err = crcBefore(file, m.at)
	return m, err
}

// unreadable is the error of a file that was just listed.
func unreadable(err error) error {
	switch {
	case param.KindOf(err) != param.Unknown:
		return err
	case errors.Is(err, fs.ErrPermission):
		return param.Errorf(param.Invalid, "%w", err)
	}
	return param.Errorf(param.Retryable, "%w", err)
}

// directoryCut is a call of Cut in progress.
type directoryCut struct {
	*directory
	from    Position
	until   *Position
	ended   oldFiles // the state of until
	old     oldFiles
	listed  map[string]listedFile
	budget  Limit
	segment Segment
	waiting map[listedFile]time.Time
}

func (d *directory) Cut(ctx context.Context, from Position, until *Position, limit Limit) (Segment, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &directoryCut{directory: d, from: from, until: until, budget: limit.withDefaults(), listed: map[string]listedFile{}, waiting: map[listedFile]time.Time{}}
	c.segment = Segment{Lag: Lag{Unit: "bytes"}, Last: until != nil}
	files, late, err := c.candidates(ctx)
	if err != nil {
		return Segment{}, err
	}
	var unread []listedFile
	for _, f := range files {
		at, err := c.take(ctx, f)
		if err != nil {
			return Segment{}, unreadable(err)
		}
		if at < f.size {
			unread, c.segment.Lag.Behind = append(unread, f), c.segment.Lag.Behind+f.size-at
		}
	}
	if d.waiting = c.waiting; !late || len(unread) == 0 || !c.old.covers(unread[0]) {
		c.segment.Forget = append(c.segment.Forget, c.old.absorb(from.After(c.segment).Offsets, c.listed, unread, d.keep)...)
	}
	c.segment.State = encodeState(c.old)
	return c.segment, nil
}

// candidates returns the files that are new or have changed, in order, and whether some are late.
func (c *directoryCut) candidates(ctx context.Context) (files []listedFile, anyLate bool, err error) {
	if err = decodeState(&c.old, c.from.State, c.Path); err == nil && c.until != nil {
		err = decodeState(&c.ended, c.until.State, c.Path)
	}
	if err != nil {
		return nil, false, err
	}
	all, err := c.list(ctx)
	if err != nil {
		return nil, false, err
	}
	var covered, fresh []listedFile
	for _, f := range all {
		c.listed[f.Name] = f
		switch offset, named := c.from.Offsets[f.Name]; {
		case named && (offset.At != f.size || markOf(offset).time != f.Time):
			files = append(files, f)
		case named:
		case c.old.covers(f):
			covered = append(covered, f)
		default:
			fresh = append(fresh, f)
		}
	}
	late, err := c.old.reconcile(c.root, covered, fresh)
	files = slices.Concat(files, fresh, late)
	slices.SortFunc(files, func(a, b listedFile) int { return a.compare(b.fileOrder) })
	return files, len(late) > 0, err
}

// take adds what is new in a file to the segment, and returns the offset up to which it is then read.
func (c *directoryCut) take(ctx context.Context, f listedFile) (int64, error) {
	from, end := c.from.Offsets[f.Name], f.size
	if c.until != nil && !c.ended.covers(f) {
		end = min(end, c.until.Offsets[f.Name].At)
	}
	if end <= from.At && f.size > from.At { // it came after the end
		return from.At, nil
	}
	if c.budget.Rows <= 0 || c.budget.Bytes <= 0 || len(c.segment.Ranges) >= segmentFiles {
		c.segment.Last = false
		return from.At, nil
	}
	to, err := c.advance(ctx, f, &from, end)
	if err == nil && (to.at > from.At || to.at == f.size) {
		c.segment.Ranges = append(c.segment.Ranges, Range{Partition: f.Name, From: from, To: to.offset()})
	}
	return to.at, err
}

// advance returns how far a file can be read, up to end. It sets from if the file was renamed.
func (c *directoryCut) advance(ctx context.Context, f listedFile, from *Offset, end int64) (fileMark, error) {
	if c.remote {
		if from.At > 0 {
			return fileMark{}, errRewritten(c.root + f.Name)
		}
		c.budget.Bytes -= f.size
		return fileMark{at: f.size, time: f.Time}, nil
	}
	file, err := c.open(ctx, f.Name)
	if err != nil {
		return fileMark{}, err
	}
	defer file.Close() // read only
	if from.At == 0 {
		*from = c.renamed(file, f)
	}
	m := markOf(*from)
	if crc, err := crcBefore(file, m.at); err != nil {
		return m, err
	} else if crc != m.crc || f.size < m.at {
		return m, errRewritten(file.Name())
	}
	if m.time = f.Time; m.at < f.size {
		if err := c.advanceLocal(file, f, &m, end); err != nil {
			return m, err
		}
	}
	m.crc, err = crcBefore(file, m.at)
	return m, err
}

// renamed returns the offset that a file has under a name that no longer exists, if any.
func (c *directoryCut) renamed(file datashard.Object, f listedFile) Offset {
	for name, offset := range c.from.Offsets {
		if _, exists := c.listed[name]; exists || offset.At > f.size || slices.Contains(c.segment.Forget, name) {
			continue
		}
		if m := markOf(offset); m.time == f.Time {
			if crc, err := crcBefore(file, m.at); err == nil && crc == m.crc {
				c.segment.Forget = append(c.segment.Forget, name)
				return offset
			}
		}
	}
	return Offset{}
}

func (c *directoryCut) advanceLocal(file datashard.Object, f listedFile, m *fileMark, end int64) error {
	head, err := bytesAt(file, 0, datafile.HeadBytes)
	if err != nil {
		return err
	}
	format := lineFormat(c.Format, f.Name, head)
	if format == "" {
		if m.at > 0 {
			return errRewritten(file.Name())
		}
		complete := looksComplete(newSection(f.Name, file, f.size), head)
		torn := !complete && datafile.TypeOf(head) != nil
		if complete || c.quiet(f, torn) {
			m.at, c.budget.Bytes = f.size, c.budget.Bytes-f.size
		}
		c.segment.Last = c.segment.Last && (m.at == f.size || torn)
		return nil
	}
	rest, err := cutLines(file, m, end, format, &c.budget)
	torn := len(rest) > 0 && isTorn(rest, head, format)
	if len(rest) > 0 && end == f.size && c.quiet(f, torn) {
		m.at = end
	}
	c.segment.Last = c.segment.Last && (m.at == end || len(rest) > 0 && end < f.size || torn)
	return err
}

// quiet reports whether a file has been unchanged for long. The clock of its file system may be ahead.
func (c *directoryCut) quiet(f listedFile, torn bool) bool {
	since, known := c.directory.waiting[f]
	if modified := time.Unix(0, f.Time); !known {
		if since = c.now(); modified.Before(since) {
			since = modified
		}
	}
	c.waiting[f] = since
	switch {
	case torn:
		return c.now().Sub(since) >= quietTorn
	case c.until != nil:
		return c.now().Sub(since) >= quietUntil
	}
	return c.now().Sub(since) >= quietForever
}

func errRewritten(path string) error {
	return param.Errorf(param.Invalid, "%s: was rewritten after it had been read: restore or remove it, and put new rows into files with new names", path)
}

func (d *directory) Read(ctx context.Context, s Segment) (*Data, error) {
	data := &Data{name: d.Path, format: d.Format, files: datashard.Selection{Root: d.root}}
	for _, r := range s.Ranges {
		if r.From.At == r.To.At {
			continue
		}
		if err := d.readRange(ctx, data, r); err != nil {
			return nil, errors.Join(unreadable(err), data.Close())
		}
	}
	return data, nil
}

func (d *directory) readRange(ctx context.Context, data *Data, r Range) error {
	path, from, to := d.root+r.Partition, markOf(r.From), markOf(r.To)
	file, err := d.open(ctx, r.Partition)
	if errors.Is(err, fs.ErrNotExist) {
		return gone(d.Path, r.Partition, from.at, "", "%s: was removed before its bytes %d to %d were learned: restore it, and keep files until a model with their rows is published", path, from.at, to.at)
	}
	if err != nil {
		return err
	}
	if data.closers = append(data.closers, file); d.remote {
		if file.Size() != to.at {
			return errRewritten(path)
		}
		data.add(file, nil)
		return nil
	}
	if crc, err := crcBefore(file, to.at); err != nil {
		return err
	} else if crc != to.crc {
		return errRewritten(path)
	}
	if from.at == 0 {
		data.add(newSection(path, file, to.at), nil)
		return nil
	}
	var header []byte
	head, err := bytesAt(file, 0, datafile.HeadBytes)
	if err == nil && hasQuotes(lineFormat(d.Format, r.Partition, head)) {
		header, err = headerOf(file, from.at, len(d.Columns) > 0)
	}
	if before, _ := bytesAt(file, from.at-1, from.at); string(before) != "\n" { // the rest of a line that was read
		s := newRowScanner(file, from.at, to.at, "")
		lines, _ := s.next() // the file was just read, and the rest need not end yet
		if rest := bytes.TrimSpace(s.row); len(rest) > 0 {
			data.Rejected = append(data.Rejected, Rejected{Place: placeInFile(path, from.lines+1), Text: excerpt(rest),
				Reason: "the line was continued after it had been read: write whole lines, or give the file a name that begins with a dot until it is complete"})
		}
		from.at, from.lines = from.at+int64(len(s.row)), from.lines+lines
	}
	if from.at < to.at {
		skipped := from.lines - int64(bytes.Count(header, []byte{'\n'}))
		part := newSection(path, prefixed{header, file, from.at}, int64(len(header))+to.at-from.at)
		data.add(part, func(line int64) Place { return placeInFile(path, line+skipped) })
	}
	return err
}
