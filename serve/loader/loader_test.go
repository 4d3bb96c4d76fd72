package loader

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard/connector/objectstore"
	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

const testdata = "../../model/testdata/"

// fakeStore has the model in dir at every URL. Without dir, a URL stands for a directory below buckets.
type fakeStore struct {
	objectstore.Remote
	dir     string
	buckets string
	open    int // downloads that were not removed
}

// Checkpoints has the buckets in the directory s.buckets, if that is set.
func (s *fakeStore) Checkpoints(path string) (checkpoint.Store, error) {
	if s.buckets == "" && strings.Contains(path, "://") {
		return nil, errors.New("no such bucket")
	}
	return checkpoint.Folder(s.local(path)), nil
}

func (s *fakeStore) local(path string) string { return strings.Replace(path, "s3:/", s.buckets, 1) }

func (s *fakeStore) Model(_ context.Context, path, _ string) (string, func(), error) {
	if s.dir == "" {
		return s.local(path), func() {}, nil
	}
	s.open++
	return s.dir, func() { s.open-- }, nil
}

func (s *fakeStore) ModelStamp(_ context.Context, url string) (string, error) {
	return "of " + url, nil
}

// TestCorruptModel: the stamp of a directory follows its files, and errors name the URL instead of its download.
func TestCorruptModel(t *testing.T) {
	store := &fakeStore{dir: t.TempDir()}
	if err := os.CopyFS(store.dir, os.DirFS(testdata+"homes")); err != nil {
		t.Fatal(err)
	}
	local, remote := Loader{Store: store, Path: job.Location(store.dir)}, Loader{Store: store, Path: "s3://models/homes"}
	before, _ := local.Stamp(t.Context())
	if err := os.WriteFile(filepath.Join(store.dir, "params.safetensors"), []byte("corrupt"), 0o644); err != nil {
		t.Fatal(err)
	}
	if after, _ := local.Stamp(t.Context()); after == before {
		t.Errorf("the stamp is still %q", after)
	}
	if stamp, _ := remote.Stamp(t.Context()); !strings.HasSuffix(stamp, "of s3://models/homes") {
		t.Errorf("the stamp of a URL is %q", stamp)
	}
	_, err := remote.Load(t.Context())
	if param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), remote.Path.Full()) || strings.Contains(err.Error(), store.dir) {
		t.Errorf("got %v", err)
	}
}

func TestRequire(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(rows, []byte("size,city,price\n100,Oslo,431\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	store := &fakeStore{dir: testdata + "homes"}
	l := Loader{Store: store, Path: "s3://models/homes", Require: require.List{{Metric: "mae", Operator: "<", Bound: 2}}, RequireData: job.Location(rows), Warn: func(text string) { t.Error(text) }}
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

// TestPublishedNumber follows an output through the steps of two publications and a rollback.
func TestPublishedNumber(t *testing.T) {
	store := &fakeStore{buckets: t.TempDir()}
	output := filepath.Join(store.buckets, "models", "out")
	put := func(dir, model string) {
		t.Helper()
		dir = filepath.Join(output, dir)
		if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(testdata+model))); err != nil {
			t.Fatal(err)
		}
	}
	hashes := map[string]string{}
	stamps := map[string]string{}
	expect := func(path, model string, published int) {
		t.Helper()
		l := Loader{Store: store, Path: job.Location(path)}
		m, err := l.Load(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if m.Published != published || m.Stored.SHA256() != hashes[model] {
			t.Errorf("%s is version %d with the hash %s, want %d with that of %s",
				path, m.Published, m.Stored.SHA256(), published, model)
		}
		stamp, _ := l.Stamp(t.Context())
		state := fmt.Sprint(model, published)
		if before, ok := stamps[path+stamp]; ok && before != state {
			t.Errorf("%s has one stamp for %s and %s", path, before, state)
		}
		stamps[path+stamp] = state
	}
	for _, model := range []string{"homes", "dearer"} {
		m, err := artifact.Open(testdata + model)
		if err != nil {
			t.Fatal(err)
		}
		hashes[model] = m.SHA256()
	}
	type served struct {
		model     string
		published int
	}
	for _, step := range []struct {
		dir, model    string
		current, copy served // what the output stands for, and its directory model
	}{
		{"model", "homes", served{"homes", 0}, served{"homes", 0}},
		{"versions/1", "homes", served{"homes", 1}, served{"homes", 1}},
		{"versions/2", "dearer", served{"dearer", 2}, served{"homes", 1}},
		{"model", "dearer", served{"dearer", 2}, served{"dearer", 2}},
		{"versions/3", "homes", served{"homes", 3}, served{"dearer", 2}},
		{"model", "homes", served{"homes", 3}, served{"homes", 3}},
		{"versions/4", "homes", served{"homes", 4}, served{"homes", 4}},
		{"rejected", "dearer", served{"homes", 4}, served{"homes", 4}},
	} {
		put(step.dir, step.model)
		for _, path := range []string{output, "s3://models/out"} {
			expect(path, step.current.model, step.current.published)
		}
		for _, path := range []string{output + "/model/", "s3://models/out/model"} {
			expect(path, step.copy.model, step.copy.published)
		}
	}
	expect("s3://models/out/versions/2", "dearer", 2)
	expect(output+"/rejected", "dearer", 0)
	link := filepath.Join(t.TempDir(), "pinned")
	if err := os.Symlink(output+"/versions/2", link); err != nil {
		t.Fatal(err)
	}
	expect(link, "dearer", 2)
	put("7", "dearer")
	expect(output+"/7", "dearer", 0)
	t.Chdir(output)
	expect("model", "homes", 4)
}
