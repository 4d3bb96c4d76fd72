package custom

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/usermodel"
	"parley/ps/optim"
)

// An id leads through the batch's rows of a table, and their positions among the round's, to the table's own row.
func TestStepsFindTheirRowsInTheRound(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 2))
		module := randomModule(random)
		p := planOf(t, module, 1+random.IntN(5))
		p.Job.Model.Device = []string{job.CPU, job.CUDA}[seed%2]
		keys := newKeyMap(module)
		model := (&Learner{plan: p, module: module, keys: keys}).Stepper(optim.Default("adam"))
		round := model.NewRound(7, 4).(*stepRound)
		values := make([][][]int64, len(round.steps))
		for i, rows := range []int{20, 0, 20, 3} {
			block, own := randomRows(random, module.Encoding, rows)
			round.Prepare(i, block)
			values[i] = own
		}
		// The first key of each row that is pulled, by the width of its table.
		pulled := map[int][]param.Key{}
		for id, offsets := range round.Offsets() {
			r := p.Ranges[id]
			for _, offset := range offsets {
				pulled[r.Width] = append(pulled[r.Width], r.Lo+param.Key(int(offset)*r.Width))
			}
		}
		for _, i := range []int{0, 2, 3} {
			checkStep(t, keys, &round.steps[i], values[i], pulled)
		}
		if a, b := round.steps[0].Sizes, round.steps[2].Sizes; p.Job.Model.Device == job.CUDA && !slices.Equal(a, b) {
			t.Errorf("seed %d: on a GPU, batches of one size have tables of %v and %v rows", seed, a, b)
		}
	}
}

func checkStep(t *testing.T, keys *keyMap, s *step, values [][]int64, pulled map[int][]param.Key) {
	t.Helper()
	rest := s.Positions
	for i, table := range keys.tables {
		positions, ids := rest[:s.Sizes[i]], s.IDs
		rest = rest[s.Sizes[i]:]
		rows := pulled[table.Width]
		for at, in := range keys.module.Encoding.Inputs {
			if in.Type != usermodel.ID {
				continue
			}
			for k, row := range values[at] {
				if want := table.Lo + param.Key(int(row)*table.Width); in.Dictionary == table.dictionary && rows[positions[ids[k]]] != want {
					t.Fatalf("row %d of %s has the key %d, want %d", row, table.Name, rows[positions[ids[k]]], want)
				}
			}
			ids = ids[len(values[at]):]
		}
		own := slices.DeleteFunc(slices.Clone(positions), func(p int32) bool { return int(p) == len(rows) })
		if rows[own[0]] != table.Lo || !slices.IsSorted(own) || len(slices.Compact(slices.Clone(own))) != len(own) {
			t.Fatalf("%s has the positions %v of %d", table.Name, positions, len(rows))
		}
	}
}

// Filling a column standardizes it, so that is no advice for a label.
func TestAdviceOnMissingNumbers(t *testing.T) {
	age, rating := usermodel.Input{Name: "age"}, usermodel.Input{Name: "rating", LossOnly: true}
	if text := diverged("NaN", []usermodel.Input{age}).Error(); !strings.Contains(text, "{numeric: age}") {
		t.Errorf("for a feature: %s", text)
	}
	text := diverged("NaN", []usermodel.Input{age, rating}).Error()
	if !strings.Contains(text, "where: rating is not null") || strings.Contains(text, "numeric") {
		t.Errorf("for a label: %s", text)
	}
}
