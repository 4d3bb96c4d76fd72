package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/process/panics"
)

const excerptTotal = 400_000

// takeExcerpt surveys about a twentieth of a table with the label y.
func takeExcerpt(t *testing.T, header string, row func(i int) string) *Survey {
	text, path := []byte(header+"\n"), filepath.Join(t.TempDir(), "data.csv")
	for i := range excerptTotal {
		text = append(append(text, row(i)...), '\n')
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
	p := Profiler{Label: "y", Limit: DraftLimit}
	p.Limit.Rows = excerptTotal / 5
	return panics.Must(p.Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{}))
}

func TestExcerptEstimatesTheWholeData(t *testing.T) {
	r, users, pages := rand.New(rand.NewPCG(1, 2)), map[int]bool{}, map[int]bool{}
	s := takeExcerpt(t, "number,key,user,page,visit,day,y", func(i int) string {
		user, page := r.IntN(150_000), int(math.Exp(16*r.Float64()))
		users[user], pages[page] = true, true
		return fmt.Sprintf("%d,k%d,u%d,p%d,v%d,2020-01-%02d,%s", i, i, user, page, i/5, 1+28*i/excerptTotal,
			[]string{"", "0", "1", "1"}[i%4])
	})
	near := func(name string, got int64, want int, tolerance float64) {
		if math.Abs(float64(got)/float64(want)-1) > tolerance {
			t.Errorf("%s: got %d, want about %d", name, got, want)
		}
	}
	near("rows", s.Rows, excerptTotal, 0.02)
	near("bad rows", panics.Must(s.newDraft()).allowedBadRows(), excerptTotal/4*105/100, 0.03)
	for name, want := range map[string]int{"user": len(users), "page": len(pages), "visit": excerptTotal / 5} {
		near(name, s.column(name).Distinct, want, 0.2)
	}
	for name, want := range map[string]Type{"number": ID, "key": ID, "user": Category, "visit": Category} {
		if got := s.column(name).Type; got != want {
			t.Errorf("%s has the type %s, want %s", name, got, want)
		}
	}
	if times := s.column("day").Times; !s.IsSample() || times.First != "2020-01-01" || times.Last != "2020-01-28" {
		t.Errorf("the days are %+v, at the scale %v", times, s.scale)
	}
}

func TestExcerptWithOneClassIsNotUsed(t *testing.T) {
	s := takeExcerpt(t, "x,y", func(i int) string { return fmt.Sprintf("%d,%t", i%7, i == 5000) })
	if s.IsSample() || s.Label.Values.Distinct != 2 {
		t.Errorf("the scale is %v, and the label has %v", s.scale, s.Label.Values.Top)
	}
}

// TestBadRowsHideNoClass: the draft maps fraud to 1, and allows the rows without a label.
func TestBadRowsHideNoClass(t *testing.T) {
	for rare, classes := range map[string]int64{"ok": 2, "disputed": 3} {
		s := takeExcerpt(t, "x,y", func(i int) string {
			if i == 5000 {
				return "1," + rare
			}
			return "1," + []string{"ok", "ok", "fraud", ""}[i%4]
		})
		if s.Label.Values.Distinct != classes || s.IsSample() != (classes == 2) {
			t.Errorf("the scale is %v, and the label has %v", s.scale, s.Label.Values.Top)
		}
	}
}

func TestHoldoutIsCapped(t *testing.T) {
	for _, c := range []struct {
		millions float64
		rare     int // of 1,000 rows
		given    job.Data
		holdout  string
		refit    bool
	}{
		{0.9, 300, job.Data{}, "0.1", true},
		{2, 300, job.Data{}, "0.05", true},
		{40, 300, job.Data{}, "0.0025", false},
		{40, 10, job.Data{}, "0.025", false},
		{40, 1, job.Data{}, "0.1", true},
		{40, 300, job.Data{Holdout: 0.2}, "0.1", true},
		{40, 300, job.Data{Split: &job.Split{Time: "x"}}, "0.1", true},
	} {
		s := take(t, "csv", "x,y\n"+strings.Repeat("1,a\n", 400)+strings.Repeat("2,b\n", 600-c.rare)+
			strings.Repeat("3,c\n", c.rare))
		s.scale = 1000 * c.millions
		s.extrapolate()
		if err := s.SetLabel("y"); err != nil {
			t.Fatal(err)
		}
		text := string(panics.Must(s.DraftFor(&job.Job{Data: c.given}, "", AnyModel)).Text)
		if !strings.Contains(text, "holdout: "+c.holdout+" ") || strings.Contains(text, "refit") != c.refit {
			t.Errorf("%v million rows, of which %d in 1,000 are rare, give:\n%s", c.millions, c.rare, text)
		}
	}
}
