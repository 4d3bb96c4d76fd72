package trainer

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
)

// crewOf is a crew of the given workers of five, which has pulled round 3 and
// contributed: a worker w the scalar 1<<w.
func crewOf(t *testing.T, workers ...param.Worker) (c *FullBatchGroup, pushes []*exchange.Request) {
	t.Helper()
	c = NewFullBatchGroup(groupPlan("irls"), ranges, 1)
	for _, w := range workers {
		c.Join(GroupMember{ID: w, Term: param.Term(10 + w), Round: 3, Until: 9})
	}
	return c, contributeAll(t, c)
}

// groupPlan returns the plan of a job with five workers, and five rounds in an epoch.
func groupPlan(optimizer string) *plan.Plan {
	j := &job.Job{Model: job.Model{Kind: "logistic"}, Optimizer: job.Optimizer{Kind: optimizer}, Run: job.Run{Workers: 5}}
	return &plan.Plan{Job: j, PerEpoch: 5}
}

func begin(c *FullBatchGroup) []*exchange.Request {
	return c.Begin(func(param.Round, bool) *ColumnPartition { return ranges.None() })
}

func contributeAll(t *testing.T, c *FullBatchGroup) []*exchange.Request {
	t.Helper()
	for i, r := range begin(c) {
		if complete := c.Pulled(r, nil); complete != (i == 2) {
			t.Fatalf("complete %v with range %d", complete, i)
		}
	}
	present, _ := c.Present()
	for _, m := range present {
		c.Add(m, c.Contribution(nil, []float64{float64(int(1) << m.ID)}))
	}
	return c.Push()
}

// firsts returns the first workers of the pushes to range 0, and how many each is of.
func firsts(pushes []*exchange.Request) (teams []param.WorkerTeam) {
	for _, r := range pushes {
		if r.Range == 0 {
			teams = append(teams, param.WorkerTeam{First: r.Worker, Size: 1 + len(r.Others)})
		}
	}
	slices.SortFunc(teams, func(a, b param.WorkerTeam) int { return int(a.First) - int(b.First) })
	return teams
}

// TestCrewPushesTeams: the largest teams that are there push once.
func TestCrewPushesTeams(t *testing.T) {
	for _, x := range []struct {
		workers []param.Worker
		want    []param.WorkerTeam
	}{
		{[]param.Worker{0, 1, 2, 3, 4}, []param.WorkerTeam{{First: 0, Size: 5}}},
		{[]param.Worker{4, 3, 2, 1}, []param.WorkerTeam{{First: 1, Size: 1}, {First: 2, Size: 2}, {First: 4, Size: 1}}},
		{[]param.Worker{0, 1, 4}, []param.WorkerTeam{{First: 0, Size: 2}, {First: 4, Size: 1}}},
	} {
		_, pushes := crewOf(t, x.workers...)
		if got := firsts(pushes); !slices.Equal(got, x.want) || len(pushes) != 3*len(x.want) {
			t.Errorf("%v: %v, want %v, in %d pushes", x.workers, got, x.want, len(pushes))
		}
	}
}

// TestCrewParts: the members of a team that was refused do the round again, each by
// itself, and are a team in the next.
func TestCrewParts(t *testing.T) {
	c, pushes := crewOf(t, 0, 1, 2, 3)
	c.Pushed(pushes[0])
	if failed, again := c.Rejected(pushes[1]); failed != nil || !again {
		t.Fatalf("%v, %v", failed, again)
	}
	if _, again := c.Rejected(pushes[2]); again {
		t.Error("parted twice")
	}
	pushes = contributeAll(t, c)
	if got := firsts(pushes); len(got) != 4 || pushes[0].Round != 3 || pushes[0].Term != param.Term(10+pushes[0].Worker) {
		t.Errorf("%v, the first of round %d", got, pushes[0].Round)
	}
	failed, again := c.Rejected(pushes[0])
	if failed == nil || failed.ID != pushes[0].Worker || !again {
		t.Errorf("refused by itself: %v, %v", failed, again)
	}
	if got := firsts(contributeAll(t, c)); len(got) != 2 {
		t.Errorf("the three that are left contribute as %v", got)
	}
}

// TestCrewLeaves: a member leaves when its contributions are acknowledged, or applied.
func TestCrewLeaves(t *testing.T) {
	c, pushes := crewOf(t, 0, 1)
	c.Member(1).Leaves = true
	for i, r := range pushes {
		if c.HasLeavers() {
			t.Fatalf("left after %d acknowledgements", i)
		}
		c.Pushed(r)
	}
	if left := c.RemoveLeavers(); len(left) != 1 || left[0].ID != 1 || left[0].Round != 4 {
		t.Errorf("%v", left)
	}
	c.Join(GroupMember{ID: 3, Term: 1, Round: 2, Until: 9}) // behind the others, who wait
	begin(c)
	if present, _ := c.Present(); len(present) != 1 || present[0].ID != 3 {
		t.Errorf("%v", present)
	}
}

// TestCrewOfLaterTerms: the refusal of what workers have contributed under earlier terms takes nothing from what they
// contribute now. A member does not leave before that is acknowledged.
func TestCrewOfLaterTerms(t *testing.T) {
	c, old := crewOf(t, 0, 1)
	for w := range param.Worker(2) {
		c.Join(GroupMember{ID: w, Term: 20 + param.Term(w), Round: 3, Until: 9})
	}
	contributeAll(t, c)
	if failed, again := c.Rejected(old[0]); failed != nil || again {
		t.Errorf("%v, %v", failed, again)
	}
	if c.Member(1).Leaves = true; c.HasLeavers() {
		t.Error("a member leaves whose contribution nobody has acknowledged")
	}
}

func TestLimitLoneMembers(t *testing.T) {
	present := []*GroupMember{{}, {alone: true}, {}, {alone: true}, {}, {alone: true}}
	for limit, want := range map[int]int{1: 3, 2: 5, 3: 6} {
		if got := len(limitLoneMembers(present, limit)); got != want {
			t.Errorf("with %d lone members: %d members, want %d", limit, got, want)
		}
	}
}

func TestOnlyWorkerZeroRelays(t *testing.T) {
	c := NewFullBatchGroup(groupPlan("quasi_newton"), ranges, 1)
	c.Join(GroupMember{ID: 0, Round: 5, Until: 12})
	c.Join(GroupMember{ID: 1, Round: 3, Until: 12}) // its predecessor has contributed to the pass in round 0
	for round := param.Round(5); round < 12; round++ {
		want := param.WorkerTeam{Size: 1}
		if round%5 == 0 {
			want.Size = 2
		}
		if pushes := contributeAll(t, c); pushes[0].Round != round || !slices.Equal(firsts(pushes), []param.WorkerTeam{want}) {
			t.Fatalf("round %d: teams %v push in round %d", round, firsts(pushes), pushes[0].Round)
		}
	}
	if pulls := begin(c); pulls[0].Round != 12 || c.Member(1).Round != 12 {
		t.Errorf("the workers end in rounds %d and %d, not in 12", pulls[0].Round, c.Member(1).Round)
	}
}

func TestMembersSkipAPassThatIsComplete(t *testing.T) {
	c := NewFullBatchGroup(groupPlan("quasi_newton"), ranges, 1)
	c.Join(GroupMember{ID: 2, Round: 5, Until: 20})
	c.Join(GroupMember{ID: 3, Round: 5, Until: 20})
	pulls := begin(c)
	if c.SkipPast(pulls[0], []float32{1}) || !c.SkipPast(pulls[1], nil) || c.SkipPast(pulls[2], nil) {
		t.Fatal("only the first empty response may skip the pass")
	}
	if pulls = begin(c); pulls[0].Round != 10 || c.Member(3).Round != 10 {
		t.Errorf("the members are in rounds %d and %d, not in 10", pulls[0].Round, c.Member(3).Round)
	}
}

// The sums are chosen so that another order of the additions would round differently.
func TestDeferredPartsHaveTheSameSums(t *testing.T) {
	sums := func(deferred ...param.Worker) (all [][]float32) {
		c := NewFullBatchGroup(groupPlan("irls"), ranges, 1)
		for w := range param.Worker(5) {
			c.Join(GroupMember{ID: w, Until: 1})
		}
		begin(c)
		present, _ := c.Present()
		for _, m := range present {
			part := func(id, _ int) []float32 { return []float32{[]float32{1e8, 3, -1e8, 5, 7}[m.ID], float32(id)} }
			x := &Contribution{Parts: [][]float32{part(0, 1), part(1, 1), part(2, 1)}}
			if slices.Contains(deferred, m.ID) {
				x = &Contribution{Parts: make([][]float32, 3), Deferred: part}
			}
			c.Add(m, x)
		}
		all = make([][]float32, 3)
		for _, r := range c.Push() {
			if c.Complete(r) != (deferred != nil) {
				t.Errorf("deferred %v: the push to range %d is of the wrong kind", deferred, r.Range)
			}
			all[r.Range] = r.Change
		}
		return all
	}
	want := [][]float32{{15, 0}, {15, 5}, {15, 10}}
	for _, deferred := range [][]param.Worker{nil, {0}, {3}, {1, 4}, {0, 1, 2, 3, 4}} {
		if got := sums(deferred...); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("deferred %v: %v, want %v", deferred, got, want)
		}
	}
}
