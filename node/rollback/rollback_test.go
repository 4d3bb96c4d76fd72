package rollback

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/stream/segment"
)

// state is what an output serves, and what its next job continues.
type state struct {
	version int   // the newest one
	weight  int   // the version that the weights were first published as
	part    int   // the version whose optimizer state is continued, or 0
	rows    int64 // that the model has learned from
	files   int   // of the source, which are not read again
}

// read returns the state of an output after a rollback, and checks that its files agree with each other.
func (o *output) read(t *testing.T) state {
	t.Helper()
	ctx := t.Context()
	s := state{version: must(o.versions().List(ctx)).Current()}
	served, report := must(artifact.Verify(o.path("model"))), must(o.versions().Report(ctx, s.version))
	if served.SHA256() != must(artifact.Verify(artifact.VersionPath(o.dir, s.version))).SHA256() {
		t.Error("the output's model is not that of the newest version")
	}
	all := must(listCheckpoints(ctx, o.store(), checkpoint.Owner{}))
	c := slices.MaxFunc(all, func(a, b storedCheckpoint) int { return a.Lineage().Compare(b.Lineage()) })
	position, _ := c.Position()
	if !c.Lineage().After(began) || !c.Lineage().Equal(report.Stream.Began) || c.Rows() != report.Rows ||
		uint64(c.Manifest.Version) != report.Rounds || !maps.Equal(position.Numbers(), report.Stream.Offsets) {
		t.Errorf("the checkpoint %s does not begin a new lineage that matches %+v", c.Manifest.Extra, report.Stream)
	}
	if c.Manifest.Version > 0 {
		must(checkpoint.ReadPart(ctx, o.store(), c.Dir, c.Manifest.Parts[0], &s.part))
	}
	s.weight, s.rows, s.files = int(must(served.Keys())[0]), c.Rows(), len(position.Offsets)
	return s
}

func at(t time.Time) job.Start { return job.Start(t.Format(time.RFC3339)) }

const firstCheckpoint = "checkpoints/000000000010-clicks-1"

func TestRun(t *testing.T) {
	original := newOutput(t)
	for name, c := range map[string]struct {
		Request
		remove  []string
		want    state
		warning string
	}{
		"an earlier version": {Request{To: 2}, nil, state{4, 2, 2, 3, 2}, ""},
		"a pruned checkpoint and a time": {
			Request{To: 1, Start: at(hour(3))}, []string{firstCheckpoint}, state{4, 1, 1, 1, 2}, ""},
		"no copy of the checkpoint": {Request{To: 1, Start: "latest"}, []string{"rollback"}, state{4, 1, 1, 1, 4}, ""},
		"only the weights": {
			Request{To: 1}, []string{"rollback", firstCheckpoint}, state{4, 1, 0, 1, 1}, "only the weights"},
	} {
		t.Run(name, func(t *testing.T) {
			o := original.clone(t)
			o.remove(c.remove...)
			before := o.files()
			record := must(o.rollBack(t.Context(), c.Request))
			if got := o.read(t); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
			if record.Version != 4 || record.OptimizerReset != (c.want.part == 0) ||
				record.DiscardedRows != rowsUpTo(3)-c.want.rows || len(record.FromOffsets) != c.To ||
				record.SkippedRows == nil || *record.SkippedRows != rowsUpTo(c.want.files)-c.want.rows {
				t.Errorf("the record is %+v", record)
			}
			got := strings.Join(o.warnings, "\n")
			if !strings.Contains(got, c.warning) || c.warning == "" && got != "" {
				t.Errorf("got the warnings %q, want %q", got, c.warning)
			}
			after := o.files()
			for name, content := range before {
				if after[name] != content && name != artifact.ReportFile && !strings.HasPrefix(name, "model/") {
					t.Errorf("%s was changed or removed", name)
				}
			}
		})
	}
	t.Run("undone by another", func(t *testing.T) { testUndo(t, original.clone(t)) })
	t.Run("repeated after a failure", func(t *testing.T) { testRepeat(t, original.clone(t)) })
	t.Run("refusals", func(t *testing.T) { testRefusals(t, original) })
}

func testUndo(t *testing.T, o *output) {
	must(o.rollBack(t.Context(), Request{To: 1, Start: "latest"}))
	must(o.rollBack(t.Context(), Request{To: 3}))
	if got, want := o.read(t), (state{5, 3, 3, 7, 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	var copies []int
	for _, v := range must(o.versions().Report(t.Context(), 5)).Stream.Versions {
		copies = append(copies, v.RollbackOf)
	}
	if !slices.Equal(copies, []int{0, 0, 0, 1, 3}) {
		t.Errorf("the versions are copies of %v", copies)
	}
}

// testRepeat makes the publication fail, after the checkpoint has been written.
func testRepeat(t *testing.T, o *output) {
	check(os.WriteFile(o.path("rollback/4"), nil, 0o644))
	before := o.files()
	if _, err := o.rollBack(t.Context(), Request{To: 2}); err == nil {
		t.Fatal("a checkpoint was kept in the place of a file")
	}
	after := o.files()
	maps.DeleteFunc(after, func(name, _ string) bool {
		_, old := before[name]
		return !old && strings.HasPrefix(name, "checkpoints/")
	})
	if !maps.Equal(before, after) {
		t.Errorf("more than checkpoints was written: %q", slices.Sorted(maps.Keys(after)))
	}
	o.remove("rollback/4")
	must(o.rollBack(t.Context(), Request{To: 2}))
	if got, want := o.read(t), (state{4, 2, 2, 3, 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func testRefusals(t *testing.T, original *output) {
	refused := func(ctx context.Context, o *output, r Request, kind param.ErrorKind, want string) {
		t.Helper()
		before := o.files()
		_, err := o.rollBack(ctx, r)
		if err == nil || param.KindOf(err) != kind || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v of the kind %v, want %q of the kind %v", err, param.KindOf(err), want, kind)
		}
		if !maps.Equal(before, o.files()) || o.warnings != nil {
			t.Errorf("%q: the output was changed, or there are warnings: %q", want, o.warnings)
		}
	}
	ctx, o := t.Context(), original.clone(t)
	refused(ctx, &output{dir: t.TempDir()}, Request{To: 1}, param.Invalid, "has no published versions")
	refused(ctx, o, Request{To: 4}, param.Invalid, "has no version 4: choose one from 1 to 3")
	refused(ctx, o, Request{To: 2, Start: at(hour(2))}, param.Invalid, "would be learned twice")
	refused(ctx, o, Request{To: 2, Start: at(hour(1e6))}, param.Invalid, "is in the future")
	refused(ctx, o, Request{To: 2, Start: "latest", Source: t.TempDir()}, param.Invalid, "is another stream")

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	refused(canceled, o, Request{To: 2}, param.KindOf(context.Canceled), "canceled")

	check(checkpoint.Announce(ctx, o.store(), "clicks-2", checkpoint.Owner{}))
	release := checkpoint.Hold(o.store(), "clicks-2")
	refused(ctx, o, Request{To: 2}, param.Invalid, "job clicks-2 seems to be running")
	release()
	o.remove("checkpoints/probe-clicks-2")

	o.damage("rollback/2/*/*.part")
	refused(ctx, o, Request{To: 2}, param.Corrupt, "the checkpoint of version 2")
	o.damage("versions/2/params.safetensors")
	refused(ctx, o, Request{To: 2}, param.Corrupt, "params.safetensors")
	o.damage("versions/2/report.json")
	refused(ctx, o, Request{To: 2}, param.Corrupt, "report.json is missing or damaged")
	o.remove("rollback", "checkpoints")
	refused(ctx, o, Request{To: 1}, param.Invalid, "no checkpoint with the features of version 1 is left")
}

// Kafka's offsets count messages, so no source is needed.
func TestRowsBetweenKafkaOffsets(t *testing.T) {
	r := rollback{job: new(job.Job)}
	r.job.Data.Train.Path = "kafka://broker/clicks"
	position := func(offsets ...int64) segment.Position {
		p := segment.Position{Offsets: map[string]segment.Offset{}}
		for i, at := range offsets {
			p.Offsets[fmt.Sprint(i)] = segment.Offset{At: at}
		}
		return p
	}
	if n := must(r.rowsBetween(t.Context(), nil, position(5, 7), position(6, 17, 100))); n != 111 {
		t.Errorf("got %d rows with a new partition, want 111", n)
	}
	if n := must(r.rowsBetween(t.Context(), nil, position(5, 7), position(500, 6))); n >= 0 {
		t.Errorf("got %d rows, although one partition goes back", n)
	}
}
