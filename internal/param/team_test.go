package param

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestTeamSum: whoever adds up which teams, and in whatever order they come, the sum
// is bracketed in one way.
func TestTeamSum(t *testing.T) {
	type part struct {
		team WorkerTeam
		text string
	}
	add := func(a, b part) part { return part{a.team.Join(b.team), "(" + a.text + b.text + ")"} }
	for workers, want := range map[int]string{1: "0", 2: "(01)", 3: "((01)2)", 5: "(((01)(23))4)", 6: "(((01)(23))(45))", 7: "(((01)(23))((45)6))"} {
		for seed := range uint64(50) {
			random := rand.New(rand.NewPCG(seed, 1))
			whole := NewTreeSum[part](workers)
			hosts := make([]*TreeSum[part], 3)
			for i := range hosts {
				hosts[i] = NewTreeSum[part](workers)
			}
			got, all := part{}, false
			put := func(x part) {
				team := x.team
				if !team.Valid(workers) {
					t.Fatalf("%d workers: %+v is no team", workers, team)
				}
				if all {
					t.Fatalf("%d workers: %+v after all", workers, team)
				}
				got, all = whole.Add(team, x, add)
			}
			for _, w := range random.Perm(workers) {
				team := WorkerTeam{Worker(w), 1}
				if x, every := hosts[random.IntN(3)].Add(team, part{team, fmt.Sprint(w)}, add); every {
					put(x)
				}
			}
			for _, h := range hosts {
				for _, x := range h.Parts() {
					put(x)
				}
			}
			if !all || got.text != want {
				t.Fatalf("%d workers: %s, want %s", workers, got.text, want)
			}
		}
	}
}

func TestTeamValid(t *testing.T) {
	for _, c := range []struct {
		team    WorkerTeam
		workers int
		want    bool
	}{
		{WorkerTeam{0, 1}, 1, true}, {WorkerTeam{4, 1}, 5, true}, {WorkerTeam{4, 3}, 7, true}, {WorkerTeam{0, 5}, 5, true}, {WorkerTeam{2, 2}, 5, true},
		{WorkerTeam{1, 2}, 5, false}, {WorkerTeam{0, 3}, 5, false}, {WorkerTeam{4, 3}, 8, false}, {WorkerTeam{0, 0}, 5, false}, {WorkerTeam{4, 2}, 5, false}, {WorkerTeam{1<<32 - 1, 2}, 5, false},
	} {
		if got := c.team.Valid(c.workers); got != c.want {
			t.Errorf("%+v of %d: %v", c.team, c.workers, got)
		}
	}
}

func TestExactSumTakesAnyRuns(t *testing.T) {
	const letters = "abcdefghijk"
	for seed := range uint64(50) {
		random, sum := rand.New(rand.NewPCG(seed, 1)), NewExactSum[string](len(letters))
		var teams []WorkerTeam
		for first := 0; first < len(letters); first += teams[len(teams)-1].Size {
			teams = append(teams, WorkerTeam{Worker(first), min(1+random.IntN(5), len(letters)-first)})
		}
		for n, i := range random.Perm(len(teams)) {
			got, all := sum.Add(teams[i], letters[teams[i].First:][:teams[i].Size], func(a, b string) string { return a + b })
			if !sum.Takes(teams[i]) || all != (n == len(teams)-1) || all && got != letters {
				t.Fatalf("%v: after %d teams the sum is %q, %v", teams, n+1, got, all)
			}
		}
		if sum.Takes(WorkerTeam{9, 3}) || sum.Takes(WorkerTeam{2, 0}) {
			t.Fatal("a run without workers, or beyond the last one, is a team")
		}
	}
}
