package stream

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/param"
)

const (
	// A file that may still be incomplete is read once it has been unchanged for quietForever, or for quietUntil in a
	// job that stops at an end position.
	quietForever, quietUntil = 30 * time.Second, 2 * time.Second
	// quietTorn is how long a file that is certainly incomplete, as it ends within a row, must be unchanged before it
	// is read anyway. A job with an end position does not wait for it, and leaves it to the next job.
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
	keep    int // how many files a position lists: recentFiles
	now     func() time.Time

	mu      sync.Mutex // one listing at a time
	spark   sparkLog
	skipped []string                 // subdirectories that the last listing left out
	waiting map[listedFile]time.Time // since when each incomplete file has been unchanged
}

func openDirectory(c Config) (Source, error) {
	scheme, _ := lake.Scheme(c.Path.Full())
	d := &directory{Config: c, pattern: c.Path.Full(), remote: scheme != "", keep: recentFiles, now: time.Now}
	glob := strings.IndexAny(c.Path.Full(), "*?[")
	if d.remote && (c.Options.Remote == nil || strings.HasPrefix(scheme, "http")) {
		return nil, param.Errorf(param.Invalid, "%s URLs cannot be read as a stream: give a directory, a Delta table, or a kafka:// or kinesis:// URL", scheme)
	}
	if !d.remote {
		d.pattern = filepath.Clean(c.Path.Full())
		switch info, err := os.Stat(c.Path.Full()); {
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
		m, err := d.markAtEnd(ctx, f)
		if err != nil {
			return Position{}, err
		}
		offsets[f.Name] = m.offset()
	}
	old.index(files, d.remote)
	return Position{Offsets: offsets, State: encodeState(old)}, nil
}

func (d *directory) markAtEnd(ctx context.Context, f listedFile) (fileMark, error) {
	return d.sealed(ctx, f, fileMark{at: f.size, time: f.Time})
}

// sealed returns m with its crc set: the checksum of the bytes before it, or of the ETag for a remote file.
func (d *directory) sealed(ctx context.Context, f listedFile, m fileMark) (fileMark, error) {
	if d.remote {
		m.crc = f.tag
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
