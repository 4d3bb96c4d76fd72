package record

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"time"

	"parley/internal/storage/filelock"
)

// A record file is named after the time of its creation, so that names sort by age. A random suffix keeps the files of
// several servers apart. Files with other names are never touched.
const fileTimeLayout = "20060102T150405.000000Z"

var fileName = regexp.MustCompile(`^parley-\d{8}T\d{6}\.\d{6}Z-[0-9a-f]{8}\.jsonl$`)

const (
	// filesPerLimit is the number of full files that fit into the limit, and so the number of servers that can share
	// it.
	filesPerLimit = 16
	maxFileBytes  = 128 << 20
)

// directory has the record files, of this server and of others. A server holds a lock on the file that it is writing,
// so the others neither delete nor repair it.
type directory struct {
	Config
	fileBytes int64 // the size at which a file is full

	file     *os.File // nil between files
	identity fs.FileInfo
	created  time.Time
	size     int64

	// finished has the names of files that no server will write again and that end with a whole line, so that each is
	// opened only once.
	finished map[string]bool
	deleted  atomic.Int64
	write    func(*os.File, []byte) (int, error) // tests replace it
}

// openDirectory checks that files can be created, and repairs those of a server that was killed. It deletes no lines.
func openDirectory(config Config) (*directory, error) {
	d := &directory{Config: config, fileBytes: min(config.Limit/filesPerLimit, maxFileBytes), write: (*os.File).Write}
	if err := d.create(); err != nil {
		return nil, err
	}
	if err := d.close(); err != nil {
		return nil, err
	}
	_, _, err := d.survey()
	return d, err
}

// append writes the first of some whole lines, and as many more as the current file has room for. It returns the number
// of bytes that it has kept, which are whole lines even after an error. Request has dropped any line beyond the limit.
func (d *directory) append(text []byte) (int, error) {
	first := int64(bytes.IndexByte(text, '\n') + 1)
	if d.file != nil && !(d.isInPlace() && d.size+first <= d.fileBytes) {
		if err := d.close(); err != nil {
			return 0, err
		}
	}
	room := max(d.fileBytes-d.size, first)
	if d.file == nil {
		err := d.create()
		if err == nil {
			err = d.prune(room)
		}
		if err != nil {
			return 0, errors.Join(err, d.close())
		}
	}
	text = wholeLines(text[:min(int64(len(text)), room)])
	n, err := d.write(d.file, text)
	if err != nil {
		// The next write gets a new file, in case the fault is this one's. If the file cannot be truncated now, the
		// survey before that write tries again.
		n = len(wholeLines(text[:n]))
		d.size += int64(n)
		return n, errors.Join(err, d.file.Truncate(d.size), d.close())
	}
	d.size += int64(n)
	return n, nil
}

func wholeLines(text []byte) []byte { return text[:bytes.LastIndexByte(text, '\n')+1] }

// isInPlace reports whether the current file is as it was left: nobody has deleted, moved or truncated it.
func (d *directory) isInPlace() bool {
	info, err := os.Lstat(d.file.Name())
	return err == nil && os.SameFile(info, d.identity) && info.Size() == d.size
}

// rotateHourly closes the file of an earlier hour, so that even a quiet server's lines are soon in a finished file.
func (d *directory) rotateHourly(now time.Time) error {
	if now.Truncate(time.Hour).Equal(d.created.Truncate(time.Hour)) {
		return nil
	}
	return d.close()
}

func (d *directory) create() error {
	if err := os.MkdirAll(d.Dir, 0o700); err != nil {
		return err
	}
	d.created = time.Now()
	name := fmt.Sprintf("parley-%s-%08x.jsonl", d.created.UTC().Format(fileTimeLayout), rand.Uint32())
	file, err := os.OpenFile(filepath.Join(d.Dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	d.file = file
	_ = filelock.Exclusive(file) // on a file system without locks, isInPlace notices if another server deletes the file
	d.identity, err = file.Stat()
	return err
}

// close ends the current file, if there is one, and removes it if it has no lines.
func (d *directory) close() error {
	if d.file == nil {
		return nil
	}
	err := d.file.Close()
	if d.size == 0 {
		os.Remove(d.file.Name()) // an empty file does no harm
	}
	d.file = nil
	d.size = 0
	return err
}

// oldFile is a record file that may be deleted.
type oldFile struct {
	name string
	size int64
}

// prune deletes the oldest files until the current one can grow to some size within the limit.
func (d *directory) prune(room int64) error {
	old, total, err := d.survey()
	if err != nil {
		return err
	}
	for ; total+room > d.Limit && len(old) > 0; old = old[1:] {
		switch err := os.Remove(filepath.Join(d.Dir, old[0].name)); {
		case err == nil:
			d.deleted.Add(1)
		case !errors.Is(err, fs.ErrNotExist): // another server may have been faster
			return err
		}
		total -= old[0].size
	}
	return nil
}

// survey returns the files that may be deleted, oldest first, and the size of all record files but the current one. A
// file that another server is writing counts as full, so the limit holds without any agreement between the servers.
func (d *directory) survey() (old []oldFile, total int64, err error) {
	entries, err := os.ReadDir(d.Dir)
	if err != nil {
		return nil, 0, err
	}
	finished := map[string]bool{}
	for _, e := range entries {
		name := e.Name()
		if !e.Type().IsRegular() || !fileName.MatchString(name) || d.file != nil && name == d.identity.Name() {
			continue
		}
		info, err := e.Info()
		if err != nil { // it was deleted meanwhile
			continue
		}
		size := info.Size()
		if !d.finished[name] {
			size, err = finish(filepath.Join(d.Dir, name), info)
		}
		switch {
		case errors.Is(err, filelock.ErrHeld):
			total += max(size, d.fileBytes)
		case errors.Is(err, fs.ErrPermission), errors.Is(err, fs.ErrNotExist): // it is another user's, or gone
		default:
			finished[name] = err == nil
			total += size
			old = append(old, oldFile{name, size})
		}
	}
	d.finished = finished
	return old, total, nil
}

// finish cuts off the half line that a killed server may have left in a file, and returns the file's size. The error is
// filelock.ErrHeld if a server is still writing it.
func finish(path string, info fs.FileInfo) (size int64, err error) {
	if info.Size() == 0 && time.Since(info.ModTime()) < time.Minute { // its server may be about to lock it
		return 0, filelock.ErrHeld
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return info.Size(), err
	}
	defer file.Close() // only truncated
	if err := filelock.Exclusive(file); err != nil {
		return info.Size(), err
	}
	locked, err := file.Stat() // its server may have written more before it closed the file
	if err != nil {
		return info.Size(), err
	}
	size, err = endOfLastLine(file, locked.Size())
	if err == nil && size < locked.Size() {
		err = file.Truncate(size)
	}
	if err != nil {
		return locked.Size(), err
	}
	return size, nil
}

// endOfLastLine returns the position after the last newline in the first bytes of a file, or 0 if they have none.
func endOfLastLine(file *os.File, end int64) (int64, error) {
	block := make([]byte, 4<<10)
	for end > 0 {
		start := max(0, end-int64(len(block)))
		n, err := file.ReadAt(block[:end-start], start)
		if err != nil {
			return 0, err
		}
		if lines := wholeLines(block[:n]); len(lines) > 0 {
			return start + int64(len(lines)), nil
		}
		end = start
	}
	return 0, nil
}
