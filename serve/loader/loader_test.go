package loader

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/diagnostics/require"
	"parley/internal/param"
)

const testdata = "../../model/testdata/"

// fakeStore has the same model at every URL.
type fakeStore struct {
	datashard.Remote
	dir  string
	open int // downloads that were not removed
}

func (s *fakeStore) Model(context.Context, string, string) (string, func(), error) {
	s.open++
	return s.dir, func() { s.open-- }, nil
}

func (s *fakeStore) ModelStamp(_ context.Context, url string) (string, error) {
	return "of " + url, nil
}

func TestCorpus(t *testing.T) {
	corpus := filepath.Join(t.TempDir(), "corpus.jsonl")
	if err := os.WriteFile(corpus, []byte(strings.Repeat(`{"text": "hockey"}`+"\n", 3)), 0o644); err != nil {
		t.Fatal(err)
	}
	store := &fakeStore{dir: testdata + "news"}
	l := Loader{Store: store, Path: "s3://models/news", Corpus: corpus, Warn: func(text string) { t.Error(text) }}
	m, err := l.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Corpus) != 3*m.Dim || m.Dim == 0 || store.open != 0 {
		t.Errorf("%d values for %d topics, %d downloads remain", len(m.Corpus), m.Dim, store.open)
	}
	store.dir = testdata + "homes"
	if _, err := l.Load(t.Context()); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "--corpus") {
		t.Errorf("a corpus for a linear model: %v", err)
	}
}

// TestCorruptModel: the stamp of a directory follows its files, and errors name the URL instead of its download.
func TestCorruptModel(t *testing.T) {
	store := &fakeStore{dir: t.TempDir()}
	if err := os.CopyFS(store.dir, os.DirFS(testdata+"homes")); err != nil {
		t.Fatal(err)
	}
	local, remote := Loader{Store: store, Path: store.dir}, Loader{Store: store, Path: "s3://models/homes"}
	before, _ := local.Stamp(t.Context())
	if err := os.WriteFile(filepath.Join(store.dir, "params.safetensors"), []byte("corrupt"), 0o644); err != nil {
		t.Fatal(err)
	}
	if after, _ := local.Stamp(t.Context()); after == before {
		t.Errorf("the stamp is still %q", after)
	}
	if stamp, _ := remote.Stamp(t.Context()); stamp != "of s3://models/homes" {
		t.Errorf("the stamp of a URL is %q", stamp)
	}
	_, err := remote.Load(t.Context())
	if param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), remote.Path) || strings.Contains(err.Error(), store.dir) {
		t.Errorf("got %v", err)
	}
}

func TestRequire(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(rows, []byte("size,city,price\n100,Oslo,431\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	store := &fakeStore{dir: testdata + "homes"}
	l := Loader{Store: store, Path: "s3://models/homes", Require: require.List{{Metric: "mae", Operator: "<", Bound: 2}}, RequireData: rows, Warn: func(text string) { t.Error(text) }}
	if _, err := l.Load(t.Context()); err != nil {
		t.Error(err)
	}
	store.dir = testdata + "dearer"
	if _, err := l.Load(t.Context()); !errors.Is(err, require.ErrUnmet) || !strings.Contains(err.Error(), "mae<2 (mae is 99)") {
		t.Errorf("a worse model: %v", err)
	}
	l.RequireData += ".gone"
	if _, err := l.Load(t.Context()); param.KindOf(err) != param.Invalid || store.open != 0 {
		t.Errorf("without the rows: %v, and %d downloads remain", err, store.open)
	}
}
