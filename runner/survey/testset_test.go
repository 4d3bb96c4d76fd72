package survey

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/process/panics"
)

// dated writes a table with a row for each of some days after 1 January 2020, which are written with the day first.
func dated(t *testing.T, label string, first, end, step int) datashard.Source {
	text, path := "day,x,"+label+"\n", filepath.Join(t.TempDir(), "t.csv")
	for day := first; day < end; day += step {
		date := time.Date(2020, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("02/01/2006")
		text += fmt.Sprintf("%s,%d.5,%d\n", date, day%7, day*day%101)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return datashard.Source{Path: job.Location(path), Format: "csv"}
}

func TestDatesOfTheTestDataDecideTheSplit(t *testing.T) {
	given := panics.Must(job.Given([]string{"data.test.path=test.csv"}))
	for name, c := range map[string]struct {
		first, end, step int
		want             bool
	}{
		"later":                           {300, 400, 1, true},
		"overlapping":                     {280, 340, 1, true},
		"later, with days below 13":       {305, 310, 1, true},
		"the same period":                 {0, 300, 3, false},
		"the same, with days below 13":    {130, 133, 1, false},
		"earlier than the training dates": {-50, 0, 1, false},
	} {
		s := panics.Must(Profiler{Label: "y"}.Profile(t.Context(), dated(t, "y", 0, 300, 1), datashard.Options{}))
		profile := func() (*Survey, error) {
			return ProfileTest(t.Context(), dated(t, "y", c.first, c.end, c.step), datashard.Options{})
		}
		if err := s.CompareTest(profile); err != nil {
			t.Fatal(err)
		}
		text := string(panics.Must(s.DraftFor(given, "", AnyModel)).Text)
		if strings.Contains(text, "split: {time: day}") != c.want {
			t.Errorf("%s:\n%s", name, text)
		}
		err := s.CheckTestLabel(t.Context(), dated(t, "z", c.first, c.end, c.step), datashard.Options{})
		if err == nil || !strings.Contains(err.Error(), "parley predict") {
			t.Errorf("without the label: %v", err)
		}
	}
}

func TestUnrelatedRowsNeedNoTestData(t *testing.T) {
	given := panics.Must(job.Given([]string{"data.test.path=test.csv"}))
	s := generate(t, "a,b,y", 500, func(r dice) []any { return []any{r.Float64(), r.Float64(), r.coin(0)} })
	if err := s.SetLabel("y"); err != nil {
		t.Fatal(err)
	}
	err := s.CompareTest(func() (*Survey, error) {
		t.Error("the test data is read")
		return s, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	panics.Must(s.DraftFor(given, "", AnyModel))
}
