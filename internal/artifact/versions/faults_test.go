package versions

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
)

// command is something that a user runs, and repeats after a fault.
type command struct {
	name string
	run  func(*place) error
}

// story has each kind of publication: adopting a model, pruning, two rejections, a rollback, a promotion, and judging a
// model again.
var story = []command{
	{"adopt", func(p *place) error { return p.train(2, 0.9) }},
	{"prune", func(p *place) error { return p.train(3, 0.9) }},
	{"reject", func(p *place) error { return p.train(4, 0.1) }},
	{"reject again", func(p *place) error { return p.train(5, 0.1) }},
	{"judge again", func(p *place) error {
		ctx, o := p.t.Context(), p.open()
		if _, err := o.Settle(ctx); err != nil {
			return err
		}
		h, err := o.History(ctx)
		if err != nil {
			return err
		}
		lenient := &job.Publish{Require: "r2>0", Keep: 2}
		if last := h.Runs()[0]; last.Publication.Published {
			return o.FinishPruning(ctx, h, last, lenient)
		}
		_, err = o.Rejudge(ctx, h, lenient)
		return err
	}},
	{"roll back", func(p *place) error {
		_, err := p.open().Republish(p.t.Context(), 3)
		return err
	}},
	{"promote", func(p *place) error {
		dir := p.t.TempDir()
		e, err := OpenEntry(modelOf(p.t, dir, 6, regression).Dir(), dir)
		if err == nil {
			_, err = p.open().Promote(p.t.Context(), e, "elsewhere")
		}
		return err
	}},
}

// TestFaultAtEachStep kills each command of the story at each of its operations, or fails that one operation. The current
// version is always whole, and repeating the command leaves the files of an undisturbed run, apart from the numbers
// that it has to pass over. The seed decides how the operation fails, and whether the repetition meets a fault too.
func TestFaultAtEachStep(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		t.Parallel()
		random := rand.New(rand.NewPCG(1, 2))
		modelOf(t, filepath.Join(p.dir, "out"), 1, regression)
		for _, c := range story {
			before, old := p.clone(), p.served()
			p.steps = 0
			if err := c.run(p); err != nil {
				t.Fatal(err)
			}
			steps, want, latest := p.steps, p.comparableFiles(), p.served()
			for step := 1; step <= steps; step++ {
				if testing.Short() && random.IntN(8) > 0 {
					continue
				}
				q := before.clone()
				for _, failAt := range []int{step, random.IntN(2 * steps), 0} {
					q.steps, q.failAt = 0, failAt
					q.dies, q.late = random.IntN(3) > 0, random.IntN(2) == 0
					if err := c.run(q); err != nil && failAt == 0 {
						t.Fatalf("%s, after a fault at step %d: %v", c.name, step, err)
					}
					if day := q.served(); day != old && day != latest {
						t.Fatalf("%s, fault at step %d: the model of day %d is served", c.name, step, day)
					}
				}
				if difference := differ(q.comparableFiles(), want); difference != "" {
					t.Fatalf("%s, fault at step %d of %d: %s", c.name, step, steps, difference)
				}
			}
		}
		if got, want := p.summary(), "3:day3 4:day5 5:day3 6:day6 rejected:day5"; got != want {
			t.Errorf("the story ends with %s, want %s", got, want)
		}
	})
}

var varying = regexp.MustCompile(`"(time|job_id|version|after|against)": [^,\n]*`)

// comparableFiles returns the files of the output without what differs between two runs. The versions are named by their
// order, and incomplete ones are left out.
func (p *place) comparableFiles() map[string]string {
	complete := panics.Must(artifact.ListVersions(filepath.Join(p.dir, "out", Dir))).Complete
	files := map[string]string{}
	for name, text := range p.files() {
		if filepath.Base(name) == artifact.ReportFile {
			text = varying.ReplaceAllString(text, "")
		}
		if n, isVersion := artifact.VersionOf(filepath.Base(filepath.Dir(name))); isVersion {
			if !slices.Contains(complete, n) {
				continue
			}
			name = fmt.Sprint(Dir, "/", slices.Index(complete, n), "/", filepath.Base(name))
		}
		files[name] = text
	}
	return files
}

func differ(got, want map[string]string) string {
	if a, b := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(a, b) {
		return fmt.Sprintf("the files are\n%v, want\n%v", a, b)
	}
	for name, text := range got {
		if text != want[name] {
			return fmt.Sprintf("%s is\n%s, want\n%s", name, text, want[name])
		}
	}
	return ""
}
