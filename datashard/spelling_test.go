package datashard

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/plan"
)

// flatsSpec leaves the numbers of the columns size and age as they are.
func flatsSpec() fitting.Spec {
	return fitting.Spec{Label: &job.Label{Column: "rent"}, Rules: job.Rules,
		Features: []job.Feature{{Numeric: "size", Scale: 1, Missing: "mean"}, {Numeric: "age", Scale: 1, Missing: "mean"}}}
}

// outcome returns the feature values and the codes of the warnings of a source, or its error.
func outcome(t *testing.T, source Source) string {
	t.Helper()
	d, err := Open(t.Context(), source, Options{})
	if err != nil {
		return err.Error()
	}
	defer d.Close()
	l, err := d.Describe(t.Context())
	if err != nil {
		return err.Error()
	}
	codes := slices.DeleteFunc(warningCodes(l.Manifest()), func(code string) bool {
		return !strings.Contains(code, "header") && code != HeaderWarning
	})
	return fmt.Sprint(all(t, d).Values, codes)
}

// TestLaterFiles gives the same two rows, in many forms, to models of files with and without a header.
func TestLaterFiles(t *testing.T) {
	const rows = "[50 3 70 8] "
	_, m := trainedOn(t, "a.csv", "size,age,rent\n10,1,100\n20,2,200\n30,5,300\n", flatsSpec())
	for _, c := range []struct{ name, text, want, withHeader string }{
		{"a.csv", "50,3,1\n70,8,2\n", rows + "[]", rows + "[columns_by_position]"},
		{"a.csv", "50,3\n70,8\n", rows + "[columns_by_position]", ""},
		{"a.csv", "age,size,rent\n3,50,1\n8,70,2\n", rows + "[]", ""},
		{"a.csv", "\uFEFFid;\" AGE\";note;Size\n1;3;a;50\n2;8;b;70\n", rows + "[]", ""},
		{"a.tsv", "Age\tage\tSIZE\n0\t3\t50\n0\t8\t70\n", rows + "[]", ""},
		{"a.csv", "size,age\n50,3\nSize,Age\n70,8\n", rows + "[repeated_header]", ""},
		{"a.csv", "size,age,rent\n50,3,1\nsize,age,rent\n70,8,2\n", rows + "[repeated_header]", ""},
		{"a.csv", "50,3,1\nsize,age,rent\n70,8,2\n", rows + "[repeated_header]",
			rows + "[repeated_header columns_by_position]"},
		{"a.csv", "a,b,c\n50,3,1\n70,8,2\n", "is a header without any column", `no column "size"`},
		{"a.csv", "sqm,age,rent\n50,3,1\n70,8,2\n", `no column "size"`, ""},
		{"a.csv", "size,Age,AGE\n50,3,1\n70,8,2\n", `could both be "age"`, ""},
		{"a.jsonl", `{"Size":50,"AGE":3}` + "\n" + `{"size":70,"Age":8}`, rows + "[]", ""},
		{"a.jsonl", `{"size":50,"AGE":3,"Age":0}`, `could both be "age"`, ""},
		{"a.parquet", numbersFile(t, "AGE", []float64{3, 8}, "Size", []float64{50, 70}), rows + "[]", ""},
	} {
		fitted := &FittedInput{Transform: m.Transform, Columns: m.Columns, TableColumns: m.TableColumns}
		source := Source{Path: job.Location(filepath.Join(write(t, c.name, c.text), c.name)), Unlabeled: true, Fitted: fitted,
			InheritsColumns: true, Columns: m.TableColumns}
		if got := outcome(t, source); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
		source.Columns = nil
		if c.withHeader == "" {
			c.withHeader = c.want
		}
		if got := outcome(t, source); !strings.Contains(got, c.withHeader) {
			t.Errorf("%q, after training with a header: got %s, want %s", c.text, got, c.withHeader)
		}
	}
}

// TestUnusedTwin: a column of the training data does not stand for another that differs from it in case.
func TestUnusedTwin(t *testing.T) {
	_, m := trainedOn(t, "a.csv", "size,age,Age,rent\n10,1,7,100\n20,2,7,200\n", flatsSpec())
	fitted := &FittedInput{Transform: m.Transform, Columns: m.Columns, TableColumns: m.TableColumns}
	for name, text := range map[string]string{"a.csv": "size,Age\n50,3\n", "a.jsonl": `{"size":50,"Age":3}`} {
		source := Source{Path: job.Location(filepath.Join(write(t, name, text), name)), Unlabeled: true, Fitted: fitted}
		if got := outcome(t, source); !strings.Contains(got, `no column "age"`) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestFilesOfAJob(t *testing.T) {
	columns := []string{"size", "age", "rent"}
	for _, c := range []struct {
		columns []string
		files   []string
		want    string
	}{
		{nil, []string{"a.csv", "AGE,Size,RENT\n3,50,1\n", "b.csv", "size,age,rent\n70,8,2\n"}, "[]"},
		{nil, []string{"a.jsonl", `{"AGE":3,"Size":50,"rent":1}`, "b.jsonl", `{"size":70,"age":8,"Rent":2}`}, "[]"},
		{columns, []string{"a.csv", "50,3,1\n", "b.csv", "Age,Size,Rent\n8,70,2\n"}, "[]"},
		{columns, []string{"a.csv", "50,3,1\nsize,age,price\n70,8,2\n"}, "[repeated_header]"},
		{columns, []string{"a.csv", "a,b,c\n50,3,1\n70,8,2\n"}, "[columns_by_position]"},
		{columns, []string{"a.csv", "size,years,rent\n50,3,1\n70,8,2\n"}, "[columns_by_position]"},
	} {
		source := Source{Path: job.Location(write(t, c.files...)), Columns: c.columns, Spec: flatsSpec()}
		if got := outcome(t, source); got != "[50 3 70 8] "+c.want {
			t.Errorf("%q: %s", c.files, got)
		}
	}
	inferred := fitting.Spec{Label: &job.Label{Column: "y"}, Rules: job.Rules}
	dir := write(t, "a.jsonl", `{"x":1,"k":1,"K":2,"y":1}`, "b.jsonl", `{"X":2,"k":3,"y":2}`)
	if got := openAs(t, Source{Path: job.Location(dir), Spec: inferred}, Options{}).Schema().Columns(); fmt.Sprint(got) != "[x k K y]" {
		t.Errorf("the fields of two files are %q", got)
	}
}

// TestSpellLike: test data gets the names of the training data, also in a process that only has its manifest.
func TestSpellLike(t *testing.T) {
	source := Source{Path: job.Location(write(t, "a.csv", "X,Y\n1,2\n")), Test: true, Spec: fitting.Spec{Rules: job.Rules}}
	start := func() *Scanner {
		d, err := Start(t.Context(), source, Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		return d
	}
	first := start()
	first.SpellLike(&plan.Manifest{Names: []string{"y", "x"}})
	scan, err := first.Scan(t.Context())
	if err != nil || fmt.Sprint(scan.Manifest.Names) != "[x y]" {
		t.Fatal(scan, err)
	}
	if _, err := start().Loader(t.Context(), scan.Manifest, nil); err != nil {
		t.Error(err)
	}
}

// TestRepeatedHeaders joins files, and divides the result into splits and chunks. The rows, and so their hash, are
// those of the separate files. An interrupted job of older rules still counts the headers as rows.
func TestRepeatedHeaders(t *testing.T) {
	row := func(i int) string { return fmt.Sprintf("%d,%d,%d", i, i%7, i%5) }
	part := linesOf("size,age,rent\n", 3000, row)
	scan := func(text, where string, rules compat.DataRules) *plan.Manifest {
		source := Source{Path: job.Location(write(t, "a.csv", text)), Where: where, Spec: flatsSpec()}
		source.Spec.Rules = rules
		d, err := Start(t.Context(), source, Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		d.listing.sizes.Split, d.listing.sizes.Chunk = 10_000, 1000
		result, err := d.Scan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return result.Manifest
	}
	for _, where := range []string{"", "age > 3"} {
		got, want := scan(strings.Repeat(part, 3), where, job.Rules), scan(part+strings.Repeat(linesOf("", 3000, row), 2), where, job.Rules)
		if warnings := fmt.Sprint(got.Warnings); got.SHA256 != want.SHA256 || !strings.Contains(warnings, "2, the first at") ||
			!strings.Contains(warnings, "a.csv:3002") {
			t.Errorf("where %q: %d rows for %d, %s", where, got.Rows, want.Rows, warnings)
		}
	}
	if m := scan(part+part, "", 8); m.Rows != 6001 {
		t.Errorf("%d rows under the rules 8", m.Rows)
	}
	reordered := Source{Path: job.Location(write(t, "a.csv", part+"age,size,rent\n1,2,3\n")), Spec: flatsSpec()}
	reordered.Spec.Quality = &job.Quality{MaxBadRows: 10}
	if got := outcome(t, reordered); !strings.Contains(got, "a.csv:3002: the line is a header with the columns in another order") {
		t.Errorf("another order: %s", got)
	}
}

// TestGapBeforeARow moves a line of separators over the boundaries of chunks and splits.
func TestLineOfSeparatorsIsPredicted(t *testing.T) {
	_, m := trainedOn(t, "a.csv", "size,age,rent\n10,1,100\n30,5,300\n", flatsSpec())
	const means, row = "20 3", "70 8"
	for text, want := range map[string][]string{
		"size,age\n,\n70,8\n":           {means, row},
		"size,age\n70,8\n\n , \n70,8\n": {row, means, row},
		"size,age\r\n70,8\r\n,\r\n,":    {row, means, means},
		"size;age\n70;8\n;\n":           {row, means},
		"size age\n70 8\n \n70 8\n":     {row, means, row},
	} {
		source := Source{Path: job.Location(write(t, "a.csv", text)), Unlabeled: true,
			Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}
		if got := outcome(t, source); !strings.Contains(got, fmt.Sprint(want)) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestLineOfUnitsIsNotPredicted(t *testing.T) {
	_, m := trainedOn(t, "a.csv", "size,age,rent\n10,1,100\n30,5,300\n", flatsSpec())
	const rows = "50,3,900,\"1,5\",Oslo\n70,8,800,\"2,5\",Rome\n60,2,700,\"3,5\",Oslo\n"
	for first, isUnits := range map[string]bool{
		",,EUR,,": true, ",,EUR,km,name": true, "m2,,[EUR],,[-]": true, ",,,km,": true,
		",,,,Oslo": false, ",,,,Paris": false, ",,open,,Paris": false, ",,open,,Oslo": false, ",,#DIV/0!,,": false,
		"NA,NA,,,": false, ",,A17,,": false, "50,,EUR,km,": false,
	} {
		path := write(t, "a.csv", "size,age,rent,distance,city\n"+first+"\n"+rows)
		source := Source{Path: job.Location(path), Unlabeled: true,
			Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}
		if got := outcome(t, source); strings.Contains(got, "if it holds units") != isUnits {
			t.Errorf("%s: %s", first, got)
		}
	}
}

func TestJSONFileThatLacksAnInput(t *testing.T) {
	const line = `{"size":50,"house":{"age":3},"v":[1,2],"rent":1}` + "\n"
	trained := strings.Repeat(line+`{"size":70,"house":{"age":5},"v":[3,1],"rent":2}`+"\n", 10) +
		`{"size":60,"house":{"age":4},"v":[2,2],"pool":1,"rent":3}` + "\n"
	_, m := trainedOn(t, "a.jsonl", trained, fitting.Spec{Rules: job.Rules, JSON: true, Label: &job.Label{Column: "rent"}})
	padding := strings.Repeat(`{"house":{"age":3},"v":[1,2],"note":"`+strings.Repeat("x", 4000)+`"}`+"\n", 300)
	for second, lacking := range map[string]string{
		`{"sqm":70,"house":{"age":8},"v":[1,2]}`:                              "size",
		`{"size":70,"house":{"years":8},"v":[1,2]}` + "\n" + `{"house":null}`: "house.age",
		`{"size":70,"house":{"age":8},"w":[1,2]}`:                             "v.0",
		`{"Size":70,"house":{"age":8},"v":[1,2]}`:                             "",
		`{"size":null,"house":null,"v":null}`:                                 "",
		padding:                                                               "size",
		padding + line:                                                        "",
		"":                                                                    "",
	} {
		path := write(t, "a.jsonl", `{"size":50,"house":{"age":3},"v":[1,2],"pool":0}`+"\n", "b.jsonl", second)
		source := Source{Path: job.Location(path), Format: "jsonl", Unlabeled: true,
			Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}
		got := outcome(t, source)
		if strings.Contains(got, fmt.Sprintf("b.jsonl: no line has the field %q", lacking)) != (lacking != "") ||
			lacking == "" && strings.Contains(got, ".jsonl") {
			t.Errorf("%.60s: %.300s", second, got)
		}
	}
}

func TestFileThatLacksAnInput(t *testing.T) {
	_, m := trainedOn(t, "a.csv", "size,age,rent\n10,1,100\n20,2,200\n30,5,300\n", flatsSpec())
	for second, want := range map[string]string{
		"sqm,age,note\n70,8,b\n": `b.csv: has no column "size", which the model needs`,
		"age,note\n8,b\n":        `b.csv: has no column "size", which the model needs`,
		"Size,age\n70,8\n":       "[50 3 70 8]",
	} {
		path := write(t, "a.csv", "size,age,note\n50,3,a\n", "b.csv", second)
		source := Source{Path: job.Location(path), Unlabeled: true, Fitted: &FittedInput{Transform: m.Transform, Columns: m.Columns}}
		if got := outcome(t, source); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", second, got, want)
		}
	}
}
