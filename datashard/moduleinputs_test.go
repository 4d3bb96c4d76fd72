package datashard

import (
	"bytes"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/datashard/shardcache"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

func TestModuleRowsAreThoseOfANaiveEncoder(t *testing.T) {
	rows, fresh, spec := visits(1, 1500), visits(2, 300), visitSpec()
	spec.Holdout, spec.MinCount = 0.2, 2
	naive, transforms := fitNaively(rows, spec), map[string]bool{}
	for _, format := range []string{"csv", "jsonl", "parquet"} {
		d := openAs(t, Source{Path: job.Location(visitFiles(t, format, rows, 700)), Spec: spec}, Options{})
		m := manifestOf(t, d)
		naive.check(t, format, rows, true, loadAll(t, d))
		transforms[string(m.Transform)] = true
		want := []usermodel.Dictionary{{Tables: []string{"bias", "item"}, IDs: int64(len(naive.items))},
			{Tables: []string{"tag"}, IDs: int64(len(naive.tags))}, {Tables: []string{"user"}, IDs: int64(len(naive.users))}}
		if diff := cmp.Diff(want, m.Encoding.Dictionaries); diff != "" || m.Columns != int64(m.Encoding.Words()) {
			t.Errorf("%s: %d columns, %s", format, m.Columns, diff)
		}

		path := visitFiles(t, format, fresh, len(fresh))
		test := openAs(t, Source{Path: job.Location(path), Spec: visitSpec(), Test: true}, Options{})
		panics.Must(test.DescribeAs(t.Context(), m))
		naive.check(t, format+" test", fresh, true, loadAll(t, test))
		for _, labeled := range []bool{true, false} {
			fitted := &FittedInput{Transform: m.Transform, Columns: m.Columns}
			scored := openAs(t, Source{Path: job.Location(path), Fitted: fitted, Unlabeled: !labeled}, Options{})
			manifestOf(t, scored)
			naive.check(t, fmt.Sprint(format, " for a model, labeled: ", labeled), fresh, labeled, loadAll(t, scored))
		}
	}
	if len(transforms) != 1 {
		t.Errorf("the formats give %d different transforms", len(transforms))
	}
}

// The users are dictionary-encoded, and about half of them reach this count.
func TestModuleCountsEachRowOfACode(t *testing.T) {
	rows, spec := visits(4, 1000), visitSpec()
	spec.MinCount = 23
	d := openAs(t, Source{Path: job.Location(visitFiles(t, "parquet", rows, len(rows))), Spec: spec}, Options{})
	manifestOf(t, d)
	fitNaively(rows, spec).check(t, "parquet", rows, true, loadAll(t, d))
}

// Words are no numbers, so a cache or a peer must not drop a zero, flush a denormal or change a NaN.
func TestModuleWordsSurviveCachesAndPeers(t *testing.T) {
	rows, spec := visits(3, 600), visitSpec()
	for i, bits := range []int64{0x7F800001, -1, 0x7FA00000_80000000, 0x7F800000_7F7FFFFF} {
		rows[i].Count = bits
	}
	naive, source := fitNaively(rows, spec), Source{Path: job.Location(visitFiles(t, "csv", rows, len(rows))), Spec: spec}
	cache := panics.Must(shardcache.Open(t.TempDir(), 1<<30, time.Now))
	d := openAs(t, source, Options{Blocks: cache, CacheBytes: -1})
	manifestOf(t, d)
	naive.check(t, "parsed", rows, true, loadAll(t, d))
	hits := cache.Stats().Hits
	naive.check(t, "from the disk", rows, true, loadAll(t, d))
	if cache.Stats().Hits == hits {
		t.Error("the cache was not used")
	}

	cluster := newTrainers(t, source, 2, 20_001)
	m := cluster.describe()
	naive.check(t, "from the text of a peer", rows, true, loadAll(t, cluster.all[0]))
	var parsed []*batch.CSR
	for _, s := range m.Shards {
		r := ExtentRequest{Shard: s.ID, ShardKey: cluster.all[0].last.shardKey(s)}
		e := panics.Must(cluster.all[1].Extent(t.Context(), r, new([]byte)))
		parsed = append(parsed, shardcache.Decode(new(batch.RowBuffer), e.Data, r.ShardKey, uint64(s.ID), s.FirstRow, s.Rows))
	}
	naive.check(t, "parsed by a peer", rows, true, parsed)
}

func TestModuleDecisionsAndInputs(t *testing.T) {
	m := manifestOf(t, openAs(t, Source{Path: job.Location(visitFiles(t, "parquet", visits(1, 100), 100)), Spec: visitSpec()}, Options{}))
	var got []string
	for _, d := range datastats.DecisionsOf(m.Decisions) {
		d.Missing = 0
		got = append(got, d.String())
	}
	want := []string{"user: ids of the table user", "item: ids of the tables bias, item",
		"history: lists of 4 ids of the tables bias, item", "tags: lists of 2 ids of the table tag", "steps: lists of 3 int64",
		"count: int64", "price: float32", "age: standardized float32", "x: vectors of 3 float32", "pair: vectors of 2 int64",
		"flag: float32", "label: int64", "y: ignore: no function of the model has an argument of this name"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	got = nil
	for _, in := range panics.Must(feature.Decode(m.Transform)).Inputs() {
		got = append(got, in.Name+":"+in.Type)
	}
	want = strings.Fields("user:category item:category history:list tags:list steps:list count:number price:number age:number " +
		"x.0:number x.1:number x.2:number flag:number")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// parley data check does not run the model, so it knows only the columns that the job file names.
func TestModuleWithUnknownArguments(t *testing.T) {
	file := csvOfV("a", "b")
	for want, spec := range map[string]fitting.Spec{"": specOfV(), "model.lengths.v": specOfV(asTable, asList)} {
		spec.Module.Arguments = nil
		m, found, err := openAs(t, Source{Path: job.Location(write(t, file[:]...)), Spec: spec}, Options{}).Findings(t.Context(), nil)
		if err == nil {
			_, err = found.Train(m)
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// specOfV returns the settings of a model whose only argument is v, after some changes.
func specOfV(changes ...func(*fitting.Spec)) fitting.Spec {
	s := fitting.Spec{Rules: feature.Rules, FitsTrainingRows: true,
		Module: &fitting.ModuleSpec{Arguments: []usermodel.Argument{{Name: "v"}}}}
	for _, change := range changes {
		change(&s)
	}
	return s
}

func asTable(s *fitting.Spec) { s.Module.Tables = map[string]job.ColumnNames{"t": {"v"}} }

func asList(s *fitting.Spec) { s.Module.Lengths = map[string]int{"v": 2} }

func asStandardized(s *fitting.Spec) { s.Features = []job.Feature{{Numeric: "v"}} }

func padded(s *fitting.Spec) { s.Module.Padded = []string{"t"} }

func earlier(s *fitting.Spec) { s.Rules = 9 }

func withHoldout(s *fitting.Spec) { s.Holdout = 0.5 }

func withBadRow(s *fitting.Spec) { s.Quality = &job.Quality{MaxBadRows: 1} }

func readAs(r cell.Reading) func(*fitting.Spec) {
	return func(s *fitting.Spec) { s.Read = map[string]cell.Reading{"v": r} }
}

func missingAs(text string) func(*fitting.Spec) {
	return func(s *fitting.Spec) { s.Missing = []string{text} }
}

// csvOfV and the next two functions return the name and the content of a file with the columns k and v.
func csvOfV(cells ...string) [2]string {
	return [2]string{"a.csv", linesOf("k,v\n", len(cells), func(i int) string { return fmt.Sprintf(`%d,"%s"`, i, cells[i]) })}
}

func jsonOfV(values ...string) [2]string {
	return [2]string{"a.jsonl", linesOf("", len(values), func(i int) string { return fmt.Sprintf(`{"k":%d,"v":%s}`, i, values[i]) })}
}

func parquetOfV[T any](values ...T) [2]string {
	type row struct {
		K int `parquet:"k"`
		V T   `parquet:"v"`
	}
	var rows []row
	for i, v := range values {
		rows = append(rows, row{i, v})
	}
	var out bytes.Buffer
	_ = parquet.Write(&out, rows)
	return [2]string{"a.parquet", out.String()}
}

// readV returns the type of v and its values in each row, or the error. like is nil for training data.
func readV(t *testing.T, file [2]string, spec fitting.Spec, like *plan.Manifest) (string, *plan.Manifest) {
	t.Helper()
	d, err := Open(t.Context(), Source{Path: job.Location(filepath.Join(write(t, file[:]...), file[0])), Spec: spec}, Options{})
	if err != nil {
		return err.Error(), nil
	}
	defer d.Close()
	m, err := described(d.DescribeAs(t.Context(), like))
	if err != nil {
		return err.Error(), nil
	}
	in := m.Encoding.Inputs[0]
	text := string(in.Type)
	for _, words := range wordsOf(t, loadAll(t, d)...) {
		var values []any
		for element := range slices.Chunk(words, in.Words()/in.Elements()) {
			switch in.Type {
			case usermodel.Float:
				values = append(values, math.Float32frombits(element[0]))
			case usermodel.Integer:
				values = append(values, int64(element[1])<<32|int64(element[0]))
			default:
				values = append(values, element[0])
			}
		}
		text += fmt.Sprint(" ", values)
	}
	return text, m
}

func TestModuleInputsThatWouldBeDistorted(t *testing.T) {
	for i, c := range []struct {
		file [2]string
		spec fitting.Spec
		want string
	}{
		{csvOfV("1767225600.25", "0", "1067225600"), specOfV(), "float32 would round them to multiples of 128"},
		{csvOfV("1767225601", "", "1767225700"), specOfV(readAs(cell.AsNumber)), "float32 would round"},
		{parquetOfV(2461041.51, 2461042.1), specOfV(), "multiples of 0.25"},
		{parquetOfV([]float64{1767225600.25}, []float64{1767225700}), specOfV(asList), "float32 would round"},
		{csvOfV("[7, -1, -1]", "[7, 8, -1]"), specOfV(asTable, asList), "padded with -1"},
		{csvOfV("[7, 0, 0]", "[7, 8, 0]"), specOfV(asTable, asList), "set model.lengths.v to 3"},
	} {
		if got, _ := readV(t, c.file, c.spec, nil); !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestModuleTypes(t *testing.T) {
	byTime := func(s *fitting.Spec) { s.Holdout, s.Split = 0.5, &job.Split{Time: "k"} }
	logarithm := func(s *fitting.Spec) { s.Features[0].Transform = []string{"log"} }
	tolerant := func(s *fitting.Spec) { s.Tolerant = true }
	for i, c := range []struct {
		file [2]string
		spec fitting.Spec
		want string
	}{
		{csvOfV("1", "-9007199254740993"), specOfV(), "integer [1] [-9007199254740993]"},
		{csvOfV("1", "2.0"), specOfV(), "float [1] [2]"},
		{csvOfV("1", "2", "3", "4", "5", "6.5"), specOfV(byTime), "float [1] [2] [3] [4] [5] [6.5]"},
		{csvOfV("1.5", "2", "3", "4"), specOfV(withHoldout), "float [1.5] [2] [3] [4]"},
		{csvOfV("1", "2", "3", "4.5"), specOfV(withHoldout), "float [1] [2] [3] [4.5]"},
		{csvOfV("1", "", "3"), specOfV(withBadRow), "integer [1] [] [3]"},
		{csvOfV("1", "NA", "3"), specOfV(readAs(cell.AsNumber)), "float [1] [NaN] [3]"},
		{csvOfV("0.5", "-inf", "-1"), specOfV(missingAs("-1")), "float [0.5] [-Inf] [NaN]"},
		{csvOfV("0.5", "oops", "1"), specOfV(tolerant), "float [0.5] [NaN] [1]"},
		{csvOfV("True", "False"), specOfV(), "float [1] [0]"},
		{csvOfV("1.234,5", "2"), specOfV(readAs(cell.CommaNumber)), "float [1234.5] [2]"},
		{csvOfV("1,5", "2,25", "3"), specOfV(), "float [1.5] [2.25] [3]"},
		{csvOfV("1", "", "3"), specOfV(asStandardized), "float [-1] [0] [1]"},
		{csvOfV("1", "100"), specOfV(asStandardized, logarithm), "float [-1] [1]"},
		{csvOfV("[1, 2]", "[3, 4]"), specOfV(), "integer [1 2] [3 4]"},
		{csvOfV("[1.0, 2.0]", "[3, 4]"), specOfV(), "float [1 2] [3 4]"},
		{csvOfV("[1, 2]", "[3, 6]", ""), specOfV(asStandardized), "float [-1 -1] [1 1] [0 0]"},
		{csvOfV("17.0", "0", "17", "", "x"), specOfV(asTable), "id [3] [2] [3] [0] [4]"},
		{csvOfV("a", "b", "c", "d"), specOfV(asTable, byTime), "id [2] [3] [1] [1]"},
		{csvOfV("c|b|a", "b", "", "['a', None]", "b|?"), specOfV(asTable, asList, missingAs("?")), "id [3 2] [0 3] [0 0] [2 0] [3 0]"},
		{csvOfV("[1]", "[2.5, nan]", "NA"), specOfV(asList), "float [0 1] [2.5 NaN] [0 0]"},
		{csvOfV("[1]", "[2, 3"), specOfV(asList, withBadRow), "integer [0 1] []"},
		{jsonOfV("[1,2]", "[3,4.5]"), specOfV(), "float [1 2] [3 4.5]"},
		{jsonOfV("[9007199254740993,2]"), specOfV(), "integer [9007199254740993 2]"},
		{jsonOfV("[1,null]", "null", "[]"), specOfV(asList), "integer [1 0] [0 0] [0 0]"},
		{jsonOfV("[1,2,3]", "[4]"), specOfV(asList, readAs(cell.AsNumber)), "float [2 3] [0 4]"},
		{parquetOfV(1.0, 2.0), specOfV(), "float [1] [2]"},
		{parquetOfV(math.Inf(1), math.NaN()), specOfV(), "float [+Inf] [NaN]"},
		{parquetOfV(new(1), nil), specOfV(readAs(cell.AsNumber)), "float [1] [NaN]"},
		{parquetOfV(17.0, math.NaN(), 0), specOfV(asTable), "id [3] [0] [2]"},
		{parquetOfV("1.5", "2"), specOfV(readAs(cell.AsNumber)), "float [1.5] [2]"},
		{parquetOfV([]float32{1, 2}, []float32{3, 4}), specOfV(), "float [1 2] [3 4]"},
		{parquetOfV([]int64{1, 2}, []int64{3, 4}), specOfV(readAs(cell.AsNumber)), "float [1 2] [3 4]"},
		{parquetOfV([]float32{1}, []float32{2, 3, 4}), specOfV(asList), "float [0 1] [3 4]"},
		{parquetOfV("1|2", "3"), specOfV(asList), "integer [1 2] [0 3]"},

		{csvOfV("b  a", "c"), specOfV(asTable, asList), "id [3 2] [0 4]"},
		{csvOfV("a b, c", "a b"), specOfV(asTable, asList), "id [2 3] [0 2]"},
		{csvOfV("a b|c", "a b"), specOfV(asTable, asList), "id [2 3] [0 2]"},
		{csvOfV("('b', 'a')", "('a',)", "()"), specOfV(asTable, asList), "id [3 2] [0 2] [0 0]"},
		{csvOfV("1;2", "3"), specOfV(asList), "integer [1 2] [0 3]"},
		{csvOfV("1 2", "3 x", "4"), specOfV(asList, withBadRow), "integer [1 2] [] [0 4]"},
		{csvOfV("1 2.5", "3"), specOfV(asList, withHoldout), "float [1 2.5] [0 3]"},
		{csvOfV("1,2", "3"), specOfV(asList, readAs(cell.AsNumber)), "float [1 2] [0 3]"},

		{csvOfV("0", "7"), specOfV(asTable, padded), "id [0] [3]"},
		{csvOfV("[0, 0, 7]", "[0, 7, 8]"), specOfV(asTable, asList), "id [0 3] [3 4]"},
		{csvOfV("[0, 0, 7]", "[7, 0, 8]"), specOfV(asTable, asList), "id [2 3] [2 4]"},
		{csvOfV("1767225600.25", "17.5"), specOfV(), "float [1.7672256e+09] [17.5]"},
		{csvOfV("1767225601", "1767225602"), specOfV(), "integer [1767225601] [1767225602]"},
		{csvOfV("1767225601.5", "1767225602.5"), specOfV(asStandardized), "float [-1] [1]"},

		// A job of release 0.7.0 reads its rows as it did.
		{csvOfV("0", "7"), specOfV(asTable, padded, earlier), "id [2] [3]"},
		{csvOfV("1767225600.25", "1767225601"), specOfV(earlier), "float [1.7672256e+09] [1.7672256e+09]"},
	} {
		if got, _ := readV(t, c.file, c.spec, nil); got != c.want {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestModuleTestDataHasTheTrainingTypes(t *testing.T) {
	spec := specOfV(withBadRow)
	_, integers := readV(t, parquetOfV(1, 2), spec, nil)
	_, floats := readV(t, parquetOfV(1.5, 2), spec, nil)
	for want, c := range map[string]struct {
		file [2]string
		like *plan.Manifest
	}{
		"integer [3] [] [1000]": {csvOfV("3.0", "3.5", "1e3"), integers},
		"integer [3] []":        {parquetOfV(3.0, 3.5), integers},
		"float [3] [NaN]":       {parquetOfV(new(3), nil), floats},
	} {
		if got, _ := readV(t, c.file, spec, c.like); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestModuleErrors(t *testing.T) {
	named := func(name string) func(*fitting.Spec) {
		return func(s *fitting.Spec) { s.Module.Arguments[0].Name = name }
	}
	const needsLength, needsTable = "model.lengths", "name it in model.tables"
	for i, c := range []struct {
		file [2]string
		spec fitting.Spec
		want string
	}{
		{csvOfV("1", ""), specOfV(), "a.csv:3: v is missing, but the model gets it as an integer: fill it in, or train with data.read: {v: number}"},
		{parquetOfV[uint64](1, 1<<63), specOfV(), "beyond the range of 64-bit integers"},
		{parquetOfV([]int64{1, 1<<53 + 1}), specOfV(), "model.lengths: {v: 2} to keep all digits"},
		{csvOfV("1.5", "1e39"), specOfV(), "beyond the range of 32-bit floats"},
		{csvOfV("1", "2", "x"), specOfV(), `a.csv:4: v "x" is not a number`},
		{csvOfV("1", "2", "inf"), specOfV(asStandardized), "cannot be standardized"},
		{csvOfV("b", "a", "1"), specOfV(), `column v has strings, such as "a", which index no table: ` + needsTable},
		{parquetOfV("1", "2"), specOfV(), needsTable},
		{parquetOfV(time.Unix(1e9, 0)), specOfV(), "column v has datetimes"},
		{jsonOfV(`["a"]`), specOfV(asList), needsTable},
		{parquetOfV([]string{"a"}), specOfV(asList), needsTable},
		{parquetOfV([]string{"1"}), specOfV(asList), needsTable},
		{parquetOfV([]string{"a"}), specOfV(), needsLength},
		{jsonOfV(`["a"]`), specOfV(), needsLength},
		{parquetOfV([]int64{1, 2}, []int64{3, 4}), specOfV(asTable), needsLength},
		{parquetOfV([]string{"a"}), specOfV(asTable), needsLength},
		{jsonOfV("[1,2]", "null"), specOfV(asTable), needsLength},
		{csvOfV("[1,2]", "[3]"), specOfV(asTable), needsLength},
		{parquetOfV([]int64{1, 2}, []int64{3}), specOfV(), needsLength},
		{jsonOfV("[1,2]", "[3]"), specOfV(withHoldout), needsLength},
		{csvOfV("[1,2]", "[3]"), specOfV(), needsLength},
		{parquetOfV(1, 2), specOfV(asList), "model.lengths.v: the column has single values"},
		{csvOfV("a", "b"), specOfV(asList, asTable), "model.lengths.v: the column has single values"},
		{csvOfV("1"), specOfV(named("k"), asList), "model.lengths.v: v is no argument of the model, whose arguments are k"},
		{csvOfV("1"), specOfV(named("k"), asTable), "model.tables.t: v is no argument"},
		{csvOfV("1"), specOfV(named("k"), asStandardized), "data.features[0].numeric: v is no argument"},
		{csvOfV("1"), specOfV(asTable, asStandardized), "cannot be standardized"},
		{csvOfV("1"), specOfV(asTable, readAs(cell.AsNumber)), "data.read.v: v has the ids of a table"},
		{csvOfV("1"), specOfV(readAs(cell.AsCategory)), "data.read.v: the model's argument v cannot be read as category"},
		{csvOfV("1"), specOfV(named("vv")), `the model's argument vv: no column "vv"; did you mean v?`},
		{csvOfV("1"), specOfV(named("x"), asList), "passes x on as a dictionary of columns, name it batch"},
	} {
		if got, _ := readV(t, c.file, c.spec, nil); !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestModuleFiltersAndPartitions(t *testing.T) {
	dir := write(t, "a.csv", "k,v\n1,a\n2,b\n3,c\n")
	d := openAs(t, Source{Path: job.Location(dir), Where: "k > 1", Spec: specOfV(asTable)}, Options{})
	manifestOf(t, d)
	if got := fmt.Sprint(wordsOf(t, loadAll(t, d)...)); got != "[[2] [3]]" {
		t.Errorf("the filtered rows are %s", got)
	}
	file := parquetOfV([]int64{5, 6}, []int64{7})
	spec := specOfV(asList)
	spec.Module.Arguments = append(spec.Module.Arguments, usermodel.Argument{Name: "day"})
	for _, day := range []string{"day=3", "day=4"} {
		writeBelow(t, dir, filepath.Join("t", day, file[0]), file[1])
	}
	d = openAs(t, Source{Path: job.Location(filepath.Join(dir, "t")), Where: "k = 1", Spec: spec}, Options{})
	manifestOf(t, d)
	if got := fmt.Sprint(wordsOf(t, loadAll(t, d)...)); got != "[[0 0 7 0 3 0] [0 0 7 0 4 0]]" {
		t.Errorf("the rows of the partitions are %s", got)
	}
}

func TestModuleCountsUnseenIDs(t *testing.T) {
	spec := specOfV(asTable, asList)
	_, m := readV(t, csvOfV("a|b"), spec, nil)
	file := csvOfV("x|y", "a|x", "", "b")
	d := openAs(t, Source{Path: job.Location(write(t, file[:]...)), Fitted: &FittedInput{Transform: m.Transform}, Unlabeled: true}, Options{})
	manifestOf(t, d)
	rows, unseen := all(t, d), panics.Must(feature.Decode(m.Transform)).NewUnseen()
	for row := range rows.Rows() {
		unseen.Add(rows, row)
	}
	if got := unseen.List(false); got != "3 of v" {
		t.Errorf("the unseen ids are %s", got)
	}
}

func TestModuleWarnsOfUnseenHeldOutIDs(t *testing.T) {
	for by, warns := range map[string]bool{"v": true, "k": false} {
		spec := specOfV(asTable, withHoldout, func(s *fitting.Spec) { s.Split = &job.Split{Group: by} })
		file := [2]string{"a.csv", linesOf("k,v\n", 1000, func(i int) string { return fmt.Sprint(i, ",u", i%50) })}
		_, m := readV(t, file, spec, nil)
		if got := fmt.Sprint(m.Warnings); strings.Contains(got, "ids for the table t") != warns {
			t.Errorf("a split by %s has the warnings %s", by, got)
		}
	}
}

func TestModuleTransformIsValidated(t *testing.T) {
	m := manifestOf(t, openAs(t, Source{Path: job.Location(visitFiles(t, "csv", visits(1, 100), 100)), Spec: visitSpec()}, Options{}))
	for old, changed := range map[string]string{
		`"type":"integer"`: `"type":"long"`, `"dictionary":2`: `"dictionary":3`, `"name":"price"`: `"name":"count"`,
		`"length":4`: `"length":5`, `["bias","item"]`: `["item","bias"]`, `"values":["u0"`: `"values":["z"`,
		`"column":"age"`: `"column":"count"`, `,"list":true`: ``, `"x":{"length":3`: `"x":{"length":2`,
	} {
		if _, err := feature.Decode(bytes.Replace(m.Transform, []byte(old), []byte(changed), 1)); err == nil {
			t.Errorf("a transform with %s in place of %s is accepted", changed, old)
		}
	}
}
