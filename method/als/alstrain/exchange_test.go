package alstrain

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/iotest"

	"gonum.org/v1/gonum/mat"

	"parley/internal/artifact"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/ps"
	"parley/trainer"
)

func TestGramMatrixIsTheSameOnAnyRanges(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for items, rank := range map[int]int{5: 3, leafItems + 7: stripe + 2, 7*leafItems + 100: 5, 8 * leafItems: 5, 11 * leafItems: 5} {
		o := settings{Rank: rank}
		vectors := make([]float32, items*o.width())
		for i := range items {
			for j := range rank { // blocks of very different scales make even float64 sums depend on their order
				vectors[i*o.width()+j] = float32(math.Ldexp(r.NormFloat64(), -7*((i/blockRows+j)%4)))
			}
		}
		want, y := o.subtreeGram(vectors).mirror(), matrixOf(vectors, rank)
		if miss := distance(mat.NewDense(rank, rank, want), product(y.T(), y)); miss > 1e-5 {
			t.Errorf("the Gram matrix of %d items is off by %g", items, miss)
		}
		for _, step := range []int{100, leafItems, 2500, 3 * leafItems, items} {
			p, shares := &plan.Plan{Train: &plan.Manifest{Columns: int64(items)}}, [][]float32{}
			for lo := 0; lo < items; lo += step {
				hi := min(items, lo+step)
				p.Ranges = append(p.Ranges, plan.Range{Span: param.Span{Lo: param.Key(lo * rank), Hi: param.Key(hi * rank)}})
				shares = append(shares, o.gramShare(lo, vectors[lo*o.width():hi*o.width()]))
			}
			if got, err := o.joinShares(p, shares); err != nil || !slices.Equal(got, want) {
				t.Errorf("%d items in ranges of %d have another Gram matrix, and the error %v", items, step, err)
			}
		}
	}
}

type noMemory struct{ trainer.MemoryGuard }

func (noMemory) Limit() int64 { return 1 }

// In every round, each worker runs alone on a new trainer without memory, and the ranges come from a checkpoint. The
// last worker runs twice, as if its trainer had failed after pushing to one range.
func TestSuccessorsExchangeOnlyTheirItems(t *testing.T) {
	log := newEventLog(6, 40, 2*leafItems+100, 500)
	log.events = buffer.Map(log.events, func(e event) event { // worker 1 has no items at all
		if e.user%3 == 1 {
			e.weight = 0
		}
		return e
	})
	j := parseJob(t, "rank: 5, l2: 10, alpha: 30, passes: 2")
	team, c := newCluster(t, j, log, nil), newCluster(t, j, log, nil)
	config := *c.workers.host.Config()
	config.Memory, config.TempDir = noMemory{}, t.TempDir()
	for round := param.Round(0); !team.round(); round++ {
		for id := range 3 {
			own := map[uint32]bool{}
			for _, e := range log.events {
				if int(e.user)%3 == id && e.weight > 0 {
					own[e.item] = true
				}
			}
			w := c.newTrainer(config)
			pushes := c.contribute(w, round, id)
			if pushed := len(pushes[0].Offsets) + len(pushes[1].Offsets); pushed != len(own) || len(w.pulled) != len(own)*w.width() {
				t.Fatalf("worker %d has %d items, but pulls %d and pushes %d", id, len(own), len(w.pulled)/w.width(), pushed)
			}
			if id == 2 {
				c.push(pushes[:1])
				pushes = c.contribute(c.newTrainer(config), round, id)
			}
			c.push(pushes)
		}
		for id, r := range c.ranges {
			saved := r.Snapshot()
			if !slices.Equal(buffer.View[uint32](saved.Memory), buffer.View[uint32](team.ranges[id].Snapshot().Memory)) {
				t.Fatalf("range %d differs after round %d", id, round)
			}
			var err error
			c.ranges[id], err = ps.Restore(r.Spec(), saved)
			check(t, err)
		}
	}
	c.workers = c.newTrainer(config)
	_, got := c.finish()
	if _, want := team.finish(); !reflect.DeepEqual(got, want) {
		t.Error("the saved users differ")
	}
}

// A sum of workers must be rounded alike, whether their trainer or a range has added them.
func TestSameItemsWithAnyTeams(t *testing.T) {
	log := newEventLog(7, 60, 20, 600)
	j := parseJob(t, "rank: 5, l2: 10, alpha: 10, passes: 2", "run.workers=5")
	want := newCluster(t, j, log, nil).train().items()
	for _, teams := range [][][]int{{{0}, {1}, {2}, {3}, {4}}, {{4}, {2, 3}, {0, 1}}} {
		c := newCluster(t, j, log, nil)
		for round := range param.Round(2 * roundsPerEpoch) {
			for _, team := range teams {
				c.push(c.contribute(c.newTrainer(*c.workers.host.Config()), round, team...))
			}
		}
		if !mat.Equal(c.items(), want) {
			t.Errorf("the teams %v give other items than one team of all workers", teams)
		}
	}
}

// The products and the second gradient have half the words. Most items take one step, so their last products are 0.
func TestPushesAreShort(t *testing.T) {
	c := newCluster(t, parseJob(t, "rank: 16, l2: 10, alpha: 2, passes: 2", "run.ranges=1"), newEventLog(7, 300, 200, 3000), nil)
	for round, words := range []int{16 + 1, 8, 8, 8, 8, 8} {
		pushes := c.contribute(c.workers, param.Round(round), 0, 1, 2)
		rows, items := pushes[0].Change, len(pushes[0].Offsets)
		if round%roundsPerEpoch == 0 {
			rows = rows[:len(rows)-c.workers.sumWords()]
		}
		if len(rows) != items*words {
			t.Fatalf("round %d has %d words for %d items, want %d for each", round, len(rows), items, words)
		}
		moving := len(slices.DeleteFunc(slices.Clone(buffer.View[uint32](rows)), func(word uint32) bool { return word == 0 })) / words
		if round == 5 && (moving == 0 || moving > items/2) {
			t.Errorf("%d of %d items take a second step", moving, items)
		}
		c.push(pushes)
	}
}

// With more factors than items, only the penalty bounds how much the preconditioner magnifies rounding errors.
func TestWeakPenaltyKeepsGradientsExact(t *testing.T) {
	log := newEventLog(8, 100, 12, 500)
	c := newCluster(t, parseJob(t, "rank: 16, l2: 1e-6, alpha: 5, passes: 6"), log, nil).train()
	tallies := c.ranges[0].Tallies()
	if loss := tallies[5].Loss - tallies[4].Loss; !(loss < 0.01) {
		t.Errorf("the loss is %g, although the vectors can fit all events", loss)
	}
}

func TestPartsOfATile(t *testing.T) {
	var all, got, want tile
	add := func(to *tile, user, item uint32, weight float32) {
		to.users = append(to.users, user)
		to.items = append(to.items, item)
		to.weights = append(to.weights, weight)
	}
	rows := []uint32{0, noRow, 1}
	for user := range uint32(2*partPairs + 5) {
		add(&all, user, user%3, float32(user))
		if rows[user%3] != noRow {
			add(&want, user, rows[user%3], float32(user))
		}
	}
	all.eachPart(rows, func(part tile) {
		for j, user := range part.users {
			add(&got, user, part.items[j], part.weights[j])
		}
	})
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the parts have %d pairs, which are not the %d expected ones", len(got.users), len(want.users))
	}
}

// The coordinator recognizes a lost trainer by the error, and has its workers evaluated again.
func TestSavingReportsALostPart(t *testing.T) {
	lost := errors.New("lost")
	part := io.MultiReader(bytes.NewReader(buffer.View[byte]([]uint32{2, 3, 0})), iotest.ErrReader(lost))
	users, err := Hooks{}.Gather(map[string][]byte{}, parseJob(t, "rank: 5"), []io.Reader{part})
	check(t, err)
	to, err := artifact.NewWriter(io.Discard, users.Tensors)
	check(t, err)
	if err := users.Fill(to); !errors.Is(err, lost) {
		t.Errorf("the error is %v", err)
	}
}
