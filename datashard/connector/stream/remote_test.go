package stream

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/datashard"
	"parley/datashard/connector/objectstore"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// bucket serves a directory as s3://bucket/.
type bucket string

const bucketURL = "s3://bucket/"

type datedObject struct {
	section
	modified time.Time
}

func (o datedObject) Modified() time.Time { return o.modified }

func (b bucket) List(_ context.Context, url string) (found []objectstore.Object, err error) {
	err = filepath.Walk(filepath.Join(string(b), strings.TrimPrefix(url, bucketURL)), func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		name := bucketURL + filepath.ToSlash(path[len(b)+1:])
		text, err := os.ReadFile(path)
		if !datafile.IsSidecar(strings.TrimPrefix(name, url)) {
			found = append(found, datedObject{newSection(name, strings.NewReader(string(text)), info.Size()), info.ModTime()})
		}
		return err
	})
	return found, err
}

func (b bucket) config() Config {
	return Config{Path: bucketURL, Options: datashard.Options{Remote: b}}
}

func TestPrefixOfBucket(t *testing.T) {
	conform(t, func(t *testing.T) fixture {
		d := newTestDir(t)
		write := func(from, to int) {
			d.append(fmt.Sprint("day=1/", 100-from, ".jsonl"), jsonRows(from, to)+strings.Repeat("\n", 50))
		}
		return fixture{bucket(d.path).config(), write, func() { d.check(os.RemoveAll(d.path + "/day=1")) }}
	})
	d := newTestDir(t)
	r := newReader(t, bucket(d.path).config())
	d.append("a.jsonl", jsonRows(0, 2))
	wantIDs(t, r.drain(nil), 0, 2)
	d.append("a.jsonl", jsonRows(2, 3))
	wantError(t, r.cutError(), param.Invalid, "s3://bucket/a.jsonl: was rewritten")
}

func TestDeltaInBucket(t *testing.T) {
	conform(t, func(t *testing.T) fixture {
		d := newTestTable(t)
		return fixture{bucket(d.path).config(), d.write, func() { d.compact(0, 10)() }}
	})
}
