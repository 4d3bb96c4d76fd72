package partition

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

func TestSort(t *testing.T) {
	for _, c := range []struct {
		ascending string
		dropped   []string
		reading   cell.Reading
		order     Order
	}{
		{"-2 1.5 9 10 9007199254740992 9007199254740993", []string{Null, "NULL"}, "", ByNumber},
		{"2026-1-9 2026-1-10 2026-10-01", []string{"null", ""}, "", ByTime},
		{"2026-9 2026-10", nil, "", ByTime},
		{"2026-03-04-23 2026-03-05-00", nil, "", ByTime},
		{"31-12-2025 01-01-2026", nil, "", ByDayFirst},
		{"12-31-2025 01-01-2026", nil, "", ByMonthFirst},
		{"01-02-2026 02-01-2026", nil, "", Ambiguous},
		{"02-01-2026 01-02-2026", nil, cell.DayFirst, ByDayFirst},
		{"EU NA US", []string{Null}, "", ByText},
		{"10 9 old", nil, "", Mixed},
		{"2025-W52 2026-W9 2026-W10", nil, "", ByText},
		{"w10 w10_old w9", nil, "", Mixed},
	} {
		want := strings.Fields(c.ascending)
		values := slices.Concat(want, c.dropped, want)
		slices.Reverse(values)
		if got, order := Sort(values, c.reading); !slices.Equal(got, want) || order != c.order {
			t.Errorf("%s: got %q in order %d", c.ascending, got, order)
		}
	}
}

func TestBefore(t *testing.T) {
	for pair, want := range map[string]bool{
		"9 10": true, "10 9": false, "7 07": false, "07 7": false, "2026-03-04 2026-03-04": false,
		"2026-9-30 2026-10-01": true, "a b": true, "31-12-2025 01-01-2026": true, "01-02-2026 02-01-2026": false,
	} {
		if a, b, _ := strings.Cut(pair, " "); Before(a, b) != want {
			t.Errorf("%s: want %t", pair, want)
		}
	}
}

func TestGaps(t *testing.T) {
	for _, c := range []struct{ directories, where, want string }{
		{"dt=2026-03-05 dt=2026-03-06 dt=2026-03-08", "", "dt=2026-03-07"},
		{"dt=2026-03-06 dt=2026-03-08 dt=" + nullName, "", "dt=2026-03-07"},
		{"dt=2026-03-05 dt=2026-03-09", "dt != '2026-03-07' and price > 1", "dt=2026-03-06 dt=2026-03-08"},
		{"dt=20240228 dt=20240301", "", "dt=20240229"},
		{"dt=20260228 dt=20260301", "", ""},
		{"m=2025-11 m=2026-02", "", "m=2025-12 m=2026-01"},
		{"m=2026-01-01 m=2026-02-01 m=2026-04-01", "", "m=2026-03-01"},
		{"w=2026-03-02 w=2026-03-09 w=2026-03-23", "", "w=2026-03-16"},
		{"h=2026-03-04-22 h=2026-03-05-00", "", "h=2026-03-04-23"},
		{"h=2026030400 h=2026030406 h=2026030418", "", "h=2026030412"},
		{"h=2026-03-04T22%3A00%3A00 h=2026-03-05T00%3A00%3A00", "", "h=2026-03-04T23:00:00"},
		{"dt=2026-03-04/hour=22 dt=2026-03-05/hour=0", "", "dt=2026-03-04/hour=23"},
		{"dt=2026-03-04/hour=7 dt=2026-03-04/hour=9 dt=2026-03-06/hour=7", "", "dt=2026-03-05"},
		{"dt=2026-03-04/hour=22 dt=2026-03-04/hour=23 dt=2026-03-05/hour=22", "hour >= 22", ""},
		{"year=2025/month=12/day=30 year=2026/month=01/day=01", "", "year=2025/month=12/day=31"},
		{"day=9 day=11", "", "day=10"},
		{"store=9 store=11", "", ""},
		{"store=100101 store=100103", "", ""},
		{"dt=2026-03-04/city=a dt=2026-03-05/city=c", "", ""},
	} {
		paths := buffer.Map(strings.Fields(c.directories), func(dir string) Path { return PathOf(dir + "/f") })
		gaps := NewSelector(Rules{Where: c.where}).Gaps(paths)
		if got := strings.Join(buffer.Map(gaps, Path.String), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.directories, got, c.want)
		}
	}
}

// selectIn walks a tree of files, of which those named empty have no bytes. It returns the chosen files, and the
// directories that it has listed.
func selectIn(rules Rules, tree string) (chosen []File, listed []string, err error) {
	var mu sync.Mutex
	s := NewSelector(rules)
	files, err := Walk(s, "lake", "", func(dir string) (level Level[File], err error) {
		mu.Lock()
		defer mu.Unlock()
		listed = append(listed, dir)
		for _, name := range strings.Fields(tree) {
			rest, ok := strings.CutPrefix(name, dir)
			below, _, isNested := strings.Cut(rest, "/")
			switch {
			case !ok || rest == "empty":
			case !isNested:
				level.Files, level.HasData = append(level.Files, File{name, PathOf(name)}), true
			case !slices.Contains(level.Directories, dir+below+"/"):
				level.Directories = append(level.Directories, dir+below+"/")
			}
		}
		return level, nil
	})
	if err != nil {
		return nil, listed, err
	}
	c, err := s.Choose("lake", files)
	for i, f := range files {
		if err == nil && c.Keep[i] {
			chosen = append(chosen, f)
		}
	}
	slices.Sort(listed)
	return chosen, listed[1:], err
}

func namesOf(files []File) string {
	return strings.Join(slices.Sorted(slices.Values(buffer.Map(files, func(f File) string { return f.Name }))), " ")
}

func TestOnlySelectedDirectoriesAreListed(t *testing.T) {
	const tree = "d=8/h=0/a d=9/h=0/a d=9/h=1/a d=10/h=0/a d=11/h=1/a d=12/h=0/empty d=" + nullName + "/h=0/a"
	for _, c := range []struct {
		rules        Rules
		want, listed string
	}{
		{Rules{Where: "d = 9 and h = 1"}, "d=9/h=1/a", "d=9/ d=9/h=1/"},
		{Rules{Where: "d in (8, 10) and price > 1"}, "d=10/h=0/a d=8/h=0/a", "d=10/ d=10/h=0/ d=8/ d=8/h=0/"},
		{Rules{Last: 2}, "d=10/h=0/a d=11/h=1/a", "d=10/ d=10/h=0/ d=11/ d=11/h=1/ d=12/ d=12/h=0/"},
		{Rules{Last: 2, Where: "d < 12 and h = 0"}, "d=10/h=0/a d=9/h=0/a", "d=10/ d=10/h=0/ d=11/ d=9/ d=9/h=0/"},
	} {
		files, listed, err := selectIn(c.rules, tree)
		if got := namesOf(files); got != c.want || strings.Join(listed, " ") != c.listed || err != nil {
			t.Errorf("%+v: chose %s and listed %s: %v", c.rules, got, listed, err)
		}
	}
	_, _, err := selectIn(Rules{Where: "d > 11"}, tree)
	if !errors.Is(err, ErrNone) || !strings.Contains(err.Error(), "d=8, 9, 10, 11, "+nullName) {
		t.Errorf("a condition that only an empty directory meets: %v", err)
	}
}

func TestLast(t *testing.T) {
	for _, c := range []struct{ tree, where, want string }{
		{"d=9/a d=10/a d=tmp/empty", "", "d=10/a"}, // what has no data does not decide the order
		{"d=9/a d=10/a d=0x/a", "", "d=0x cannot be ordered among values such as 10"},
		{"d=2026-03-04/a d=latest/a", "", "d=latest cannot be ordered"},
		{"d=w9/a d=w10/a", "", "d=w10/a"},
		{"d=9/a d=10/a d=NULL/a", "", "d=10/a"},
		{"d=9/a d=10/a d=old/a", "d != 'old'", "d=10/a"},
		{"d=30-12-2025/a d=01-01-2026/a d=02-01-2026/a", "", "d=02-01-2026/a"},
		{"d=01-02-2026/a d=02-01-2026/a", "", "set data.read.d to"},
		{"d=9/a d=10/a", "D < 10", "only in another case"},
		{"a b", "", "is not partitioned"},
	} {
		files, _, err := selectIn(Rules{Last: 1, Where: c.where}, c.tree)
		if got := namesOf(files); got != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: chose %s: %v", c.tree, got, err)
		}
	}
}

func TestPin(t *testing.T) {
	first, _, err := selectIn(Rules{Last: 2}, "d=1/a d=2/a d=4/a d=4/b")
	if err != nil {
		t.Fatal(err)
	}
	pinned := Rules{Last: 2, Pin: PinOf(first)}
	for tree, want := range map[string]string{
		"d=1/a d=2/a d=2/late d=3/a d=4/a d=4/b d=5/a": namesOf(first),
		"d=1/a d=2/a d=3/a d=4/compacted d=5/a":        "d=2/a d=4/compacted",
	} {
		files, listed, err := selectIn(pinned, tree)
		if got := namesOf(files); got != want || !slices.Equal(buffer.Map(listed, path.Clean), []string{"d=2", "d=4"}) {
			t.Errorf("%s: chose %s and listed %s: %v", tree, got, listed, err)
		}
	}
	if _, _, err := selectIn(pinned, "d=5/a"); !errors.Is(err, ErrNone) {
		t.Errorf("all pinned partitions are gone: %v", err)
	}
}
