package survey

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/runner/selection"
)

// variantsOf drafts a table of 4,000 rows with the label y, and returns its variants and the cells of its sample.
func variantsOf(t *testing.T, header string, row func(i int) string, overrides ...string) (space selection.Space, sample [][]string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	lines, path := []string{header}, filepath.Join(t.TempDir(), "t.csv")
	for i := range 4000 {
		lines = append(lines, row(i))
	}
	check(os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600))
	s, err := Profiler{Label: "y", Trials: true}.Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{})
	check(err)
	given, err := job.Given(overrides)
	check(err)
	draft, err := s.DraftFor(given, "", AnyModel)
	check(err)
	j, _, err := job.LoadDraft(draft.Text, overrides, nil)
	check(err)
	space, text := draft.Variants(j)
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		sample = append(sample, strings.Split(line, ","))
	}
	return space, sample
}

func TestScreeningFindsWhatWasPlanted(t *testing.T) {
	for planted, want := range []string{"[] [] []", "[[a c]] [] []", "[] [office] []", "[] [] [title]"} {
		r := rand.New(rand.NewPCG(1, 2))
		effect := func(key int) float64 { return rand.New(rand.NewPCG(7, uint64(key))).NormFloat64() }
		space, _ := variantsOf(t, "a,b,c,office,size,title,y", func(int) string {
			a, b, c, office, size, word := r.IntN(20), r.IntN(20), r.IntN(20), r.IntN(200), r.IntN(200), r.IntN(100)
			y := effect(b)/2 + float64(size)/100 + r.NormFloat64() + []float64{0, effect(20*a + c), effect(office), effect(word)}[planted]
			return fmt.Sprintf("a%d,b%d,c%d,%d,%d,w%d v%d,%.3f", a, b, c, office, size, word, r.IntN(100), y)
		})
		if got := fmt.Sprint(space.Crosses[:min(1, len(space.Crosses))], space.Codes, space.Titles); got != want {
			t.Errorf("the first cross, the codes and the titles are %s, want %s", got, want)
		}
	}
}

func TestSampleHasOnlyTrainingRows(t *testing.T) {
	for overrides, copies := range map[string]func(row int64) int64{
		"data.holdout=0.25 data.fold=2":         func(row int64) int64 { return 1 - plan.HeldOutCount(row, 1, 4000, 0.25, 2) },
		"data.weight={column:~k,counts:~true}":  func(row int64) int64 { return 1 + row%3 - plan.HeldOutCount(row, 1+row%3, 4000, 0.1, 0) },
		"data.split.time=row data.holdout=0.24": func(row int64) int64 { return 1 - row/2999 }, // with the margin
	} {
		keys := strings.Fields(overrides)
		keys[0] = strings.ReplaceAll(keys[0], "~", " ")
		_, sample := variantsOf(t, "row,x,k,y", func(i int) string { return fmt.Sprintf("%d,%d,%d,%d", i, i%7, 1+i%3, i%2) }, keys...)
		counts := make([]int64, 4000)
		for _, cells := range sample {
			row, _ := strconv.Atoi(cells[0])
			counts[row]++
		}
		for row, n := range counts {
			if n != copies(int64(row)) {
				t.Fatalf("%s: the sample has row %d %d times", overrides, row, n)
			}
		}
	}
}

func TestDaysAreTriedOnSeveralYears(t *testing.T) {
	for years, want := range map[int]bool{2: false, 4: true} {
		space, _ := variantsOf(t, "date,y", func(i int) string {
			return fmt.Sprintf("%d-%02d-%02d,%d.5", 2001+i%years, 1+i/7%12, 1+i%27, i%101)
		})
		if (space.Years >= selection.HolidayYears) != want {
			t.Errorf("%d years: Years is %v", years, space.Years)
		}
	}
}
