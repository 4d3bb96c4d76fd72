package checkpoint

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// tenant is a job that shares a store with others.
type tenant struct {
	id           param.JobID
	output, plan string
	to           string // empty: /team
}

func (j tenant) spec() []byte {
	name, _, _ := strings.Cut(string(j.id), "-")
	if j.to == "" {
		j.to = "/team"
	}
	return fmt.Appendf(nil, `{"name":%q,"output":%q,"run":{"checkpoint":{"every":"30s","to":%q}}}`, name, j.output, j.to)
}

// train writes checkpoints a second apart, and keeps two. It runs in a bubble of synctest.
func (j tenant) train(t *testing.T, s Store, versions ...param.Version) {
	t.Helper()
	for _, v := range versions {
		time.Sleep(time.Second)
		dir := Dir(j.id, v)
		m := &Manifest{Job: j.id, Spec: j.spec(), PlanHash: j.plan, Version: v, Created: time.Now(), Parts: []Part{j.part(t, s, v)}}
		if err := Commit(t.Context(), s, dir, m); err != nil {
			t.Fatal(err)
		}
		if _, err := Prune(t.Context(), s, j.id, 2, dir); err != nil {
			t.Fatal(err)
		}
	}
}

func (j tenant) part(t *testing.T, s Store, v param.Version) Part {
	t.Helper()
	p, err := WritePart(t.Context(), s, Dir(j.id, v), 0, v, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// start writes and holds the probe file, as a server does.
func (j tenant) start(t *testing.T, s Store) (kill func()) {
	t.Helper()
	if err := Announce(t.Context(), s, j.id, OwnerOf(j.spec())); err != nil {
		t.Fatal(err)
	}
	return Hold(s, j.id)
}

// resumes checks the checkpoints that the job may resume from. Optional ones have a question mark.
func (j tenant) resumes(t *testing.T, s Store, want ...string) {
	t.Helper()
	found, _, err := Resumable(t.Context(), s, j.id, OwnerOf(j.spec()))
	var got []string
	for _, c := range found {
		got = append(got, strings.TrimLeft(c.Dir, "0")+map[bool]string{true: "?"}[c.Optional])
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

// wantFolders checks the folders of a store, complete or not.
func wantFolders(t *testing.T, s Store, want ...string) {
	t.Helper()
	c, err := listStore(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, dir := range c.dirs {
		got = append(got, strings.TrimLeft(dir, "0"))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

var first = tenant{id: "a-1", output: "/a", plan: "p"}

func TestJobsShareAStore(t *testing.T) {
	for name, second := range map[string]tenant{
		"another job":               {id: "b-2", output: "/b", plan: "q"},
		"a copy with its output":    {id: "a-2", output: "/b", plan: "p"},
		"another name":              {id: "b-2", output: "/a", plan: "p"},
		"the same with a new plan":  {id: "a-2", output: "/a", plan: "q"},
		"the owner of the location": {id: "a-2", output: "/b", plan: "p", to: "/b/checkpoints"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newMemory()
				first.train(t, s, 1, 2, 3)
				first.part(t, s, 4) // it is being written
				second.train(t, s, 5, 6, 7)
				wantFolders(t, s, "2-a-1", "3-a-1", "4-a-1", "6-"+string(second.id), "7-"+string(second.id))
				first.train(t, s, 8, 9)
				wantFolders(t, s, "6-"+string(second.id), "7-"+string(second.id), "8-a-1", "9-a-1")
			})
		})
	}
}

// TestResumedJobPrunes: the checkpoints of the job before go as they are passed, and not earlier.
func TestResumedJobPrunes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, again := newMemory(), tenant{id: "a-2", output: "/a", plan: "p"}
		first.train(t, s, 10, 20)
		first.part(t, s, 30)
		again.train(t, s, 1, 2) // from the start
		again.resumes(t, s, "1-a-2", "2-a-2", "10-a-1", "20-a-1")
		again.train(t, s, 21, 22)
		wantFolders(t, s, "21-a-2", "22-a-2")
	})
}

// TestFinishedJobIsPruned: a job that is trained every night does not fill the store.
func TestFinishedJobIsPruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, next, other := newMemory(), tenant{id: "a-2", output: "/a", plan: "q"}, tenant{id: "b-3", output: "/b", plan: "p"}
		first.train(t, s, 10, 20)
		if err := MarkDone(t.Context(), s, OwnerOf(first.spec()), first.plan); err != nil {
			t.Fatal(err)
		}
		other.train(t, s, 30, 40)
		next.resumes(t, s, "10-a-1?", "20-a-1?")
		next.train(t, s, 1, 2)
		wantFolders(t, s, "1-a-2", "2-a-2", "30-b-3", "40-b-3")
	})
}

func TestResumable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, inside := newMemory(), tenant{id: "c-3", output: "/c", plan: "p", to: "/c/checkpoints"}
		first.train(t, s, 1)
		inside.train(t, s, 2)
		tenant{id: "a-4", output: "/a"}.resumes(t, s, "1-a-1")
		tenant{id: "a-4", output: "/moved"}.resumes(t, s, "1-a-1?", "2-c-3?")
		tenant{id: "c-4", output: "/moved", to: "/moved/checkpoints"}.resumes(t, s, "2-c-3")

		s.files[Dir(first.id, 1)+"/"+manifestFile] = []byte("damaged")
		for j, want := range map[tenant]int{first: 1, {id: "b-5", output: "/b"}: 0} {
			if _, damaged, err := Resumable(t.Context(), s, j.id, OwnerOf(j.spec())); len(damaged) != want || err != nil {
				t.Error(j.id, damaged, err)
			}
		}
	})
}

// TestRunningJobIsLeftAlone: in a folder, a lock tells whether a job runs.
func TestRunningJobIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, twin := Folder(t.TempDir()), tenant{id: "a-2", output: "/a", plan: "p"}
		kill := first.start(t, s)
		defer kill()
		if _, err := probeHeld(s, first.id); err != nil {
			t.Skip("no locks here:", err)
		}
		if _, _, err := Resumable(t.Context(), s, twin.id, OwnerOf(twin.spec())); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "job a-1 is still running") {
			t.Error(err)
		}
		first.train(t, s, 1)
		tenant{id: "a-3", output: "/b"}.resumes(t, s, "1-a-1?")
		twin.train(t, s, 2, 3)
		wantFolders(t, s, "1-a-1", "2-a-2", "3-a-2")
		kill()
		twin.resumes(t, s, "1-a-1", "2-a-2", "3-a-2")
		twin.train(t, s, 4)
		wantFolders(t, s, "3-a-2", "4-a-2")
	})
}

// TestRunningJobWithoutLocks: in an object store, a job that has not ended runs until it is quiet for long.
func TestRunningJobWithoutLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, twin := newMemory(), tenant{id: "a-2", output: "/a", plan: "p"}
		defer first.start(t, s)()
		first.train(t, s, 1)
		twin.train(t, s, 2, 3)
		wantFolders(t, s, "1-a-1", "2-a-2", "3-a-2")
		time.Sleep(quietAtLeast)
		twin.train(t, s, 4)
		wantFolders(t, s, "3-a-2", "4-a-2")
	})
}
