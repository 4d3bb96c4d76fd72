package datashard

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/datashard/location"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	"parley/internal/storage/partition"
)

// writeBelow puts files, given as relative path and content in turn, below a directory.
func writeBelow(t *testing.T, dir string, files ...string) string {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(files[i+1]), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The values of the keys of randomLake: as a directory is named, and as a csv file has them.
var (
	randomDays = [][2]string{{"2026-03-01", "2026-03-01"}, {"2026-03-02", "2026-03-02"}, {"2026-03-04", "2026-03-04"},
		{"__HIVE_DEFAULT_PARTITION__", ""}, {"NA", "NA"}}
	randomCities = [][2]string{{"Oslo", "Oslo"}, {"a%2Fb%3Dc", "a/b=c"}, {"NA", "NA"},
		{"__HIVE_DEFAULT_PARTITION__", ""}}
	randomHours = [][2]string{{"7", "7"}, {"09", "09"}, {"10", "10"}, {"-9", "-9"}}
)

// randomLake writes the same rows as partitions of three levels, and as one file that has the keys as columns.
func randomLake(t *testing.T, r *rand.Rand) (lake, flat string) {
	lake, all, id := t.TempDir(), "y,x,dt,city,h\n", 0
	for _, day := range randomDays {
		for _, city := range randomCities {
			for _, hour := range randomHours {
				dir := fmt.Sprintf("dt=%s/city=%s/h=%s/", day[0], city[0], hour[0])
				switch r.IntN(5) {
				case 0:
					writeBelow(t, lake, dir+"_SUCCESS", "", dir+"empty.csv", "")
				case 1:
					text := "y,x\n"
					for _, x := range []string{"", "1", "2"} {
						id++
						text += fmt.Sprintf("%d,%s\n", id, x)
						all += fmt.Sprintf("%d,%s,%s,%s,%s\n", id, x, day[1], city[1], hour[1])
					}
					writeBelow(t, lake, dir+"a.csv", text)
				}
			}
		}
	}
	return lake, filepath.Join(write(t, "all.csv", all), "all.csv")
}

func randomCondition(r *rand.Rand, depth int) string {
	if depth == 0 || r.IntN(4) == 0 {
		leaves := []string{"dt >= '2026-03-02'", "dt = '2026-03-01'", "dt between '2026-03-01' and '2026-03-03'",
			"dt is null", "dt not in ('2026-03-02', '2026-03-04')", "city = 'a/b=c'", "city != 'Oslo'",
			"city in ('NA', 'Oslo')", "city is not null", "h < 10", "h = 9",
			"h not between 8 and 9", "h is null", "x > 1", "x is null", "x in (1, 2)"}
		return leaves[r.IntN(len(leaves))]
	}
	left, right := randomCondition(r, depth-1), randomCondition(r, depth-1)
	return []string{"not ", "", ""}[r.IntN(3)] + "(" + left + []string{" and ", " or "}[r.IntN(2)] + right + ")"
}

// selectedIDs returns the first cells of the rows that a source selects, sorted, and how many files it has listed.
func selectedIDs(t *testing.T, source Source) (ids []string, files int) {
	source.Fitted, source.Spec.Missing = new(FittedInput), []string{"-9"}
	d, err := Open(t.Context(), source, Options{})
	if err == nil {
		defer d.Close()
		_, err = d.Scan(t.Context())
	}
	if errors.Is(err, ErrNoRows) || errors.Is(err, partition.ErrNone) {
		return nil, 0
	} else if err != nil {
		t.Fatalf("%s: %v", source.Where, err)
	}
	_, rows := lakeCells(t, d)
	return buffer.Map(rows, func(row []*string) string { return *row[0] }), len(d.listing.files)
}

// TestPruningKeepsTheRows compares with the filter that tests each row of a single file.
func TestPruningKeepsTheRows(t *testing.T) {
	pruned := 0
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 1))
		lake, flat := randomLake(t, r)
		_, all := selectedIDs(t, Source{Path: job.Location(lake)})
		for i := range 60 {
			where, path := randomCondition(r, 3), []string{lake, lake + "/*/*/h=*/*.csv"}[i%2]
			want, _ := selectedIDs(t, Source{Path: job.Location(flat), Where: where})
			got, files := selectedIDs(t, Source{Path: job.Location(path), Where: where})
			if !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s where %s: got the rows %v, want %v", seed, path, where, got, want)
			}
			if files < all {
				pruned++
			}
		}
	}
	if pruned < 100 {
		t.Errorf("only %d conditions have excluded a file", pruned)
	}
}

func dailyLake(t *testing.T, days ...int) string {
	dir := t.TempDir()
	for _, day := range days {
		writeBelow(t, dir, fmt.Sprintf("dt=2026-03-%02d/a.csv", day), fmt.Sprintf("y,x\n0,%d\n1,-%[1]d\n", day))
	}
	return dir
}

func describeSource(t *testing.T, source Source) *plan.Manifest {
	t.Helper()
	source.Spec.Rules = feature.Rules
	return manifestOf(t, openAs(t, source, Options{}))
}

func TestEmptyPartitionInTheWindow(t *testing.T) {
	lake := dailyLake(t, 1, 2, 3)
	writeBelow(t, lake, "dt=2026-03-03/b.csv", "y,x\n", "dt=2026-03-04/a.csv", "y,x\n")
	m := describeSource(t, Source{Path: job.Location(lake), LastPartitions: 3})
	if len(m.Warnings) != 1 || !strings.Contains(m.Warnings[0].Message, "the files of dt=2026-03-04 have no rows") {
		t.Errorf("the warnings are %v", m.Warnings)
	}
	if want := "dt=2026-03-01..2026-03-03"; m.Window.String() != want {
		t.Errorf("the window is %v, want %s", m.Window, want)
	}
	if m = describeSource(t, Source{Path: job.Location(lake), LastPartitions: 2, Where: "x > 2 and dt < '2026-03-04'"}); len(m.Warnings) > 0 {
		t.Errorf("rows that the condition leaves out give %v", m.Warnings)
	}
}

func TestEmptyPartitionOfATable(t *testing.T) {
	const schema = `{"fields":[{"name":"y","type":"double"},{"name":"x","type":"double"},{"name":"day","type":"long"}]}`
	log := fmt.Sprintf(`{"protocol":{"minReaderVersion":1}}`+"\n"+`{"metaData":{"schemaString":%q,"partitionColumns":["day"]}}`, schema)
	dir := t.TempDir()
	for i, f := range []struct{ day, rows int }{{1, 1}, {2, 2}, {3, 0}, {4, 0}, {4, 4}, {5, 0}} {
		name := fmt.Sprint(i, ".parquet")
		writeBelow(t, dir, name, parquetOf("x", f.rows))
		log += fmt.Sprintf("\n"+`{"add":{"path":%q,"partitionValues":{"day":"%d"},"size":1,"dataChange":true}}`, name, f.day)
	}
	writeBelow(t, dir, "_delta_log/00000000000000000000.json", log)
	m := describeSource(t, Source{Path: job.Location(dir), LastPartitions: 2})
	if m.Window.String() != "day=2..4" || m.Rows != 6 {
		t.Errorf("the window is %v, with %d rows", m.Window, m.Rows)
	}
	if len(m.Warnings) != 1 || !strings.Contains(m.Warnings[0].Message, "the files of day=3, 5 have no rows") {
		t.Errorf("the warnings are %v", m.Warnings)
	}
}

func TestUnfinishedPartitions(t *testing.T) {
	const rows, done = "y,x\n1,2\n", "dt=2026-03-01/_SUCCESS dt=2026-03-02/_SUCCESS "
	for _, c := range []struct{ files, where, refusal string }{
		{"dt=2026-03-03/_temporary/0/task/b.csv", "", "dt=2026-03-03: has files that are still in _temporary"},
		{"_SUCCESS _temporary/0/task/dt=2026-03-03/b.csv", "", "dt=2026-03-03: has files that are still in _temporary"},
		{done, "", "dt=2026-03-03: is the only partition without _SUCCESS"},
		{done + "dt=2026-03-04/b.csv", "", "dt=2026-03-03: is one of the last 2 partitions"},
		{"dt=2026-03-03/_SUCCESS dt=2026-03-04/_SUCCESS dt=2026-03-04/b.csv", "", ""},
		{done + "dt=2026-03-03/_temporary/0/b.csv", "dt < '2026-03-03'", ""},
		{done + "dt=2026-03-03/_temporary/0/b.csv dt=2026-03-03/_SUCCESS", "", ""},
		{"_SUCCESS _temporary/0/task/dt=2026-03-04/b.csv", "", ""},
		{"dt=2026-03-02/_SUCCESS", "", ""},
	} {
		lake := dailyLake(t, 1, 2, 3)
		for _, name := range strings.Fields(c.files) {
			writeBelow(t, lake, name, rows)
		}
		for _, path := range []string{lake, lake + "/dt=*/*.csv"} {
			_, err := List(t.Context(), Source{Path: job.Location(path), Where: c.where}, Options{})
			if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
				t.Errorf("%s in %s: the error is %v, want %q", c.files, path, err, c.refusal)
			}
		}
	}
}

// TestHashOfPartitionValues: it changes with the values of the rows, and not with their files or the dataset's place.
func TestHashOfPartitionValues(t *testing.T) {
	hashOf := func(files ...string) string {
		return describeSource(t, Source{Path: job.Location(writeBelow(t, t.TempDir(), files...))}).PartitionsSHA256
	}
	const one, two = "y,x\n1,2\n", "y,x\n1,2\n1,2\n"
	first := hashOf("s=a/0.csv", two, "s=b/0.csv", one)
	if cut := hashOf("s=a/0.csv", one, "s=a/1.csv", one, "s=b/0.csv", one); cut != first {
		t.Error("it depends on the files")
	}
	if hashOf("s=a/0.csv", two, "s=c/0.csv", one) == first || hashOf("s=a/0.csv", one, "s=b/0.csv", two) == first {
		t.Error("it does not depend on the values")
	}
}

func TestLastPartitions(t *testing.T) {
	lake := dailyLake(t, 2, 3, 4, 6)
	writeBelow(t, lake, "dt=2026-03-01/broken.csv.gz", "\x1f\x8b", "dt=2026-03-01/notes/a.txt", "x",
		"dt=2026-03-02/b.csv", "y,x,old\n1,1,1\n", "dt=2026-03-07/_SUCCESS", "")
	last := describeSource(t, Source{Path: job.Location(lake), LastPartitions: 3})
	written := describeSource(t, Source{Path: job.Location(lake), Where: "dt >= '2026-03-03'"})
	for _, m := range []*plan.Manifest{last, written} {
		if want := (plan.Window{Key: "dt", First: "2026-03-03", Last: "2026-03-06", Partitions: 3}); *m.Window != want {
			t.Errorf("the window is %+v", m.Window)
		}
		if len(m.Warnings) != 1 || !strings.Contains(m.Warnings[0].Message, "no data for dt=2026-03-05:") {
			t.Errorf("the warnings are %v", m.Warnings)
		}
	}
	if last.SHA256 != written.SHA256 || string(last.Transform) != string(written.Transform) {
		t.Error("last_partitions gives other data than the same window by where")
	}
	_, files, err := ListUpload(t.Context(), Source{Path: job.Location(lake), LastPartitions: 1})
	if want := []string{filepath.Join(lake, "dt=2026-03-06/a.csv")}; !slices.Equal(files, want) || err != nil {
		t.Errorf("%q would be uploaded: %v", files, err)
	}
}

// TestPinnedJobIgnoresNewFiles lists as a node does that joins a job after more data has arrived.
func TestPinnedJobIgnoresNewFiles(t *testing.T) {
	lake := dailyLake(t, 1, 2, 3)
	const text = "data: {train: {path: a, last_partitions: 2}, test: b}\nmodel: linear\noutput: m"
	j, err := job.Parse("job.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := describeSource(t, Source{Path: job.Location(lake), LastPartitions: 2})
	writeBelow(t, lake, "dt=2026-03-04/a.csv", "y,x\n1,1\n", "dt=2026-03-03/late.csv", "y,x\n1,1\n")
	pinned := plan.TablesOf(m, m).Pin(j)
	if !pinned.SameSettings(j) {
		t.Error("the pin makes it another job")
	}
	again := describeSource(t, Source{Path: job.Location(lake), LastPartitions: 2, Pin: pinned.Data.Train.Pin})
	if again.SHA256 != m.SHA256 {
		t.Errorf("the pinned job reads %v, not %v", again.Files, m.Files)
	}
}

func TestKeysInThePath(t *testing.T) {
	lake := dailyLake(t, 1, 2)
	day := filepath.Join(lake, "dt=2026-03-02")
	features := []job.Feature{{Category: "dt"}, {Numeric: "x"}}
	m := describeSource(t, Source{Path: job.Location(lake), Spec: fitting.Spec{Features: features}})
	score := func(path, where string) string {
		fitted := &FittedInput{Transform: m.Transform, Columns: m.Columns}
		d := openAs(t, Source{Path: job.Location(path), Where: where, Fitted: fitted}, Options{})
		manifestOf(t, d)
		rows := all(t, d)
		return fmt.Sprint(rows.Columns, rows.Values)
	}
	want := score(lake, "dt = '2026-03-02'")
	own := writeBelow(t, t.TempDir(), "dt=2026-03-01/a.csv", "y,x,dt\n0,2,2026-03-02\n1,-2,2026-03-02\n")
	for _, path := range []string{day, day + "/a.csv", day + "/*.csv", own + "/dt=2026-03-01"} {
		if got := score(path, ""); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	if names := describeSource(t, Source{Path: job.Location(day)}).Names; !slices.Equal(names, []string{"y", "x"}) {
		t.Errorf("a job that infers its features trains on %q", names)
	}
	if names := describeSource(t, Source{Path: job.Location(day), Test: true}).Names; !slices.Contains(names, "dt") {
		t.Errorf("its test data has only %q", names)
	}
}

func TestOnlyTestDataMayLackIgnoredColumns(t *testing.T) {
	spec := fitting.Spec{Rules: feature.Rules, Features: []job.Feature{{Ignore: "dt", More: []string{"id", "note_*"}}}}
	source := Source{Path: job.Location(filepath.Join(write(t, "a.csv", "y,x,id\n0,1,1\n1,2,2\n"), "a.csv")), Spec: spec}
	if _, err := Open(t.Context(), source, Options{}); err == nil || !strings.Contains(err.Error(), `no column "dt"`) {
		t.Errorf("training data: %v", err)
	}
	source.Test = true
	if m := describeSource(t, source); m.Columns != 1 {
		t.Errorf("the test data has %d features, but only x is not ignored", m.Columns)
	}
}

func TestLastPartitionsOfTables(t *testing.T) {
	delta := filepath.Join(lakes, "delta-name", "data")
	l, err := List(t.Context(), Source{Path: job.Location(delta), LastPartitions: 2}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	w := l.Window()
	got, _ := selectedIDs(t, Source{Path: job.Location(delta), LastPartitions: 2})
	want, _ := selectedIDs(t, Source{Path: job.Location(delta), Where: "city >= '" + w.First + "'"})
	whole, _ := selectedIDs(t, Source{Path: job.Location(delta)})
	if w.Key != "city" || w.Partitions != 2 || !slices.Equal(got, want) || len(got) == len(whole) {
		t.Errorf("the window %+v has the rows %v, want %v of %v", w, got, want, whole)
	}
	_, uploaded, err := ListUpload(t.Context(), Source{Path: job.Location(delta), LastPartitions: 2})
	for i := range l.lake.All {
		path := l.lake.PathOf(&l.lake.All[i])
		isRead := slices.ContainsFunc(l.files, func(f location.File) bool { return f.Path == path })
		if slices.Contains(uploaded, path) != isRead || err != nil {
			t.Errorf("%s is read: %t, but not uploaded accordingly: %v", path, isRead, err)
		}
	}
	_, err = openAs(t, Source{Path: job.Location(delta), Where: "city = 'Atlantis'"}, Options{}).Scan(t.Context())
	if !errors.Is(err, ErrNoRows) || !strings.Contains(err.Error(), "the partitions are city=") {
		t.Errorf("a condition that no partition meets: %v", err)
	}
	iceberg := filepath.Join(lakes, "iceberg-positions", "data")
	refused(t, Source{Path: job.Location(iceberg), LastPartitions: 1}, "table is not partitioned")
}
