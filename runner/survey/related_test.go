package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/process/panics"
)

// original returns the dice of the row or the group with a number.
func original(number int) dice { return dice{rand.New(rand.NewPCG(uint64(number), 7))} }

func TestDraftKeepsRelatedRowsTogether(t *testing.T) {
	copied := func(r dice, i int) []any {
		own := original(r.IntN(500))
		return []any{fmt.Sprint("n", i), own.Float64(), own.IntN(9), own.coin(0)}
	}
	races := func(r dice, i int) []any {
		return []any{fmt.Sprint("r", i/5), r.Float64(), r.IntN(9), min(1, (i+original(i/5).IntN(5))%5)}
	}
	games := func(r dice, i int) []any {
		own := original(i % 150)
		trait := func() float64 { return own.Float64() + r.Float64()/20 }
		return []any{2000 + i%150/15, i % 15, trait(), trait(), trait(), own.coin(0)}
	}
	for _, c := range []struct {
		header, override string
		row              func(r dice, i int) []any
		split, note      string
	}{
		{"id,a,b,y", "", copied, "{copies: [a, b]}", "data.split=null"},
		{"id,a,b,y", "data.test=new.csv", copied, "{copies: [a, b]}", "data.split=null"},
		{"id,a,b,y", "data.split=null", copied, "", ""},
		{"text,y", "", func(_ dice, i int) []any {
			own := original(i % 300)
			return []any{strings.Repeat(fmt.Sprint("w", own.IntN(1e6), " "), 14), own.coin(0)}
		}, "{copies: [text]}", "data.split=null"},
		{"race,a,b,y", "", races, "{group: race}", "exclude each other"},
		{"race,a,b,y", "data.split=null", races, "", ""},
		{"farm,a,y", "", func(r dice, i int) []any {
			return []any{fmt.Sprint("f", i/4), r.Float64(), original(i / 4).coin(0)}
		}, "{group: farm}", "the same label"},
		{"shop,price,y", "", func(r dice, _ int) []any { // its rows are copies too
			shop := r.IntN(150)
			own := original(shop)
			return []any{fmt.Sprint("s", shop), own.Float64(), own.coin(0)}
		}, "", "For new ones, add data.split.group=shop"},
		{"season,game,a,b,c,y", "", games, "{copies: [season, game]}", "one season and game have nearly the same label"},
		{"a,b,c,y", "", func(r dice, _ int) []any {
			a := r.IntN(9)
			return []any{a, r.IntN(9), r.IntN(9), a % 2}
		}, "", ""},
		{"a,week,y", "", func(r dice, i int) []any {
			a := r.NormFloat64()
			return []any{a, i / 50, a*float64(i-750)/750 + r.NormFloat64()}
		}, "", "data.split.time=week"},
		{"a,week,y", "", func(r dice, i int) []any { return []any{r.Float64(), i / 50, r.Float64()} }, "", ""},
	} {
		i := -1
		s := generate(t, c.header, 1500, func(r dice) []any { i++; return c.row(r, i) })
		given, err := job.Given(strings.Fields(c.override))
		if err != nil || s.SetLabel("y") != nil {
			t.Fatal(err)
		}
		text, notes, err := draftFor(s, given, AdditiveModel)
		_, split, _ := strings.Cut(string(text), "\n  split: ")
		split, _, _ = strings.Cut(split, "\n")
		all := strings.Join(notes, "\n")
		if err != nil || split != c.split || !strings.Contains(all, c.note) ||
			c.note == "" && strings.Contains(all, "data.split") {
			t.Errorf("%s %s: the split is %q, and the notes are %q; %v", c.header, c.override, split, all, err)
		}
	}
}

// Farms are held out, since their rows come together. But nothing else predicts their labels, so the user must decide.
func TestDraftWarnsOfGroupsThatItHoldsOutInDoubt(t *testing.T) {
	for hint, warns := range map[int]bool{0: true, 2: false} {
		i := -1
		s := generate(t, "farm,a,y", 1200, func(r dice) []any {
			i++
			y := original(i / 4).IntN(2)
			return []any{fmt.Sprint("f", i/4), float64(hint*y) + r.NormFloat64(), y}
		})
		if err := s.SetLabel("y"); err != nil {
			t.Fatal(err)
		}
		d := panics.Must(s.DraftFor(new(job.Job), "", AdditiveModel))
		if warned := strings.Contains(fmt.Sprint(d.Warnings()), "data.split=null"); warned != warns ||
			!strings.Contains(string(d.Text), "split: {group: farm}") {
			t.Errorf("hint %d: the warnings are %v for\n%s", hint, d.Warnings(), d.Text)
		}
	}
}

// The trials must have either all copies of a row or none, since the job holds out all or none.
func TestTrialsLackTheCopiesOfHeldOutRows(t *testing.T) {
	_, sample := variantsOf(t, "a,b,y", func(i int) string {
		own := original(i % 1000)
		return fmt.Sprint(own.Float64(), ",", own.Float64(), ",", own.coin(0))
	})
	copies := map[string]int{}
	for _, cells := range sample {
		copies[cells[0]]++
	}
	if len(sample) != 4*len(copies) || len(copies) > 900 || len(copies) < 850 {
		t.Errorf("the sample has %d rows, of which %d are distinct", len(sample), len(copies))
	}
}

func TestRowNumbersAreNoFeatures(t *testing.T) {
	shuffledRows := rand.New(rand.NewPCG(1, 2)).Perm(2000)
	sampled := func(_ dice, i int) int { return shuffledRows[i] }
	for _, c := range []struct {
		name     string
		value    func(r dice, i int) int
		excluded bool
	}{
		{"Unnamed: 0", sampled, true},
		{"Unnamed: 0.1", func(_ dice, i int) int { return i % 300 }, true}, // of concatenated frames
		{"serial", sampled, true},
		{"X", func(_ dice, i int) int { return 1000 * shuffledRows[i] }, true},
		{"day", sampled, false},
		{"price", func(r dice, _ int) int { return r.IntN(2000) }, false},
		{"income", func(r dice, _ int) int { return r.IntN(1e7) }, false},
	} {
		i := -1
		s := generate(t, c.name+",a,y", 800, func(r dice) []any {
			i++
			return []any{c.value(r, i), r.Float64(), r.Float64()}
		})
		if text, _ := draftWithNotes(t, s, "y"); strings.Contains(text, scalar(c.name)+" is excluded") != c.excluded {
			t.Errorf("%s: the draft is\n%s", c.name, text)
		}
	}
}

// Each table is drafted twice: with names that suggest groups or time, and with its features renamed to v1 and v2.
func TestNamesDecideNeitherGroupsNorDrift(t *testing.T) {
	level := func(seed, period int) (sum float64) {
		for p := range period {
			sum += 0.1 + original(1000*seed+p).NormFloat64()/2
		}
		return sum
	}
	for seed := range 6 {
		effect := func(group int) float64 { return original(1000*seed + group).NormFloat64() }
		code := func(group int) any { return []any{group, fmt.Sprint("k", group)}[seed%2] }
		for _, c := range []struct {
			names []string
			found string
			row   func(r dice, i int) (key any, y float64)
		}{
			{[]string{"patient", "customer_id"}, "data.split.group=", func(r dice, _ int) (any, float64) {
				group := r.IntN(40 + 50*seed)
				return code(group), effect(group) + r.NormFloat64()/2
			}},
			{[]string{"subject"}, "split: {group: ", func(_ dice, i int) (any, float64) { return code(i / 5), effect(i / 5) }},
			{[]string{"week", "week_id"}, "data.split.time=", func(r dice, i int) (any, float64) {
				return 1990 + i/(10+10*seed), level(seed, i/(10+10*seed)) + r.NormFloat64()/3
			}},
			{[]string{"time"}, "data.split.time=", func(r dice, i int) (any, float64) { // a single series
				return i + 1, level(seed, i/20) + r.NormFloat64()/3
			}},
			{[]string{"step"}, "", func(_ dice, i int) (any, float64) { return i + 1, float64(i / 900) }}, // sorted by class
			{[]string{"id"}, "data.split.group=", func(r dice, i int) (any, float64) { // sorted, but without a trend
				return i / 12, effect(i/12) + r.NormFloat64()/2
			}},
			{[]string{"user"}, "", func(r dice, _ int) (any, float64) { return code(r.IntN(200)), r.NormFloat64() }},
			{[]string{"year"}, "", func(r dice, i int) (any, float64) { return i / 30, r.NormFloat64() }},
			{[]string{"member"}, "", func(r dice, _ int) (any, float64) { // an ordinary category
				kind := r.IntN(6)
				return code(kind), effect(kind) + r.NormFloat64()/2
			}},
			{[]string{"day"}, "", func(r dice, _ int) (any, float64) { // a quantity with a wavy effect
				x := r.IntN(200)
				return x, math.Sin(float64(x)/5) + float64(seed)*r.NormFloat64()/4
			}},
		} {
			for _, name := range append(c.names, "v1") {
				i, other := -1, map[bool]string{true: "v2", false: "age"}[name == "v1"]
				s := generate(t, name+","+other+",y", 1200, func(r dice) []any {
					i++
					key, y := c.row(r, i)
					return []any{key, r.NormFloat64(), y}
				})
				text, _ := draftWithNotes(t, s, "y")
				if c.found == "" && strings.Contains(text, "split") || c.found != "" && !strings.Contains(text, c.found+name) {
					t.Errorf("seed %d, %s: want %q in\n%s", seed, name, c.found, text)
				}
			}
		}
	}
}

func TestValuesOfTheTestDataChooseTheSplit(t *testing.T) {
	given := panics.Must(job.Given([]string{"data.test.path=test.csv"}))
	for _, c := range []struct {
		split string // with new values in the test data; with known ones there is none
		row   func(r dice, key int) []any
	}{
		{"{group: k}", func(r dice, key int) []any { return []any{fmt.Sprint("k", key), r.Float64(), original(key).coin(0)} }},
		{"{group: k}", func(r dice, key int) []any {
			return []any{fmt.Sprint("k", key), r.Float64(), original(key).NormFloat64() + r.NormFloat64()/2}
		}},
		{"{copies: [k, a]}", func(_ dice, key int) []any {
			own := original(key)
			return []any{own.Float64(), own.Float64(), own.coin(0)}
		}},
		{"{time: k}", func(r dice, key int) []any { return []any{key, r.Float64(), float64(key)/30 + r.NormFloat64()} }},
	} {
		table := func(first, rowsPerKey int) *Survey {
			i := -1
			return generate(t, "k,a,y", 200*rowsPerKey, func(r dice) []any { i++; return c.row(r, first+i/rowsPerKey) })
		}
		for first, want := range map[int]string{0: "", 200: c.split} {
			s := table(0, 5)
			s.profileTest = func() (*Survey, error) { return table(first, 1), nil }
			if err := s.SetLabel("y"); err != nil {
				t.Fatal(err)
			}
			text, notes, err := draftFor(s, given, AdditiveModel)
			_, split, _ := strings.Cut(string(text), "\n  split: ")
			if split, _, _ = strings.Cut(split, "\n"); split != want || !strings.Contains(fmt.Sprint(notes), "data.split") {
				t.Errorf("%s from key %d: the split is %q, and the notes are %q; %v", c.split, first, split, notes, err)
			}
		}
	}
}
