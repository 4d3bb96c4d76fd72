package datashard

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/objectstore"
	"parley/datashard/shardcache"
)

// taggedBucket is a store with ETags, which records the objects that are read.
type taggedBucket struct {
	dir  string
	tags map[string]string // by the name of each object
	read sync.Map
}

type taggedObject struct {
	storedObject
	tag    string
	bucket *taggedBucket
}

func (o *taggedObject) Tag() string { return o.tag }

func (o *taggedObject) Modified() time.Time { return time.Time{} }

func (o *taggedObject) ReadAt(p []byte, at int64) (int, error) {
	o.bucket.read.Store(filepath.Base(o.path), true)
	return o.storedObject.ReadAt(p, at)
}

func (b *taggedBucket) List(ctx context.Context, url string) ([]objectstore.Object, error) {
	found, err := bucket(b.dir).List(ctx, url)
	for i, o := range found {
		stored := o.(*storedObject)
		found[i] = &taggedObject{*stored, b.tags[filepath.Base(stored.path)], b}
	}
	return found, err
}

func TestOnlyNewObjectsAreFetched(t *testing.T) {
	b := &taggedBucket{dir: t.TempDir(), tags: map[string]string{}}
	cache, err := shardcache.Open(t.TempDir(), 1<<30, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	put := func(name, tag string, rows int) {
		b.tags[name] = tag
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(salesAs("parquet", sales(rows))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check := func(want ...string) {
		t.Helper()
		read := func(o Options) []any {
			sc := openAs(t, Source{Path: "s3://bucket/", Format: "parquet", Spec: salesSpec()}, o)
			return []any{manifestOf(t, sc), all(t, sc)}
		}
		fresh := read(Options{Remote: b})
		b.read.Clear()
		if diff := cmp.Diff(fresh, read(Options{Remote: b, Blocks: cache})); diff != "" {
			t.Errorf("(-fresh +cached)\n%.2000s", diff)
		}
		var got []string
		for name := range b.read.Range {
			got = append(got, fmt.Sprint(name))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("fetched %v, want %v", got, want)
		}
	}
	put("1.parquet", `"a"`, 300)
	put("2.parquet", `"b"`, 400)
	check("1.parquet", "2.parquet")

	if err := os.Remove(filepath.Join(b.dir, "1.parquet")); err != nil { // the window slides
		t.Fatal(err)
	}
	put("3.parquet", `"c"`, 500)
	check("2.parquet", "3.parquet") // the first rows of the first file show whether its strings are vectors
	check()

	put("2.parquet", `"rewritten"`, 400)
	check("2.parquet")

	put("3.parquet", "", 500) // nothing would show a change of this one
	check("3.parquet")
	check("3.parquet")
}
