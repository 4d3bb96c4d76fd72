package datastats

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// splitCells searches the folds of a column whose cells come in units of a size, and returns the fold of each row.
func splitCells(s fitting.Spec, cells []string, unit int) (*plan.Folds, []uint8, error) {
	m := &plan.Manifest{Names: []string{"c"}}
	search, err := NewFoldSearch(s, m)
	keysOf := func(cells []string) *SplitKeys {
		var c table.Column
		for _, cell := range cells {
			c.Start, c.Text = append(c.Start, uint32(len(c.Text))), append(c.Text, cell...)
			c.End = append(c.End, uint32(len(c.Text)))
		}
		keys := NewSplitKeys(&s, search.Manifest(m).Folds)
		keys.Read(&table.Batch{Rows: len(cells), Columns: []table.Column{c}}, 0)
		return keys
	}
	for err == nil && !search.Done() {
		for some := range slices.Chunk(cells, unit) {
			keys := keysOf(some)
			counts, _ := CountKeys(keys.Keys, keys.Kinds, search.Manifest(m).Folds.Pending)
			if err := search.Add(counts); err != nil {
				return nil, nil, err
			}
		}
		err = search.EndPass()
	}
	if err != nil {
		return nil, nil, err
	}
	f, folds := search.Manifest(m).Folds, []uint8(nil)
	for row, key := range keysOf(cells).Keys {
		folds = append(folds, f.Of(key, int64(row)))
	}
	return f, folds, nil
}

func TestSplitByTime(t *testing.T) {
	for name, c := range map[string]struct {
		cells   string
		holdout float64
		fold    int
		want    string // the fold of each row, or an error
	}{
		"unsorted numbers": {"3;-1;10;2.5;9", 0.4, 0, "12626"},
		"nearest boundary": {"1;2;3;3;3;3;3;4", 0.25, 0, "22111116"},
		"ties stay whole":  {"1;2;2;2;2;3;3;3", 0.25, 0, "21111666"},
		"missing":          {";1;NA;2;3", 0.2, 0, "22216"},
		"later fold":       {"1;2;3;4;5", 0.2, 1, "22167"},
		"zones":            {"2024-01-01T12:00:00+05:00;2024-01-01T08:00:00Z;2024-01-01 07:00:00.5", 0.3, 0, "261"},
		"day first":        {"13/01/2024;01/02/2024;02/01/2024", 0.3, 0, "162"},
		"months":           {"2024-02;2023-12;2024-01", 0.3, 0, "621"},
		"no holdout":       {"1;2;3;4;5", 0, 0, "22221"},
		"ambiguous":        {"03/01/2024;01/02/2024", 0.5, 0, "ambiguous between day first and month first"},
		"one value":        {"1;1;", 0.5, 0, "too few distinct values"},
		"names":            {"a;b", 0.5, 0, "neither datetimes nor numbers"},
	} {
		_, folds, err := splitCells(fitting.Spec{Holdout: c.holdout, Fold: c.fold, Split: &job.Split{Time: "c"}}, strings.Split(c.cells, ";"), 2)
		got := strings.NewReplacer(" ", "", "[", "", "]", "").Replace(fmt.Sprint(folds))
		if got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: folds %s, error %v, want %s", name, got, err, c.want)
		}
	}
}

// More distinct values than a histogram has buckets need further passes.
func TestSplitByTimeIsExact(t *testing.T) {
	const rows = 5 * maxBuckets
	ranks := rand.New(rand.NewPCG(1, 2)).Perm(rows)
	var cells []string
	for _, rank := range ranks {
		cells = append(cells, fmt.Sprint(math.Exp(float64(rank)/100)))
	}
	spec := fitting.Spec{Holdout: 0.123, Split: &job.Split{Time: "c"}}
	f, folds, err := splitCells(spec, cells, 5000)
	if err != nil {
		t.Fatal(err)
	}
	for row, rank := range ranks {
		if held := rank >= rows-2520; held != (folds[row] == plan.FoldHeldOut) {
			t.Fatalf("the row of rank %d has fold %d", rank, folds[row])
		}
	}
	if other, _, _ := splitCells(spec, cells, rows); !cmp.Equal(f, other) {
		t.Errorf("the boundaries depend on the units: %s", cmp.Diff(f, other))
	}
}

func TestSplitByGroup(t *testing.T) {
	groups := [][]string{{"7", "7.0"}, {"True", "true"}, {"", "NA"}, {"\u00fc", "u\u0308"}, {"9007199254740992"}, {"9007199254740993"}, slices.Repeat([]string{"large"}, 50)}
	cells, held := slices.Concat(groups...), map[string]int{}
	for fold := range len(groups) {
		_, folds, err := splitCells(fitting.Spec{Holdout: 1 / float64(len(groups)), Fold: fold, Split: &job.Split{Group: "c"}}, cells, 3)
		if err != nil {
			t.Fatal(fold, err)
		}
		used := map[uint8]bool{}
		for _, group := range groups {
			if own := slices.Compact(slices.Clone(folds[:len(group)])); len(own) > 1 {
				t.Errorf("fold %d: the group %q is in the folds %v", fold, group[0], own)
			} else if used[own[0]] = true; own[0] == plan.FoldHeldOut {
				held[group[0]]++
			}
			folds = folds[len(group):]
		}
		if len(used) != plan.FoldHeldOut {
			t.Errorf("fold %d: only the folds %v have rows", fold, used)
		}
	}
	for _, group := range groups {
		if held[group[0]] != 1 {
			t.Errorf("the group %q is held out %d times", group[0], held[group[0]])
		}
	}
}
