package stream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/partition"
)

// sparkLogDir is where the file sink of Spark Structured Streaming lists the files of each batch. Other
// files in its directory are unfinished, or are left by failed tasks and repeat rows.
const sparkLogDir = "_spark_metadata/"

// sparkLog caches the files that were committed, by their base names, which are unique.
type sparkLog struct {
	files map[string]bool
	next  int64 // the first batch that was not read
}

// committed returns a function that reports whether Spark has committed a file. Without a log, all files count as
// committed.
func (l *sparkLog) committed(ctx context.Context, d *directory) (func(name string) bool, error) {
	names, exists, err := d.sparkBatches(ctx)
	if !exists || err != nil {
		return func(string) bool { return true }, err
	}
	for _, name := range names {
		if batch := batchOf(name); batch >= l.next {
			if err = l.read(ctx, d, name); err != nil {
				break
			}
			l.next = batch + 1
		}
	}
	return func(name string) bool { return l.files[path.Base(name)] }, err
}

// batchOf returns the number of the batch that a file of the log ends with, or -1.
func batchOf(name string) int64 {
	n, err := strconv.ParseInt(strings.TrimSuffix(name, ".compact"), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// sparkBatches returns the files of Spark's log in order, starting at the last .compact file, which includes all
// batches before it.
func (d *directory) sparkBatches(ctx context.Context) (names []string, exists bool, err error) {
	if d.remote {
		objects, err := d.objects(ctx, d.root+sparkLogDir)
		if len(objects) == 0 {
			return nil, false, err
		}
		for _, o := range objects {
			names = append(names, path.Base(o.Name()))
			_ = o.Close() // read only
		}
	} else {
		entries, err := os.ReadDir(d.root + sparkLogDir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, false, nil
		}
		if err != nil {
			return nil, false, param.Errorf(param.Retryable, "%w", err)
		}
		names = buffer.Map(entries, fs.DirEntry.Name)
	}
	slices.SortFunc(names, func(a, b string) int { return int(batchOf(a) - batchOf(b)) })
	for i, name := range slices.Backward(names) {
		if strings.HasSuffix(name, ".compact") && batchOf(name) >= 0 {
			return names[i:], true, nil
		}
	}
	return names, true, nil
}

func (l *sparkLog) read(ctx context.Context, d *directory, name string) error {
	f, err := d.open(ctx, sparkLogDir+name)
	if err != nil {
		return param.Errorf(param.Retryable, "%s: %w", d.root+sparkLogDir+name, err)
	}
	defer f.Close() // read only
	r := f.Stream(ctx)
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if l.files == nil || strings.HasSuffix(name, ".compact") {
		l.files = map[string]bool{}
	}
	_, text, _ = bytes.Cut(text, []byte{'\n'}) // the version
	for line := range bytes.Lines(text) {
		var entry struct{ Path string }
		if err := json.Unmarshal(line, &entry); err != nil {
			return param.Errorf(param.Retryable, "%s: Spark's list of committed files is incomplete: %w", f.Name(), err)
		}
		l.files[partition.Unescape(path.Base(entry.Path))] = true
	}
	return nil
}
