package datashard

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
)

// TestUseElsewhere loads from a copy of the data with a manifest that went over
// the wire.
func TestUseElsewhere(t *testing.T) {
	files := layouts(generate(500, 2))["mixed"]
	wire, err := json.Marshal(manifestOf(t, open(t, write(t, files...), Options{})))
	if err != nil {
		t.Fatal(err)
	}
	m := new(plan.Manifest)
	if err := json.Unmarshal(wire, m); err != nil {
		t.Fatal(err)
	}
	d := open(t, write(t, files...), Options{})
	if err := use(d, m); err != nil {
		t.Fatal(err)
	}
	want := rowsOfText(generate(500, 2))
	checkRows(t, want, loadAll(t, d))
	if _, err := d.last.Load(t.Context(), param.ShardID(len(m.Shards)), nil); param.KindOf(err) != param.Invalid {
		t.Errorf("Load of a shard that is not there: %v", err)
	}
}

func TestUseEqualKeepsRows(t *testing.T) {
	d := open(t, write(t, "x", generate(100, 2)), Options{})
	m := *manifestOf(t, d)
	before := &loadAll(t, d)[0].Labels[0]
	if err := use(d, &m); err != nil {
		t.Fatal(err)
	}
	if &loadAll(t, d)[0].Labels[0] != before {
		t.Error("parsed again")
	}
}

func TestUseDifferent(t *testing.T) {
	m := manifestOf(t, open(t, write(t, "a", "1 1:1\n", "b", "1 1:1\n"), Options{}))
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{"a", "1 1:1\n"}, "DIR: there are 1 files, but 2 where it was scanned: give all nodes the same files"},
		{[]string{"a", "1 1:1\n", "c", "1 1:1\n"}, "DIR/c has 6 bytes, but b has 6 where it was scanned: give all nodes the same files"},
		{[]string{"a", "1 1:1\n", "b", "1 1:11\n"}, "DIR/b has 7 bytes, but b has 6 where it was scanned: give all nodes the same files"},
	} {
		dir := write(t, c.files...)
		err := use(open(t, dir, Options{}), m)
		if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != c.want || param.KindOf(err) != param.Corrupt {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func TestUseMalformed(t *testing.T) {
	d := open(t, write(t, "a", generate(100, 1)), Options{})
	m := manifestOf(t, d)
	for i, harm := range []func(s *plan.Shard){
		func(s *plan.Shard) { s.ID++ },
		func(s *plan.Shard) { s.Rows = m.Rows + 1 },
	} {
		bad := *m
		s := m.Shards[0]
		harm(&s)
		bad.Shards = []plan.Shard{s}
		if err := use(d, &bad); param.KindOf(err) != param.Invalid {
			t.Errorf("harm %d: %v", i, err)
		}
	}
}

func TestLoadChanged(t *testing.T) {
	text := generate(100, 4)
	dir := write(t, "a", text)
	d := open(t, dir, Options{CacheBytes: -1})
	d.listing.sizes.Block = 1 // a block is a shard
	m := manifestOf(t, d)
	path := filepath.Join(dir, "a")
	overwrite := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	at := len(strings.Join(strings.SplitAfter(text, "\n")[:m.Shards[2].FirstRow], ""))
	overwrite(text[:at+1] + "7" + text[at+2:])
	_, err := d.last.Load(t.Context(), 2, nil)
	if want := path + ":1: the file has changed since it was scanned, in the 100 rows from here on: do not modify it while a job reads it, and restart the job"; err == nil || err.Error() != want || param.KindOf(err) != param.Corrupt {
		t.Errorf("got %v, want %s", err, want)
	}
	overwrite(text[:at])
	_, err = d.last.Load(t.Context(), 2, nil)
	if want := path + ": was truncated after it was opened: do not modify it while a job reads it, and restart the job"; err == nil || err.Error() != want || param.KindOf(err) != param.Corrupt {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestLoadConcurrently has many callers, a cache that holds a part, and shards
// that come and go.
func TestLoadConcurrently(t *testing.T) {
	text := generate(2000, 5)
	want := rowsOfText(text)
	d := open(t, write(t, "a", text), Options{CacheBytes: 20 << 10})
	d.listing.sizes.Block = 1
	m := manifestOf(t, d)
	var wait sync.WaitGroup
	for g := range 8 {
		wait.Go(func() {
			for i := range 3 * len(m.Shards) {
				s := m.Shards[(i*(g+1))%len(m.Shards)]
				rows, err := d.last.Load(context.Background(), s.ID, nil)
				if err != nil || rows.FirstRow != s.FirstRow || int64(rows.Rows()) != s.Rows || rows.Labels[3] != want.Labels[s.FirstRow+3] {
					t.Errorf("shard %d: %v", s.ID, err)
					return
				}
			}
		})
	}
	wait.Wait()
	used, limit, err := d.last.memoryCache.Audit()
	if err != nil || used < limit/2 {
		t.Errorf("%d bytes of %d are used: %v", used, limit, err)
	}
}

// TestSharedFolds: loaders of the same rows share cached folds only if their manifests split the rows alike.
func TestSharedFolds(t *testing.T) {
	var sc Scanner
	folds := func(column string) *foldCache {
		l := &Loader{manifest: &plan.Manifest{Folds: new(plan.Folds)}, folds: new(foldCache)}
		l.manifest.Folds.Column = column
		sc.shareCaches(l)
		return l.folds
	}
	if first, same, other := folds("a"), folds("a"), folds("b"); same != first || other == first {
		t.Errorf("got %p, then %p for the same split and %p for another", first, same, other)
	}
}
