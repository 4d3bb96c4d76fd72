package checkpoint

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/process/panics"
)

// TestRemoveObsolete: a job has been killed with the checkpoint of version 1, and a part of version 2.
func TestRemoveObsolete(t *testing.T) {
	everything := []string{"1-a-1", "2-a-1", "probe-a-1"}
	newPlan := tenant{id: "a-2", output: "/a", plan: "q"}
	rerun := tenant{id: "a-2", output: "/a", plan: "p"}
	for name, c := range map[string]struct {
		later        tenant
		marked       time.Duration // when the plan of the first job was marked as done, after the later one began; 0: never
		alive, other bool          // the first job runs; a job with another output does
		want         []string
	}{
		"the same job":         {later: rerun},
		"a new plan":           {later: newPlan, want: []string{"1-a-1"}},
		"the same first fit":   {later: newPlan, marked: time.Second},
		"an earlier first fit": {later: newPlan, marked: -time.Second, want: []string{"1-a-1"}},
		"another output":       {later: tenant{id: "a-2", output: "/b", plan: "p"}, want: everything},
		"its own files":        {later: first, want: everything},
		"the first job runs":   {later: rerun, alive: true, want: everything},
		"another job may read it": {later: rerun, other: true,
			want: []string{"1-a-1", "2-a-1", "probe-a-1", "probe-b-3"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				s := Folder(dir)
				kill := first.start(t, s)
				defer kill()
				if _, err := probeHeld(s, first.id); err != nil {
					t.Skip("no locks here:", err)
				}
				first.train(t, s, 1)
				first.part(t, s, 2)
				if !c.alive {
					kill()
				}
				if c.other {
					defer tenant{id: "b-3", output: "/b"}.start(t, s)()
				}
				began := time.Now()
				if c.marked != 0 {
					panics.Must(0, MarkDone(t.Context(), s, OwnerOf(first.spec()), first.plan))
					panics.Must(0, os.Chtimes(filepath.Join(dir, Dir(first.id, 1), doneFile), time.Time{}, began.Add(c.marked)))
				}
				delivered := Delivered{Job: c.later.id, Owner: OwnerOf(c.later.spec()), PlanHash: c.later.plan, Began: began}
				panics.Must(0, RemoveObsolete(t.Context(), s, delivered))
				var got []string
				for _, entry := range panics.Must(os.ReadDir(dir)) {
					got = append(got, strings.TrimLeft(entry.Name(), "0"))
				}
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Error(diff)
				}
				if len(c.want) > 0 {
					if whole, _, _ := Complete(t.Context(), s); len(whole) != 1 {
						t.Errorf("%d checkpoints are complete", len(whole))
					}
				}
			})
		})
	}
}

// beforeWrite is a store that calls a function before each write.
type beforeWrite struct {
	Store
	do func()
}

func (s beforeWrite) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	s.do()
	return s.Store.Write(ctx, name, write)
}

// TestMarkDoneOfARemovedCheckpoint: a server may mark a checkpoint while the command removes it.
func TestMarkDoneOfARemovedCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, owner := Folder(t.TempDir()), OwnerOf(first.spec())
		first.train(t, s, 1)
		remove := func() {
			panics.Must(0, RemoveObsolete(t.Context(), s, Delivered{Job: "a-2", Owner: owner, PlanHash: first.plan}))
		}
		panics.Must(0, MarkDone(t.Context(), beforeWrite{s, remove}, owner, first.plan))
		wantFolders(t, s)
	})
}
