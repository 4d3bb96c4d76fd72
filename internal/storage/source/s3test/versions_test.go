package s3test

// This file runs the commands that change an output against each other, on a disk and on the gateway.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/source"
)

// keep is the run.publish.keep of the jobs.
const keep = 2

// TestCommandsAgainstEachOther stalls a train, a rollback and a promotion before each of their writes, after they have
// checked their lock. The seed chooses the commands that run meanwhile. No version may change, or disappear before its
// time, and each command that succeeds must have had its effect.
//
// On the gateway the stalled command loses its lease, and wakes when the others are done. Until then it is as good as
// killed. On a disk it keeps its lock, so there it is either woken first, or killed.
func TestCommandsAgainstEachOther(t *testing.T) {
	url, r := bucket(t), remote(t, gateway)
	for _, place := range []string{"s3", "disk-paused", "disk-killed"} {
		for seed, kind := range commandKinds {
			t.Run(place+"/"+kind, func(t *testing.T) {
				t.Parallel()
				o := &sharedOutput{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), seen: map[int]seenVersion{}}
				o.kills = place == "disk-killed"
				if place == "s3" {
					o.remote = r
					o.path = url + "/" + kind
					o.dir = filepath.Join(binaries, "data", strings.TrimPrefix(o.path, "s3://"))
				} else {
					o.path = t.TempDir()
					o.dir = o.path
				}
				for range keep {
					o.mustRun(o.newCommand("train"))
				}
				write := 1
				for o.stall(o.newCommand(kind), write) {
					write++
				}
				if write < 8 {
					t.Errorf("a %s has only %d writes", kind, write-1)
				}
			})
		}
	}
}

var commandKinds = []string{"train", "rollback", "promote"}

// command is what parley train, model rollback or model promote does with an output that it has locked.
type command struct {
	name  string
	model string // the data_sha256 of the model that it makes the current one
	run   func(context.Context, *versions.Output) (version int, err error)
}

// sharedOutput is an output, and all that has been seen of it.
type sharedOutput struct {
	t      *testing.T
	random *rand.Rand
	path   string
	dir    string         // has its files, also those of the gateway
	remote *source.Remote // nil on a disk
	kills  bool           // a stalled command is not woken
	models int            // how many were made
	seen   map[int]seenVersion
}

// seenVersion is a version as it was first seen.
type seenVersion struct {
	files  map[string]string
	model  string
	prunes bool // a job has published it
}

func (o *sharedOutput) newCommand(kind string) command {
	if kind == "rollback" {
		list := o.list()
		current := o.seen[list.Current()].model
		to := list.Current()
		others := slices.DeleteFunc(list.Complete, func(n int) bool { return o.seen[n].model == "" || o.seen[n].model == current })
		if len(others) > 0 {
			to = others[o.random.IntN(len(others))]
		}
		return command{fmt.Sprint("rollback to ", to), o.seen[to].model, func(ctx context.Context, out *versions.Output) (int, error) {
			return out.Republish(ctx, to)
		}}
	}
	dir, name := o.newModel()
	return command{kind + " " + name, name, func(ctx context.Context, out *versions.Output) (int, error) {
		e := panics.Must(versions.OpenEntry(filepath.Join(dir, artifact.ModelDir), dir))
		e.Logs = dir
		if kind == "promote" {
			return out.Promote(ctx, e, dir)
		}
		if _, err := out.Settle(ctx); err != nil {
			return 0, err
		}
		e.Report.Publication = &artifact.Publication{JobID: name, Published: true}
		report, err := out.Submit(ctx, e, &job.Publish{Keep: keep}, false)
		if err != nil {
			return 0, err
		}
		return report.Publication.Version, nil
	}}
}

// newModel saves a model that differs from all others. Every second one has a further file.
func (o *sharedOutput) newModel() (dir, name string) {
	o.models++
	dir, name = o.t.TempDir(), fmt.Sprint("model ", o.models)
	const text = "{data: {train: /in.csv, label: y}, model: linear, output: /out}"
	j := panics.Must(job.Parse("job.yaml", []byte(text), nil))
	model := &artifact.Model{Kind: j.Model.Kind, Job: j.Canonical(), Columns: 1, DataSHA256: name, Tensors: []artifact.Tensor{
		{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
		{Name: "weights", DType: artifact.Float32, Shape: []int64{1}}}}
	files := map[string][]byte{}
	if o.models%2 == 1 {
		files[artifact.VocabularyFile] = []byte("x\n")
	}
	fill := func(w *artifact.Writer) error { return w.Float32([]float32{0, float32(o.models)}) }
	panics.Must(artifact.Save(dir, model, files, fill, false))
	if err := os.WriteFile(filepath.Join(dir, artifact.EventsFile), []byte(name), 0o644); err != nil {
		o.t.Fatal(err)
	}
	return dir, name
}

func (o *sharedOutput) openStore(path string) (checkpoint.Store, error) {
	if o.remote == nil {
		return checkpoint.Folder(path), nil
	}
	p, err := o.remote.Prefix(path)
	return &withoutRenewals{Prefix: p}, err
}

// withoutRenewals is the store of a command that writes its lease only once, so that the test decides when it ends.
type withoutRenewals struct {
	*source.Prefix
	hasLease bool
}

func (s *withoutRenewals) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	if strings.HasPrefix(name, ".locks/") {
		if s.hasLease {
			return nil
		}
		s.hasLease = true
	}
	return s.Prefix.Write(ctx, name, write)
}

// lock opens the output as another process would.
func (o *sharedOutput) lock() (*versions.Output, func()) {
	out := panics.Must(versions.Open(o.path, o.openStore))
	release, err := out.Lock(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	return out, release
}

// mustRun runs a command that nothing disturbs.
func (o *sharedOutput) mustRun(c command) {
	out, release := o.lock()
	version, err := c.run(o.t.Context(), out)
	release()
	if err != nil {
		o.t.Fatalf("%s: %v", c.name, err)
	}
	if current := o.check(c.name); current != version || o.seen[version].model != c.model {
		o.t.Fatalf("%s has returned version %d, but version %d is current, with %s", c.name, version, current, o.seen[current].model)
	}
}

// stall runs a command that stalls before one of its writes. It returns false if the command has fewer.
func (o *sharedOutput) stall(c command, write int) (hasStalled bool) {
	out, release := o.lock()
	when := fmt.Sprintf("%s, stalled at write %d", c.name, write)
	writes, overtaker := 0, 0
	out.BeforeChange = func() error {
		if writes++; writes == write {
			o.check(when)
			if o.takeOver(release) {
				overtaker = o.runOthers(c)
			}
		}
		if writes >= write && o.kills {
			return errors.New("killed")
		}
		return nil
	}
	version, err := c.run(o.t.Context(), out)
	if writes < write || !o.kills {
		release()
	}
	current := o.check(when)
	switch {
	case overtaker > 0 && current != overtaker:
		o.t.Fatalf("%s: version %d is current, although a later command has published version %d", when, current, overtaker)
	case overtaker == 0 && (err != nil || current != version):
		o.t.Fatalf("%s: it has returned version %d, and %d is current: %v", when, version, current, err)
	case err == nil && o.seen[version].model != c.model:
		o.t.Fatalf("%s: it has succeeded, but version %d has %s", when, version, o.seen[version].model)
	}
	o.checkCopy(when, current)
	return writes >= write
}

// takeOver ends the lock of a stalled command, and reports whether that was possible.
func (o *sharedOutput) takeOver(release func()) bool {
	ctx := o.t.Context()
	switch {
	case o.remote != nil: // as the next command does once it has watched the lease for long enough
		store := panics.Must(o.openStore(o.path))
		for _, name := range panics.Must(store.List(ctx, ".locks/")) {
			if err := store.Remove(ctx, name); err != nil {
				o.t.Fatal(err)
			}
		}
	case o.kills:
		release()
	default:
		if _, err := panics.Must(versions.Open(o.path, o.openStore)).Lock(ctx); err == nil {
			o.t.Fatal("a second command has got the lock")
		}
		return false
	}
	return true
}

// runOthers runs one or two commands, of which the first may be a retry of the stalled one. It returns the current version.
func (o *sharedOutput) runOthers(stalled command) int {
	isRetried := o.random.IntN(4) == 0
	if isRetried {
		o.mustRun(stalled)
	}
	if !isRetried || o.random.IntN(2) == 0 {
		o.mustRun(o.newCommand(commandKinds[o.random.IntN(len(commandKinds))]))
	}
	return o.list().Current()
}

func (o *sharedOutput) list() artifact.VersionList {
	return panics.Must(artifact.ListVersions(filepath.Join(o.dir, versions.Dir)))
}

// check compares the versions with what they were, and returns the one that a reader of the output gets.
func (o *sharedOutput) check(when string) (current int) {
	list := o.list()
	for _, n := range list.Complete {
		if _, isSeen := o.seen[n]; isSeen || n < o.oldestKept() {
			continue
		}
		dir := artifact.VersionPath(o.dir, n)
		model, err := artifact.Verify(dir)
		if err != nil {
			o.t.Fatalf("%s: version %d has appeared, but is not whole: %v", when, n, err)
		}
		p := panics.Must(artifact.ReadReport(dir)).Publication
		o.seen[n] = seenVersion{filesIn(dir), model.DataSHA256, p.Keep > 0}
	}
	oldest := o.oldestKept()
	for n, v := range o.seen {
		isDue := n < oldest && !slices.Contains(list.Complete, n)
		if !isDue && !maps.Equal(filesIn(artifact.VersionPath(o.dir, n)), v.files) {
			o.t.Fatalf("%s: version %d has changed or is gone, and the oldest one to keep is %d", when, n, oldest)
		}
	}
	read := versions.Resolve(o.t.Context(), o.path, o.openStore)
	if read != artifact.VersionPath(o.path, list.Current()) {
		o.t.Fatalf("%s: the current version is %d, but a reader gets %s", when, list.Current(), read)
	}
	return list.Current()
}

// oldestKept returns the number below which the last job may delete versions.
func (o *sharedOutput) oldestKept() int {
	numbers := slices.Sorted(maps.Keys(o.seen))
	for i, n := range slices.Backward(numbers) {
		if o.seen[n].prunes {
			return numbers[max(0, i+1-keep)]
		}
	}
	return 0
}

// checkCopy checks that the next job brings the output's own model in order, and publishes nothing by that.
func (o *sharedOutput) checkCopy(when string, current int) {
	out, release := o.lock()
	defer release()
	adopted, err := out.Settle(o.t.Context())
	if adopted > 0 || err != nil {
		o.t.Fatalf("%s: settling has published version %d: %v", when, adopted, err)
	}
	own, err := artifact.Verify(filepath.Join(o.dir, artifact.ModelDir))
	if err != nil || own.DataSHA256 != o.seen[current].model {
		o.t.Fatalf("%s: the output's own model is not version %d: %v", when, current, err)
	}
}

func filesIn(dir string) map[string]string {
	files := map[string]string{}
	entries, _ := os.ReadDir(dir) // a missing directory has none
	for _, e := range entries {
		files[e.Name()] = string(panics.Must(os.ReadFile(filepath.Join(dir, e.Name()))))
	}
	return files
}

// TestCreateNeverReplaces: that also holds if responses are lost, and in an upload of several parts.
func TestCreateNeverReplaces(t *testing.T) {
	url := bucket(t)
	direct, faulty := prefix(t, remote(t, gateway), url), prefix(t, remote(t, newProxy(t, 3).URL), url)
	for i := range 8 {
		name, store, text := fmt.Sprint(i), faulty, "first"
		if i == 0 {
			store, text = direct, strings.Repeat("x", 17<<20)
		}
		if err := store.Create(t.Context(), name, checkpoint.Text(text)); err != nil {
			t.Fatal(i, err)
		}
		if err := store.Create(t.Context(), name, checkpoint.Text(text+"!")); !errors.Is(err, fs.ErrExist) {
			t.Errorf("object %d is created again: %v", i, err)
		}
	}
}
