package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"parley/datashard/connector/objectstore"
	"parley/datashard/location"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// rotationTries is how often the directory is listed if files move while they are examined.
const rotationTries = 4

var errRotating = param.Errorf(param.Retryable, "files are being rotated")

// directoryCut is a call of Cut in progress.
type directoryCut struct {
	*directory
	files  []listedFile
	listed map[string]listedFile
	// offsets says how far each file has been read, and ends how far it may be read, both by the file's current name.
	// ends is nil for a job without an end position.
	offsets, ends map[string]Offset
	old, ended    oldFiles // the State of the start position and of the end position
	copies        []fileCopy
	budget        Limit
	segment       Segment
	waiting       map[listedFile]time.Time
}

// fileCopy is a file whose content is a prefix of another file, its original, as during log rotation.
type fileCopy struct {
	listedFile
	original string
	bytes    int64
}

func (d *directory) Cut(ctx context.Context, from Position, until *Position, limit Limit) (Segment, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for range rotationTries {
		c := &directoryCut{directory: d, budget: limit.withDefaults(), waiting: map[listedFile]time.Time{}}
		c.segment = Segment{Lag: Lag{Unit: "bytes"}, Last: until != nil}
		err := c.run(ctx, from, until)
		if errors.Is(err, fs.ErrNotExist) && len(c.files) > 0 || (err != nil || !c.segment.Empty()) && c.outdated() {
			continue
		}
		if err != nil {
			return Segment{}, unreadable(err)
		}
		d.waiting = c.waiting
		return c.segment, nil
	}
	return Segment{}, errRotating
}

// outdated reports whether a local file was replaced or truncated since it was listed.
func (c *directoryCut) outdated() bool {
	return !c.remote && slices.ContainsFunc(c.files, func(f listedFile) bool {
		if c.old.covers(f) {
			return false
		}
		info, err := os.Stat(c.root + f.Name)
		return err == nil && (info.Size() < f.size || location.StampOf(info).Inode != f.inode)
	})
}

func (c *directoryCut) run(ctx context.Context, from Position, until *Position) error {
	if err := c.begin(ctx, from, until); err != nil {
		return err
	}
	files, late, err := c.candidates()
	for i := 0; i < len(files) && err == nil; i++ {
		err = c.take(ctx, files[i])
	}
	if err == nil {
		err = c.passCopies(ctx)
	}
	if err != nil {
		return err
	}
	unread := slices.DeleteFunc(files, func(f listedFile) bool { return c.offsets[f.Name].At >= f.size })
	for _, f := range unread {
		c.segment.Lag.Behind += f.size - c.offsets[f.Name].At
	}
	c.recordMoves(from)
	if !c.segment.Empty() && (!late || len(unread) == 0 || !c.old.covers(unread[0])) {
		c.segment.Forget = append(c.segment.Forget, c.old.absorb(c.offsets, c.listed, unread, c.keep)...)
		c.old.index(c.files, c.remote)
	}
	c.segment.State = encodeState(c.old)
	return nil
}

// begin lists the files, and maps the offsets of the positions from and until to the files' current names.
func (c *directoryCut) begin(ctx context.Context, from Position, until *Position) error {
	err := decodeState(&c.old, from.State, c.Path.String())
	if err == nil {
		c.files, err = c.list(ctx)
	}
	if err != nil {
		return err
	}
	began := int64(math.MaxInt64)
	for _, offset := range from.Offsets {
		began = min(began, markOf(offset).time)
	}
	c.files = slices.DeleteFunc(c.files, func(f listedFile) bool { return f.unmatched && f.Time < began })
	c.listed = map[string]listedFile{}
	for _, f := range c.files {
		c.listed[f.Name] = f
	}
	var rewritten []string
	c.offsets, rewritten, err = c.follow(ctx, from.Offsets)
	for _, name := range rewritten {
		if !c.SkipGone {
			return errRewritten(c.root + name)
		}
		c.offsets[name] = fileMark{time: c.listed[name].Time}.offset()
		c.skip(name, from.Offsets[name], "was rewritten, and is read from its beginning")
	}
	if err != nil || until == nil {
		return err
	}
	c.ends, _, err = c.follow(ctx, until.Offsets)
	return cmp.Or(err, decodeState(&c.ended, until.State, c.Path.String()))
}

func (c *directoryCut) skip(name string, at Offset, why string) {
	c.segment.Skipped = append(c.segment.Skipped, *gone(c.Path.String(), name, at.At, "", "%s: %s", c.root+name, why))
}

// recordMoves adds the changes of the position that bring no rows, such as renamed files, to the segment: as empty
// ranges, and in Forget.
func (c *directoryCut) recordMoves(from Position) {
	recorded := from.After(c.segment).Offsets
	for _, name := range slices.Sorted(maps.Keys(c.offsets)) {
		if at := c.offsets[name]; at != recorded[name] {
			c.segment.Ranges = append(c.segment.Ranges, Range{Partition: name, From: at, To: at})
		}
		delete(recorded, name)
	}
	c.segment.Forget = slices.Sorted(maps.Keys(recorded))
}

// passCopies marks each copy as read if all its bytes have been read in its original, so that no row is read twice.
func (c *directoryCut) passCopies(ctx context.Context) error {
	for _, f := range c.copies {
		original := markOf(c.offsets[f.original])
		if original.at < f.bytes {
			continue
		}
		m, err := c.markAtEnd(ctx, f.listedFile)
		if err != nil {
			return err
		}
		original.copied = true
		c.offsets[f.original] = original.offset()
		c.offsets[f.Name] = m.offset()
	}
	return nil
}

// candidates returns the files that are new or have changed, in order. anyLate reports that some arrived late, with a
// modification time older than files that were already read.
func (c *directoryCut) candidates() (files []listedFile, anyLate bool, err error) {
	var covered, fresh, late []listedFile
	for _, f := range c.files {
		switch offset, named := c.offsets[f.Name]; {
		case named && (offset.At != f.size || markOf(offset).time != f.Time):
			files = append(files, f)
		case named:
		case !c.old.covers(f):
			fresh = append(fresh, f)
		case c.old.lacks(f):
			late = append(late, f)
		default:
			covered = append(covered, f)
		}
	}
	for _, f := range c.old.takeUploadedAgain(covered, fresh) {
		c.offsets[f.Name] = fileMark{at: f.size, time: f.Time, crc: f.tag}.offset()
	}
	more, err := c.old.reconcile(c.root, covered, fresh)
	files = slices.Concat(files, fresh, late, more)
	slices.SortFunc(files, func(a, b listedFile) int { return a.compare(b.fileOrder) })
	return files, len(late)+len(more) > 0, err
}

// take adds what is new in a file to the segment.
func (c *directoryCut) take(ctx context.Context, f listedFile) error {
	from, end := c.offsets[f.Name], f.size
	if last := markOf(c.ends[f.Name]); c.ends != nil && !c.ended.covers(f) && last.skip == 0 {
		end = min(end, last.at)
	}
	if end <= from.At && f.size > from.At { // its new bytes lie beyond the job's end position
		return nil
	}
	if c.budget.Rows <= 0 || c.budget.Bytes <= 0 || len(c.segment.Ranges) >= segmentFiles {
		c.segment.Last = false
		return nil
	}
	if c.remote {
		return c.takeObject(ctx, f, from)
	}
	original, size, err := c.original(ctx, f)
	if err != nil || original != "" {
		c.copies = append(c.copies, fileCopy{f, original, size})
		return err
	}
	to, err := c.advance(ctx, f, markOf(from), end)
	if err == nil && (to.at > from.At || to.at == f.size) {
		c.addRange(f.Name, to)
	}
	return err
}

func (c *directoryCut) addRange(name string, to fileMark) {
	c.segment.Ranges = append(c.segment.Ranges, Range{Partition: name, From: c.offsets[name], To: to.offset()})
	c.offsets[name] = to.offset()
}

// takeObject is take for an object store. An object is read once, however often it is uploaded.
func (c *directoryCut) takeObject(ctx context.Context, f listedFile, from Offset) error {
	repeats := false
	if plain := c.offsets[plainName(f.Name)]; from.At == 0 && plain.At > 0 {
		size, err := c.textSize(ctx, f.Name)
		if param.IsUnavailable(err) { // Read reports other errors
			return err
		}
		repeats = size == plain.At
	}
	to := fileMark{at: f.size, time: f.Time, crc: f.tag}
	switch was := markOf(from); {
	case repeats: // it has the name and the size of an object that was read uncompressed, so no row is lost
	case was.at == 0:
		c.budget.Bytes -= f.size
		c.addRange(f.Name, to)
		return nil
	case was.at == to.at && was.crc == to.crc && was.crc != 0:
	case was.at == to.at && was.crc == 0 || c.SkipGone: // older positions have no ETags
		c.skip(f.Name, from, "was uploaded again, possibly with other rows, and is not read again")
	default:
		return errRewritten(c.root + f.Name)
	}
	c.offsets[f.Name] = to.offset()
	return nil
}

// advance returns how far a local file can be read from a mark on, up to end.
func (c *directoryCut) advance(ctx context.Context, f listedFile, from fileMark, end int64) (fileMark, error) {
	m := fileMark{at: from.at, time: f.Time, copied: from.copied && from.at == f.size}
	if !isCompressed(f.Name) {
		m.lines = from.lines
	}
	file, err := c.open(ctx, f.Name)
	if err != nil {
		return m, err
	}
	defer file.Close() // read only
	if m.at < f.size {
		err = c.advanceLocal(file, f, &m, end)
	}
	if err == nil {
		m.crc, err = crcBefore(file, m.at)
	}
	return m, err
}

func (c *directoryCut) advanceLocal(file objectstore.Object, f listedFile, m *fileMark, end int64) error {
	head, err := bytesAt(file, 0, datafile.HeadBytes)
	if err != nil {
		return err
	}
	format := c.lineFormat(f.Name, head)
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
	if errors.Is(err, errLongLine) {
		return fmt.Errorf("%s:%d: %w", f.Name, m.lines+1, err)
	}
	torn := len(rest) > 0 && isTorn(rest, head, format)
	if len(rest) > 0 && end == f.size && c.quiet(f, torn) {
		m.at = end
	}
	c.segment.Last = c.segment.Last && (m.at == end || len(rest) > 0 && end < f.size || torn)
	return err
}

// quiet reports whether an incomplete file has been unchanged long enough to be read as it is. If its modification time
// is in the future, as with a skewed clock, the wait counts from when it was first seen.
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
	case c.ends != nil:
		return c.now().Sub(since) >= quietUntil
	}
	return c.now().Sub(since) >= quietForever
}

func errRewritten(path string) error {
	return param.Errorf(param.Invalid, "%s: was rewritten after it had been read: restore or remove it, and put new rows into files with new names; "+
		"if it was rotated, keep the rotated file beside it, or set data.train.on_gap to skip", path)
}
