package scoring

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/plan"
	"parley/internal/storage/checkpoint"
	"parley/predict/offline"
)

// repeated does everything twice, as a cluster does whose trainers fail just before they respond.
type repeated struct{ offline.Task }

func (r repeated) Next(ctx context.Context, state []byte, results [][]byte) (plan.Pass, error) {
	if pass, err := r.Task.Next(ctx, state, results); err != nil {
		return pass, err
	}
	return r.Task.Next(ctx, state, results)
}

func (r repeated) Run(ctx context.Context, state []byte, unit int) ([]byte, error) {
	if _, err := r.Task.Run(ctx, state, unit); err != nil {
		return nil, err
	}
	return r.Task.Run(ctx, state, unit)
}

// fullStore has no room for files whose name contains full.
type fullStore struct {
	checkpoint.Store
	full string
}

func (s fullStore) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	if s.full != "" && strings.Contains(name, s.full) {
		return syscall.ENOSPC
	}
	return s.Store.Write(ctx, name, write)
}

// outputIn returns an output whose files are in dir, also if its name is a URL.
func outputIn(dir, name string, directory bool, full string) *Output {
	out, _ := NewOutput(name, directory, func(string) (checkpoint.Store, error) { return fullStore{checkpoint.Folder(dir), full}, nil })
	return out
}

func filesIn(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	if err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && name != "." {
			data, _ := os.ReadFile(filepath.Join(dir, name)) // a directory has none
			all[name] = string(data)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

func runTask(t *testing.T, path string, o Options, out *Output) error {
	d, m := open(t, "homes", path, "id")
	task, err := NewTask(t.Context(), d, m, o, out)
	if err == nil {
		_, err = offline.RunTask(t.Context(), repeated{task})
	}
	return err
}

func TestSharedFileHasTheSameBytes(t *testing.T) {
	path := file(t, "homes.csv", homes())
	for _, o := range []Options{{Format: "parquet"}, {Format: "csv", Compression: ".gz"}} {
		dir := t.TempDir()
		if err := runTask(t, path, o, outputIn(dir, dir+"/out", false, "")); err != nil {
			t.Fatal(err)
		}
		if got := filesIn(t, dir); len(got) != 1 || got["out"] != mustWrite(t, "homes", path, o, "id") {
			t.Errorf("%s: %d files, or other bytes than in one process", o.Format, len(got))
		}
	}
}

func TestDirectory(t *testing.T) {
	path, o := file(t, "homes.csv", homes()), Options{Format: "csv", Directory: true, Run: "first"}
	whole := mustWrite(t, "homes", path, o, "id")
	header, _, _ := strings.Cut(whole, "\n")
	for _, remote := range []bool{false, true} {
		dir := t.TempDir()
		name := map[bool]string{false: dir, true: "s3://bucket/scores/"}[remote]
		if err := runTask(t, path, o, outputIn(dir, name, true, "")); err != nil {
			t.Fatal(err)
		}
		first := filesIn(t, dir)
		joined := first["part-00000.csv"] + strings.TrimPrefix(first["part-00001.csv"], header+"\n") + strings.TrimPrefix(first["part-00002.csv"], header+"\n")
		if len(first) != 4 || joined != whole || !strings.Contains(first["_manifest.json"], `"bad_rows": 1,`) {
			t.Fatalf("%s: %d files, with the manifest %s", name, len(first), first["_manifest.json"])
		}

		// A run that fails leaves the earlier output in a file system, and nothing in an object store.
		failing := outputIn(dir, name, true, "part-00002")
		err := runTask(t, path, o, failing)
		if _, has := filesIn(t, dir)["_manifest.json"]; err == nil || !strings.Contains(err.Error(), "no space") || has == remote {
			t.Errorf("%s: with a full disk: %v; has a manifest: %v", name, err, has)
		}
		if remote {
			first = map[string]string{}
		}
		if err := failing.Abort(t.Context(), o.Run); err != nil || !cmp.Equal(first, filesIn(t, dir)) {
			t.Errorf("%s: %d files after Abort: %v", name, len(filesIn(t, dir)), err)
		}

		if err := runTask(t, file(t, "b.csv", "id,size,city\n1,2,Oslo\n"), o, outputIn(dir, name, true, "")); err != nil || len(filesIn(t, dir)) != 2 {
			t.Errorf("%s: %d files after a smaller run: %v", name, len(filesIn(t, dir)), err)
		}
	}
}

func TestOutputsOfOthersAreLeftAlone(t *testing.T) {
	path, o := file(t, "a.csv", "id,size,city\n1,2,Oslo\n"), Options{Format: "csv", Directory: true, Run: "first"}
	dir := filepath.Dir(file(t, "part-00000.csv", "data"))
	out := outputIn(dir, dir, true, "")
	if err := runTask(t, path, o, out); err == nil || !strings.Contains(err.Error(), "other files") || out.Abort(t.Context(), o.Run) != nil || filesIn(t, dir)["part-00000.csv"] != "data" {
		t.Errorf("a directory of data: %v", err)
	}

	dir = t.TempDir()
	out = outputIn(dir, dir, true, "")
	d, m := open(t, "homes", path, "id")
	task, _ := NewTask(t.Context(), d, m, o, out)
	pass, err := task.Next(t.Context(), nil, nil)
	if err != nil || out.begin(t.Context(), "second") != nil {
		t.Fatal(err)
	}
	if _, err := task.Run(t.Context(), pass.State, 0); err == nil || out.Abort(t.Context(), o.Run) != nil || len(filesIn(t, dir)) != 1 {
		t.Errorf("after another run has begun: %v, files %v", err, filesIn(t, dir))
	}
}
