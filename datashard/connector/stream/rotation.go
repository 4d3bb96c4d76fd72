package stream

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/objectstore"
	"parley/internal/storage/datafile"
)

// rotation tracks files through log rotation, which renames them, compresses them, or copies and truncates them. It
// finds the file that now has the bytes of each mark. A file is recognized by the checksum of the bytes before the
// mark, since inode numbers survive neither copying nor compression.
type rotation struct {
	*directory
	marks map[string]fileMark // the marks that no longer match the file of their name
	// byTime and byStem index the marks by modification time and by the stem of the name. Only such likely matches are
	// compared, since a new file may happen to repeat the rows of a deleted one.
	byTime map[int64][]string
	byStem map[string][]string
	reused []string // names that another file has taken
	newest string
}

// follow returns the offsets under the current names of their files, after any rotation. The offsets of missing files
// are kept. rewritten lists the files whose content has changed, and whose earlier content is in no other file; they
// get no offset.
func (c *directoryCut) follow(ctx context.Context, before map[string]Offset) (now map[string]Offset, rewritten []string, err error) {
	now = map[string]Offset{}
	maps.Copy(now, before)
	if c.remote {
		return now, nil, nil
	}
	r, err := c.displaced(ctx, before)
	if err != nil || len(r.marks) == 0 {
		return now, nil, err
	}
	maps.DeleteFunc(now, func(name string, _ Offset) bool { return r.marks[name].end() > 0 })
	moved := map[string]bool{}
	for _, f := range c.files {
		own := markOf(now[f.Name])
		if own.describes(f) {
			continue
		}
		name, m, err := r.match(ctx, f, r.candidates(f))
		if err != nil {
			return nil, nil, err
		}
		moved[name] = true
		if m.end() > own.end() {
			now[f.Name] = m.offset()
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.marks)) {
		_, exists := c.listed[name]
		_, taken := now[name]
		switch {
		case moved[name] || taken:
		case !exists:
			now[name] = before[name]
		case r.marks[name].copied || c.liveName(name) != "": // its rows are in a copy, or rotation has deleted it
		default:
			rewritten = append(rewritten, name)
		}
	}
	return now, rewritten, nil
}

// displaced collects the marks that are no longer in the file of their name.
func (c *directoryCut) displaced(ctx context.Context, offsets map[string]Offset) (*rotation, error) {
	r := &rotation{directory: c.directory, marks: map[string]fileMark{}, byTime: map[int64][]string{}, byStem: map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(offsets)) {
		m := markOf(offsets[name])
		f, listed := c.listed[name]
		if m.end() == 0 || m.describes(f) {
			continue
		}
		r.marks[name] = m
		if listed {
			same, _, err := r.match(ctx, f, []string{name})
			if err != nil {
				return nil, err
			}
			if same != "" {
				delete(r.marks, name)
				continue
			}
		}
		stem := strings.TrimSuffix(path.Base(name), path.Ext(name))
		r.byStem[stem] = append(r.byStem[stem], name)
		r.byTime[m.time] = append(r.byTime[m.time], name)
		_, err := os.Stat(c.root + name) // empty files are not listed
		if err == nil {
			r.reused = append(r.reused, name)
		} else if m.time >= r.marks[r.newest].time {
			r.newest = name
		}
	}
	return r, nil
}

// candidates returns the names that a file may have had before rotation, ordered by how far they were read, furthest
// first.
func (r *rotation) candidates(f listedFile) []string {
	names := slices.Concat(r.byTime[f.Time], r.reused)
	base := path.Base(f.Name)
	for i, c := range base {
		if !strings.ContainsRune(".-_", c) {
			continue
		}
		for _, name := range r.byStem[base[:i]] {
			if path.Base(name) != base { // the same name in another directory, such as another day's, is not a rotation
				names = append(names, name)
			}
		}
	}
	if at := r.marks[r.newest].at; at >= datafile.HeadBytes && at < f.size && !isCompressed(f.Name) {
		names = append(names, r.newest) // it may have grown before it was renamed
	}
	names = slices.DeleteFunc(names, func(name string) bool { return r.marks[name].newerThan(name, f) })
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(r.marks[b].end(), r.marks[a].end()) })
	return names
}

// newerThan reports whether the mark is newer than the file f, which therefore cannot have its bytes. It allows a
// second of slack, and ignores the times if both are compressed: compressors reset the time of their output to that of
// their input when they finish, and some round it down.
func (m fileMark) newerThan(name string, f listedFile) bool {
	return m.time > f.Time+int64(time.Second) && !(isCompressed(name) && isCompressed(f.Name))
}

// match returns the first of the names whose mark matches the content of f, or "", and that mark converted to a mark in
// f.
func (r *rotation) match(ctx context.Context, f listedFile, names []string) (string, fileMark, error) {
	if len(names) == 0 {
		return "", fileMark{}, nil
	}
	file, err := r.openListed(f)
	if err != nil {
		return "", fileMark{}, err
	}
	defer file.Close() // read only
	var plain []string
	for _, name := range names {
		m := r.marks[name]
		found, err := m.isIn(file)
		switch {
		case found || err != nil:
			return name, fileMark{at: m.end(), time: m.time, crc: m.crc, lines: m.lines}, err
		case !isCompressed(name) || m.skip > 0:
			plain = append(plain, name)
		case name != f.Name && plainName(name) == plainName(f.Name) && m.time == f.Time: // decompressed
			m, err = r.markAtEnd(ctx, f)
			return name, m, err
		}
	}
	if len(plain) == 0 || !isCompressed(f.Name) {
		return "", fileMark{}, nil
	}
	text, err := r.textOf(file)
	if err != nil {
		return "", fileMark{}, err
	}
	defer text.Close() // temporary
	for _, name := range plain {
		m := r.marks[name]
		found, err := m.isIn(text)
		if found && m.end() == text.Size() {
			m, err = r.markAtEnd(ctx, f)
			return name, m, err
		}
		if found || err != nil {
			return name, fileMark{skip: m.end(), time: f.Time, crc: m.crc, lines: m.lines}, err
		}
	}
	return "", fileMark{}, nil
}

// rotationNumber matches the number or date in names such as app.log.1, app.1.log and app.log-20260131.
var rotationNumber = regexp.MustCompile(`(?:\.\d+|[.-]\d{4}[\d-]{4,})(\.[a-z]+)?$`)

// liveName returns the file that a rotated one comes from, in its directory or the one above, or "".
func (c *directoryCut) liveName(name string) string {
	live := rotationNumber.ReplaceAllString(plainName(name), "$1")
	if live == plainName(name) {
		return ""
	}
	for _, name := range []string{live, path.Join(path.Dir(path.Dir(live)), path.Base(live))} {
		info, err := os.Stat(c.root + name)
		if err == nil && !info.IsDir() {
			return name
		}
	}
	return ""
}

// original returns the file of which another is a copy, or "", and the size of the copy's text. Both exist for a while
// during compression and during logrotate's copytruncate.
func (c *directoryCut) original(ctx context.Context, f listedFile) (name string, size int64, err error) {
	name = plainName(f.Name)
	if name == f.Name {
		name = c.liveName(name)
	}
	other, exists := c.listed[name]
	if !exists {
		return "", 0, nil
	}
	file, err := c.openListed(f)
	if err != nil {
		return "", 0, err
	}
	defer file.Close() // read only
	text, err := c.textOf(file)
	if err != nil {
		return "", 0, err
	}
	defer text.Close() // temporary
	crc, err := crcBefore(text, text.Size())
	if err != nil || text.Size() == 0 {
		return "", 0, err
	}
	there, err := c.sealed(ctx, other, fileMark{at: text.Size()})
	if err != nil || there.crc != crc {
		return "", 0, err
	}
	return name, text.Size(), nil
}

// locate opens the bytes that a file had when it got a mark, wherever they are now.
func (d *directory) locate(ctx context.Context, name string, m fileMark) (objectstore.Object, error) {
	file, failure := d.openAt(ctx, name, m, false)
	if failure == nil {
		return file, nil
	}
	for range rotationTries {
		files, _, err := d.listLocal()
		if err != nil {
			return nil, err
		}
		for _, f := range slices.DeleteFunc(files, func(f listedFile) bool { return m.newerThan(name, f) }) {
			file, err = d.openAt(ctx, f.Name, m, isCompressed(f.Name) && !isCompressed(name))
			if err == nil {
				return file, nil
			}
		}
	}
	return nil, failure
}

// openAt opens a file or its text, provided that it has a mark.
func (d *directory) openAt(ctx context.Context, name string, m fileMark, text bool) (objectstore.Object, error) {
	file, err := d.open(ctx, name)
	if err == nil && text {
		defer file.Close() // the compressed one
		file, err = d.textOf(file)
	}
	if err != nil {
		return nil, err
	}
	found, err := m.isIn(file)
	if !found {
		_ = file.Close() // read only
		return nil, cmp.Or(err, errRewritten(d.root+name))
	}
	return file, nil
}
