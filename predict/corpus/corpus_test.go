package corpus

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/shardcache"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/predict"
	"parley/predict/offline"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// writeDocuments writes six blocks of documents, to a file whose size does not depend on the seed.
func writeDocuments(t *testing.T, path string, m *predict.Model, seed uint64) {
	words, random := must(m.Stored.ColumnNames()).List(), rand.New(rand.NewPCG(seed, 0))
	var text strings.Builder
	for row := range 5*offline.BatchRows + 500 {
		fmt.Fprintf(&text, `{"id": %d, "text": "%30s %30s"}`+"\n", row+1, words[random.IntN(len(words))], words[random.IntN(len(words))])
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestCache: whatever the state of the cache, the results are those without one.
func TestCache(t *testing.T) {
	m, path, dir := must(predict.Open("../../model/testdata/news")), filepath.Join(t.TempDir(), "corpus.jsonl"), t.TempDir()
	later := func() time.Time { return time.Now().Add(time.Minute) }
	cache, random := must(shardcache.Open(dir, 1<<30, later)), rand.New(rand.NewPCG(1, 2))
	check := func(state string, wantOpened bool) {
		t.Helper()
		query := make([]float64, m.Dim)
		for i := range query {
			query[i] = random.NormFloat64()
		}
		var results []any
		for _, cache := range []*shardcache.Cache{nil, cache} {
			c := Corpus{Input: offline.Input{Path: job.Location(path), Keep: []string{"id"}}, Model: m.Scorer, Cache: cache}
			defer c.Close()
			found := must(c.Search(t.Context(), query, 3))
			rows := []int64{found[0].Row - 1, found[2].Row - 1, 5*offline.BatchRows + 499}
			ids := must(c.Kept(t.Context(), rows, true))
			results = append(results, []any{found, ids, must(c.Beginnings(t.Context(), rows, 9, "title", "text"))})
			if ids[0][0] != fmt.Sprint(found[0].Row) {
				t.Errorf("%s: ids %v of %v", state, ids, found)
			}
			if opened := c.data != nil; cache != nil && runtime.GOOS == "linux" && opened != wantOpened {
				t.Errorf("%s: the data was opened: %t", state, opened)
			}
		}
		if diff := cmp.Diff(results[0], results[1]); diff != "" {
			t.Errorf("%s: %s", state, diff)
		}
	}
	writeDocuments(t, path, m, 1)
	check("empty", true)
	for range 2 {
		check("filled", false)
	}
	for _, name := range must(filepath.Glob(dir + "/*/*-2")) {
		if err := os.Truncate(name, 20); err != nil {
			t.Fatal(err)
		}
	}
	check("damaged", true)
	check("repaired", false)
	writeDocuments(t, path, m, 2)
	check("other documents", true)
	m.Stored.JobSHA256 = "other"
	check("other model", true)
	cache = must(shardcache.Open(t.TempDir(), 10<<10, later))
	check("too small", true)
	check("still too small", true)
}

// TestSketches: skipping blocks changes no result. The model has too few distinct vectors, so random ones are cached.
func TestSketches(t *testing.T) {
	const k, top = 16, 3
	m, path := must(predict.Open("../../model/testdata/news")), filepath.Join(t.TempDir(), "corpus.jsonl")
	writeDocuments(t, path, m, 1)
	cache := must(shardcache.Open(t.TempDir(), 1<<30, func() time.Time { return time.Now().Add(time.Minute) }))
	open := func() *Corpus {
		c := &Corpus{Input: offline.Input{Path: job.Location(path)}, Model: m.Scorer, Cache: cache}
		t.Cleanup(c.Close)
		return c
	}
	c := open()
	must(c.Search(t.Context(), []float64{1, 0}, top))
	all, random := make([]float64, k*c.data.Rows), rand.New(rand.NewPCG(3, 4))
	for _, mean := range []float64{0, 100} { // with 100, cosines differ by less than float16 can tell
		for i := range all {
			all[i] = mean + random.NormFloat64()
		}
		for block, vectors := range slices.Collect(slices.Chunk(all, k*offline.BatchRows)) {
			cache.Store(c.rowsKey, fmt.Sprint("vectors-", block), buffer.View[byte](vectors))
			cache.Store(c.rowsKey, fmt.Sprint("sketch-", block), buffer.View[byte](sketch(vectors, k)))
		}
		for query := range slices.Chunk(all[:10*k], k) {
			want := predict.NewSearch(query, top)
			want.Add(all)
			if diff := cmp.Diff(want.Found(), must(open().Search(t.Context(), query, top))); diff != "" {
				t.Errorf("mean %v: %s", mean, diff)
			}
		}
	}
}

// TestSearchAll: a corpus that is searched for itself in several passes gives the results of single queries.
func TestSearchAll(t *testing.T) {
	const top = 100
	m, path := must(predict.Open("../../model/testdata/news")), filepath.Join(t.TempDir(), "corpus.txt")
	if err := os.WriteFile(path, []byte(strings.Repeat("moon\nxyzzy\nice moon\ngoal team orbit\n", 520)), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, cache := range []*shardcache.Cache{nil, must(shardcache.Open(t.TempDir(), 1<<30, time.Now))} {
		var warnings []string
		c := &Corpus{Input: offline.Input{Path: job.Location(path)}, Model: m.Scorer, Cache: cache}
		c.Reader.Warn = func(text string) { warnings = append(warnings, text) }
		defer c.Close()
		got, passes := map[int64][]predict.Neighbour{}, 0
		err := c.SearchAll(t.Context(), c, top, func(m Matches) error {
			for i, query := range m.Queries {
				got[query] = append(got[query], m.Found[i])
			}
			passes++
			return nil
		})
		if err != nil || passes != 2 || len(got) != 3*520 || len(warnings) != 1 || !strings.HasPrefix(warnings[0], "520 of 2080") {
			t.Fatalf("%v; %d passes, %d queries, warnings %q", err, passes, len(got), warnings)
		}
		var all []float64
		if err := c.Vectors(t.Context(), func(v []float64) { all = append(all, v...) }); err != nil {
			t.Fatal(err)
		}
		for _, query := range []int{1, 1024, 1025, 1748, 1749, 2079, 2080} {
			if diff := cmp.Diff(must(c.Search(t.Context(), all[(query-1)*m.Dim:][:m.Dim], top)), got[int64(query)]); diff != "" {
				t.Errorf("query %d: %s", query, diff)
			}
		}
		if err := c.SearchAll(t.Context(), c, top, func(Matches) error { return os.ErrClosed }); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a failed write gives %v", err)
		}
	}
}
