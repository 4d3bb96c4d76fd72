package survey

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
)

func draftWithNotes(t *testing.T, s *Survey, label string) (text, notes string) {
	t.Helper()
	if err := s.SetLabel(label); err != nil {
		t.Fatal(err)
	}
	draft, all, err := draftFor(s, new(job.Job), AdditiveModel)
	if err != nil {
		t.Fatal(err)
	}
	return string(draft), strings.Join(all, "\n")
}

func TestDraftFindsGroups(t *testing.T) {
	for _, c := range []struct {
		column      string
		noise       float64 // of the label within a group; that between groups is 1
		attributes  bool    // the other columns are constant within a group
		split, told bool    // groups that are to be held out come one after the other, and the others in turns
	}{
		{"customer_id", 0, false, true, true},
		{"year", 0, false, true, true},
		{"name", 0, true, true, true},
		{"merchant", 0, false, false, true},
		{"product", 0, true, false, true},
		{"name", 0.1, true, false, true},
		{"name", 0.1, false, false, true},
		{"subject#", 0.4, false, false, true},
		{"who", 0.4, true, false, true},
		{"who", 1.3, true, false, true},
		{"customer_id", 4, true, false, false},
	} {
		row := -1
		s := generate(t, c.column+",a,b,c,y", 1500, func(r dice) []any {
			id := r.IntN(200)
			if row++; c.split {
				id = row / 7
			}
			own := rand.New(rand.NewPCG(uint64(id), 7))
			y := own.NormFloat64() + c.noise*r.NormFloat64()
			if !c.attributes {
				own = r.Rand
			}
			return []any{id, own.Float64(), own.Float64(), own.Float64(), y}
		})
		text, notes := draftWithNotes(t, s, "y")
		if split := strings.Contains(text, "  split: {group: "); split != c.split || split == strings.Contains(text, ": "+scalar(c.column)+",") {
			t.Errorf("%+v: the draft is\n%s", c, text)
		}
		if strings.Contains(notes, "data.split.group") != c.told {
			t.Errorf("%+v: the notes are %q", c, notes)
		}
	}
}

// The labels of the held-out rows alone would show that the logarithm predicts better.
func TestDraftIgnoresHeldOutLabels(t *testing.T) {
	row := int64(-1)
	s := generate(t, "a,b,y", 3000, func(r dice) []any {
		row++
		a, y := r.tail(), r.NormFloat64()
		if plan.HeldOut(row, 0.1, 0) {
			y += 20 * logs([]float64{a})[0]
		}
		return []any{a, r.Float64(), y}
	})
	if text, _ := draftWithNotes(t, s, "y"); strings.Contains(text, "log1p") {
		t.Errorf("the draft is\n%s", text)
	}
}

func TestProfileFindsTextThatOnlyOneClassHas(t *testing.T) {
	s := generate(t, "a,reason,y", 300, func(r dice) []any {
		if r.coin(0) == 0 {
			return []any{r.Float64(), "", 0}
		}
		return []any{r.Float64(), fmt.Sprint("left after a call about bill ", r.IntN(1e6)), 1}
	})
	if err := s.SetLabel("y"); err != nil || !slices.Equal(s.Label.Leaks, []string{"reason"}) {
		t.Errorf("the leaks are %v, %v", s.Label.Leaks, err)
	}
}

func TestDraftKeepsCategoriesOfSingleRowsIfTheyAreMost(t *testing.T) {
	s := generate(t, "title,city,y", 1000, func(r dice) []any {
		return []any{fmt.Sprint("t", r.IntN(1200)), fmt.Sprint("c", r.IntN(300)), r.coin(0)}
	})
	text, _ := draftWithNotes(t, s, "y")
	if !strings.Contains(text, "title, min_count: 1}") || !strings.Contains(text, "city, min_count: 2}") {
		t.Errorf("the draft is\n%s", text)
	}
}

func TestRowsThatAreSortedByTheirLabelHaveNoGroups(t *testing.T) {
	y := 0
	s := generate(t, "store_id,a,y", 2000, func(r dice) []any {
		y++
		return []any{r.IntN(30), r.Float64(), float64(y) / 7}
	})
	if _, notes := draftWithNotes(t, s, "y"); strings.Contains(notes, "data.split.group") {
		t.Errorf("the notes are %q", notes)
	}
}

func draftFor(s *Survey, given *job.Job, model TableModel) (text []byte, notes []string, err error) {
	d, err := s.DraftFor(given, "", model)
	if err != nil {
		return nil, nil, err
	}
	return d.Text, d.Notes, nil
}
