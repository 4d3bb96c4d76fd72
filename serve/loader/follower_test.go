package loader

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"parley/datashard"
	"parley/datashard/convert"
	"parley/datashard/shardcache"
	"parley/internal/job"
	"parley/internal/param"
	"parley/predict/corpus"
)

func writeDocuments(t *testing.T, path string, n int) {
	t.Helper()
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, `{"id": %d, "text": "hockey%s"}`+"\n", i, strings.Repeat(" moon", i))
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// following returns the follower of a file of three documents, with its first snapshot. The model's files are gone by
// then, like the download of a model in an object store.
func following(t *testing.T) (f *follower, path string, first *corpus.Snapshot) {
	store := &fakeStore{dir: t.TempDir()}
	path = filepath.Join(t.TempDir(), "corpus.jsonl")
	writeDocuments(t, path, 3)
	if err := os.CopyFS(store.dir, os.DirFS(testdata+"news")); err != nil {
		t.Fatal(err)
	}
	l := Loader{Store: store, Path: "s3://models/news", Corpus: job.Location(path), Keep: []string{"id"}, Warn: func(text string) { t.Error(text) }}
	m, err := l.Load(t.Context())
	if err := errors.Join(err, os.RemoveAll(store.dir)); err != nil || store.open != 0 {
		t.Fatalf("%v, and %d downloads remain", err, store.open)
	}
	first, err = m.Corpus.Read(t.Context(), nil)
	if err != nil || first.Documents() != 3 {
		t.Fatalf("got %+v, %v", first, err)
	}
	return m.Corpus.(*follower), path, first
}

func TestFollowerReadsOnlyChanges(t *testing.T) {
	f, path, first := following(t)
	if same, err := f.Read(t.Context(), first); same != first || err != nil {
		t.Errorf("unchanged files were read again: %v", err)
	}
	if err := os.WriteFile(path, []byte(`{"id": 1, "text": "hockey"}`+"\n{"), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second error is the remembered one
		if _, err := f.Read(t.Context(), first); err == nil || !strings.Contains(err.Error(), "corpus.jsonl:2:") {
			t.Errorf("a broken file: %v", err)
		}
	}
	if err := os.WriteFile(path, []byte(`{"id": 1, "text": ""}`+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	f.reader.Warn = func(string) {}
	if _, err := f.Read(t.Context(), first); err == nil || !strings.Contains(err.Error(), "no document has a term") {
		t.Errorf("a file without texts: %v", err)
	}
	writeDocuments(t, path, 5)
	if next, err := f.Read(t.Context(), first); err != nil || next.Documents() != 5 || next.Transformed != 2 {
		t.Errorf("got %+v, %v", next, err)
	}
}

// writeParquet writes a document whose id and text are one word.
func writeParquet(t *testing.T, path, word string) {
	t.Helper()
	lines := filepath.Join(t.TempDir(), "document.jsonl")
	if err := os.WriteFile(lines, fmt.Appendf(nil, `{"id": %q, "text": %[1]q}`+"\n", word), 0o644); err != nil {
		t.Fatal(err)
	}
	rows, err := datashard.Open(t.Context(), datashard.Source{Path: job.Location(lines), Format: "jsonl", Unlabeled: true}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	var file bytes.Buffer
	_, err = convert.Run(t.Context(), rows, convert.Target{Format: "parquet"}, &file, convert.Options{})
	if err := errors.Join(err, os.WriteFile(path, file.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// Parquet files that have not changed come from the cache, and those that have do not.
func TestFollowerCachesDecodedFiles(t *testing.T) {
	dir := t.TempDir()
	cache, err := shardcache.Open(t.TempDir(), 1<<30, func() time.Time { return time.Now().Add(time.Minute) })
	if err != nil {
		t.Fatal(err)
	}
	writeParquet(t, dir+"/a.parquet", "moon")
	writeParquet(t, dir+"/b.parquet", "goal")
	m, err := Loader{Store: &fakeStore{}, Path: testdata + "news", Corpus: job.Location(dir), Keep: []string{"id"}, Cache: cache}.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	first, err := m.Corpus.Read(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	hitsBefore := cache.Stats().Hits
	writeParquet(t, dir+"/b.parquet", "team")
	next, err := m.Corpus.Read(t.Context(), first)
	if err != nil {
		t.Fatal(err)
	}
	shown, err := next.AppendHits(nil, []corpus.Hit{{Item: 0}, {Item: 1}}, 1<<30)
	if want := `[{"row":1,"cosine":0,"id":"moon"},{"row":2,"cosine":0,"id":"team"}]`; string(shown) != want || next.Transformed != 1 {
		t.Errorf("got %s (%v), of which %d are new; want %s", shown, err, next.Transformed, want)
	}
	if runtime.GOOS == "linux" && cache.Stats().Hits == hitsBefore { // other systems have no stamps of files
		t.Error("nothing came from the cache")
	}
}

// Files that change while they are read are served if they have grown, and read again in any case.
func TestFollowerWaitsForARewrite(t *testing.T) {
	f, path, first := following(t)
	found, err := f.revision(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	writeDocuments(t, path, 2)
	if _, stamp, err := f.readChanged(t.Context(), first, found); param.KindOf(err) != param.Retryable || stamp != "" {
		t.Errorf("a half-written file: stamp %q, %v", stamp, err)
	}
	writeDocuments(t, path, 4)
	if now, stamp, err := f.readChanged(t.Context(), first, found); err != nil || now.Documents() != 4 || stamp != "" {
		t.Errorf("a growing file: stamp %q, %v", stamp, err)
	}
}

func TestTimeToSettle(t *testing.T) {
	later := time.Now().Add(time.Hour).Truncate(time.Second) // as if the clock of a file server were ahead
	for changed, want := range map[time.Time]time.Duration{
		{}:                          0,
		time.Now().Add(-time.Hour):  0,
		later:                       2 * time.Second,
		later.Add(time.Millisecond): 100 * time.Millisecond,
	} {
		if got := timeToSettle(changed); got != want {
			t.Errorf("%v: got %v, want %v", changed, got, want)
		}
	}
}

func TestCorpusNeedsTopics(t *testing.T) {
	l := Loader{Store: &fakeStore{}, Path: testdata + "homes", Corpus: "corpus.jsonl"}
	if _, err := l.Load(t.Context()); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "--corpus") {
		t.Errorf("a corpus for a linear model: %v", err)
	}
}
