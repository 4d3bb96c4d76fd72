package rollback

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/datashard"
	"parley/datashard/connector/feed"
	"parley/datashard/connector/stream"
	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/stream/segment"
	"parley/node"
)

func must[T any](x T, err error) T {
	check(err)
	return x
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// began is when the test stream began. File N arrived N hours later, and version N a minute after that.
var began = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

func hour(n int) time.Time { return began.Add(time.Duration(n) * time.Hour) }

// fileRows has the rows of each file. They are powers of 2, so that a sum tells which files it counts.
var fileRows = []int64{1: 1, 2: 2, 3: 4, 4: 8}

func rowsUpTo(file int) int64 { return 1<<file - 1 }

// output is the output of a stopped stream job. Version N has learned the files up to N; none has learned file 4.
type output struct {
	dir, source string
	warnings    []string
}

func newOutput(t *testing.T) *output {
	ctx, root := t.Context(), t.TempDir()
	o := &output{dir: filepath.Join(root, "out"), source: filepath.Join(root, "in")}
	const spec = "{data: {train: {path: %q, format: csv}, label: y}, model: linear, run: {until: now}, output: %q}"
	j := must(job.Parse("clicks.yaml", fmt.Appendf(nil, spec, o.source, o.dir), nil))
	check(os.Mkdir(o.source, 0o755))
	for n := 1; n < len(fileRows); n++ {
		name := filepath.Join(o.source, fmt.Sprint(n, ".csv"))
		check(os.WriteFile(name, []byte("x,y\n"+strings.Repeat("1,2\n", int(fileRows[n]))), 0o644))
		check(os.Chtimes(name, hour(n), hour(n)))
	}
	source := must(stream.Open(ctx, feed.ConfigOf(j, datashard.Options{})))
	defer source.Close()
	for n := 1; n <= 3; n++ {
		o.publish(t, j, n, must(source.Seek(ctx, segment.Start{Time: hour(n + 1)})))
	}
	return o
}

// publish writes a checkpoint of round 10·n and a model, both of which hold the number n, as a job would.
func (o *output) publish(t *testing.T, j *job.Job, n int, at segment.Position) {
	type object = map[string]any
	ctx, rows := t.Context(), rowsUpTo(n)
	mark := object{"Lineage": began, "Progress": object{"Position": at, "Total": object{"Rows": rows}}}
	m := &checkpoint.Manifest{Job: "clicks-1", Name: j.Name, Spec: j.Canonical(), Version: param.Version(10 * n),
		Created: hour(n), Extra: must(json.Marshal(object{"stream": mark}))}
	dir := checkpoint.Dir(m.Job, m.Version)
	m.Parts = []checkpoint.Part{must(checkpoint.WritePart(ctx, o.store(), dir, 0, n, nil))}
	check(checkpoint.Commit(ctx, o.store(), dir, m))

	model := &artifact.Model{Kind: "linear", Job: j.Canonical(), Columns: 1, Tensors: []artifact.Tensor{
		{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
		{Name: "weights", DType: artifact.Float32, Shape: []int64{1}}}}
	fill := func(w *artifact.Writer) error { return w.Float32([]float32{0, float32(n)}) }
	model = must(artifact.Save(t.TempDir(), model, nil, fill, false))
	report := &artifact.Report{Rows: rows, Rounds: uint64(m.Version), ModelSHA256: model.SHA256()}
	report.Stream = &artifact.Stream{Began: began, Offsets: at.Numbers(),
		Versions: []artifact.StreamVersion{{Published: hour(n).Add(time.Minute), Began: began, Rows: rows}}}
	p := versions.Publication{Model: model, Report: report, Checkpoints: o.store(), Checkpoint: dir}
	must(o.versions().Publish(ctx, p, 10))
}

// clone returns a copy in another place, which is valid since the checkpoints are within the output.
func (o *output) clone(t *testing.T) *output {
	c := &output{dir: t.TempDir(), source: o.source}
	check(os.CopyFS(c.dir, os.DirFS(o.dir)))
	return c
}

func (o *output) path(name string) string { return filepath.Join(o.dir, name) }

func (o *output) store() checkpoint.Store { return checkpoint.Folder(o.path("checkpoints")) }

func (o *output) versions() *versions.Output {
	return must(versions.Open(o.dir, new(node.Remote).Checkpoints))
}

func (o *output) remove(names ...string) {
	for _, name := range names {
		check(os.RemoveAll(o.path(name)))
	}
}

// damage overwrites the files that match a pattern.
func (o *output) damage(pattern string) {
	for _, name := range must(filepath.Glob(o.path(pattern))) {
		check(os.WriteFile(name, []byte("damaged"), 0o644))
	}
}

// files returns the contents of all files by their names.
func (o *output) files() map[string]string {
	files := map[string]string{}
	check(fs.WalkDir(os.DirFS(o.dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name] = string(must(os.ReadFile(o.path(name))))
		}
		return err
	}))
	return files
}

func (o *output) rollBack(ctx context.Context, r Request) (*Result, error) {
	r.Output, r.Remote = o.dir, node.NewRemote(slog.New(slog.DiscardHandler), nil)
	defer r.Remote.Close()
	r.Warn = func(message string) { o.warnings = append(o.warnings, message) }
	return Run(ctx, r)
}
