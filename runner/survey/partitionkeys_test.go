package survey

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
)

func TestDraftLeavesOutIdleKeys(t *testing.T) {
	for _, c := range []struct{ directory, key, why string }{
		{"dt=2026-03-%02d", "dt", "it is the date of the partitions"},
		{"dt=202603%02d", "dt", "it is the date of the partitions"},
		{"year=2026/month=3/day=%d", "day", "it is the date of the partitions"},
		{"shop_id=7%d", "shop_id", "repeats the column shop"},
		{"region=r%d", "region", "repeats the column shop"},
	} {
		s := surveyOfLake(t, c.directory, true)
		_, text := jobOf(t, s)
		if !strings.Contains(text, "# "+c.key+" is excluded: ") || !strings.Contains(text, c.why) {
			t.Errorf("%s:\n%s", c.directory, text)
		}
	}
	if _, text := jobOf(t, surveyOfLake(t, "d=%d", false)); !strings.Contains(text, "repeats the column at") {
		t.Errorf("the day of a time:\n%s", text)
	}
	j, text := jobOf(t, surveyOfLake(t, "region=r%d", false))
	if !slices.ContainsFunc(j.Data.Features, func(f job.Feature) bool { return f.Category == "region" }) {
		t.Errorf("a key that says something new is not a feature:\n%s", text)
	}
}

// surveyOfLake surveys the partitions of eight days. ownShops gives each of them one shop.
func surveyOfLake(t *testing.T, directory string, ownShops bool) *Survey {
	lake := t.TempDir()
	for day := 1; day <= 8; day++ {
		text := "at,shop,x,label\n"
		for row := range 30 {
			shop := row % 3
			if ownShops {
				shop = day
			}
			text += fmt.Sprintf("2026-03-%02d %02d:30:00,s%d,%d.5,%d\n", day, row%24, shop, row*day%11, row%2)
		}
		dir := filepath.Join(lake, fmt.Sprintf(directory, day))
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/a.csv", []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := new(Profiler).Profile(t.Context(), datashard.Source{Path: job.Location(lake)}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
